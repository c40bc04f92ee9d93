//! Amounts of money. Histories contain them as integers, or as decimals in text.

use std::fmt;
use std::iter::Sum;
use std::ops::Add;

use tribunal_history::{Value, ValueId, Values};

/// Number of units in the amount 1. Amounts are stored in millionths, and decimals are rounded to
/// them.
const UNITS_PER_ONE: i128 = 1_000_000;

/// Maximum number of digits in a decimal.
const DIGITS_MAX: usize = 24;

/// Amount in millionths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Money(i128);

impl Money {
    /// Amount for a whole number.
    pub(crate) const fn whole(amount: i64) -> Money {
        Money(amount as i128 * UNITS_PER_ONE)
    }

    /// Amount that a value stands for; `None` if the value is not a number.
    #[inline]
    pub(crate) fn of(id: ValueId, values: &Values) -> Option<Money> {
        if id.is_nil() || values.list(id).is_some() {
            return None;
        }
        match values.text(id) {
            Some(text) => Money::read(text),
            None => match values.get(id) {
                Value::Int(amount) => Some(Money::whole(amount)),
                _ => None,
            },
        }
    }

    /// Parses a decimal such as `-99.5` or `1.5e-3`. A decimal from EDN may end with `M`.
    fn read(text: &str) -> Option<Money> {
        let text = text.strip_suffix('M').unwrap_or(text);
        let (mantissa, exponent) = match text.split_once(['e', 'E']) {
            Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
            None => (text, 0),
        };
        let (negative, digits) = match mantissa.strip_prefix('-') {
            Some(digits) => (true, digits),
            None => (false, mantissa),
        };
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let all: String = [whole, fraction].concat();
        let is_number = !whole.is_empty() && all.bytes().all(|byte| byte.is_ascii_digit());
        if !is_number || all.len() > DIGITS_MAX {
            return None;
        }
        // Power of ten that turns the digits into millionths.
        let places = exponent.checked_sub(fraction.len() as i32)?.checked_add(6)?;
        let number: i128 = all.parse().ok()?;
        let parts = if places >= 0 {
            number.checked_mul(10_i128.checked_pow(places.unsigned_abs())?)?
        } else {
            match 10_i128.checked_pow(places.unsigned_abs()) {
                Some(divisor) => (number + divisor / 2) / divisor,
                None => 0,
            }
        };
        let most = i128::from(i64::MAX) * UNITS_PER_ONE;
        (parts <= most).then_some(Money(if negative { -parts } else { parts }))
    }

    pub(crate) const fn is_whole(self) -> bool {
        self.0 % UNITS_PER_ONE == 0
    }

    pub(crate) const fn is_negative(self) -> bool {
        self.0 < 0
    }

    /// Absolute difference of two amounts in millionths.
    pub(crate) const fn distance(self, other: Money) -> u128 {
        self.0.abs_diff(other.0)
    }
}

impl Add for Money {
    type Output = Money;

    fn add(self, other: Money) -> Money {
        Money(self.0.saturating_add(other.0))
    }
}

impl Sum for Money {
    fn sum<I: Iterator<Item = Money>>(amounts: I) -> Money {
        amounts.fold(Money::default(), Add::add)
    }
}

impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (whole, parts) = (self.0.unsigned_abs() / 1_000_000, self.0.unsigned_abs() % 1_000_000);
        let sign = if self.0 < 0 { "-" } else { "" };
        write!(f, "{sign}{whole}")?;
        if parts == 0 {
            return Ok(());
        }
        let digits = format!("{parts:06}");
        write!(f, ".{}", digits.trim_end_matches('0'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decimals_are_amounts() {
        let parsed = |text: &str| Money::read(text).map(|money| money.to_string());
        for (text, shown) in [
            ("99.5", "99.5"),
            ("-0.25", "-0.25"),
            ("1.5e3", "1500"),
            ("2.5E-3", "0.0025"),
            ("0.30000000000000004", "0.3"),
            ("1e-9", "0"),
            ("12.50M", "12.5"),
            ("1.", "1"),
        ] {
            assert_eq!(parsed(text).as_deref(), Some(shown), "{text}");
        }
        for text in ["", ".", "-", "1/3", "abc", "1e999", "99999999999999999999", "1.2.3", "NaN"] {
            assert_eq!(parsed(text), None, "{text}");
        }
    }
}
