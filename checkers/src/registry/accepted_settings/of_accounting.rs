//! Settings of the checkers that account for what is there in the end.

use tribunal_history::Value;

use super::{
    AcceptedSettings, ELEMENTS, Make, NUMBER, Options, Parameter, SettingError, VALUE, begun, time,
};
use crate::Convergence;
use crate::accounting::final_reads::FinalReads;
use crate::accounting::{self, Bank};

const TOTAL: Parameter =
    Parameter::new("total", "the sum of all balances, a whole number", "as the first read shows");
const ACCOUNTS: Parameter = Parameter::new(
    "accounts",
    "the accounts there are, as 0,1,2",
    "as the first read and the transfers show",
);
const DEBTS: Parameter = Parameter::new("debts", "whether balances may be negative", "false");
const SETTLE: Parameter =
    Parameter::new("settle", "how long copies may take to agree in the end, as 5s", "0s");
const FINAL_READS: Parameter = Parameter::new(
    "final-reads",
    "last (of each node or process) or undisputed (without those before a crash)",
    "those marked final; without marks, a violation must occur with both",
);
const DELIVERY: Parameter =
    Parameter::new("delivery", "exactly-once, at-least-once or at-most-once", "exactly-once");
const FORKS_ONLY: Parameter =
    Parameter::new("forks-only", "whether reads of one process may go backwards", "false");

pub(super) const CONVERGENCE: AcceptedSettings = AcceptedSettings {
    name: "convergence",
    parameters: &[VALUE[0], SETTLE, FINAL_READS],
    make: Make::Begun(begun::by_checker, |options| {
        let settle = options.read(SETTLE.name, "a time, as 5s", time)?;
        Ok(Box::new(Convergence::after(settle.unwrap_or_default()).with(final_reads(options)?)))
    }),
};

pub(super) const SET: AcceptedSettings = checker!("set", ELEMENTS, begun::set, accounting::Set);

pub(super) const SET_FULL: AcceptedSettings =
    checker!("set-full", ELEMENTS, begun::set, accounting::SetFull::new());

pub(super) const SET_FULL_LINEARIZABLE: AcceptedSettings =
    checker!("set-full-linearizable", ELEMENTS, begun::set, accounting::SetFull::linearizable());

pub(super) const TOTAL_QUEUE: AcceptedSettings = AcceptedSettings {
    name: "total-queue",
    parameters: &[ELEMENTS[0], DELIVERY],
    make: Make::Begun(begun::enqueued, |options| {
        let delivery = options.read(DELIVERY.name, DELIVERY.about, |text| match text {
            "exactly-once" => Some(accounting::TotalQueue::exactly_once()),
            "at-least-once" => Some(accounting::TotalQueue::at_least_once()),
            "at-most-once" => Some(accounting::TotalQueue::at_most_once()),
            _ => None,
        });
        Ok(Box::new(delivery?.unwrap_or_else(accounting::TotalQueue::exactly_once)))
    }),
};

pub(super) const UNIQUE_IDS: AcceptedSettings =
    checker!("unique-ids", ELEMENTS, begun::generated, accounting::UniqueIds);

pub(super) const COUNTER: AcceptedSettings =
    checker!("counter", NUMBER, begun::added, accounting::CounterBounds);

pub(super) const PN_COUNTER: AcceptedSettings = AcceptedSettings {
    name: "pn-counter",
    parameters: &[NUMBER[0], FINAL_READS],
    make: Make::Begun(begun::added, |options| {
        Ok(Box::new(accounting::PnCounter::with(final_reads(options)?)))
    }),
};

pub(super) const ALL_OR_NOTHING: AcceptedSettings =
    checker!("all-or-nothing", VALUE, begun::by_checker, accounting::AllOrNothing);

pub(super) const LONG_FORK: AcceptedSettings = AcceptedSettings {
    name: "long-fork",
    parameters: &[VALUE[0], FORKS_ONLY],
    make: Make::Begun(begun::by_checker, |options| {
        let forks_only = options.flag(FORKS_ONLY.name)?;
        let all = accounting::LongFork::new();
        Ok(Box::new(if forks_only { accounting::LongFork::forks_only() } else { all }))
    }),
};

pub(super) const BANK: AcceptedSettings = AcceptedSettings {
    name: "bank",
    parameters: &[TOTAL, DEBTS, ACCOUNTS],
    make: Make::Fixed(|options| {
        let bank = bank(options)?;
        let debts = options.flag(DEBTS.name)?;
        Ok(Box::new(if debts { bank.allow_negative() } else { bank }))
    }),
};

pub(super) const BANK_NEGATIVE: AcceptedSettings = AcceptedSettings {
    name: "bank-negative",
    parameters: &[TOTAL, ACCOUNTS],
    make: Make::Fixed(|options| Ok(Box::new(bank(options)?.allow_negative()))),
};

fn final_reads(options: Options<'_>) -> Result<FinalReads, SettingError> {
    let rule = options.read(FINAL_READS.name, "last or undisputed", |text| match text {
        "last" => Some(FinalReads::Last),
        "undisputed" => Some(FinalReads::Undisputed),
        _ => None,
    });
    Ok(rule?.unwrap_or_default())
}

fn bank(options: Options<'_>) -> Result<Bank, SettingError> {
    let total = options.read(TOTAL.name, "a whole number", |text| text.parse().ok())?;
    let accounts = options.read(ACCOUNTS.name, "a list as 0,1,2", accounts)?;
    let mut bank = Bank::new();
    if let Some(total) = total {
        bank = bank.total(total);
    }
    Ok(match accounts {
        Some(accounts) => bank.accounts(accounts),
        None => bank,
    })
}

/// Parses names of accounts. A name that looks like a number stands for the number and for its
/// text.
fn accounts(text: &str) -> Option<Vec<Value>> {
    let names: Vec<&str> = text.split(',').map(str::trim).collect();
    let number = |name: &&str| name.parse().ok().map(Value::Int);
    let all: Vec<_> =
        names.iter().filter_map(number).chain(names.iter().map(Value::text)).collect();
    names.iter().all(|name| !name.is_empty()).then_some(all)
}
