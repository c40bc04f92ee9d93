//! Any JSON as a [`Value`], for objects that a user defines.
//!
//! [`Value`] can get no further variant. So a JSON object, a truth value and a number that is no
//! 64-bit integer are each a list that begins with a mark. Equal JSON gives equal values.

use std::collections::BTreeMap;
use std::fmt::{self, Write};

use serde::de::IgnoredAny;

use super::Value;
use crate::reading::number::{Number, parse_json};

/// Names and values follow in turn, sorted by name.
const OBJECT: &str = "\0{";
/// The text of a truth value or a number follows.
const WORD: &str = "\0#";
/// The members of an array follow, of which the first looks like a mark.
const ARRAY: &str = "\0[";

/// Maximum depth of arrays and objects. Histories and messages take a few levels more.
const DEPTH_MAX: usize = 60;

impl Value {
    /// Reads any JSON. Numbers keep all digits; `1.0` equals `1`.
    ///
    /// # Errors
    /// If the text is not one JSON value, or is nested more than 60 deep.
    pub fn from_json(mut text: &str) -> Result<Value, String> {
        serde_json::from_str::<IgnoredAny>(text).map_err(|error| error.to_string())?;
        parse(&mut text, 0)
    }

    /// JSON on one line, which [`Value::from_json`] reads as this value.
    pub fn to_json(&self) -> String {
        let mut text = String::new();
        let _ = self.write(&mut text, true);
        text
    }

    /// JSON object. Of equal names the last one counts.
    pub fn object(fields: &[(&str, Value)]) -> Value {
        let sorted: BTreeMap<&str, &Value> = fields.iter().map(|(name, it)| (*name, it)).collect();
        let members = sorted.into_iter().flat_map(|(name, it)| [Value::text(name), it.clone()]);
        marked(OBJECT, members.collect::<Vec<_>>())
    }

    /// JSON array.
    pub fn array(members: Vec<Value>) -> Value {
        if mark_of(&members).is_some() {
            marked(ARRAY, members)
        } else {
            Value::List(members.into())
        }
    }

    /// JSON's `true` or `false`. Tribunal's own objects have the texts of these words instead.
    pub fn truth(is_true: bool) -> Value {
        Value::word(if is_true { "true" } else { "false" })
    }

    /// Truth value or number that is written so; text for any other word.
    pub(crate) fn word(word: &str) -> Value {
        match parse_json(word) {
            Some(Number::Int(number)) => Value::Int(number),
            Some(Number::Other(number)) => marked(WORD, vec![Value::text(number)]),
            None if is_word(word) => marked(WORD, vec![Value::text(word)]),
            None => Value::text(word),
        }
    }

    /// JSON object of names and values in turn; `None` if a name is neither text nor an integer.
    pub(crate) fn of_map(members: &[Value]) -> Option<Value> {
        let name = |pair: &[Value; 2]| match &pair[0] {
            Value::Int(number) => Some(number.to_string()),
            other => other.as_text().map(str::to_owned),
        };
        let (pairs, []) = members.as_chunks() else { return None };
        let names: Vec<String> = pairs.iter().map(name).collect::<Option<Vec<_>>>()?;
        let fields = names.iter().zip(pairs).map(|(name, [_, value])| (&**name, value.clone()));
        Some(Value::object(&fields.collect::<Vec<_>>()))
    }

    /// Fields of a JSON object, sorted by name; none for any other value.
    pub fn fields(&self) -> impl Iterator<Item = (&str, &Value)> {
        let pairs = self.after(OBJECT).unwrap_or_default().as_chunks().0.iter();
        pairs.filter_map(|[name, value]| Some((name.as_text()?, value)))
    }

    /// Field of a JSON object.
    pub fn field(&self, name: &str) -> Option<&Value> {
        self.fields().find(|(own, _)| *own == name).map(|(_, value)| value)
    }

    /// Members of a JSON array.
    pub fn as_array(&self) -> Option<&[Value]> {
        match self {
            Value::List(members) if !self.is_marked() => Some(members),
            _ => self.after(ARRAY),
        }
    }

    /// Content of [`Value::Text`].
    pub fn as_text(&self) -> Option<&str> {
        if let Value::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn is_mark(text: &str) -> bool {
        [OBJECT, WORD, ARRAY].contains(&text)
    }

    pub(super) fn is_marked(&self) -> bool {
        matches!(self, Value::List(members) if mark_of(members).is_some())
    }

    /// Format of reports: `{by: 7, paid: true}`.
    pub(super) fn fmt_marked(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write(f, false)
    }

    fn after(&self, mark: &str) -> Option<&[Value]> {
        let Value::List(members) = self else { return None };
        (mark_of(members)? == mark).then(|| &members[1..])
    }

    fn write(&self, out: &mut dyn Write, is_json: bool) -> fmt::Result {
        let quoted = |text: &str| serde_json::to_string(text).map_err(|_| fmt::Error);
        match (self, self.after(WORD)) {
            // Masking a secret may have replaced the digits.
            (_, Some([Value::Text(word)])) if is_word(word) => out.write_str(word),
            (_, Some([other])) => other.write(out, is_json),
            (Value::List(_), _) if self.after(OBJECT).is_some() => {
                out.write_char('{')?;
                for (place, (name, value)) in self.fields().enumerate() {
                    let comma = |comma| if place == 0 { "" } else { comma };
                    match is_json {
                        true => write!(out, "{}{}:", comma(","), quoted(name)?)?,
                        false => write!(out, "{}{}: ", comma(", "), name.escape_debug())?,
                    }
                    value.write(out, is_json)?;
                }
                out.write_char('}')
            }
            (Value::List(members), _) => {
                out.write_char('[')?;
                for (place, member) in self.as_array().unwrap_or(members).iter().enumerate() {
                    if place > 0 {
                        out.write_char(if is_json { ',' } else { ' ' })?;
                    }
                    member.write(out, is_json)?;
                }
                out.write_char(']')
            }
            (Value::Nil, _) if is_json => out.write_str("null"),
            (Value::Text(text), _) if is_json => out.write_str(&quoted(text)?),
            _ => write!(out, "{self}"),
        }
    }
}

fn is_word(word: &str) -> bool {
    matches!(word, "true" | "false") || parse_json(word).is_some()
}

fn marked(mark: &str, mut members: Vec<Value>) -> Value {
    members.insert(0, Value::text(mark));
    Value::List(members.into())
}

fn mark_of(members: &[Value]) -> Option<&str> {
    members.first()?.as_text().filter(|text| Value::is_mark(text))
}

/// Takes the next value from text whose syntax is correct. `serde_json` would round its numbers.
fn parse(rest: &mut &str, depth: usize) -> Result<Value, String> {
    let is_between = |c: char| c.is_ascii_whitespace() || c == ',' || c == ':';
    *rest = rest.trim_start_matches(is_between);
    if rest.starts_with('"') {
        let mut texts = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let text = texts.next().transpose().map_err(|error| error.to_string())?;
        *rest = &rest[texts.byte_offset()..];
        return Ok(Value::text(text.unwrap_or_default()));
    }
    let Some(inner) = rest.strip_prefix(['[', '{']) else {
        let end = rest.find(|c| is_between(c) || c == ']' || c == '}').unwrap_or(rest.len());
        let word;
        (word, *rest) = rest.split_at(end);
        return Ok(if word == "null" { Value::Nil } else { Value::word(word) });
    };
    if depth == DEPTH_MAX {
        return Err(format!("it is nested more than {DEPTH_MAX} deep"));
    }
    let (is_object, mut members) = (rest.starts_with('{'), Vec::new());
    *rest = inner;
    while !rest.trim_start().starts_with([']', '}']) {
        members.push(parse(rest, depth + 1)?);
    }
    *rest = &rest.trim_start()[1..];
    Ok(if is_object { Value::of_map(&members).unwrap_or_default() } else { Value::array(members) })
}

#[cfg(test)]
mod tests {
    use crate::{Function, Nanos, Operation, Outcome, ProcessId, Record, TestFile, Value, jsonl};

    const EXAMPLES: [&str; 6] = [
        "null",
        r#"[true,"true",false,[],{}]"#,
        r#"{"7":[["a",1]],"a":{"\"\n":null}}"#,
        "[0.30000000000000004,-1.5,123456789012345678901234567890]",
        r#"["\u0000{","a",1]"#,
        r#"["\u0000[",["\u0000#","true"]]"#,
    ];

    #[test]
    fn json_comes_back_unchanged_also_from_a_history() {
        let (mut record, mut test) = (Record::default(), TestFile::default());
        test.own.object = true;
        record.set_test(test);
        for (text, name) in EXAMPLES.into_iter().zip(["release", "hold"].repeat(3)) {
            let value = Value::from_json(text).unwrap();
            assert_eq!(value.to_json(), text);
            let operation = Operation::new(Function::named(name), value.clone(), value);
            let stored = serde_json::to_string(&operation).unwrap();
            assert_eq!(serde_json::from_str::<Operation>(&stored).unwrap(), operation);
            record.history.invoke(Nanos(1), ProcessId(0), None, &operation).unwrap();
            record.history.complete(Nanos(1), ProcessId(0), &Outcome::Ok(Value::Nil)).unwrap();
        }
        let bytes = jsonl::to_bytes(&record.history);
        assert!(String::from_utf8_lossy(&bytes).contains(r#""f":"hold","key":[true,"true","#));
        assert_eq!(jsonl::to_bytes(&jsonl::read(&bytes[..]).unwrap().history), bytes);
    }

    #[test]
    fn equal_json_is_one_value_and_other_text_is_refused() {
        let value = Value::from_json(r#" { "b" : 2, "a": true, "b": 1.0 } "#).unwrap();
        assert_eq!(value.to_string(), "{a: true, b: 1}");
        for text in ["", "[1", "1 2", "NaN", r#""\ud800""#, &("[".repeat(61) + &"]".repeat(61))] {
            assert!(Value::from_json(text).is_err(), "{text}");
        }
    }
}
