//! Replaces secrets and the sender's paths in everything that an archive holds.

use std::cmp::Reverse;
use std::path::Path;

use serde_json::Value;
use tribunal_cluster::Secrets;
use tribunal_systems::Foreign;

use super::credentials::{is_credential, is_listed, is_small_number, literals};
use super::logs;
use super::selection::Selection;
use super::source::{Place, Source};
use crate::many_runs::shrink::is_private;
use crate::one_run::store::stored::StoredRun;
use tribunal_reports::passwords::HOME;
use tribunal_reports::passwords::WORD_END;

/// Passwords of examples, and switches. They are ordinary words of programs and logs.
const PUBLIC_WORDS: &str = "password secret token test root admin guest user postgres mysql redis \
    default tribunal jepsen true false none null trust simple required";
/// Words of records and of the clients' protocol, as in `READ_TOKEN = "read"`.
const RECORD_WORDS: &str = "read write append enqueue dequeue drain send poll transfer generate \
    invoke fail info error type value time index process node client name kind load final start \
    stop kill pause partition";
/// Length from which the value of a variable that the system does not name counts as a secret.
const INHERITED_BYTES_MIN: usize = 8;
/// Length from which a secret in a compiled program is no coincidence.
const COMPILED_BYTES_MIN: usize = 6;

pub(super) struct Mask {
    /// Options of the plan whose values stay behind.
    pub(super) options: Vec<String>,
    values: Vec<String>,
    secrets: Secrets,
    /// These and the secrets of the logs, which may be quoted code and must not change a program.
    recorded: Secrets,
    /// Paths and addresses with their replacements, the longest first.
    places: Vec<(String, String)>,
}

impl Mask {
    /// `directory` is the working directory of the run; empty if it is unknown.
    pub(super) fn new(
        run: &StoredRun,
        source: &Source,
        selection: &Selection,
        directory: &str,
    ) -> Mask {
        let plan = &run.trial.plan;
        let (mut options, mut values) = (Vec::new(), selection.secrets.clone());
        let mut places = vec![(std::env::var("HOME").unwrap_or_default(), HOME.to_owned())];
        // Only the options of other projects' programs are free text.
        for (name, value) in plan.options.iter().filter(|_| source.system.is_some()) {
            let inner = literals(value, false);
            if is_credential(name, value) || is_private(name, "") {
                values.extend((!is_small_number(value)).then(|| value.clone()));
            } else if is_private(name, value) || !inner.is_empty() {
                places.push((value.clone(), format!("[option {name}]")));
            } else {
                continue;
            }
            values.extend(inner);
            options.push(name.clone());
        }
        if let Some(system) = source.system {
            values.extend(secrets_around(system));
        }
        let shown = |path: &Path| path.display().to_string();
        match &source.place {
            Place::BuiltIn => {}
            Place::Folder(it) => places.push((shown(it), format!("./{}", selection.name_of(it)))),
            Place::Maelstrom(words) => {
                let line: String =
                    words.iter().flat_map(|it| it.0.chars().chain([WORD_END])).collect();
                values.extend(literals(&line, false));
            }
        }
        let folder = run.folder.path().canonicalize().unwrap_or_default();
        places.push((shown(&folder), "./run".into()));
        places.push((directory.to_owned(), "[directory]".into()));
        values.retain(|it| !is_listed(PUBLIC_WORDS, it) && *it != plan.system);
        values.retain(|it| !is_listed(RECORD_WORDS, it));
        let secrets = Secrets::new(&values);
        let recorded = Secrets::new(&[values.clone(), logs::secrets(run)].concat());
        for (place, _) in &mut places {
            *place = secrets.mask(place.trim_end_matches('/'));
        }
        places.retain(|(place, _)| place.len() > 1 && place != Secrets::MASK);
        places.sort_by_key(|(place, _)| Reverse(place.len()));
        // An option with a harmless name may repeat a secret.
        let repeating = plan.options.iter().filter(|(_, value)| secrets.mask(value) != **value);
        options.extend(repeating.map(|(name, _)| name.clone()));
        options.sort();
        options.dedup();
        Mask { options, values, secrets, recorded, places }
    }

    /// Masks a text that the run recorded.
    pub(super) fn text(&self, text: &str) -> String {
        Mask::masked(text, &self.recorded, &mut self.places.iter())
    }

    /// Masks a file of the system. It keeps paths outside the home folder, because it must run.
    pub(super) fn source(&self, text: &str) -> String {
        Mask::masked(text, &self.secrets, &mut self.places.iter().filter(|(_, name)| name == HOME))
    }

    fn masked(
        text: &str,
        secrets: &Secrets,
        places: &mut dyn Iterator<Item = &(String, String)>,
    ) -> String {
        // Secrets come first, because one that contains a path would not be recognised later.
        let text = if secrets.is_empty() { text.into() } else { secrets.mask(text) };
        places.fold(text, |text, (place, name)| replaced(text, place, name))
    }

    /// Masks the texts in a value, so that the result is JSON again.
    pub(super) fn json(&self, value: Value) -> Value {
        match value {
            Value::String(text) => self.text(&text).into(),
            Value::Array(items) => items.into_iter().map(|item| self.json(item)).collect(),
            Value::Object(fields) => {
                fields.into_iter().map(|(name, it)| (self.text(&name), self.json(it))).collect()
            }
            other => other,
        }
    }

    /// Whether a compiled program contains a secret.
    pub(super) fn occurs_in(&self, bytes: &[u8]) -> bool {
        let text = String::from_utf8_lossy(bytes);
        self.values.iter().any(|it| it.len() >= COMPILED_BYTES_MIN && text.contains(it))
    }
}

/// Secrets that a system declares, and those of the environment, which its programs may inherit.
fn secrets_around(system: &dyn Foreign) -> Vec<String> {
    let mut values = system.folder().map(|it| it.secret_values()).unwrap_or_default();
    // A port or a size would also match inside times and counts.
    values.retain(|value| !is_small_number(value));
    for (name, value) in std::env::vars_os() {
        let (name, value) = (name.to_string_lossy(), value.to_string_lossy());
        let whole = is_credential(&name, &value).then(|| value.to_string());
        let found = whole.into_iter().chain(literals(&value, true));
        values.extend(found.filter(|it| it.len() >= INHERITED_BYTES_MIN));
    }
    values
}

/// Replaces a path where it is not a part of another name, as `/root` is of `{data}/root`.
fn replaced(text: String, place: &str, name: &str) -> String {
    if !text.contains(place) {
        return text;
    }
    let is_of_name = |it: char| it.is_alphanumeric() || "_-".contains(it);
    // A path of several parts is no coincidence, also after a flag or a colour.
    let is_distinct = place.matches('/').count() > 1;
    let (mut out, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(place) {
        let end = start + place.len();
        let continues = text[..start].ends_with(|it| is_of_name(it) || "}.".contains(it));
        if (is_distinct || !continues) && !text[end..].starts_with(is_of_name) {
            out.extend([&text[copied..start], name]);
            copied = end;
        }
    }
    out + &text[copied..]
}
