//! Replay for banks.

use tribunal_history::{Call, Function, ValueId, Values};

use super::{Refuted, is_done, list_of, require};
use crate::accounting::money::Money;

/// Evidence that all reads show one bank.
pub(crate) struct Books {
    /// The accounts, ascending.
    pub accounts: Vec<ValueId>,
    pub total: Money,
    pub allows_debts: bool,
}

impl Books {
    /// O(balances · log accounts).
    pub(crate) fn replay(&self, calls: &[Call], values: &Values) -> Result<(), Refuted> {
        // For each account, the invocation of the last read that showed it.
        let mut readers = vec![u32::MAX; self.accounts.len()];
        for read in calls.iter().filter(|call| is_done(call, Function::Read)) {
            let entries = list_of(read, values)?;
            let (mut sum, mut has_decimals) = (Money::default(), !self.total.is_whole());
            for entry in entries {
                let (account, amount) = values.pair(*entry).ok_or(Refuted("no pair was read"))?;
                let place = self.accounts.binary_search(&account);
                let place = place.map_err(|_| Refuted("an account does not exist"))?;
                let before = std::mem::replace(&mut readers[place], read.invoked);
                require(before != read.invoked, "a read shows an account twice")?;
                let balance = Money::of(amount, values).ok_or(Refuted("a balance is missing"))?;
                require(self.allows_debts || !balance.is_negative(), "a balance is negative")?;
                sum = sum + balance;
                has_decimals |= values.text(amount).is_some();
            }
            let rounding = if has_decimals { 2 * entries.len() as u128 } else { 0 };
            require(sum.distance(self.total) <= rounding, "a read shows another total")?;
        }
        Ok(())
    }
}
