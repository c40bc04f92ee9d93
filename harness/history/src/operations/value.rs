//! Values in operations, replies and files.

mod json;

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;

use serde::de::{DeserializeSeed, EnumAccess, Error as _, SeqAccess, VariantAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A value that is written, read or compared. In JSON it is `null`, a number, a string or an array.
///
/// A [`crate::History`] stores values as interned [`crate::ValueId`]s.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum Value {
    /// No value: a missing key, or an operation without argument.
    #[default]
    Nil,
    /// An integer.
    Int(i64),
    /// Text. Also represents values of other tools' histories that are neither integers nor lists.
    Text(Arc<str>),
    /// A list: the pair of a cas, a list of appended elements, or a transaction.
    List(Arc<[Value]>),
}

impl Value {
    /// Creates a text value.
    pub fn text(text: impl AsRef<str>) -> Value {
        Value::Text(Arc::from(text.as_ref()))
    }

    /// Creates a list of two values, such as the expected and the new value of a cas.
    pub fn pair(first: Value, second: Value) -> Value {
        Value::List(Arc::from([first, second]))
    }

    /// Returns both members of a list of two; `None` for any other value.
    pub fn as_pair(&self) -> Option<(&Value, &Value)> {
        match self {
            Value::List(items) => match &items[..] {
                [first, second] => Some((first, second)),
                _ => None,
            },
            _ => None,
        }
    }

    /// Returns true for [`Value::Nil`].
    pub const fn is_nil(&self) -> bool {
        matches!(self, Value::Nil)
    }
}

/// Values are ordered by variant, and then by content.
impl Ord for Value {
    // Most keys are integers. A derived comparison is recursive, so it would never be inlined.
    #[inline]
    fn cmp(&self, other: &Value) -> Ordering {
        match (self, other) {
            (Value::Int(one), Value::Int(other)) => one.cmp(other),
            _ => compare(self, other),
        }
    }
}

impl PartialOrd for Value {
    #[inline]
    fn partial_cmp(&self, other: &Value) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[inline(never)]
fn compare(one: &Value, other: &Value) -> Ordering {
    Tagged::of(one).cmp(&Tagged::of(other))
}

impl From<i64> for Value {
    fn from(number: i64) -> Value {
        Value::Int(number)
    }
}

/// Format of reports: `nil`, `17`, `"abc"`, `[1 2]`.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => f.write_str("nil"),
            Value::Int(number) => number.fmt(f),
            Value::Text(text) => write!(f, "\"{}\"", text.escape_debug()),
            Value::List(_) if self.is_marked() => self.fmt_marked(f),
            Value::List(items) => {
                f.write_str("[")?;
                for (position, item) in items.iter().enumerate() {
                    if position > 0 {
                        f.write_str(" ")?;
                    }
                    item.fmt(f)?;
                }
                f.write_str("]")
            }
        }
    }
}

/// Borrowed value, for comparisons and for binary formats, which need an explicit type tag.
#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize)]
enum Tagged<'a> {
    Nil,
    Int(i64),
    Text(&'a str),
    List(&'a [Value]),
}

impl Tagged<'_> {
    #[inline]
    fn of(value: &Value) -> Tagged<'_> {
        match value {
            Value::Nil => Tagged::Nil,
            Value::Int(number) => Tagged::Int(*number),
            Value::Text(text) => Tagged::Text(text),
            Value::List(items) => Tagged::List(items),
        }
    }
}

impl Serialize for Value {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if !serializer.is_human_readable() {
            return Tagged::of(self).serialize(serializer);
        }
        match self {
            Value::Nil => serializer.serialize_unit(),
            Value::Int(number) => serializer.serialize_i64(*number),
            Value::Text(text) => serializer.serialize_str(text),
            Value::List(items) => serializer.collect_seq(items.iter()),
        }
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            // `serde_json` limits nesting to 128 levels, which bounds the recursion.
            return deserializer.deserialize_any(ValueVisitor);
        }
        TaggedReader { depth: 0 }.deserialize(deserializer)
    }
}

/// Reads a [`Tagged`] value with at most [`DEPTH_MAX`] nested lists. Data from a peer may be nested
/// deeper and would overflow the stack.
#[derive(Clone, Copy)]
struct TaggedReader {
    depth: u32,
}

/// Maximum depth of nested lists in a binary value.
const DEPTH_MAX: u32 = 64;

impl<'de> DeserializeSeed<'de> for TaggedReader {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_enum("Tagged", &["Nil", "Int", "Text", "List"], self)
    }
}

impl<'de> Visitor<'de> for TaggedReader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a tagged value")
    }

    fn visit_enum<A: EnumAccess<'de>>(self, data: A) -> Result<Value, A::Error> {
        let (tag, content) = data.variant::<u32>()?;
        match tag {
            0 => content.unit_variant().map(|()| Value::Nil),
            1 => content.newtype_variant().map(Value::Int),
            2 => content.newtype_variant().map(Value::Text),
            3 if self.depth < DEPTH_MAX => {
                content.newtype_variant_seed(TaggedListReader { depth: self.depth + 1 })
            }
            3 => Err(A::Error::custom("lists are nested too deeply")),
            _ => Err(A::Error::custom("unknown type tag")),
        }
    }
}

/// Reads the members of a list that is nested `depth` lists deep.
struct TaggedListReader {
    depth: u32,
}

impl<'de> DeserializeSeed<'de> for TaggedListReader {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_seq(self)
    }
}

impl<'de> Visitor<'de> for TaggedListReader {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list of tagged values")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element_seed(TaggedReader { depth: self.depth })? {
            list.push(item);
        }
        Ok(Value::List(list.into()))
    }
}

struct ValueVisitor;

impl<'de> Visitor<'de> for ValueVisitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("null, an integer, a boolean, a string or an array of these")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Nil)
    }

    fn visit_bool<E>(self, truth: bool) -> Result<Value, E> {
        Ok(Value::text(if truth { "true" } else { "false" }))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value, E> {
        Ok(Value::Int(number))
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Value, E> {
        i64::try_from(number)
            .map(Value::Int)
            .map_err(|_| E::custom(format!("{number} does not fit in 64 signed bits")))
    }

    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<Value, E> {
        Err(E::custom(format!("{number} is not an integer")))
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(Value::text(text))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Value::List(list.into()))
    }

    fn visit_map<A: serde::de::MapAccess<'de>>(self, _: A) -> Result<Value, A::Error> {
        Err(A::Error::custom("an object is not a value"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_ordered_by_variant_and_then_by_content() {
        let json = r#"[null, -1, 2, "", "10", "2", [], [null], [1], [1, 0], [2], ["a"], [[]]]"#;
        let values: Vec<Value> = serde_json::from_str(json).unwrap();
        for (at, one) in values.iter().enumerate() {
            for (other_at, other) in values.iter().enumerate() {
                assert_eq!(one.partial_cmp(other), Some(at.cmp(&other_at)), "{one} {other}");
            }
        }
    }

    #[test]
    fn values_use_native_json_types() {
        let value = Value::List(Arc::from([Value::Nil, Value::Int(-3), Value::text("a\"b")]));
        let json = serde_json::to_string(&value).unwrap();
        assert_eq!(json, r#"[null,-3,"a\"b"]"#);
        assert_eq!(serde_json::from_str::<Value>(&json).unwrap(), value);
    }

    #[test]
    fn binary_values_round_trip_and_deep_nesting_is_refused() {
        let pair = Value::pair(Value::text("x"), Value::List(Arc::from([Value::Int(-1)])));
        for value in [Value::Nil, Value::Int(i64::MIN), pair] {
            let bytes = postcard::to_stdvec(&value).unwrap();
            assert_eq!(postcard::from_bytes::<Value>(&bytes).unwrap(), value);
        }
        // Tag 3 and length 1, repeated: a list that contains a list, and so on.
        let deep: Vec<u8> = [3, 1].repeat(1_000_000);
        assert!(postcard::from_bytes::<Value>(&deep).is_err());
        assert!(postcard::from_bytes::<Value>(&[9]).is_err());
    }

    #[test]
    fn fractions_objects_and_large_integers_are_refused() {
        for bad in ["1.5", "{}", "18446744073709551615"] {
            assert!(serde_json::from_str::<Value>(bad).is_err(), "{bad}");
        }
    }
}
