//! Splits names and texts into words.

/// Whether `word` is in a list that spaces separate.
pub(super) fn is_listed(list: &str, word: &str) -> bool {
    list.split_whitespace().any(|it| it.eq_ignore_ascii_case(word))
}

/// Runs of letters and of digits, in lower case: `db`, `1`, `a` for `DB1-a`, `db`, `a` for `dbA`.
pub(super) fn words_of(name: &str) -> Vec<String> {
    let parts = name.as_bytes().chunk_by(|a, b| {
        a.is_ascii_digit() && b.is_ascii_digit()
            || a.is_ascii_alphabetic() && b.is_ascii_lowercase()
            || a.is_ascii_uppercase() && b.is_ascii_uppercase()
    });
    let words = parts.filter(|it| it[0].is_ascii_alphanumeric());
    words.map(|it| String::from_utf8_lossy(it).to_ascii_lowercase()).collect()
}

/// Whether a word of `name` is in the list.
pub(super) fn has_word(name: &str, list: &str) -> bool {
    words_of(name).iter().any(|it| is_listed(list, it))
}

/// Last word of a name that is no number and no single letter.
pub(super) fn last_word(name: &str) -> String {
    let is_telling = |it: &String| it.len() > 1 && it.parse::<u64>().is_err();
    words_of(name).into_iter().rfind(is_telling).unwrap_or_default()
}

fn is_of_name(character: char) -> bool {
    character.is_alphanumeric() || "-_.".contains(character)
}

/// Names of hosts, programs, files and flags in a text, and its numbers.
pub(super) fn names_in(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c| !is_of_name(c)).filter(|it| !it.is_empty())
}

/// Places at which `name` is not a part of a longer name.
pub(super) fn places_of(name: &str, text: &str) -> Vec<usize> {
    let is_whole = |at: &usize| {
        !text[..*at].ends_with(is_of_name) && !text[at + name.len()..].starts_with(is_of_name)
    };
    text.match_indices(name).map(|it| it.0).filter(is_whole).collect()
}

/// Whether the text has names with this ending, and gives each a value such as `false`.
pub(super) fn is_switched_off(ending: &str, text: &str) -> bool {
    let mut values = text.split(ending).skip(1).filter(|it| !it.starts_with(is_of_name)).peekable();
    values.peek().is_some() && values.all(|it| names_in(it).next().is_some_and(is_off))
}

pub(super) fn is_off(value: &str) -> bool {
    is_listed("false no off 0", value)
}

/// Each `PORT` of `HOST:PORT` in a text.
pub(super) fn ports_after(host: &str, text: &str) -> Vec<u16> {
    let port =
        |at: usize| port_number(names_in(text[at + host.len()..].strip_prefix(':')?).next()?);
    places_of(host, text).into_iter().filter_map(port).collect()
}

pub(super) fn port_number(text: &str) -> Option<u16> {
    text.parse().ok().filter(|it| *it != 0)
}

/// Last part of a path.
pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
