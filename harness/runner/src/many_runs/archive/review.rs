//! Names the lines of an archive that a person must look at.

use std::fs;

use tribunal_cluster::Secrets;

use super::credentials::extension;
use super::selection::Selection;
use super::staging::Staging;

/// Parts of words that speak of a secret, without separators.
const PARTS: &str = "passw passphrase secret token credential cookie authorization bearer \
    identified apikey accesskey privatekey masterkey licensekey encryptionkey signingkey";
/// Parts that count only at the end of a word, because of "passes" and "author".
const ENDINGS: [&str; 4] = ["pass", "pwd", "pw", "auth"];
const FILES_MAX: usize = 20;
const LINES_MAX: usize = 10;

/// Lines that speak of a secret and in which none is masked. No list of forms is complete.
pub(super) fn unmasked(staging: &Staging) -> Vec<String> {
    let (system, mut logs): (Vec<_>, Vec<_>) =
        staging.files().into_iter().partition(|it| it.starts_with("system/"));
    logs.retain(|name| extension(name.as_ref()) == "log");
    let texts = system.into_iter().chain(logs).filter_map(|name| {
        fs::read_to_string(staging.path.join(&name)).ok().map(|text| (name, text))
    });
    places(texts, |line| !line.contains(Secrets::MASK) && mentions_secret(line))
}

/// Requests to mend the lines that would use the sender's files instead of their copies.
pub(super) fn absolute_paths(selection: &Selection) -> impl Iterator<Item = String> {
    let places = places(selection.texts(), |line| selection.is_named_in(line));
    places.into_iter().map(|it| format!("the copy's path instead of the sender's: {it}"))
}

/// `FILE:LINE,LINE` for each file that has such lines.
fn places(
    texts: impl Iterator<Item = (String, impl AsRef<str>)>,
    is_meant: impl Fn(&str) -> bool,
) -> Vec<String> {
    let files = texts.filter_map(|(name, text)| {
        let lines = text.as_ref().lines().enumerate().filter(|(_, line)| is_meant(line));
        let numbers = bounded(lines.map(|(at, _)| (at + 1).to_string()), LINES_MAX, " and");
        (!numbers.is_empty()).then(|| format!("{name}:{}", numbers.join(",")))
    });
    bounded(files, FILES_MAX, "and")
}

fn bounded(mut items: impl Iterator<Item = String>, limit: usize, joint: &str) -> Vec<String> {
    let mut first: Vec<String> = items.by_ref().take(limit).collect();
    let more = items.count();
    first.extend((more > 0).then(|| format!("{joint} {more} more")));
    first
}

pub(super) fn mentions_secret(line: &str) -> bool {
    let line = line.to_lowercase();
    let joined = line.replace(['_', '-'], "");
    let mut words = line.split(|it: char| !it.is_ascii_alphabetic());
    // Python's empty statement.
    line.trim() != "pass"
        && (PARTS.split(' ').any(|part| joined.contains(part))
            || words.any(|word| ENDINGS.iter().any(|it| word.ends_with(it))))
}
