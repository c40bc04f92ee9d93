//! Numbers in EDN and JSON, converted to a unique form.
//!
//! JSON has one kind of number, so `1`, `1.0` and `10e-1` are equal. EDN distinguishes kinds, as
//! Clojure's `=` does: `1` equals `1N` and `0x1`, but neither `1.0` nor `1M`.

use std::borrow::Cow;

use super::decimal::{Decimal, from_radix};

/// A number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Number<'a> {
    /// A 64-bit integer.
    Int(i64),
    /// Any other number, as text that is the same for equal numbers.
    Other(Cow<'a, str>),
}

/// Parses a JSON number (RFC 8259, section 6); `None` for other words.
pub(crate) fn parse_json(word: &str) -> Option<Number<'_>> {
    if word.starts_with('+') {
        return None;
    }
    if let Some(number) = integer(word) {
        return Some(number);
    }
    let decimal = Decimal::parse(word)?;
    // RFC 8259 forbids leading zeros and requires digits on both sides of the point.
    let whole = unsigned(word).split(['.', 'e', 'E']).next()?;
    let has_shape = is_integer(whole) && !word.contains(".e") && !word.contains(".E");
    (has_shape && !word.ends_with('.')).then(|| match decimal.whole() {
        Some(digits) => from_digits(digits),
        None => Number::Other(decimal.to_string().into()),
    })
}

/// Parses a number as Clojure's EDN reader does; `None` for other words.
pub(super) fn parse_edn(word: &str) -> Option<Number<'_>> {
    if let Some(number) = integer(word) {
        return Some(number);
    }
    if let Some((numerator, denominator)) = word.split_once('/') {
        return ratio(numerator, denominator);
    }
    // The suffix N marks a big integer. After a base, as in `36r1N`, it is a digit.
    let has_base = word.contains(['r', 'R']);
    let digits = if has_base { word } else { word.strip_suffix('N').unwrap_or(word) };
    if let Some(number) = integer(digits).or_else(|| parse_with_base(digits)) {
        return Some(number);
    }
    if let Some(word) = word.strip_suffix('M') {
        let decimal = Decimal::parse(word)?;
        let number = decimal.whole().unwrap_or_else(|| decimal.to_string());
        return Some(Number::Other(format!("{number}M").into()));
    }
    if !word.contains(['.', 'e', 'E']) {
        return None;
    }
    let decimal = Decimal::parse(word)?;
    let whole = decimal.whole().map(|digits| format!("{digits}.0"));
    Some(Number::Other(whole.unwrap_or_else(|| decimal.to_string()).into()))
}

/// Parses an integer in its canonical form, such as `-5`; `None` for `+5`, `05` and `-0`.
pub(super) fn canonical(text: &str) -> Option<i64> {
    match integer(text)? {
        Number::Int(number) if !text.starts_with('+') && text != "-0" => Some(number),
        _ => None,
    }
}

/// Parses a decimal integer without leading zeros.
fn integer(word: &str) -> Option<Number<'_>> {
    if !is_integer(unsigned(word)) {
        return None;
    }
    let number = word.parse().map(Number::Int);
    Some(number.unwrap_or_else(|_| Number::Other(word.strip_prefix('+').unwrap_or(word).into())))
}

/// Parses an integer in another base: `0x1f`, `017`, `2r1011`.
fn parse_with_base(word: &str) -> Option<Number<'_>> {
    let digits = unsigned(word);
    let hexadecimal = digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X"));
    let (digits, radix) = match (hexadecimal, digits.split_once(['r', 'R'])) {
        (Some(digits), _) => (digits, 16),
        (None, Some((radix, digits))) if is_integer(radix) => (digits, radix.parse().ok()?),
        (None, _) => (digits.strip_prefix('0')?, 8),
    };
    let magnitude = from_radix(digits, radix)?;
    let is_negative = word.starts_with('-') && magnitude != "0";
    Some(from_digits(if is_negative { format!("-{magnitude}") } else { magnitude }))
}

/// Parses a ratio and reduces it to lowest terms. A ratio with more than 128 bits stays unchanged.
fn ratio<'a>(numerator: &str, denominator: &str) -> Option<Number<'a>> {
    let is_ratio = is_digits(unsigned(numerator)) && is_digits(denominator);
    if !is_ratio || denominator.bytes().all(|digit| digit == b'0') {
        return None;
    }
    let (Ok(above), Ok(below)) = (numerator.parse::<i128>(), denominator.parse::<i128>()) else {
        return Some(Number::Other(format!("{numerator}/{denominator}").into()));
    };
    let (mut divisor, mut rest) = (below.unsigned_abs(), above.unsigned_abs());
    while rest != 0 {
        (divisor, rest) = (rest, divisor % rest);
    }
    // The conversion succeeds, because the divisor is at most the positive denominator.
    let divisor = i128::try_from(divisor).ok()?;
    let (above, below) = (above / divisor, below / divisor);
    Some(match below {
        1 => from_digits(above.to_string()),
        _ => Number::Other(format!("{above}/{below}").into()),
    })
}

/// Creates an integer from canonical decimal digits.
fn from_digits<'a>(digits: String) -> Number<'a> {
    match digits.parse() {
        Ok(number) => Number::Int(number),
        Err(_) => Number::Other(digits.into()),
    }
}

fn unsigned(word: &str) -> &str {
    word.strip_prefix(['+', '-']).unwrap_or(word)
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_integer(text: &str) -> bool {
    is_digits(text) && (text == "0" || !text.starts_with('0'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn other(text: &str) -> Option<Number<'_>> {
        Some(Number::Other(text.into()))
    }

    const fn int<'a>(number: i64) -> Option<Number<'a>> {
        Some(Number::Int(number))
    }

    #[test]
    fn numbers_are_parsed_and_other_words_refused() {
        let digits = "99999999999999999999";
        for (word, json, edn) in [
            ("0", int(0), int(0)),
            ("-17", int(-17), int(-17)),
            ("+17", None, int(17)),
            ("-9223372036854775808", int(i64::MIN), int(i64::MIN)),
            (digits, other(digits), other(digits)),
            ("1.5", other("1.5"), other("1.5")),
            ("-1e-3", other("-0.001"), other("-0.001")),
            ("42N", None, int(42)),
            ("99999999999999999999N", None, other(digits)),
            ("1.50M", None, other("1.5M")),
            ("2M", None, other("2M")),
            ("1.", None, other("1.0")),
            ("1.e3", None, other("1000.0")),
            ("07.5", None, other("7.5")),
            ("1e", None, None),
            ("1x", None, None),
            ("-", None, None),
            ("08", None, None),
            (".5", None, None),
            ("1e5x", None, None),
            ("--1", None, None),
        ] {
            assert_eq!(parse_json(word), json, "JSON {word}");
            assert_eq!(parse_edn(word), edn, "EDN {word}");
        }
    }

    #[test]
    fn json_has_one_kind_of_number() {
        for word in ["42.0", "42.00", "4.2e1", "420e-1", "0.42E+2", "42e0"] {
            assert_eq!(parse_json(word), int(42), "{word}");
        }
        for word in ["0.0", "-0", "-0.0", "0e5"] {
            assert_eq!(parse_json(word), int(0), "{word}");
        }
        for word in ["99.50", "995e-1", "0.995e2"] {
            assert_eq!(parse_json(word), other("99.5"), "{word}");
        }
        let large = "100000000000000000000";
        assert_eq!(parse_json("1e20"), other(large));
        assert_eq!(parse_json("1e20"), parse_json(large));
        assert_eq!(parse_json("1.50e-300"), parse_json("15e-301"));
        assert_eq!(parse_json("5e999999999999"), other("5e999999999999"));
    }

    #[test]
    fn edn_distinguishes_kinds_of_numbers_as_clojure_does() {
        assert_eq!(parse_edn("1.0"), other("1.0"));
        assert_eq!(parse_edn("10.0e-1"), other("1.0"));
        assert_eq!(parse_edn("1.0M"), parse_edn("1M"));
        assert_eq!(parse_edn("-0.0"), parse_edn("0.0"));
    }

    #[test]
    fn edn_supports_other_bases_and_ratios() {
        for (word, number) in [
            ("0x7f10", int(0x7f10)),
            ("0X1FN", int(31)),
            ("-0x10", int(-16)),
            ("-0x0", int(0)),
            ("017", int(15)),
            ("007", int(7)),
            ("2r1011", int(11)),
            ("36rZz", int(1295)),
            ("36r1N", int(59)),
            ("2r101N", None),
            ("16r-5", None),
            ("37r1", None),
            ("1r0", None),
            ("0x", None),
            ("0xg", None),
            ("0xffffffffffffffff", other("18446744073709551615")),
            ("2/3", other("2/3")),
            ("-4/6", other("-2/3")),
            ("6/3", int(2)),
            ("0/3", int(0)),
            ("1/0", None),
            ("2/", None),
            ("2/-3", None),
        ] {
            assert_eq!(parse_edn(word), number, "{word}");
            assert_eq!(parse_json(word), None, "JSON {word}");
        }
    }

    #[test]
    fn only_canonical_integers_are_accepted_as_keys() {
        for (text, number) in [("0", Some(0)), ("-5", Some(-5)), ("17", Some(17))] {
            assert_eq!(canonical(text), number);
        }
        for text in ["", "+1", "007", "-0", "1.0", "1e3", "x", "9223372036854775808"] {
            assert_eq!(canonical(text), None, "{text}");
        }
    }
}
