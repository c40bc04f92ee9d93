//! Predicates: a range of keys, and conditions on the value.

use std::ops::Range;

use tribunal_history::Value;

/// Forms of predicates, for messages.
pub(super) const FORMS: &str = concat!(
    r#"a predicate true, ["keys" low high], ["=" value], ["mod" divisor rest] or ["and" …], "#,
    "with 64-bit integers as numbers",
);

/// Whether a text may stand for a fraction or a very large number, which values cannot hold.
pub(super) fn is_other_number(text: &str) -> bool {
    let is_number =
        |part: &str| part.ends_with(|it: char| it.is_ascii_digit()) && part.parse::<f64>().is_ok();
    text.parse::<i64>().is_err() && text.splitn(2, '/').all(is_number)
}

/// Whether a bound is a number that would sort wrongly among integers. All text comes after them,
/// which is right only for a large positive number.
fn is_misplaced(bound: &Value) -> bool {
    matches!(bound, Value::Text(text) if is_other_number(text) && text.contains(['-', '.', '/']))
}

/// Predicate that a row satisfies if its key is in all ranges and its value meets all conditions.
#[derive(Default)]
pub(super) struct Predicate {
    /// Nil as a bound leaves that side open.
    ranges: Vec<Range<Value>>,
    equal: Vec<Value>,
    /// Divisors, each with the rest that it must leave.
    rests: Vec<(i64, i64)>,
}

impl Predicate {
    /// `None` if the value has none of [`FORMS`].
    pub(super) fn of(value: &Value) -> Option<Predicate> {
        let mut predicate = Predicate::default();
        predicate.add(value).map(|()| predicate)
    }

    fn add(&mut self, value: &Value) -> Option<()> {
        let Value::List(parts) = value else {
            return (*value == Value::text("true")).then_some(());
        };
        let [Value::Text(name), arguments @ ..] = &parts[..] else { return None };
        match (&**name, arguments) {
            ("keys", [low, high]) => self.ranges.push(low.clone()..high.clone()),
            ("=", [value]) => self.equal.push(value.clone()),
            ("mod", &[Value::Int(divisor @ 1..), Value::Int(rest)]) => {
                self.rests.push((divisor, rest));
            }
            ("and", parts) => parts.iter().try_for_each(|part| self.add(part))?,
            _ => return None,
        }
        Some(())
    }

    pub(super) fn computes_with_keys(&self) -> bool {
        let mut bounds = self.ranges.iter().flat_map(|range| [&range.start, &range.end]);
        bounds.any(|bound| matches!(bound, Value::Int(_)))
    }

    pub(super) fn misplaces_integers(&self) -> bool {
        self.ranges.iter().any(|range| is_misplaced(&range.start) || is_misplaced(&range.end))
    }

    pub(super) const fn computes_with_values(&self) -> bool {
        !self.rests.is_empty()
    }

    /// Part of these ascending keys that is in all ranges.
    pub(super) fn keys_among(&self, keys: &[Value]) -> Range<usize> {
        let place = |bound: &Value| keys.partition_point(|key| key < bound);
        let start = self.ranges.iter().map(|range| place(&range.start)).max().unwrap_or(0);
        let ends = self.ranges.iter().map(|range| &range.end).filter(|end| **end != Value::Nil);
        let end = ends.map(place).min().unwrap_or(keys.len());
        start..end.max(start)
    }

    pub(super) fn accepts(&self, value: &Value) -> bool {
        let leaves = |&(divisor, rest): &(i64, i64)| match value {
            Value::Int(number) => number.rem_euclid(divisor) == rest,
            _ => false,
        };
        self.equal.iter().all(|it| it == value) && self.rests.iter().all(leaves)
    }
}
