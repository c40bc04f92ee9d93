//! Campaign file: TOML with a matrix of combinations. Errors name the file and the line.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::DeTable;
use tribunal_nemesis::NEMESES;
use tribunal_nodes::CoreInfo;
use tribunal_systems::{SYSTEMS, System, is_folder, maelstrom_command};
use tribunal_workloads::WORKLOADS;

use crate::failure::{Failure, at_line, usage};
use crate::input;
use crate::one_run::clusters;
use crate::one_run::plan::{is_jepsens_workload, spec, spec_for_any_folder};
use crate::one_run::settings::file::{Format, Source, Value};
use crate::one_run::settings::keys;
use crate::one_run::settings::keys::Kind;
use crate::one_run::settings::threshold::Threshold;
use crate::spelling;

/// Largest size of a campaign file in bytes.
const BYTES_MAX: u64 = 1 << 20;
/// Largest number of characters of a campaign's name.
const NAME_MAX: usize = 60;

/// Flags of `run` that a file can set by their names, in the order of the printed command. The
/// table `options` sets `--option`. Flags that refer to other files are left out, because the
/// result of a combination must not depend on them; those that only name machines are included.
/// The order must stay, because the digest of the command names the folder of its results.
const SETTINGS: &[&str] = &[
    "runs",
    "options",
    "seed",
    "nodes",
    "concurrency",
    "rate",
    "time-limit",
    "operation-timeout",
    "recovery-limit",
    "fault-interval",
    "fault-length",
    "consistency-model",
    "strict-claim",
    "overlap",
    "swarm",
    "stop-on-violation",
    "verify",
    "jobs",
    "keep-going",
    "keep-all",
    "keep-failures",
    "keep-data",
    "keep-failed-data",
    "window",
    "compress",
    "fail-on",
    "shrink",
    "hosts",
    "hosts-file",
    "ssh-config",
    "agent",
    "context",
    "namespace",
    "selector",
    "container",
    "agent-image",
    "image",
];

/// Keys that list the dimensions of the matrix, and the flag of `run` for each.
pub(super) const DIMENSIONS: [(&str, &str); 4] = [
    ("clusters", "cluster"),
    ("systems", "system"),
    ("workloads", "workload"),
    ("nemeses", "nemesis"),
];

/// Key that lists planted bugs.
const BUGS: &str = "bugs";

/// Key that lists thresholds. Their flags come last in the printed command.
pub(super) const THRESHOLDS: &str = "thresholds";

/// Value that selects all known names.
const ALL: &str = "all";

/// Setting of the file as words of a command line, such as `--runs 200`.
#[derive(Clone, Debug)]
pub(super) struct Flags {
    pub(super) words: Vec<String>,
    /// Line of the setting in the file.
    pub(super) line: usize,
}

/// Table `[defaults]` or `[[matrix]]`.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    /// Line of the table in the file.
    pub(super) line: usize,
    /// Names for each key of [`DIMENSIONS`].
    pub(super) dimensions: BTreeMap<&'static str, Vec<String>>,
    /// Names of planted bugs; `None` if the table lists none.
    pub(super) bugs: Option<Vec<String>>,
    /// Thresholds; `None` if the table lists none.
    pub(super) thresholds: Option<Vec<Threshold>>,
    /// Settings by key.
    pub(super) settings: BTreeMap<&'static str, Flags>,
}

/// Parsed campaign file.
#[derive(Debug)]
pub(super) struct CampaignFile {
    /// Path, for errors.
    pub(super) path: PathBuf,
    /// Name of the campaign, which is also the name of its folder.
    pub(super) name: String,
    pub(super) defaults: Entry,
    pub(super) matrix: Vec<Entry>,
}

impl CampaignFile {
    /// Reads a file.
    ///
    /// # Errors
    /// If the file cannot be read, is not TOML, or has an unknown key, name or kind of value.
    pub(super) fn read(path: &Path) -> Result<CampaignFile, Failure> {
        let text = input::read_text(path, BYTES_MAX)?;
        let stem = path.file_stem().map(|stem| stem.to_string_lossy().into_owned());
        CampaignFile::parse(path, &text, &stem.unwrap_or_default())
    }

    fn parse(path: &Path, text: &str, stem: &str) -> Result<CampaignFile, Failure> {
        let (source, table) = Source::parse(path, text, Format::Campaign)?;
        require_known(&source, &table, &["name", "defaults", "matrix"])?;
        let name = table.get("name").map_or(Ok(stem), |it| {
            it.get_ref().as_str().ok_or_else(|| source.wrong_kind(it, "name", "name = \"TEXT\""))
        })?;
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
        if name.is_empty()
            || name.len() > NAME_MAX
            || name.starts_with('.')
            || !name.chars().all(is_plain)
        {
            let span = table.get("name").map_or(0..0, Spanned::span);
            let message = format!("'{name}' cannot be the name of a campaign");
            let help = format!(
                "set name to at most {NAME_MAX} letters, digits, dashes, dots or underscores"
            );
            return Err(source.at(&span, usage(message, help)));
        }
        let defaults = match table.get("defaults") {
            Some(value) => entry(&source, value, "defaults", false)?,
            None => Entry::default(),
        };
        let help = "add a table [[matrix]] with systems, workloads, nemeses and clusters";
        let matrix = table.get("matrix");
        let span = matrix.map_or(0..0, Spanned::span);
        let entries = matrix.and_then(|matrix| matrix.get_ref().as_array());
        let entries =
            entries.ok_or_else(|| source.at(&span, usage("the matrix is missing", help)))?;
        let entries = entries.iter().map(|value| entry(&source, value, "matrix", true));
        let matrix = entries.collect::<Result<Vec<_>, _>>()?;
        if matrix.is_empty() {
            return Err(source.at(&span, usage("the matrix is empty", help)));
        }
        Ok(CampaignFile { path: path.to_owned(), name: name.to_owned(), defaults, matrix })
    }

    /// Adds the path and the line to an error.
    pub(super) fn failure(&self, line: usize, failure: Failure) -> Failure {
        at_line(&self.path, line, failure)
    }
}

/// Refuses keys that are not in `known`.
fn require_known(source: &Source<'_>, table: &DeTable<'_>, known: &[&str]) -> Result<(), Failure> {
    let unknown = table.iter().find(|(key, _)| !known.contains(&key.get_ref().as_ref()));
    let Some((key, _)) = unknown else { return Ok(()) };
    Err(source.at(&key.span(), spelling::unknown("key", key.get_ref(), known)))
}

/// Keys that `[[matrix]]` or `[defaults]` accepts.
pub fn campaign_keys(is_matrix: bool) -> Vec<&'static str> {
    let mut known: Vec<&str> = DIMENSIONS.iter().map(|(key, _)| *key).collect();
    known.extend(is_matrix.then_some(BUGS));
    known.extend(SETTINGS.iter().copied());
    known.push(THRESHOLDS);
    known.extend(keys::OF_JEPSEN.map(|(theirs, _)| theirs));
    known
}

/// Reads the table of the defaults or of one matrix.
fn entry(
    source: &Source<'_>,
    value: &Value<'_>,
    name: &str,
    is_matrix: bool,
) -> Result<Entry, Failure> {
    let expected = if is_matrix { "[[matrix]]" } else { "[defaults]" };
    let table = value.get_ref().as_table();
    let table = table.ok_or_else(|| source.wrong_kind(value, name, expected))?;
    require_known(source, table, &campaign_keys(is_matrix))?;
    let mut entry = Entry { line: source.line(&value.span()), ..Entry::default() };
    for (key, _) in DIMENSIONS {
        if let Some(value) = table.get(key) {
            entry.dimensions.insert(key, names(source, value, key)?);
        }
    }
    entry.bugs = table.get(BUGS).map(|value| names(source, value, BUGS)).transpose()?;
    entry.thresholds = table.get(THRESHOLDS).map(|it| thresholds(source, it)).transpose()?;
    for (written, key) in SETTINGS.iter().map(|key| (*key, *key)).chain(keys::OF_JEPSEN) {
        if let Some(value) = table.get(written) {
            if entry.settings.contains_key(&key) {
                let message = format!("{key} and {written} exclude each other");
                return Err(source.at(&value.span(), usage(message, "remove one of them")));
            }
            let words = words(source, value, key)?;
            entry.settings.insert(key, Flags { words, line: source.line(&value.span()) });
        }
    }
    Ok(entry)
}

fn thresholds(source: &Source<'_>, value: &Value<'_>) -> Result<Vec<Threshold>, Failure> {
    let expected = || source.wrong_kind(value, THRESHOLDS, "a list such as [\"p99 < 200ms\"]");
    let threshold = |it: &Value<'_>| {
        let parsed = Threshold::parse(it.get_ref().as_str().ok_or_else(expected)?);
        parsed.map_err(|failure| source.at(&it.span(), failure))
    };
    value.get_ref().as_array().ok_or_else(expected)?.iter().map(threshold).collect()
}

/// Names that a key lists. An error gives the line of the unknown name.
fn names(source: &Source<'_>, value: &Value<'_>, key: &str) -> Result<Vec<String>, Failure> {
    if value.get_ref().as_str() == Some(ALL) {
        return Ok(all(key).into_iter().map(str::to_owned).collect::<Vec<_>>());
    }
    let expected = || source.wrong_kind(value, key, &format!("{key} = [\"NAME\", …], or \"all\""));
    let list = value.get_ref().as_array().ok_or_else(expected)?;
    if list.is_empty() {
        let message = format!("{key} is empty");
        return Err(source.at(&value.span(), usage(message, "name at least one, or leave it out")));
    }
    let mut names = Vec::new();
    for value in list.iter() {
        let name = value.get_ref().as_str().ok_or_else(expected)?;
        let checked = match key {
            "nemeses" if source.has_folders => spec_for_any_folder(name),
            "nemeses" => spec(name),
            "workloads" if is_jepsens_workload(name) => Ok(name.to_owned()),
            _ if known(key).contains(&name) => Ok(name.to_owned()),
            "systems" if is_folder(name) || maelstrom_command(name).is_some() => {
                Ok(name.to_owned())
            }
            _ => Err(spelling::unknown(singular(key), name, &known(key))),
        };
        names.push(checked.map_err(|failure| source.at(&value.span(), failure))?);
    }
    Ok(names)
}

/// Words that pass a setting to `tribunal run`, such as `--runs 200`. Empty for a switch that
/// is off.
fn words(source: &Source<'_>, value: &Value<'_>, name: &str) -> Result<Vec<String>, Failure> {
    let key = keys::named(name)?;
    let expected = match key.kind {
        Kind::Switch => "true or false",
        Kind::Number => "a whole number from 0 on",
        Kind::Options => "options = { NAME = VALUE }",
        Kind::Names => "a list such as [\"invalid\", \"harness\"]",
        _ => "a text such as \"10s\"",
    };
    let wrong = |_| source.wrong_kind(value, name, expected);
    let mut words = Vec::new();
    for entry in source.entries(key, value, Ok).map_err(wrong)? {
        let flag = format!("--{}", key.name);
        match (key.kind, entry.value.as_str()) {
            (Kind::Switch, "false") | (Kind::Options, "") => {}
            (Kind::Switch, _) => words.push(flag),
            _ => words.extend([flag, entry.value]),
        }
    }
    Ok(words)
}

fn singular(key: &str) -> &str {
    let dimension = DIMENSIONS.iter().find(|(name, _)| *name == key);
    dimension.map_or("bug", |(_, flag)| flag)
}

/// Names that a key accepts, without duplicates.
fn known(key: &str) -> Vec<&'static str> {
    let mut known: Vec<&str> = match key {
        "systems" => SYSTEMS.iter().map(|system| system.name).collect::<Vec<_>>(),
        "workloads" => WORKLOADS.iter().map(|workload| workload.name).collect::<Vec<_>>(),
        "nemeses" => NEMESES.iter().map(|nemesis| nemesis.name).collect::<Vec<_>>(),
        "clusters" => clusters::names(),
        _ => {
            SYSTEMS.iter().flat_map(|system| system.bugs()).map(|bug| bug.name).collect::<Vec<_>>()
        }
    };
    let mut seen = BTreeSet::new();
    known.retain(|name| seen.insert(*name));
    known
}

/// Names that `all` selects: the known ones, without systems that are faulty by design.
fn all(key: &str) -> Vec<&'static str> {
    let is_faulty = |name: &&str| {
        let core = tribunal_systems::find(name).and_then(System::core);
        key == "systems" && core.is_some_and(CoreInfo::is_faulty_by_design)
    };
    known(key).into_iter().filter(|name| !is_faulty(name)).collect()
}

/// Position of a flag in the printed command. The flags for planted bugs come first, in the order
/// of `tribunal list bugs`.
pub(super) fn rank(flag: &str) -> usize {
    let first = ["cluster", "runs", "system", "bug", "workload", "nemesis", "options"];
    let settings = SETTINGS.iter().copied();
    first.into_iter().chain(settings).position(|known| known == flag).unwrap_or(usize::MAX)
}

#[cfg(test)]
pub(super) fn parsed(text: &str) -> Result<CampaignFile, Failure> {
    CampaignFile::parse(Path::new("a.toml"), text, "a")
}

#[cfg(test)]
mod tests {
    use tribunal_history::Status;

    use super::*;

    #[track_caller]
    fn refused(text: &str, message: &str, help: &str) {
        let failure = parsed(text).unwrap_err();
        assert_eq!(failure.status, Status::Usage);
        assert!(failure.message.contains(message), "{}", failure.message);
        assert!(failure.help.contains(help), "{}", failure.help);
    }

    #[test]
    fn errors_name_the_line_and_the_nearest_name() {
        refused("nam = \"a\"", "a.toml:1: unknown key 'nam'", "did you mean 'name'?");
        refused("[defaults]\nrun = 5", "a.toml:2: unknown key 'run'", "did you mean 'runs'?");
        let text = "[[matrix]]\nsystems = [\n  \"raft\",\n  \"rafd\",\n]";
        refused(text, "a.toml:4: unknown system 'rafd'", "did you mean 'raft'?");
        let text = "[[matrix]]\nnemeses = [\"none\", \"kill,partitoin\"]";
        refused(text, "a.toml:2: unknown nemesis 'partitoin'", "did you mean 'partition'?");
        refused("\n[[matrix]]\nbugs = [\"session.non\"]", "a.toml:3: unknown bug", "session.none");
        refused("[[matrix]]\nruns = \"5\"", "a.toml:2: runs is a string", "a whole number");
        refused("[[matrix]]\nruns = -5", "a.toml:2: runs", "a whole number from 0 on");
        refused("[[matrix]]\nsystems = []", "a.toml:2: systems is empty", "name at least one");
        refused("[defaults]\nbugs = \"all\"", "a.toml:2: unknown key 'bugs'", "known names");
    }

    #[test]
    fn a_file_without_a_matrix_is_refused() {
        refused("", "a.toml:1: the matrix is missing", "[[matrix]]");
        refused("matrix = []", "the matrix is empty", "[[matrix]]");
        refused("[matrix]", "the matrix is missing", "[[matrix]]");
        refused("[[matrix]\n", "a.toml:1: ", "TOML");
        refused("name = \"../a\"\n[[matrix]]", "'../a' cannot be the name", "letters");
    }

    #[test]
    fn settings_become_flags() {
        let text = "[[matrix]]\nruns = 1_000\nrate = \"max\"\noverlap = true\nverify = false\n\
                    fail-on = [\"invalid\", \"harness\"]\noptions = { election-ms = 500 }";
        let file = parsed(text).unwrap();
        let words = |key| file.matrix[0].settings[key].words.join(" ");
        assert_eq!((file.name.as_str(), words("runs").as_str()), ("a", "--runs 1000"));
        assert_eq!(
            (words("rate").as_str(), words("overlap").as_str()),
            ("--rate max", "--overlap")
        );
        assert_eq!(words("verify"), "");
        assert_eq!(words("fail-on"), "--fail-on invalid,harness");
        assert_eq!(words("options"), "--option election-ms=500");
    }

    #[test]
    fn all_selects_every_name_except_systems_faulty_by_design() {
        let file = parsed("[[matrix]]\nsystems = \"all\"\nbugs = \"all\"").unwrap();
        let systems = &file.matrix[0].dimensions["systems"];
        let is_selected = |name: &str| systems.iter().any(|system| system == name);
        for system in SYSTEMS {
            assert_eq!(is_selected(system.name), !system.name.starts_with("as-printed/"));
        }
        let named = parsed("[[matrix]]\nsystems = [\"as-printed/counter\"]").unwrap();
        assert_eq!(named.matrix[0].dimensions["systems"], ["as-printed/counter"]);
        assert!(file.matrix[0].bugs.as_ref().is_some_and(|bugs| bugs.len() > 5));
    }
}
