//! Meaning of one line of an assertion file.

use serde::Deserialize;
use serde::de::{Error, IgnoredAny};
use serde_json::Value;
use tribunal_history::assertions::AssertionKind;

/// Largest number of bytes that are read of a line.
pub(super) const LINE_BYTES_MAX: usize = 1 << 20;
pub(super) const KEY: &str = "antithesis_assert";

/// Assertion about its own build that the SDK for Go reports at each start. It works without cgo.
const GO_NOTICE: &str = "Go application under test compiled with CGO enabled";

/// Reason why a line ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LineEnd {
    Whole,
    TooLong,
    /// The file ends, or was begun again.
    Torn,
    /// The file ends, and Tribunal has killed its program.
    Killed,
}

pub(super) enum Line {
    Assertion(Reported),
    /// Version of the SDK, guidance, or an event of the user.
    Other,
    Unreadable {
        reason: String,
        may_be_violation: bool,
    },
}

/// Declaration or evaluation of an assertion. Its texts are neither masked nor bounded.
pub(super) struct Reported {
    pub(super) message: String,
    pub(super) kind: AssertionKind,
    /// `None` in a declaration.
    pub(super) result: Option<bool>,
    pub(super) place: String,
    pub(super) details: String,
}

#[derive(Deserialize)]
struct Outer {
    antithesis_assert: Option<Fields>,
}

#[derive(Deserialize)]
struct Fields {
    message: String,
    assert_type: AssertType,
    must_hit: bool,
    hit: bool,
    condition: Value,
    #[serde(default)]
    location: Value,
    #[serde(default)]
    details: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

impl Line {
    pub(super) fn read(text: &str, end: LineEnd) -> Line {
        let read = match text.contains(KEY) || has_fields(text) {
            true => reported(text),
            false if text.trim().is_empty() => Ok(None),
            false => serde_json::from_str::<IgnoredAny>(text).map(|_| None),
        };
        match read.or_else(|error| with_raw_details(text).map(Some).ok_or(error)) {
            Ok(Some(reported)) => Line::Assertion(reported),
            Ok(None) => Line::Other,
            Err(error) => Line::Unreadable {
                reason: error.to_string(),
                may_be_violation: may_be_violation(text, end),
            },
        }
    }
}

/// The complete objects at the beginning of a line, and then its rest. A program may have left out
/// the line ends.
pub(super) fn objects(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
        let is_whole = text.trim_start().starts_with('{') && matches!(values.next(), Some(Ok(_)));
        let (first, rest) = text.split_at(if is_whole { values.byte_offset() } else { text.len() });
        text = rest;
        Some(first).filter(|it| !it.is_empty())
    })
}

fn has_fields(text: &str) -> bool {
    text.contains("\"must_hit\"") && text.contains("\"assert_type\"")
}

fn reported(text: &str) -> serde_json::Result<Option<Reported>> {
    let Some(fields) = serde_json::from_str::<Outer>(text)?.antithesis_assert else {
        return if has_fields(text) { Err(Error::missing_field(KEY)) } else { Ok(None) };
    };
    let Fields { message, assert_type, must_hit, hit, condition, location, details } = fields;
    if message == GO_NOTICE {
        return Ok(None);
    }
    let condition = is_true(&condition)?;
    let (kind, result) = match (assert_type, must_hit) {
        (AssertType::Always, true) => (AssertionKind::Always, condition),
        (AssertType::Always, false) => (AssertionKind::AlwaysOrUnreachable, condition),
        (AssertType::Sometimes, _) => (AssertionKind::Sometimes, condition),
        (AssertType::Reachability, true) => (AssertionKind::Reachable, true),
        (AssertType::Reachability, false) => (AssertionKind::Unreachable, false),
    };
    let is_empty = details.is_null() || details.as_object().is_some_and(|it| it.is_empty());
    let details = if is_empty { String::new() } else { details.to_string() };
    let (result, place) = (hit.then_some(result), place(&location));
    Ok(Some(Reported { message, kind, result, place, details }))
}

/// Truth of a condition. The SDK for Python writes any value as it is, and judges it by this rule.
fn is_true(condition: &Value) -> serde_json::Result<bool> {
    Ok(match condition {
        Value::Null => false,
        Value::Bool(is_true) => *is_true,
        Value::Number(number) => number.as_f64() != Some(0.0),
        // A script has quoted its result.
        Value::String(text) if text.eq_ignore_ascii_case("false") || text == "0" => {
            return Err(Error::custom("`condition` is a text that looks false"));
        }
        Value::String(text) => !text.is_empty(),
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
    })
}

/// Assertion whose details come last and cannot be read: they are cut, too deep, or have a `NaN`.
fn with_raw_details(text: &str) -> Option<Reported> {
    let (fields, details) = text.split_once("\"details\":").filter(|it| !it.1.contains(KEY))?;
    let reported = reported(&format!("{fields}\"details\":null}}}}")).ok()??;
    let details = details.strip_suffix("}}").unwrap_or(details).trim().to_owned();
    Some(Reported { details, ..reported })
}

/// Whether a line that cannot be read may have been a failed assertion.
fn may_be_violation(text: &str, end: LineEnd) -> bool {
    let text = text.replace(char::is_whitespace, "");
    if text.matches(KEY).count() > 1 || text.matches("\"condition\":").count() > 1 {
        return true;
    }
    let is_harmless = if text.contains(KEY) {
        shows_no_failure(&text)
    } else if text.contains(['{', '"', '}']) {
        is_other_event(&text)
    } else {
        end != LineEnd::TooLong
    };
    // A kill a moment earlier would have left no line at all, so only a sign of failure counts.
    let signs = ["\"condition\":false", "\"must_hit\":false"];
    !is_harmless && (end != LineEnd::Killed || signs.iter().any(|it| text.contains(it)))
}

/// Whether the fields of a broken assertion, without spaces, rule out a failure.
fn shows_no_failure(text: &str) -> bool {
    // The details may have keys of the same names.
    let fields = text.split_once("\"details\":").map_or(text, |it| it.0);
    let has = |key: &str, value: &str| fields.contains(&format!("\"{key}\":{value}"));
    let is = |kind: &str| has("assert_type", &format!("\"{kind}\""));
    let (is_true, must_hit) = (has("condition", "true"), has("must_hit", "true"));
    has("hit", "false")
        || is("sometimes")
        || is_true && (must_hit || is("always"))
        || must_hit && is("reachability")
}

/// Whether broken JSON without [`KEY`] begins with another key, and is no part of an assertion.
fn is_other_event(text: &str) -> bool {
    let key = text.strip_prefix("{\"").and_then(|rest| rest.split('"').next());
    let mut fields = ["\"must_hit\"", "\"assert_type\"", "\"condition\""].into_iter();
    key.is_some_and(|key| !KEY.starts_with(key)) && !fields.any(|it| text.contains(it))
}

/// Text such as `src/log.rs:7 in append`.
fn place(location: &Value) -> String {
    let text = |key| location[key].as_str().filter(|it| !it.is_empty());
    let line = location["begin_line"].as_u64().filter(|it| *it > 0).map(|it| format!(":{it}"));
    let file = text("file").map(|file| format!("{file}{}", line.unwrap_or_default()));
    Vec::from_iter(file.as_deref().into_iter().chain(text("function"))).join(" in ")
}
