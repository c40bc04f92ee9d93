//! Command line of another checker, with a place for the file.

use std::ffi::OsString;
use std::path::Path;
use std::process::Command;

/// Place of the file in a command.
const PLACE: &str = "{}";
/// Place of the isolation level.
const LEVEL: &str = "{level}";

/// Words of a command. No shell runs it: a shell's start-up would count against the peer, and a
/// shell would interpret the file's name.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PeerCommand {
    program: String,
    arguments: Vec<String>,
}

impl PeerCommand {
    /// Splits a command into words at white space outside of quotes.
    ///
    /// # Errors
    /// If a quote is not closed, or `{}` is missing. Also if `{}` is neither a word nor the value
    /// of a flag, because the word may then be a script that would run the file's name as code.
    pub(super) fn parse(text: &str) -> Result<PeerCommand, String> {
        let mut words = words(text)?.into_iter();
        let program = words.next().filter(|program| !program.contains(PLACE));
        let program = program.ok_or("the command names no program; write 'PROGRAM {}'")?;
        let arguments: Vec<String> = words.collect();
        if let Some(word) = arguments.iter().find(|it| it.contains(PLACE) && prefix(it).is_none()) {
            return Err(format!(
                "{{}} is inside the word '{word}'; write it alone or as --flag={{}}, and for a \
                 shell: sh -c 'PROGRAM < \"$1\"' sh {{}}"
            ));
        }
        if !arguments.iter().any(|word| prefix(word).is_some()) {
            return Err("the command has no {}; write it in place of the file".to_owned());
        }
        Ok(PeerCommand { program, arguments })
    }

    /// Whether the command has a place for the isolation level.
    pub(super) fn takes_level(&self) -> bool {
        self.arguments.iter().any(|word| word.contains(LEVEL))
    }

    /// Command that checks a file. The path must be absolute, so that it cannot look like a flag.
    pub(super) fn on(&self, file: &Path, level: Option<&str>) -> Command {
        let mut command = Command::new(&self.program);
        for word in &self.arguments {
            let word = &word.replace(LEVEL, level.unwrap_or(LEVEL));
            let mut argument = OsString::from(prefix(word).unwrap_or(word));
            if prefix(word).is_some() {
                argument.push(file);
            }
            command.arg(argument);
        }
        command
    }
}

/// Text before the file in the words `{}` and `--flag={}`; `None` for other words.
fn prefix(word: &str) -> Option<&str> {
    let prefix = word.strip_suffix(PLACE)?;
    let is_name = |name: &str| name.chars().all(|it| it.is_alphanumeric() || "-_.".contains(it));
    let is_flag = prefix.starts_with('-') && prefix.strip_suffix('=').is_some_and(is_name);
    (prefix.is_empty() || is_flag).then_some(prefix)
}

/// Words of a command. Single and double quotes group; outside of single quotes, a backslash keeps
/// the next character.
fn words(text: &str) -> Result<Vec<String>, String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut characters = text.chars();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (Some(open), _) if character == open => quote = None,
            (None | Some('"'), '\\') => {
                let kept = characters.next().ok_or("the command ends in a backslash; remove it")?;
                word.get_or_insert_default().push(kept);
            }
            (None, '\'' | '"') => {
                quote = Some(character);
                word.get_or_insert_default();
            }
            (None, _) if character.is_whitespace() => words.extend(word.take()),
            _ => word.get_or_insert_default().push(character),
        }
    }
    if let Some(open) = quote {
        return Err(format!("the quote {open} is not closed; close it"));
    }
    words.extend(word);
    Ok(words)
}
