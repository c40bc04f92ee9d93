//! Tells secrets from settings. A run's masks may hide too much, but here each false alarm is a
//! variable that the user must export, and commands hold whole scripts.

use std::ops::Range;

use tribunal_runner::unstable::passwords::{WORD_END, find_passwords, is_secret_name};

use super::words::{has_word, is_listed, last_word, names_in, words_of};

/// Last words of names whose value is a setting, also beside a word such as `key`.
const SETTING_WORDS: &str = "version tag image tz timezone lang locale name nodename hostname \
    user username database host vhost ip subnet port mode state level \
    location size limit memory mem heap count interval timeout ms seconds factor partitions \
    protocol mechanism mechanisms algorithm provider class converter serializer deserializer \
    format policy prefix type method driver role roles region zone rack dc datacenter snitch scope \
    namespace platform topic encryption enable enabled debug env";

/// Last words of names whose value is a setting if it names a service.
const ADDRESS_WORDS: &str =
    "addr address addresses listeners voters servers nodes peers seeds hosts cluster connect";

/// Endings of names that only identify something.
const PUBLIC_ENDINGS: [&str; 6] = [
    "initial cluster token",
    "cluster id",
    "protocol map",
    "public key",
    "routing key",
    "shard key",
];

/// Values that choose a way to log in, or an edition.
const CHOICES: &str = "trust md5 scram-sha-256 plain sasl required requested optional enabled \
    disabled simple jwt basic trial";

/// Words before a password. `_` is any word.
const LEADS: [&str; 17] = [
    "identified by",
    "identified with _ by",
    "identified with _ as",
    "auth-pass _",
    "sentinel-pass",
    "requirepass",
    "masterauth",
    "primaryauth",
    "add_user _",
    "change_password _",
    "alias set _ _ _",
    "host add _ _ _",
    "set-initial-password",
    "sshpass -p",
    "-encrypt",
    "-u _ -p",
    "--username _ -p",
];

/// Parts of the names of files and programs that take a secret.
const SECRET_PARTS: [&str; 7] = ["pass", "pwd", "secret", "token", "cookie", "keyfile", ".key"];

/// Number of bytes around a word in which its context is looked for.
const CONTEXT_BYTES: usize = 200;

/// Whether a variable or flag with this name and value holds a secret.
pub(super) fn is_secret(name: &str, value: &str) -> bool {
    let is_named = is_secret_name(name, value)
        || is_listed("passwords secrets encrypt", &last_word(name)) && is_secret_name("key", value);
    is_named && !only_describes(name, value)
}

fn only_describes(name: &str, value: &str) -> bool {
    let (words, last) = (words_of(name), last_word(name));
    let is_of_path = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "/._-".contains(c);
    let is_path = value.starts_with('/') && value.chars().all(is_of_path);
    // In `PASSWORD_DC1`, the last word only says whose password it is.
    let is_password = has_word(name, "password passwd pass pwd secret")
        && !is_listed("file filename location encryption policy", &last);
    PUBLIC_ENDINGS.iter().any(|it| words.ends_with(&words_of(it)))
        || !is_password
            && (is_path
                || is_listed("dir path file filename", &last)
                    && value.contains(['/', '.'])
                    && !looks_random(value)
                || is_listed(CHOICES, value)
                || is_listed(SETTING_WORDS, &last) && !looks_random(value))
}

fn looks_random(value: &str) -> bool {
    let mut runs = value.split(|c: char| !c.is_ascii_alphanumeric());
    runs.any(|it| it.len() >= 12 && it.contains(|c: char| c.is_ascii_digit()))
}

/// Whether the name or the form of a value shows that it is an ordinary setting.
pub(super) fn is_setting(name: &str, value: &str, names_service: bool) -> bool {
    let is_size = |it: &str| {
        matches!(&words_of(it)[..], [number, unit]
            if number.parse::<u16>().is_ok() && is_listed("k m g kb mb gb ms s h", unit))
    };
    let last = last_word(name);
    let is_plain = only_describes(name, value)
        || is_listed("db pguser", &last) && !looks_random(value)
        || names_service && is_listed(ADDRESS_WORDS, &last)
        || value.ends_with("000") && value.parse::<u32>().is_ok()
        || value.split(' ').all(|it| it.starts_with("-X") || is_size(it));
    is_plain && places(value).is_empty()
}

/// Places of the passwords in a text. They may overlap.
pub(super) fn places(text: &str) -> Vec<Range<usize>> {
    let mut found = find_passwords(text);
    found.retain(|it| {
        let before = line_before(text, it.start);
        let is_in_address = before.ends_with(':') && text[it.end..].starts_with('@');
        let name = names_in(before).last().unwrap_or_default();
        is_in_address || !before.ends_with("mkdir -p ") && !only_describes(name, &text[it.clone()])
    });
    for place in found.iter_mut().filter(|it| &text[it.start..it.end] == "\\") {
        *place = value_after(text, place.start);
    }
    let (mut words, mut at) = (Vec::new(), 0);
    for part in text.split_inclusive(ends_word) {
        let word = part.trim_end_matches(ends_word);
        if !word.is_empty() {
            words.push(word);
            found.extend(in_word(&words).map(|it| at + it.start..at + it.end));
            found.extend(after_word(text, &words, at + word.len()));
        }
        at += part.len();
    }
    found.retain(|it| !it.is_empty() && !text[it.start..].starts_with(['$', '`']));
    found
}

fn ends_word(character: char) -> bool {
    character.is_whitespace() || character == WORD_END || "\"'\\();=".contains(character)
}

fn line_before(text: &str, at: usize) -> &str {
    let start = (at.saturating_sub(CONTEXT_BYTES)..at).find(|it| text.is_char_boundary(*it));
    text[start.unwrap_or(at)..at].rsplit('\n').next().unwrap_or_default()
}

/// Password inside the last word: a default of a shell, a login, or a rule of a Redis user.
fn in_word(words: &[&str]) -> Option<Range<usize>> {
    let (word, earlier) = words.split_last()?;
    if let Some((before, rest)) = word.split_once(":-") {
        let (name, value) = (before.rsplit_once("${")?.1, rest.split('}').next()?);
        return is_secret(name, value).then(|| before.len() + 2..before.len() + 2 + value.len());
    }
    if is_listed("--user -u", earlier.last()?) {
        let (user, _) = word.split_once(':')?;
        let is_login = user.parse::<u32>().is_err() && !word.contains("://");
        return is_login.then_some(user.len() + 1..word.len());
    }
    let is_rule = earlier.iter().rev().take(8).any(|it| is_listed("user --user setuser", it))
        && earlier.iter().rev().take(6).any(|it| *it == "on");
    (is_rule && !word.strip_prefix('>')?.starts_with(['>', '/', '&'])).then_some(1..word.len())
}

/// Password that follows the last word, which ends at `end`.
fn after_word(text: &str, words: &[&str], end: usize) -> Option<Range<usize>> {
    let word = words.last()?.trim_start_matches(['{', ',']);
    let is_led = LEADS.iter().any(|lead| {
        let mut words = words.iter().rev();
        lead.rsplit(' ')
            .all(|own| words.next().is_some_and(|it| own == "_" || own == *it || is_sql(own, it)))
    });
    let takes_quoted = is_listed("password password: pwd:", word)
        || word.starts_with("user_") && text[end..].starts_with('=') && is_of_jaas(words);
    let is_printed = is_listed("echo printf", word) || words.ends_with(&["echo", "-n"]);
    if !is_led && !takes_quoted && !is_printed {
        return None;
    }
    // A quote directly after a word closes it.
    let rest = text[end..]
        .trim_start_matches('\\')
        .strip_prefix(['"', '\''])
        .filter(|_| !word.ends_with(':'));
    let of_json = rest.and_then(|it| it.strip_prefix(':'));
    let closes = rest.is_some() && of_json.is_none();
    let place = value_after(text, of_json.or(rest).map_or(end, |it| text.len() - it.len()));
    let value = &text[place.clone()];
    let is_password = match (is_led, takes_quoted) {
        (true, _) => word != "-p" || value.parse::<u16>().is_err(),
        (_, true) => !closes && text[..place.start].ends_with(['"', '\'']),
        _ => !value.contains([' ', '$']) && is_printed_secret(text, &place),
    };
    (is_password && !value.starts_with(['-', '/', '>', '|', '&'])).then_some(place)
}

/// Whether a word is this keyword in another case. The case of a flag matters.
fn is_sql(keyword: &str, word: &str) -> bool {
    !keyword.starts_with('-') && keyword.eq_ignore_ascii_case(word)
}

fn is_of_jaas(words: &[&str]) -> bool {
    words.iter().rev().take(CONTEXT_BYTES).any(|it| it.ends_with("LoginModule"))
}

/// Whether a printed word stands in for a missing secret, or goes to the file of one.
fn is_printed_secret(text: &str, place: &Range<usize>) -> bool {
    let tells = |it: &str| SECRET_PARTS.iter().any(|part| it.to_lowercase().contains(part));
    let after = text[place.end..].trim_start_matches(['"', '\'', '\\', ' ']).chars();
    let after: String = after.take(CONTEXT_BYTES).take_while(|c| !";&\n".contains(*c)).collect();
    let failed = line_before(text, place.start).rsplit_once("||").map_or("", |it| it.0);
    after.starts_with(['>', '|'])
        && after.split(['>', '|', ' ']).find(|it| !it.is_empty() && *it != "tee").is_some_and(tells)
        || after.starts_with([')', '`']) && tells(failed)
}

/// The next word or quoted text. Its quotes may be escaped.
fn value_after(text: &str, at: usize) -> Range<usize> {
    let rest = text[at..].trim_start_matches([' ', '(', '=', '\\', WORD_END]);
    let (rest, length) = match rest.chars().next() {
        Some(quote @ ('"' | '\'')) => (&rest[1..], rest[1..].find([quote, '\n', WORD_END])),
        _ => (rest, rest.find(|c| c != '=' && ends_word(c) || c == '`')),
    };
    let start = text.len() - rest.len();
    start..start + rest[..length.unwrap_or(rest.len())].trim_end_matches('\\').len()
}
