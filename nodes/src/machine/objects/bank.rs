//! Accounts between which clients transfer money.

use serde::{Deserialize, Serialize};
use tribunal_history::{Function, Object, Operation, Value};

use crate::Refusal;
use crate::machine::{Answer, StateMachine};

/// Balances of the accounts 0, 1, …. None is ever negative.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Bank {
    balances: [i64; Object::BANK_ACCOUNTS],
}

impl Default for Bank {
    fn default() -> Bank {
        Bank { balances: [Object::BANK_BALANCE; Object::BANK_ACCOUNTS] }
    }
}

impl StateMachine for Bank {
    /// Refuses a transfer of more than the account has.
    fn apply(&mut self, _position: u64, operation: &Operation) -> Answer {
        if operation.function != Function::Transfer {
            return self.read(operation);
        }
        let (from, to, amount) = parse_transfer(&operation.value).ok_or(Refusal::Rejected)?;
        if !(0..=self.balances[from]).contains(&amount) {
            return Err(Refusal::Rejected);
        }
        self.balances[from] -= amount;
        self.balances[to] += amount;
        Ok(None)
    }

    fn read(&self, operation: &Operation) -> Answer {
        if operation.function != Function::Read {
            return Err(Refusal::Rejected);
        }
        let pair = |(account, balance)| Value::pair(Value::Int(account), Value::Int(balance));
        Ok(Some(Value::List((0..).zip(self.balances).map(pair).collect())))
    }
}

/// Accounts and amount of `[["from" a] ["to" b] ["amount" n]]`; `None` for any other value.
pub(crate) fn parse_transfer(value: &Value) -> Option<(usize, usize, i64)> {
    let Value::List(parts) = value else { return None };
    let part = |name: &str| {
        parts.iter().filter_map(Value::as_pair).find_map(|pair| match pair {
            (Value::Text(text), Value::Int(number)) if **text == *name => Some(*number),
            _ => None,
        })
    };
    let account = |name| usize::try_from(part(name)?).ok().filter(|it| *it < Object::BANK_ACCOUNTS);
    Some((account("from")?, account("to")?, part("amount")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_moves_money_that_is_there_between_accounts() {
        let mut bank = Bank::default();
        let mut transfer = |from, to, amount| {
            let parts = [("from", from), ("to", to), ("amount", amount)];
            let parts = parts.map(|(name, it)| Value::pair(Value::text(name), Value::Int(it)));
            let value = Value::List(parts.into());
            bank.apply(1, &Operation::new(Function::Transfer, Value::Nil, value)).is_ok()
        };
        assert!(transfer(0, 1, 60));
        assert!(!transfer(0, 1, 41) && !transfer(0, 5, 1) && !transfer(1, 0, -1));
        assert_eq!(bank.balances, [40, 160, 100, 100, 100]);
    }
}
