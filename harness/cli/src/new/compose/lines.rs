//! Finds the line of a key in YAML by indentation, because merged values have no positions.

use super::words::{names_in, places_of};

/// Number of aliases that one search follows.
const ALIASES_MAX: usize = 16;

/// Follows `keys` as far as the text has them. Returns their number, and the line of the last one.
/// An element of a list stands for each key that it contains.
pub(super) fn find_key(text: &str, keys: &[&str]) -> (usize, usize) {
    let (mut best, mut starts) = ((0, 1), vec![(0, 0)]);
    for at in 0..=ALIASES_MAX {
        let Some(&start) = starts.get(at).filter(|_| best.0 < keys.len()) else { break };
        let (found, aliases) = find_below(text, keys, start);
        if found.0 > best.0 {
            best = found;
        }
        for alias in aliases.iter().take(ALIASES_MAX) {
            let anchor = format!("&{alias}");
            let line = text.lines().position(|it| it.split_whitespace().any(|word| word == anchor));
            starts.extend(line.map(|it| (found.0, it + 1)));
        }
    }
    best
}

/// Continues a search after a line. Also returns the aliases that fill the last key it found.
fn find_below<'a>(
    text: &'a str,
    keys: &[&str],
    (mut depth, mut found): (usize, usize),
) -> ((usize, usize), Vec<&'a str>) {
    let indent_of = |line: &str| line.len() - line.trim_start().len();
    let aliases_in = |line: &'a str| line.split('*').skip(1).filter_map(|it| names_in(it).next());
    // Indentation of the key that was found last, and of its children.
    let (mut outer, mut inner) = (text.lines().take(found).last().map(indent_of), None);
    let mut aliases = Vec::new();
    for (index, line) in text.lines().enumerate().skip(found) {
        let Some(key) = keys.get(depth) else { break };
        let content = line.trim_start_matches([' ', '\u{feff}']);
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let is_element = content.starts_with("- ");
        let indent = indent_of(line) + usize::from(is_element);
        if Some(indent) <= outer {
            break;
        }
        if indent != *inner.get_or_insert(indent) {
            continue;
        }
        let name = content.split(':').next().unwrap_or_default().trim_matches(['"', '\'', ' ']);
        if name == *key || is_element && !places_of(key, content).is_empty() {
            (depth, found, outer, inner) = (depth + 1, index + 1, Some(indent), None);
            aliases = aliases_in(content).collect();
        } else if name == "<<" {
            aliases.extend(aliases_in(content));
        }
    }
    ((depth, found), aliases)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_only_below_its_parents() {
        let text = "services:\n  a:\n    depends_on:\n      b: {}\n# c\n  \
                    'b':\n    volumes:\n    - x:/x\n";
        assert_eq!(find_key(text, &["services", "b", "volumes", "/x"]), (4, 8));
        assert_eq!(find_key(text, &["services", "a", "volumes"]), (2, 2));
    }
}
