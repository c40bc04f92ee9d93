//! Settings by the names of their keys, as campaigns store them.

use super::keys::Kind;
use super::{FailOn, Settings, keys};
use crate::failure::{Failure, usage};

impl Settings {
    /// Settings of words such as `--nodes 3 --swarm`.
    ///
    /// # Errors
    /// If a key is unknown, has no valid value, or is excluded by another.
    pub fn of_words(words: &[String]) -> Result<Settings, Failure> {
        let mut settings = Settings::default();
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let key = keys::named(word.trim_start_matches('-'))?;
            let value = if key.kind == Kind::Switch { Some("true") } else { words.next() };
            settings.set(key.name, value.unwrap_or_default())?;
        }
        Ok(settings)
    }

    /// Flags of `run` that give these settings, such as `--nodes=3`.
    pub(crate) fn into_flags(mut self) -> Vec<String> {
        let mut flags = Vec::new();
        keys::KEYS.iter().for_each(|key| key.add_flags(&mut self, &mut flags));
        flags
    }

    /// Sets the key with this name. Keys with lists get one more value.
    ///
    /// # Errors
    /// As [`Settings::of_words`].
    pub(crate) fn set(&mut self, name: &str, value: &str) -> Result<(), Failure> {
        let key = keys::named(name)?;
        let (is_valid, expected) = match key.kind {
            Kind::Switch => (value.parse::<bool>().is_ok(), "true or false"),
            Kind::Number => (value.parse::<u64>().is_ok(), "a whole number from 0 on"),
            _ => (!value.is_empty(), "a value, or leave it out"),
        };
        if !is_valid {
            return Err(usage(format!("--{name} cannot be '{value}'"), format!("give {expected}")));
        }
        if key.name == "fail-on" {
            FailOn::list(value)?;
        }
        if key.is_excluded(self) && value != "false" {
            let message = "--keep-all cannot be used with --keep-failures";
            return Err(usage(message, "leave one of them out"));
        }
        key.set(self, value);
        Ok(())
    }
}
