//! Patterns for messages: `#` stands for numbers, and `*` for any text.

/// Largest length of a drawn pattern, in characters.
const PATTERN_CHARS_MAX: usize = 240;
/// Number of characters that a pattern leaves out before the place where its message was cut. That
/// place moves with the lengths of the numbers before it.
const CUT_MARGIN: usize = 16;
const CALENDAR: &str =
    "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun";
/// Words before a number that tells crashes apart.
const BEFORE_CODES: [&str; 5] = ["status", "signal", "code", "errno", "error"];

/// The message with one `#` for each row of numbers, ids, times and dates.
fn without_numbers(message: &str) -> String {
    let (mut out, mut before) = (String::new(), "");
    for piece in message.split_inclusive(|it: char| !it.is_alphanumeric()) {
        let word = piece.trim_end_matches(|it: char| !it.is_alphanumeric());
        let is_code = BEFORE_CODES.contains(&before) && word.parse::<u8>().is_ok();
        let varies = word.contains(|it: char| it.is_ascii_digit())
            || CALENDAR.split(' ').any(|name| name == word);
        if varies && !is_code {
            let joined =
                out.trim_end_matches(['-', ':', '.', ',', '+', '/', ' ']).strip_suffix('#');
            out.truncate(joined.map_or(out.len(), str::len));
            out.push('#');
        } else {
            out.push_str(word);
        }
        out.push_str(&piece[word.len()..].replace('*', "#"));
        if !word.is_empty() {
            before = word;
        }
    }
    out
}

/// Pattern that matches this message, also with other numbers.
pub(crate) fn pattern(message: &str) -> String {
    let whole = without_numbers(message);
    let length = whole.chars().count();
    let is_cut = whole.ends_with('…') && length > 3 * CUT_MARGIN;
    let kept = if is_cut { length - CUT_MARGIN } else { length }.min(PATTERN_CHARS_MAX);
    whole.chars().take(kept).chain((kept < length).then_some('*')).collect()
}

/// Whether the pattern matches the whole message, with its numbers or without them.
pub(crate) fn matches(pattern: &str, message: &str) -> bool {
    fits(pattern, message) || fits(pattern, &without_numbers(message))
}

fn fits(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let (Some(first), Some(last)) = (parts.next(), parts.next_back()) else {
        return pattern == text;
    };
    let middle = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    middle.and_then(|it| parts.try_fold(it, |rest, part| Some(rest.split_once(part)?.1))).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_ignores_numbers_but_no_words_or_codes() {
        for (one, other, is_same) in [
            ("7:M 31 Jan 2027 1:02.5 # lost 8e9f", "81:M 01 Feb 2027 11:12.75 # lost a1", true),
            ("n1: index 5 out of range", "n3: index 1,200 out of range", true),
            ("panic: 5", "panic: nil map", false),
            ("a * b", "a or b", false),
            ("signal: 11", "signal: 6", false),
            ("exit status: 1", "exit status: 1: no such file", false),
        ] {
            assert!(matches(&pattern(one), one), "{one}");
            assert_eq!(matches(&pattern(one), other), is_same, "{one}");
        }
    }

    #[test]
    fn a_star_matches_any_text_in_its_place() {
        assert!(matches("*term 5*lost", "é term 5 is lost") && !matches("*term 5*", "term 6"));
        assert!(!matches("ab*ba", "aba") && !matches("*b*a*", "ab"));
    }
}
