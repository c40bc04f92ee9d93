//! Formats texts and numbers for all outputs. This is also the only place that removes dangerous
//! characters from strings of the system under test.
//!
//! The templates of pages escape by themselves. Markdown is escaped in [`crate::run::markdown`].

pub(crate) use tribunal_history::with_thousands as thousands;
use tribunal_history::{Nanos, NodeId};

/// Minimum number of characters that a cut removes: about the length of the note about the cut.
const CUT_MIN: usize = 18;
/// Maximum number of nodes in a list.
const NODES_MAX: usize = 5;

/// Returns `text` on one line, without characters that hide or reorder others, cut to `most`
/// characters.
///
/// Control characters could move the cursor of a terminal, and bidirectional ones could make a page
/// read differently from the stored text. Both become `\u{…}`. A cut text ends with a note such as
/// `… (+37 characters)`. It is not cut if the note would be longer than the part removed.
pub fn clean(text: &str, most: usize) -> String {
    let uncut = most.saturating_add(CUT_MIN);
    let most = if text.chars().nth(uncut).is_none() { uncut } else { most };
    let mut out = String::with_capacity(text.len().min(most) + 8);
    let mut chars = text.chars();
    for character in chars.by_ref().take(most) {
        match character {
            '\t' | '\n' => out.push(' '),
            hidden if is_hidden(hidden) => out.extend(hidden.escape_unicode()),
            plain => out.push(plain),
        }
    }
    let rest = chars.count();
    if rest > 0 {
        out.push_str(&format!("… (+{} characters)", thousands(rest as u64)));
    }
    out
}

fn is_hidden(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{ad}'
                | '\u{61c}'
                | '\u{200b}'..='\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{206f}'
                | '\u{feff}'
                | '\u{fff9}'..='\u{fffb}'
        )
}

/// Escapes every character that has a meaning in HTML or XML.
pub(crate) fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for character in text.chars() {
        match character {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            '\0' => out.push('\u{fffd}'),
            plain => out.push(plain),
        }
    }
    out
}

/// Cuts a text that [`clean`] has returned to at most `most` characters, with `…` at its end.
pub(crate) fn shortened(text: &str, most: usize) -> String {
    if text.chars().count() <= most {
        return text.to_owned();
    }
    let mut out: String = text.chars().take(most.saturating_sub(1)).collect();
    out.push('…');
    out
}

/// Clean text with at most `each` characters of its start and of its end.
pub(crate) fn both_ends(text: &str, each: usize) -> String {
    let signs: Vec<char> = clean(text, text.len()).chars().collect();
    if signs.len() <= 2 * each {
        return String::from_iter(signs);
    }
    let (start, end) = (&signs[..each], &signs[signs.len() - each..]);
    start.iter().chain(&['…']).chain(end).collect()
}

/// A line of a checker's explanation in the words of the reports: `process 3 at n1` becomes
/// `client 3 via n1`. Quoted values stay as they are.
pub(crate) fn with_clients(line: &str) -> String {
    let rename = |text: &str| {
        let mut words: Vec<&str> = text.split(' ').collect();
        for position in 1..words.len() {
            let is_number = words[position].starts_with(|c: char| c.is_ascii_digit());
            if words[position - 1] == "process" && is_number {
                words[position - 1] = "client";
                let at = words.get_mut(position + 1).filter(|word| **word == "at");
                at.into_iter().for_each(|word| *word = "via");
            }
        }
        words.join(" ")
    };
    let parts = line.split('"').enumerate();
    let parts = parts.map(|(at, part)| if at % 2 == 0 { rename(part) } else { part.to_owned() });
    parts.collect::<Vec<_>>().join("\"")
}

/// A number with its noun: `1 fault`, `2 faults`.
pub(crate) fn counted(number: u64, one: &str, many: &str) -> String {
    format!("{} {}", thousands(number), if number == 1 { one } else { many })
}

/// A time with milliseconds: `31.204 s`.
pub(crate) fn seconds(time: Nanos) -> String {
    let millis = time.as_millis();
    format!("{}.{:03} s", thousands(millis / 1_000), millis % 1_000)
}

/// An interval: `30.000–45.000 s`.
pub(crate) fn interval(from: Nanos, to: Option<Nanos>) -> String {
    let begin = seconds(from);
    match to {
        Some(to) => format!("{}–{}", begin.trim_end_matches(" s"), seconds(to)),
        None => format!("{} – never ended", begin),
    }
}

/// The text with a capital first letter, unless it begins with a name such as `n1`.
pub(crate) fn capitalised(text: &str) -> String {
    let first = text.split(|letter: char| !letter.is_alphanumeric()).next().unwrap_or_default();
    if first.contains(|letter: char| letter.is_ascii_digit()) {
        return text.to_owned();
    }
    let mut chars = text.chars();
    match chars.next() {
        Some(first) => first.to_uppercase().chain(chars).collect(),
        None => String::new(),
    }
}

/// A list as text: `a`, `a and b` or `a, b and c`.
pub(crate) fn listed(items: &[String]) -> String {
    match items {
        [] => String::new(),
        [only] => only.clone(),
        [most @ .., last] => format!("{} and {last}", most.join(", ")),
    }
}

/// Text such as `n1 and n2`.
pub(crate) fn node_list(nodes: &[NodeId]) -> String {
    bounded_list(nodes.iter().map(NodeId::to_string).collect())
}

/// A list of texts about nodes, without those that are too many.
pub(crate) fn bounded_list(mut nodes: Vec<String>) -> String {
    if nodes.len() > NODES_MAX {
        let rest = nodes.drain(NODES_MAX - 1..).count();
        nodes.push(format!("{rest} more nodes"));
    }
    listed(&nodes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_text_keeps_its_start_and_its_end() {
        assert_eq!(both_ends(&format!("start {}fatal", "é ".repeat(5_000)), 5), "start…fatal");
        assert_eq!(both_ends("short", 5), "short");
    }

    #[test]
    fn processes_are_called_clients_outside_of_values() {
        let line = with_clients("A = put \"process 1\", ok, process 12 at n3; each process reads");
        assert_eq!(line, "A = put \"process 1\", ok, client 12 via n3; each process reads");
    }

    #[test]
    fn clean_text_has_no_hidden_characters() {
        let hostile = "a\u{0}b\u{1b}[31mc\u{202e}d\u{2028}e\nf";
        let shown = clean(hostile, 100);
        assert_eq!(shown, "a\\u{0}b\\u{1b}[31mc\\u{202e}d\\u{2028}e f");
        assert_eq!(clean(&"x".repeat(1_000_000), 3), "xxx… (+999,997 characters)");
        assert_eq!(clean("too little to cut", 3), "too little to cut");
    }

    #[test]
    fn numbers_have_units_and_separators() {
        assert_eq!(seconds(Nanos(31_204_499_999)), "31.204 s");
        assert_eq!(interval(Nanos::from_secs(30), Some(Nanos::from_secs(45))), "30.000–45.000 s");
        assert_eq!(counted(1, "fault", "faults"), "1 fault");
        assert_eq!(listed(&["a".into(), "b".into(), "c".into()]), "a, b and c");
    }
}
