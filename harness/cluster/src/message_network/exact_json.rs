//! JSON whose numbers keep all their digits.
//!
//! `serde_json` reads a number beyond 64 bits as a float, so different ids of 128 bits would become
//! equal. Inside a [`super::Body`], such a number is an object that holds its text.

use serde::de::DeserializeOwned;
use serde_json::Value;

/// Text before and after the digits in the object for a long number. A string cannot contain it,
/// because quotation marks are escaped there.
const WRAPPER: (&str, &str) = ("{\"$tribunal-number\":\"", "\"}");

/// Maximum length of a number that a float certainly tells apart from all others.
const FLOAT_CHARS_MAX: usize = 15;

/// Parses a message. A number that 64 bits cannot hold becomes an object, which [`json_text`]
/// writes as this number again.
///
/// # Errors
/// If the line is not JSON for a `T`.
pub fn parse_json<T: DeserializeOwned>(line: &[u8]) -> serde_json::Result<T> {
    let (mut wrapped, mut copied) = (Vec::new(), 0);
    let (mut at, mut is_in_string) = (0, false);
    while let Some(byte) = line.get(at) {
        match byte {
            b'\\' if is_in_string => at += 1,
            b'"' => is_in_string = !is_in_string,
            b'-' | b'0'..=b'9' if !is_in_string => {
                let is_part = |byte: &&u8| byte.is_ascii_digit() || b"+-.eE".contains(byte);
                let number = &line[at..at + line[at..].iter().take_while(is_part).count()];
                if is_long(number) {
                    let (before, after) = (WRAPPER.0.as_bytes(), WRAPPER.1.as_bytes());
                    wrapped.extend([&line[copied..at], before, number, after].concat());
                    copied = at + number.len();
                }
                at += number.len() - 1;
            }
            _ => {}
        }
        at += 1;
    }
    if copied == 0 {
        return serde_json::from_slice(line);
    }
    wrapped.extend_from_slice(&line[copied..]);
    serde_json::from_slice(&wrapped)
}

/// Whether this is a valid number that could lose digits.
fn is_long(number: &[u8]) -> bool {
    number.len() > FLOAT_CHARS_MAX
        && serde_json::from_slice::<i64>(number).is_err()
        && serde_json::from_slice::<u64>(number).is_err()
        && serde_json::from_slice::<serde::de::IgnoredAny>(number).is_ok()
}

/// JSON text of a value from [`parse_json`], with its long numbers as they were written.
pub fn json_text(value: &Value) -> String {
    let text = value.to_string();
    let mut parts = text.split(WRAPPER.0);
    let mut exact = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(WRAPPER.1).filter(|(number, _)| is_long(number.as_bytes())) {
            Some((number, rest)) => exact.extend([number, rest]),
            None => exact.extend([WRAPPER.0, part]),
        }
    }
    exact
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_strings_come_back_as_they_were_written() {
        for text in [
            "[33170000000000000000000000000001,-33170000000000000000000000000002]",
            r#"{"at":1798291200.1234567,"id":18446744073709551615,"n":-1}"#,
            r#"["\\","\"33170000000000000000000000000001",33170000000000000000000000000001]"#,
            r#"{"$tribunal-number":"none"}"#,
        ] {
            assert_eq!(json_text(&parse_json(text.as_bytes()).unwrap()), text);
        }
        assert_eq!(parse_json::<Value>(b"9223372036854775807").unwrap().as_i64(), Some(i64::MAX));
        assert!(parse_json::<Value>(b"[1-2-3-4-5-6-7-8-9-0]").is_err());
    }
}
