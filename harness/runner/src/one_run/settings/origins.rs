//! Origins of the values that a project file gave to a run, for its report and for errors.

use std::path::{Path, PathBuf};

use tribunal_history::{Setting, Status};

use super::Entry;
use super::keys::{Key, Kind};
use crate::failure::{Failure, at_line};

/// Values that a run has from the project file.
#[derive(Debug, Default)]
pub struct Origins {
    /// Path of the file.
    path: PathBuf,
    values: Vec<Origin>,
}

#[derive(Debug)]
struct Origin {
    key: &'static Key,
    /// The value as a setting, with an origin such as `tribunal.toml, profile nightly`.
    setting: Setting,
    line: usize,
}

impl Origins {
    pub(super) fn of(path: &Path) -> Origins {
        Origins { path: path.to_path_buf(), values: Vec::new() }
    }

    pub(super) fn add(&mut self, entry: &Entry, profile: &str) {
        let Entry { key, value, line } = entry;
        let file = self.path.file_name().unwrap_or_default().to_string_lossy();
        let name = if key.kind == Kind::Thresholds { key.name.to_owned() } else { key.slot(value) };
        let origin = format!("{file}, profile {profile}");
        let setting = Setting { name, value: value.clone(), origin };
        self.values.push(Origin { key, setting, line: *line });
    }

    /// Whether no value is from a project file.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Whether the file gave the value of the flag with this name.
    pub(crate) fn has(&self, flag: &str) -> bool {
        self.values.iter().any(|it| it.key.name == flag)
    }

    /// Whether a setting of a run is from the file.
    pub(crate) fn gave(&self, setting: &Setting) -> bool {
        self.values.iter().any(|it| it.setting.origin == setting.origin)
    }

    /// Corrects the origin of the settings that the file gave, which were planned as flags. Adds
    /// those of its values that are not settings otherwise, such as `swarm`.
    pub(crate) fn restate(&self, settings: &mut Vec<Setting>) {
        for Origin { key, setting: own, .. } in &self.values {
            let is_threshold = key.kind == Kind::Thresholds;
            let is_same =
                |it: &&mut Setting| it.name == own.name && (!is_threshold || it.value == own.value);
            match settings.iter_mut().find(is_same) {
                Some(setting) => setting.origin.clone_from(&own.origin),
                // A campaign may have replaced the threshold.
                None if is_threshold => {}
                None => settings.push(own.clone()),
            }
        }
    }

    /// Adds the file and the line to an error about a value of the file. If the error names several
    /// such values, the last one counts.
    pub fn locate(&self, failure: Failure) -> Failure {
        if failure.status != Status::Usage || self.is_empty() {
            return failure;
        }
        let named =
            self.values.iter().filter_map(|it| Some((it.place_in(&failure.message)?, it.line)));
        match named.max() {
            Some((_, line)) => at_line(&self.path, line, failure),
            None => {
                let file = self.path.display();
                Failure {
                    help: format!("{} (other settings are from {file})", failure.help),
                    ..failure
                }
            }
        }
    }
}

impl Origin {
    /// Position at which the message of an error names this value; `None` if it does not.
    fn place_in(&self, message: &str) -> Option<usize> {
        let (key, Setting { name, value, .. }) = (self.key.name, &self.setting);
        let mut forms = match self.setting.option() {
            Some(option) => {
                vec![format!("{name} "), format!("{name}="), format!("option '{option}'")]
            }
            None => vec![format!("--{key} "), format!("--{key}:")],
        };
        forms.extend(value.split(',').map(|part| format!("{key} '{part}'")));
        if self.key.kind == Kind::System {
            forms.push(format!("{value}/system.toml"));
        }
        forms.iter().filter_map(|form| message.rfind(form)).max()
    }
}
