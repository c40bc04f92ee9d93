//! The checker `bank`: transfers keep the sum of all balances.

use std::collections::BTreeSet;

use tribunal_history::anomalies::WRONG_TOTAL;
use tribunal_history::properties::BANK;
use tribunal_history::{Call, Finding, Function, Record, Value, ValueId, Values};

use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check};
use super::money::Money;
use super::proof::Proof;
use super::replay::bank::Books;
use super::statement::{Error, Statement};
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::{Budget, Checker};

/// Checks that every read of all accounts of a bank shows the right total.
///
/// Operations: `read` of all accounts, which returns pairs `[account balance]`; `transfer` of
/// `[["from" a] ["to" b] ["amount" n]]`. Amounts are integers, or decimals with up to six decimal
/// places. A read is wrong if it contains an account that does not exist, a balance of nil,
/// balances whose sum is not the total, or a negative balance, unless these are allowed. If several
/// of these errors apply to a read, the first one is reported.
///
/// Without configured accounts, those exist that the first `ok` read shows or a transfer names.
/// Money in another account is a violation. If that account is empty, the verdict is unknown,
/// because the first read may have left it out. Without a configured total, the first `ok` read
/// without a balance of nil shows the total; after transfers, the verdict is unknown unless a
/// second read confirms it. The verdict is also unknown if no read ended `ok`.
///
/// O(balances read · log accounts); memory proportional to accounts. Source: Jepsen's `tests/bank`.
#[derive(Clone, Debug, Default)]
pub struct Bank {
    total: Option<i64>,
    accounts: Option<BTreeSet<Value>>,
    negative: bool,
    has_shards: bool,
}

impl Bank {
    /// Checker that learns total and accounts from the reads, and forbids negative balances.
    pub const fn new() -> Bank {
        Bank { total: None, accounts: None, negative: false, has_shards: false }
    }

    /// Sets the expected sum of all balances.
    #[must_use]
    pub const fn total(mut self, total: i64) -> Bank {
        self.total = Some(total);
        self
    }

    /// Sets the accounts that exist.
    #[must_use]
    pub fn accounts(mut self, accounts: impl IntoIterator<Item = Value>) -> Bank {
        self.accounts = Some(accounts.into_iter().collect());
        self
    }

    /// Allows negative balances.
    #[must_use]
    pub const fn allow_negative(mut self) -> Bank {
        self.negative = true;
        self
    }

    /// Also accepts `add` and `remove`, by which shards join and leave.
    pub(crate) const fn with_shards(mut self) -> Bank {
        self.has_shards = true;
        self
    }
}

impl Checker for Bank {
    fn name(&self) -> &'static str {
        Bank::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec!["unexpected account", "nil balance", WRONG_TOTAL, "negative balance"]
    }
}

/// Number of reads with one class of error, the positions of the first and of the worst such read,
/// and the severity of the worst.
#[derive(Clone, Copy, Default)]
struct Tally {
    count: u64,
    first: usize,
    worst: usize,
    severity: u128,
}

/// Total and accounts with which every read is compared. Unless they are configured, `total_from`
/// and `accounts_from` are the positions of the reads that showed them.
struct Expected {
    total: Option<Money>,
    total_from: Option<usize>,
    accounts: BTreeSet<ValueId>,
    accounts_from: Option<usize>,
    /// Whether `accounts` has those that transfers name.
    has_named: bool,
    /// First account that is not among the guessed ones, but was empty when it was read.
    doubtful: Option<ValueId>,
}

impl Account for Bank {
    const NAME: &'static str = BANK;
    const OBJECT: &'static str = "the bank";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        if self.negative {
            "every read shows the right total and only existing accounts"
        } else {
            "every read shows the right total, existing accounts and no negative balance"
        }
    }

    fn not_judged(&self) -> Vec<&'static str> {
        let mut parts = vec!["whether the transfers explain the balances"];
        parts.extend(self.total.is_none().then_some(
            "whether the first read shows the right total; --option total=N gives the total",
        ));
        parts.extend(self.accounts.is_none().then_some(
            "whether the accounts of the first read and of the transfers exist; \
             --option accounts=A,B gives them",
        ));
        parts.extend(self.negative.then_some("negative balances"));
        parts
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let mut expected: Option<Expected> = None;
        let mut tallies = [Tally::default(); Error::CLASSES.len()];
        let (mut reads, mut transfers) = (0_u64, 0_u64);
        let mut first: Option<(usize, Error)> = None;
        // In order of completion, so that `first` is the wrong read that completed first.
        for point in key_calls.points() {
            let position = point.call as usize;
            let call = &key_calls.calls[position];
            match call.function {
                Function::Transfer if call.invoked == point.event => {
                    transfers += 1;
                    parties(key_calls, call)?;
                }
                Function::Read if is_ok(call) && call.completed == point.event => {
                    reads += 1;
                    let statement = Statement::read(key_calls, call)?;
                    let expected = expected
                        .get_or_insert_with(|| self.expected(key_calls, position, &statement));
                    expected.learn(position, &statement);
                    expected.learn_accounts(key_calls, &statement)?;
                    if let Some(error) = self.error(&statement, expected) {
                        tallies[error.class()].enter(position, error.severity());
                        first.get_or_insert((position, error));
                    }
                }
                Function::Read | Function::Transfer => {}
                Function::Add | Function::Remove if self.has_shards => {}
                _ => return Err(key_calls.unsupported(call, "bank").into()),
            }
        }
        let mut figures = vec![("reads", reads), ("transfers", transfers)];
        figures.extend(Error::CLASSES.iter().zip(tallies).map(|(name, one)| (*name, one.count)));
        let result = match (first, &expected) {
            (Some((position, error)), Some(expected)) => {
                let all = tallies.iter().map(|tally| tally.count).sum();
                KeyResult::invalid(violation(key_calls, position, &error, (expected, all)), figures)
            }
            (_, None) => KeyResult::unknown("no read ended ok", figures),
            (_, Some(Expected { doubtful: Some(account), .. })) => {
                let reason = format!(
                    "a read shows the empty account {}, which the first read lacks and no transfer \
                     names; --option accounts=A,B says which accounts exist",
                    key_calls.show(*account)
                );
                KeyResult::unknown(reason, figures)
            }
            _ if reads == 1 && transfers > 0 && self.total.is_none() => {
                let reason = "only one read shows its total; --option total=N gives the right one";
                KeyResult::unknown(reason, figures)
            }
            (_, Some(expected)) => {
                let accounts: Vec<_> = expected.accounts.iter().copied().collect();
                let (total, allows_debts) = (expected.total.unwrap_or_default(), self.negative);
                Books { accounts, total, allows_debts }
                    .replay(key_calls.calls, key_calls.values())?;
                KeyResult::valid(figures)
            }
        };
        let accounts = expected.map_or(0, |expected| expected.accounts.len() as u64);
        Ok(result.with(lines(key_calls, &tallies), accounts * 64))
    }
}

impl Bank {
    fn expected(
        &self,
        key_calls: KeyCalls<'_>,
        position: usize,
        statement: &Statement,
    ) -> Expected {
        let accounts = match &self.accounts {
            Some(given) => given.iter().filter_map(|one| key_calls.values().find(one)).collect(),
            None => statement.balances.iter().map(|(account, _)| *account).collect(),
        };
        let accounts_from = self.accounts.is_none().then_some(position);
        let total = self.total.map(Money::whole);
        Expected {
            total,
            total_from: None,
            accounts,
            accounts_from,
            has_named: false,
            doubtful: None,
        }
    }

    fn error(&self, statement: &Statement, expected: &Expected) -> Option<Error> {
        statement
            .unexpected(&expected.accounts, self.accounts.is_none())
            .or_else(|| statement.nil())
            .or_else(|| expected.total.and_then(|total| statement.wrong_total(total)))
            .or_else(|| statement.negative().filter(|_| !self.negative))
    }
}

impl Expected {
    /// Sets the total to the sum of this read, unless the total is set or a balance is nil.
    fn learn(&mut self, position: usize, statement: &Statement) {
        if self.total.is_none() && statement.nil().is_none() {
            self.total = Some(statement.sum());
            self.total_from = Some(position);
        }
    }

    /// Widens the guessed accounts by those that transfers name, once a read shows a further one.
    fn learn_accounts(
        &mut self,
        key_calls: KeyCalls<'_>,
        statement: &Statement,
    ) -> Result<(), UnknownReason> {
        if self.accounts_from.is_none() || statement.unexpected(&self.accounts, false).is_none() {
            return Ok(());
        }
        if !std::mem::replace(&mut self.has_named, true) {
            let mut named = BTreeSet::new();
            for call in key_calls.calls.iter().filter(|call| call.function == Function::Transfer) {
                named.extend(parties(key_calls, call)?);
            }
            let twins: Vec<_> =
                named.iter().filter_map(|it| twin(*it, key_calls.values())).collect();
            self.accounts.extend(named.into_iter().chain(twins));
        }
        if let Some(Error::Unexpected { account, .. }) = statement.unexpected(&self.accounts, false)
        {
            self.doubtful.get_or_insert(account);
        }
        Ok(())
    }
}

impl Tally {
    fn enter(&mut self, position: usize, severity: u128) {
        if self.count == 0 {
            self.first = position;
        }
        if self.count == 0 || severity > self.severity {
            (self.worst, self.severity) = (position, severity);
        }
        self.count += 1;
    }
}

/// The number for a text of digits, and the reverse. In JSON a read names accounts by text, and a
/// transfer may name them by number.
fn twin(account: ValueId, values: &Values) -> Option<ValueId> {
    values.find(&match values.get(account) {
        Value::Int(number) => Value::text(number.to_string()),
        Value::Text(text) => Value::Int(text.parse().ok()?),
        _ => return None,
    })
}

/// The two accounts of a transfer.
fn parties(key_calls: KeyCalls<'_>, call: &Call) -> Result<[ValueId; 2], UnknownReason> {
    let wanted = "[[\"from\" a] [\"to\" b] [\"amount\" n]]";
    let malformed = || UnknownReason::from(key_calls.bad_argument(call, wanted));
    let values = key_calls.values();
    let entries = values.list(call.argument).ok_or_else(malformed)?;
    let (mut accounts, mut has_amount) = ([ValueId::NIL; 2], false);
    for entry in entries {
        let (name, value) = values.pair(*entry).ok_or_else(malformed)?;
        match values.text(name) {
            Some("from") => accounts[0] = value,
            Some("to") => accounts[1] = value,
            Some("amount") => has_amount = Money::of(value, values).is_some(),
            _ => {}
        }
    }
    if has_amount && !accounts.contains(&ValueId::NIL) { Ok(accounts) } else { Err(malformed()) }
}

fn lines(key_calls: KeyCalls<'_>, tallies: &[Tally]) -> Vec<String> {
    let mut lines = Vec::new();
    for (class, tally) in Error::CLASSES.iter().zip(tallies) {
        if tally.count > 0 {
            let show = |position: usize| {
                let call = &key_calls.calls[position];
                format!("event {}, {}", call.completed, key_calls.label(call))
            };
            if tally.first == tally.worst {
                lines.push(format!("{class}, first and worst: {}", show(tally.first)));
                continue;
            }
            lines.push(format!("{class}, first: {}", show(tally.first)));
            lines.push(format!("{class}, worst: {}", show(tally.worst)));
        }
    }
    lines
}

fn violation(
    key_calls: KeyCalls<'_>,
    read: usize,
    error: &Error,
    (expected, all): (&Expected, u64),
) -> KeyViolation {
    let source = match error {
        Error::Unexpected { .. } => expected.accounts_from,
        Error::WrongTotal { .. } => expected.total_from,
        Error::Nil { .. } | Error::Negative { .. } => None,
    };
    let source = source.filter(|source| *source != read);
    let proof = Proof::new(key_calls, read, source);
    let name = proof.name(read);
    let by = source.map_or_else(
        || "as configured".to_owned(),
        |source| format!("as {} shows", proof.name(source)),
    );
    let (fact, rule, subject) = match error {
        Error::Unexpected { account, .. } => {
            let account = key_calls.show(*account);
            let fact = format!("shows account {account}, which does not exist");
            let rule = match source {
                Some(_) => {
                    format!("account {account} has no money, {by}, and no transfer names it")
                }
                None => format!("there is no account {account}, {by}"),
            };
            (fact, rule, format!("account {account}"))
        }
        Error::Nil { account, .. } => {
            let account = key_calls.show(*account);
            let fact = format!("shows nil as the balance of account {account}");
            (fact, "every account has a balance".to_owned(), format!("account {account}"))
        }
        Error::WrongTotal { found, wanted } => {
            let fact = format!("shows a total of {found} instead of {wanted}");
            let rule = format!("the total is {wanted}, {by}, and transfers do not change it");
            (fact, rule, "the total".to_owned())
        }
        Error::Negative { account, balance, .. } => {
            let account = key_calls.show(*account);
            let fact = format!("shows a balance of {balance} in account {account}");
            let rule = "no transfer may overdraw an account".to_owned();
            (fact, rule, format!("account {account}"))
        }
    };
    let argument = vec![rule, format!("{name} {fact}")];
    let reads = plural(all, "wrong read");
    KeyViolation {
        anomaly: error.anomaly(),
        subject,
        headline: format!("gave {reads}: the first {fact}"),
        at: key_calls.calls[read].completed_at,
        witness: proof.witness(format!("it {fact}"), argument),
    }
}
