//! Settings of a model, from `--initial` and `--option`.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use tribunal_checkers::{Inference, IsolationLevel, IsolationLevels, Named, Settings};
use tribunal_history::reading::{Format, ReadOptions, read};
use tribunal_history::{Status, Value};

use crate::failure::Failure;
use crate::one_run::plan::consistency_model::{OPTION as LEVEL, isolation_levels};
use crate::text::quoted;

/// Option that also has a flag of its own, like [`LEVEL`].
const INFER: &str = "infer";

/// Model settings from the command line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ModelFlags {
    /// Text of `--initial` as typed, because its meaning depends on the format of the history.
    initial: Option<String>,
    options: BTreeMap<String, String>,
}

impl ModelFlags {
    /// Reads `--option`, `--initial`, `--consistency-model` and `--infer`.
    ///
    /// # Errors
    /// If an option is not `NAME=VALUE` or is repeated, or `--initial` is not exactly one value.
    pub fn of(
        given: &[String],
        initial: Option<String>,
        level: Option<String>,
        infer: Option<String>,
    ) -> Result<ModelFlags, Failure> {
        let mut options = BTreeMap::new();
        for option in given {
            let usage = |reason: &str| {
                let message = format!("--option {option}: {reason}");
                Failure::new(Status::Usage, message, "see `tribunal list models` for the options")
            };
            let (name, value) =
                option.split_once('=').ok_or_else(|| usage("it is not NAME=VALUE"))?;
            if options.insert(name.to_owned(), value.to_owned()).is_some() {
                return Err(usage("it is given twice"));
            }
        }
        for (name, value) in [(LEVEL, level), (INFER, infer)] {
            if let Some(value) = value
                && options.insert(name.to_owned(), value).is_some()
            {
                let message = format!("--{name} is also given as an option");
                return Err(Failure::new(Status::Usage, message, "leave one of them out"));
            }
        }
        options.get(LEVEL).map(|names| isolation_levels(names)).transpose()?;
        let flags_given = ModelFlags { initial, options };
        flags_given.settings(Format::Edn)?;
        Ok(flags_given)
    }

    /// Whether neither `--initial` nor `--option` was given.
    pub(super) fn is_empty(&self) -> bool {
        *self == ModelFlags::default()
    }

    /// Whether a setting was given that only the models of isolation levels have.
    pub(super) fn is_about_transactions(&self) -> bool {
        self.options.contains_key(LEVEL) || self.options.contains_key(INFER)
    }

    /// Whether the isolation level, or a promise of `--infer`, is about real time.
    pub(super) fn needs_real_time(&self) -> bool {
        let levels = self.options.get(LEVEL).and_then(|names| IsolationLevels::named(names).ok());
        let inference = self.options.get(INFER).and_then(|names| Inference::named(names));
        levels.is_none_or(|levels| levels.iter().any(|it| it.needs_real_time()))
            || inference.is_some_and(|it| it.needs_real_time())
    }

    /// Whether every level forbids a transaction to see one that began after its end.
    pub(super) fn hides_future(&self) -> bool {
        let levels = self.options.get(LEVEL).and_then(|names| IsolationLevels::named(names).ok());
        let hides =
            |it: IsolationLevel| it.needs_real_time() && it.implies(IsolationLevel::READ_COMMITTED);
        levels.is_none_or(|levels| levels.iter().all(hides))
    }

    /// Whether `--initial` was given.
    pub(super) const fn has_initial(&self) -> bool {
        self.initial.is_some()
    }

    /// Settings for a history of this format.
    ///
    /// # Errors
    /// If `--initial` is not exactly one value.
    pub(super) fn settings(&self, format: Format) -> Result<Settings, Failure> {
        let initial = self.initial.as_deref().map(|text| {
            value(text, format).ok_or_else(|| {
                let message = format!("--initial '{text}' is not one value");
                Failure::new(Status::Usage, message, r#"put text in quotes, as --initial '"a b"'"#)
            })
        });
        Ok(Settings { initial: initial.transpose()?, options: self.options.clone() })
    }
}

/// Parses a value as the reader of this format would. An unquoted word is text, even in formats
/// that require quotes.
fn value(text: &str, format: Format) -> Option<Value> {
    let text = text.trim();
    if ["nil", "null"].contains(&text) {
        return Some(Value::Nil);
    }
    let json = || {
        serde_json::from_str::<IgnoredAny>(text).ok()?;
        only_element(&format!(
            r#"{{"process":0,"type":"invoke","f":"write","value":[[{text}],0]}}"#
        ))
    };
    // The newline ends a comment in `text`. The 0 after the bracket reveals text that closes a
    // bracket early.
    let edn = || {
        only_element(&format!("{{:process 0, :type :invoke, :f :write, :value [[{text}\n] 0]}}"))
    };
    match format {
        Format::JsonLines | Format::JsonArray => json().or_else(edn),
        Format::Edn | Format::Log => edn(),
    }
}

/// Parses an event whose value is a pair of a list and 0. Returns the only element of the list.
fn only_element(event: &str) -> Option<Value> {
    let parsed = read(event.as_bytes(), &ReadOptions::default()).ok()?;
    let [event] = parsed.history.events() else { return None };
    let value = parsed.history.value(event.value);
    match value.as_pair()? {
        (Value::List(items), Value::Int(0)) if items.len() == 1 => items.first().cloned(),
        _ => None,
    }
}

/// Formats a value for `--initial`, quoted for a shell.
pub(super) fn initial_argument(value: &Value) -> String {
    let plain = value.to_string();
    let is_same = self::value(&plain, Format::JsonLines).as_ref() == Some(value)
        && self::value(&plain, Format::Edn).as_ref() == Some(value);
    let text = if is_same { plain } else { serde_json::to_string(value).unwrap_or(plain) };
    quoted(&text)
}

/// Flags of a model for lists: `--initial VALUE` or `--option permits=…`, each with its
/// description.
pub fn flags(named: &Named) -> Vec<(String, String)> {
    let flag = |name: &str| match name {
        "initial" => "--initial VALUE".to_owned(),
        name => format!("--option {name}=VALUE"),
    };
    let parameters = named.parameters().iter();
    parameters
        .map(|it| (flag(it.name), format!("{} [default: {}]", it.about, it.default)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn initial_values_are_parsed_like_those_in_histories() {
        let text = Value::text;
        for (typed, expected) in [
            ("0", Value::Int(0)),
            ("-5", Value::Int(-5)),
            ("nil", Value::Nil),
            ("null", Value::Nil),
            ("abc", text("abc")),
            ("\"a b\"", text("a b")),
            ("[1, 2]", Value::pair(Value::Int(1), Value::Int(2))),
        ] {
            for format in [Format::JsonLines, Format::Edn, Format::Log] {
                assert_eq!(value(typed, format).as_ref(), Some(&expected), "{typed} {format:?}");
            }
        }
        for bad in ["", "1 2", "[1", "1] :x [2", "1], \"key\":[2", "; 1", "\"a"] {
            assert_eq!(value(bad, Format::Edn), None, "{bad}");
            assert_eq!(value(bad, Format::JsonLines), None, "{bad}");
        }
    }

    #[test]
    fn suggested_initial_values_are_accepted() {
        let values = [
            Value::Nil,
            Value::Int(-7),
            Value::text("abc"),
            Value::text("a b"),
            Value::text("7"),
            Value::text("nil"),
            Value::text("it's"),
            Value::pair(Value::Int(1), Value::text("x y")),
        ];
        for value in values {
            let typed = initial_argument(&value);
            let plain = typed.strip_prefix('\'').and_then(|it| it.strip_suffix('\''));
            let word = plain.map_or(typed.clone(), |it| it.replace(r"'\''", "'"));
            for format in [Format::JsonLines, Format::Edn] {
                assert_eq!(self::value(&word, format).as_ref(), Some(&value), "{typed}");
            }
        }
    }
}
