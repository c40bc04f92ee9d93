//! Reads and extends the text of `known-findings.toml`.

use std::path::Path;

use serde::{Deserialize, Deserializer};
use toml::Spanned;
use tribunal_history::anomalies::{FAILED_CHECK, FAILED_COMMAND, PROGRESS};
use tribunal_history::properties::NO_CRASH;
use tribunal_history::reading::with_look_alike;

use super::{BYTES_MAX, KnownEntry, KnownFindings};
use crate::failure::{Failure, at_line, usage};

const HEADING: &str = "# Violations that fail no run; see `tribunal help known-findings`.\n";
/// Largest length of a note, and of a signature in words. Each run's log line has both.
const TEXT_CHARS_MAX: usize = 600;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    finding: Vec<Spanned<KnownEntry>>,
}

pub(super) fn entries(path: &Path, text: &str) -> Result<Vec<KnownEntry>, Failure> {
    let at = |offset: usize, failure| {
        at_line(path, text.bytes().take(offset).filter(|it| *it == b'\n').count() + 1, failure)
    };
    let file: File = toml::from_str(text).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let message = with_look_alike(error.message(), text, start);
        at(start, usage(message, "see `tribunal help known-findings`"))
    })?;
    for entry in &file.finding {
        entry.get_ref().check().map_err(|failure| at(entry.span().start, failure))?;
    }
    Ok(file.finding.into_iter().map(Spanned::into_inner).collect())
}

/// Reads a day with or without quotes. [`KnownEntry::check`] refuses all other values.
pub(super) fn day<'de, D: Deserializer<'de>>(input: D) -> Result<Option<String>, D::Error> {
    Ok(Some(match toml::Value::deserialize(input)? {
        toml::Value::Datetime(day) => day.to_string(),
        other => other.as_str().unwrap_or_default().to_owned(),
    }))
}

impl KnownEntry {
    pub(crate) fn check(&self) -> Result<(), Failure> {
        let has_words = self.message.as_ref().is_some_and(|it| it.contains(char::is_alphabetic));
        let is_day = |day: &String| humantime::parse_rfc3339(&format!("{day}T00:00:00Z")).is_ok();
        let is_long = |text: &str| text.chars().count() > TEXT_CHARS_MAX;
        let has_output = self.property == NO_CRASH
            || [FAILED_COMMAND, FAILED_CHECK].contains(&self.anomaly.as_str());
        Err(if self.note.trim().is_empty() {
            usage("the note is empty", "say why the finding is accepted, or link to its ticket")
        } else if is_long(&self.note) || is_long(&self.title()) {
            usage(
                format!("the note or the signature has over {TEXT_CHARS_MAX} characters"),
                "shorten it",
            )
        } else if self.property == NO_CRASH && !has_words {
            usage("this entry would cover every crash", "add message = \"*words of the crash*\"")
        } else if self.message.is_some() && !has_output {
            usage("only crashes and commands have a message", "leave it out")
        } else if self.place.is_some() && !has_output && self.anomaly != PROGRESS {
            usage("only crashes, commands and missing recoveries have a place", "leave it out")
        } else if !self.first_seen.as_ref().is_none_or(is_day) {
            usage("first-seen is not a day", "write it as \"2027-01-31\"")
        } else {
            return Ok(());
        })
    }

    /// The entry as a table of TOML.
    pub fn table(&self) -> String {
        let list = |names: &[String]| {
            let names: Vec<String> = names.iter().map(|name| string(name)).collect();
            (!names.is_empty()).then(|| format!("[{}]", names.join(", ")))
        };
        let damage: Vec<_> = self.damage.iter().map(|it| it.name().to_owned()).collect();
        let keys = [
            ("note", Some(string(&self.note))),
            ("system", Some(string(&self.system))),
            ("property", Some(string(&self.property))),
            ("anomaly", Some(string(&self.anomaly))),
            ("course", self.course.map(|it| string(it.name()))),
            ("damage", list(&damage)),
            ("needs", list(&self.needs)),
            ("after", list(&self.after)),
            ("message", self.message.as_deref().map(string)),
            ("place", self.place.as_deref().map(string)),
            ("may-hide-others", self.may_hide_others.then(|| "true".to_owned())),
            ("first-seen", self.first_seen.as_deref().map(string)),
        ];
        let lines =
            keys.into_iter().filter_map(|(key, value)| Some(format!("{key} = {}\n", value?)));
        format!("[[finding]]\n{}", lines.collect::<String>())
    }
}

/// A string of JSON is one of TOML, except that TOML also escapes DEL.
fn string(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace('\x7f', "\\u007f")
}

impl KnownFindings {
    /// The file's text with further entries at its end. Comments and line ends stay.
    pub(crate) fn text_with(&self, path: &Path, added: &[KnownEntry]) -> Result<String, Failure> {
        let mut rest = match self.text.chars().last() {
            None => HEADING.to_owned(),
            Some('\n') => String::new(),
            Some(_) => "\n".to_owned(),
        };
        rest.extend(added.iter().map(|entry| format!("\n{}", entry.table())));
        let end = if self.text.contains("\r\n") { "\r\n" } else { "\n" };
        let text = self.text.clone() + &rest.replace('\n', end);
        if text.len() as u64 > BYTES_MAX {
            let message = format!("{} would exceed {} KiB", path.display(), BYTES_MAX >> 10);
            return Err(usage(message, "remove the entries of fixed bugs"));
        }
        // Both parts are valid, so only a list in brackets keeps them from being joined.
        entries(path, &text).map_err(|_| {
            let message = format!("cannot add to the list `finding = [...]` in {}", path.display());
            usage(message, "remove it, and write each of its entries as a table [[finding]]")
        })?;
        Ok(text)
    }
}
