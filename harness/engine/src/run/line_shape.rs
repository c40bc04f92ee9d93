//! Shapes of the texts of other programs: equal for all lines that one statement prints.

use tribunal_history::{shape, stable_words};

/// Largest number of words. Later ones are mostly data.
const WORDS_MAX: usize = 12;
/// Number of words after which a brace begins data.
const BEFORE_DATA: usize = 3;
/// Keys of the message in structured logs.
const MESSAGE_KEYS: [&str; 4] = ["\"msg\":", "\"message\":", "\"@message\":", " msg="];
const OF_DATES: &str =
    "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec Mon Tue Wed Thu Fri Sat Sun AM PM UTC";

/// As [`shape`], for a log line, an error or a path: the first words of its message, without dates,
/// parts of ids, values of keys, and documents.
pub(super) fn line_shape(line: &str, out: &mut String) {
    let (mut rest, mut words) = (message(line), Vec::new());
    while !rest.is_empty() && words.len() < WORDS_MAX {
        let is_inside = |it: char| it.is_alphanumeric() || matches!(it, '-' | '/' | '+');
        let (token, after) = rest.split_at(rest.find(|it| !is_inside(it)).unwrap_or(rest.len()));
        let has_digit = token.bytes().any(|byte| byte.is_ascii_digit());
        words.extend(stable_words(token).filter(|word| {
            !(has_digit && may_be_random(word) || OF_DATES.split(' ').any(|it| it == *word))
        }));
        let mut after = after.chars();
        rest = match after.next() {
            Some('{') if words.len() >= BEFORE_DATA => break,
            Some('=') => split_value(after.as_str()).1,
            _ => after.as_str(),
        };
    }
    words.truncate(WORDS_MAX);
    shape(&words.join(" "), out);
}

/// The message of a structured line, and otherwise the line.
fn message(line: &str) -> &str {
    let value = MESSAGE_KEYS.iter().find_map(|key| line.split_once(key));
    value.map_or(line, |(_, value)| split_value(value.trim_start()).0)
}

/// Splits a text after its first value, which is in quotes or ends at a space.
fn split_value(text: &str) -> (&str, &str) {
    let Some(quoted) = text.strip_prefix('"') else {
        return text.split_once(' ').unwrap_or((text, ""));
    };
    let mut is_escaped = false;
    let is_end = |it: char| {
        let ends = it == '"' && !is_escaped;
        is_escaped = it == '\\' && !is_escaped;
        ends
    };
    quoted.split_once(is_end).unwrap_or((quoted, ""))
}

/// Whether a word beside digits looks like a part of an id in hexadecimal or Base64.
fn may_be_random(word: &str) -> bool {
    word.bytes().all(|it| it.is_ascii_hexdigit()) || word.bytes().any(|it| it.is_ascii_uppercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_only_the_words_of_its_statement() {
        for (line, expected) in [
            (
                r#"{"level":"info","ts":"2026-03-01T10:00:01Z","msg":"8e9e became leader at term 2"}"#,
                "became leader at term",
            ),
            (r#"{"s":"I", "ctx":"conn7","msg":"Slow \"query\"","attr":{"ns":"a"}}"#, "Slow query"),
            (
                "2026-03-01T10:00:01.1+0000 I  COMMAND  [conn7] command: find { filter: { a: 1 } }",
                "I COMMAND command find",
            ),
            ("2026-03-01 10:00:01 UTC [71] LOG:  redo starts at 0/ABCDEF", "LOG redo starts at"),
            ("71:S 01 Mar 2026 10:00:01.1 * Connecting to MASTER", "S Connecting to MASTER"),
            (
                r#"[INFO]  agent.server.raft: entering follower state: follower="Node at x" id=abc"#,
                "INFO agent server raft entering follower state follower id",
            ),
            (r#"level=warn msg="session 1f0c22aa-beef-4abc ended" user=ann"#, "session ended"),
            ("member/wal/0000000000000000-00000000000000af.wal", "member wal wal"),
            ("größe=\"→ offen", "größe"),
            ("a b c d e f g h i j k l m", "a b c d e f g h i j k l"),
        ] {
            let mut out = String::new();
            line_shape(line, &mut out);
            assert_eq!(out, expected);
        }
    }
}
