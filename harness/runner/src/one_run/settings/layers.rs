//! Profiles of a project file as layers below the caller's settings.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use super::keys::{KEYS, Key};
use super::{Origins, Settings};

/// Value of a key in a file, as a flag would give it. Options and thresholds have an entry each.
#[derive(Debug)]
pub struct Entry {
    /// The key.
    pub key: &'static Key,
    /// The value; empty for an empty list or table.
    pub value: String,
    /// Line in the file.
    pub line: usize,
}

impl Settings {
    /// Adds the entries of named profiles of a file, as far as their keys are used. Each slot (see
    /// [`Key::slot`]) gets its values from the first layer that has any.
    #[must_use]
    pub fn over(
        mut self,
        file: &Path,
        profiles: &[(&str, &[Entry])],
        is_used: &dyn Fn(&Key) -> bool,
    ) -> Settings {
        let mut taken = BTreeSet::new();
        taken.extend(KEYS.iter().flat_map(|key| key.taken(&mut self)));
        let mut origins = Origins::of(file);
        for (profile, entries) in profiles {
            let mut slots = Vec::new();
            for entry in entries.iter().filter(|entry| is_used(entry.key)) {
                let slot = entry.key.slot(&entry.value);
                if taken.contains(&slot) || taken.contains(entry.key.name) {
                    continue;
                }
                slots.push(slot);
                if entry.key.set(&mut self, &entry.value) {
                    origins.add(entry, profile);
                }
            }
            taken.extend(slots);
        }
        Settings { origins: Arc::new(origins), ..self }
    }
}
