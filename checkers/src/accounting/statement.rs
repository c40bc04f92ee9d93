//! Balances in one read of a bank, and the errors that a read can have.

use std::collections::BTreeSet;

use tribunal_history::anomalies::WRONG_TOTAL;
use tribunal_history::{Call, ValueId};

use super::key_calls::KeyCalls;
use super::money::Money;
use super::unknown_reason::UnknownReason;

/// Balances of one read, sorted by the ids of their accounts. `None` stands for nil.
pub(crate) struct Statement {
    pub balances: Vec<(ValueId, Option<Money>)>,
}

/// Error in a read.
pub(crate) enum Error {
    /// `count` accounts do not exist; `account` is the first of these.
    Unexpected { account: ValueId, count: u64 },
    /// `count` balances are nil; `account` has the first of these.
    Nil { account: ValueId, count: u64 },
    /// The sum of the balances is not the total.
    WrongTotal { found: Money, wanted: Money },
    /// Some balances are negative. `account` has the lowest; `sum` adds up all negative ones.
    Negative { account: ValueId, balance: Money, sum: Money },
}

impl Error {
    /// Names of the classes, in the order in which a read is checked for them.
    pub(crate) const CLASSES: [&'static str; 4] =
        ["unexpected accounts", "nil balances", "wrong totals", "negative balances"];

    /// Index into [`Error::CLASSES`].
    pub(crate) const fn class(&self) -> usize {
        match self {
            Error::Unexpected { .. } => 0,
            Error::Nil { .. } => 1,
            Error::WrongTotal { .. } => 2,
            Error::Negative { .. } => 3,
        }
    }

    /// Anomaly class in findings.
    pub(crate) const fn anomaly(&self) -> &'static str {
        ["unexpected account", "nil balance", WRONG_TOTAL, "negative balance"][self.class()]
    }

    /// Severity of the error. Only errors of one class can be compared.
    pub(crate) const fn severity(&self) -> u128 {
        match self {
            Error::Unexpected { count, .. } | Error::Nil { count, .. } => *count as u128,
            Error::WrongTotal { found, wanted } => found.distance(*wanted),
            Error::Negative { sum, .. } => sum.distance(Money::whole(0)),
        }
    }
}

impl Statement {
    /// Reads the balances in the result of an `ok` read. O(n log n).
    ///
    /// # Errors
    /// If the result is not a list of pairs of account and balance, or contains an account twice.
    pub(crate) fn read(key_calls: KeyCalls<'_>, call: &Call) -> Result<Statement, UnknownReason> {
        let wanted = "pairs [account balance], each account once";
        let malformed = || UnknownReason::from(key_calls.bad_result(call, wanted));
        let mut balances = Vec::new();
        for entry in key_calls.result_list(call, wanted)? {
            let (account, balance) = key_calls.values().pair(*entry).ok_or_else(malformed)?;
            let amount = Money::of(balance, key_calls.values());
            if account.is_nil() || (amount.is_none() && !balance.is_nil()) {
                return Err(malformed());
            }
            balances.push((account, amount));
        }
        balances.sort_by_key(|(account, _)| *account);
        if balances.windows(2).any(|two| two[0].0 == two[1].0) {
            return Err(malformed());
        }
        Ok(Statement { balances })
    }

    /// Sum of all balances; nil counts as 0.
    pub(crate) fn sum(&self) -> Money {
        self.balances.iter().filter_map(|(_, balance)| *balance).sum()
    }

    /// Error for the accounts that are not among `accounts`, except empty ones if `spares_empty`.
    pub(crate) fn unexpected(
        &self,
        accounts: &BTreeSet<ValueId>,
        spares_empty: bool,
    ) -> Option<Error> {
        let is_spared = |balance| spares_empty && balance == Some(Money::whole(0));
        let strange = || {
            let all = self.balances.iter();
            all.filter(|(account, balance)| !accounts.contains(account) && !is_spared(*balance))
        };
        let (account, _) = *strange().next()?;
        Some(Error::Unexpected { account, count: strange().count() as u64 })
    }

    pub(crate) fn nil(&self) -> Option<Error> {
        let nil = || self.balances.iter().filter(|(_, balance)| balance.is_none());
        let (account, _) = *nil().next()?;
        Some(Error::Nil { account, count: nil().count() as u64 })
    }

    /// Compares the sum with the total. Integers must match exactly. Decimals may have been rounded
    /// by a store that uses binary fractions, and by [`Money`]. So each balance may be wrong by a
    /// millionth, both in this read and in the read that showed the total.
    pub(crate) fn wrong_total(&self, wanted: Money) -> Option<Error> {
        let found = self.sum();
        let whole = self.balances.iter().filter_map(|(_, balance)| *balance).all(Money::is_whole);
        let rounded = if whole && wanted.is_whole() { 0 } else { 2 * self.balances.len() as u128 };
        (found.distance(wanted) > rounded).then_some(Error::WrongTotal { found, wanted })
    }

    pub(crate) fn negative(&self) -> Option<Error> {
        let below = || {
            let all = self.balances.iter();
            all.filter_map(|(account, balance)| {
                Some((*account, balance.filter(|it| it.is_negative())?))
            })
        };
        let (account, balance) = below().min_by_key(|(_, balance)| *balance)?;
        let sum = below().map(|(_, balance)| balance).sum();
        Some(Error::Negative { account, balance, sum })
    }
}
