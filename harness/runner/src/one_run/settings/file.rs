//! Reader of settings in TOML, for project and campaign files. Errors name the file and the line.

use std::ops::Range;
use std::path::Path;
use tribunal_history::reading::with_look_alike;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::Entry;
use super::keys::{Key, Kind};
use crate::failure::{Failure, at_line, usage};

/// Value with its position.
pub type Value<'a> = Spanned<DeValue<'a>>;

/// Kind of a file with settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `tribunal.toml`.
    Project,
    /// File of a campaign, which also accepts blank texts, and numbers as names.
    Campaign,
}

/// Path and lines of a file, from which values and errors get their position.
pub struct Source<'a> {
    /// Path of the file.
    pub path: &'a Path,
    /// Whether the file names the folder of a system or pods, which may have further nemeses.
    pub has_folders: bool,
    format: Format,
    line_ends: Vec<usize>,
}

impl<'a> Source<'a> {
    /// Parses a file, and also returns its top table.
    ///
    /// # Errors
    /// If the text is not TOML.
    pub fn parse(
        path: &'a Path,
        text: &'a str,
        format: Format,
    ) -> Result<(Source<'a>, DeTable<'a>), Failure> {
        let line_ends = text.match_indices('\n').map(|it| it.0).collect();
        let mut source = Source { path, has_folders: false, format, line_ends };
        let table = DeTable::parse(text).map(Spanned::into_inner).map_err(|error| {
            let page = if format == Format::Project { "project-file" } else { "campaigns" };
            let help = format!("write the file in TOML; see `tribunal help {page}`");
            let span = error.span().unwrap_or(0..0);
            source.at(&span, usage(with_look_alike(error.message(), text, span.start), help))
        })?;
        let profiles = table.get("profile").and_then(|it| it.get_ref().as_table());
        source.has_folders = profiles.unwrap_or(&table).values().any(has_folders);
        Ok((source, table))
    }

    /// Line of a position, counted from 1.
    pub fn line(&self, span: &Range<usize>) -> usize {
        self.line_ends.partition_point(|end| *end < span.start) + 1
    }

    /// Adds the path and the line to an error.
    pub fn at(&self, span: &Range<usize>, failure: Failure) -> Failure {
        at_line(self.path, self.line(span), failure)
    }

    /// Error for a value that is not of the `expected` form.
    pub fn wrong_kind(&self, value: &Value<'_>, key: &str, expected: &str) -> Failure {
        let kind = value.get_ref().type_str();
        let verb = match self.format {
            Format::Project => "cannot be this",
            Format::Campaign if kind.starts_with(['a', 'e', 'i', 'o', 'u']) => "is an",
            Format::Campaign => "is a",
        };
        self.at(&value.span(), usage(format!("{key} {verb} {kind}"), format!("write {expected}")))
    }

    /// Values of a key as the texts of its flag, each after it has passed through `check`.
    ///
    /// # Errors
    /// If a value is not of the key's kind, or `check` refuses it.
    pub fn entries(
        &self,
        key: &'static Key,
        value: &Value<'_>,
        check: impl Fn(String) -> Result<String, Failure>,
    ) -> Result<Vec<Entry>, Failure> {
        let entry = |text, it: &Value<'_>| Entry { key, value: text, line: self.line(&it.span()) };
        let checked = |it: &Value<'_>| {
            let text = check(self.text(key, it)?);
            text.map(|text| entry(text, it)).map_err(|failure| self.at(&it.span(), failure))
        };
        let mut entries = Vec::new();
        match (key.kind, value.get_ref()) {
            (Kind::Options, DeValue::Table(table)) => {
                for (name, value) in table.iter() {
                    let (name, it) = (name.get_ref(), value.get_ref());
                    let text = it.as_str().map(str::to_owned).or_else(|| number(it));
                    let wrong = || self.wrong_kind(value, name, "a text or a whole number");
                    entries.push(entry(format!("{name}={}", text.ok_or_else(wrong)?), value));
                }
            }
            (Kind::Names | Kind::Thresholds, DeValue::Array(list)) => {
                entries = list.iter().map(checked).collect::<Result<_, _>>()?;
            }
            _ => entries.push(checked(value)?),
        }
        if entries.is_empty() || key.kind == Kind::Names {
            let names: Vec<String> = entries.into_iter().map(|entry| entry.value).collect();
            let is_none = names.is_empty() && key.name == "nemesis";
            return Ok(vec![entry(if is_none { "none".into() } else { names.join(",") }, value)]);
        }
        Ok(entries)
    }

    fn text(&self, key: &Key, value: &Value<'_>) -> Result<String, Failure> {
        let (it, is_lenient) = (value.get_ref(), self.format == Format::Campaign);
        let text = it.as_str().filter(|it| is_lenient || !it.trim().is_empty()).map(str::to_owned);
        let (number, fraction) = (number(it), it.as_float().map(|it| it.as_str().to_owned()));
        let (found, expected) = match key.kind {
            Kind::Switch => (it.as_bool().map(|is_on| is_on.to_string()), "true or false"),
            Kind::Number => (number, "a whole number from 0 on, without quotes"),
            Kind::Rate => (text.or(number), "a whole number, or \"max\""),
            Kind::Clients => (text.or(number), "a whole number, or \"2n\""),
            Kind::Time => (text.or(number).or(fraction), "seconds, or a time such as \"20s\""),
            Kind::Name | Kind::System | Kind::Program | Kind::File => {
                (text.or(number.filter(|_| is_lenient)), "a text in quotes")
            }
            Kind::Names => (text, "a name in quotes, or a list of names"),
            Kind::Thresholds => (text, "a list such as [\"p99 < 200ms\"]"),
            Kind::Options => (None, "options = { NAME = VALUE }"),
        };
        found.ok_or_else(|| self.wrong_kind(value, key.name, expected))
    }
}

/// Whether a table, or one in a list of tables, has a folder among its systems, or a selector.
fn has_folders(value: &Value<'_>) -> bool {
    match value.get_ref() {
        DeValue::Array(list) => list.iter().any(has_folders),
        DeValue::Table(table) => {
            let systems = table.get("system").or(table.get("systems"));
            table.contains_key("selector") || systems.is_some_and(has_folders)
        }
        other => other.as_str().is_some_and(tribunal_systems::is_folder),
    }
}

/// Whole number that is not negative, in decimal digits.
fn number(value: &DeValue<'_>) -> Option<String> {
    let integer = value.as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok().map(|number| number.to_string())
}
