//! Campaign file: TOML with a matrix of combinations. Errors name the file and the line.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use tribunal_history::Status;
use tribunal_nemesis::NEMESES;
use tribunal_nodes::CoreInfo;
use tribunal_systems::{SYSTEMS, System, is_folder, maelstrom_command};
use tribunal_workloads::WORKLOADS;

use crate::failure::Failure;
use crate::plan::{is_jepsens_workload, spec, spec_for_any_folder};
use crate::run::threshold::Threshold;
use crate::settings::keys;
use crate::settings::keys::Kind;
use crate::{clusters, input, suggest};

/// Largest size of a campaign file in bytes.
const BYTES_MAX: u64 = 1 << 20;
/// Largest number of characters of a campaign's name.
const NAME_MAX: usize = 60;

/// Flags of `run` that a file can set by their names, in the order of the printed command. The
/// table `options` sets `--option`. Flags that refer to other files are left out, because the
/// result of a combination must not depend on them; those that only name machines are included.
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
    pub(super) path: String,
    /// Name of the campaign, which is also the name of its folder.
    pub(super) name: String,
    pub(super) defaults: Entry,
    pub(super) matrix: Vec<Entry>,
}

/// Path and text of the file, from which errors get their position.
struct Source<'a> {
    path: &'a str,
    text: &'a str,
    /// Whether the file names the folder of a system or pods, which may have further nemeses.
    has_folders: bool,
}

type Table<'a> = DeTable<'a>;
type Value<'a> = Spanned<DeValue<'a>>;

impl CampaignFile {
    /// Reads a file.
    ///
    /// # Errors
    /// If the file cannot be read, is not TOML, or has an unknown key, name or kind of value.
    pub(super) fn read(path: &Path) -> Result<CampaignFile, Failure> {
        let text = input::read_text(path, BYTES_MAX)?;
        let stem = path.file_stem().map(|stem| stem.to_string_lossy().into_owned());
        CampaignFile::parse(&path.display().to_string(), &text, &stem.unwrap_or_default())
    }

    fn parse(path: &str, text: &str, stem: &str) -> Result<CampaignFile, Failure> {
        let mut source = Source { path, text, has_folders: false };
        let table = DeTable::parse(text).map_err(|error| {
            let span = error.span().unwrap_or(0..0);
            source.failure(&span, error.message(), "write the file in TOML; see docs/campaigns.md")
        })?;
        let table = table.get_ref();
        source.has_folders = table.values().any(has_folders);
        source.require_known(table, &["name", "defaults", "matrix"])?;
        let name = match table.get("name") {
            Some(value) => source.text(value, "name")?,
            None => stem.to_owned(),
        };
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
            return Err(source.failure(&span, &message, &help));
        }
        let defaults = match table.get("defaults") {
            Some(value) => source.entry(value, "defaults", false)?,
            None => Entry::default(),
        };
        let help = "add a table [[matrix]] with systems, workloads, nemeses and clusters";
        let matrix = table.get("matrix");
        let span = matrix.map_or(0..0, Spanned::span);
        let entries = matrix.and_then(|matrix| matrix.get_ref().as_array());
        let entries =
            entries.ok_or_else(|| source.failure(&span, "the matrix is missing", help))?;
        let entries = entries.iter().map(|value| source.entry(value, "matrix", true));
        let matrix = entries.collect::<Result<Vec<_>, _>>()?;
        if matrix.is_empty() {
            return Err(source.failure(&span, "the matrix is empty", help));
        }
        Ok(CampaignFile { path: path.to_owned(), name, defaults, matrix })
    }

    /// Adds the path and the line to an error.
    pub(super) fn failure(&self, line: usize, failure: Failure) -> Failure {
        let message = format!("{}:{line}: {}", self.path, failure.message);
        Failure { message, ..failure }
    }
}

impl Source<'_> {
    /// Line of a position, counted from 1.
    fn line(&self, span: &Range<usize>) -> usize {
        let before = self.text.as_bytes().iter().take(span.start);
        before.filter(|byte| **byte == b'\n').count() + 1
    }

    fn failure(&self, span: &Range<usize>, message: &str, help: &str) -> Failure {
        let message = format!("{}:{}: {message}", self.path, self.line(span));
        Failure::new(Status::Usage, message, help)
    }

    /// Adds the position to an error about a name.
    fn with_position(&self, span: &Range<usize>, failure: &Failure) -> Failure {
        self.failure(span, &failure.message, &failure.help)
    }

    /// Refuses keys that are not in `known`.
    fn require_known(&self, table: &Table<'_>, known: &[&str]) -> Result<(), Failure> {
        let unknown = table.iter().find(|(key, _)| !known.contains(&key.get_ref().as_ref()));
        let Some((key, _)) = unknown else { return Ok(()) };
        Err(self.with_position(&key.span(), &suggest::unknown("key", key.get_ref(), known)))
    }

    fn wrong_kind(&self, value: &Value<'_>, key: &str, expected: &str) -> Failure {
        let message = format!("{key} is {}", with_article(value.get_ref().type_str()));
        self.failure(&value.span(), &message, &format!("write {expected}"))
    }

    fn text(&self, value: &Value<'_>, key: &str) -> Result<String, Failure> {
        let text = value.get_ref().as_str().map(str::to_owned);
        text.ok_or_else(|| self.wrong_kind(value, key, &format!("{key} = \"TEXT\"")))
    }

    /// Reads the table of the defaults or of one matrix.
    fn entry(&self, value: &Value<'_>, name: &str, is_matrix: bool) -> Result<Entry, Failure> {
        let expected = if is_matrix { "[[matrix]]" } else { "[defaults]" };
        let table = value.get_ref().as_table();
        let table = table.ok_or_else(|| self.wrong_kind(value, name, expected))?;
        let mut known: Vec<&str> = DIMENSIONS.iter().map(|(key, _)| *key).collect();
        known.extend(is_matrix.then_some(BUGS));
        known.extend(SETTINGS.iter().copied());
        known.push(THRESHOLDS);
        known.extend(keys::OF_JEPSEN.map(|(theirs, _)| theirs));
        self.require_known(table, &known)?;
        let mut entry = Entry { line: self.line(&value.span()), ..Entry::default() };
        for (key, _) in DIMENSIONS {
            if let Some(value) = table.get(key) {
                entry.dimensions.insert(key, self.names(value, key)?);
            }
        }
        entry.bugs = table.get(BUGS).map(|value| self.names(value, BUGS)).transpose()?;
        entry.thresholds = table.get(THRESHOLDS).map(|it| self.thresholds(it)).transpose()?;
        for (written, key) in SETTINGS.iter().map(|key| (*key, *key)).chain(keys::OF_JEPSEN) {
            if let Some(value) = table.get(written) {
                if entry.settings.contains_key(&key) {
                    let message = format!("{key} and {written} exclude each other");
                    return Err(self.failure(&value.span(), &message, "remove one of them"));
                }
                let words = self.words(value, key, keys::named(key)?.kind)?;
                entry.settings.insert(key, Flags { words, line: self.line(&value.span()) });
            }
        }
        Ok(entry)
    }

    fn thresholds(&self, value: &Value<'_>) -> Result<Vec<Threshold>, Failure> {
        let expected = || self.wrong_kind(value, THRESHOLDS, "a list such as [\"p99 < 200ms\"]");
        let threshold = |it: &Value<'_>| {
            let parsed = Threshold::parse(it.get_ref().as_str().ok_or_else(expected)?);
            parsed.map_err(|failure| self.with_position(&it.span(), &failure))
        };
        value.get_ref().as_array().ok_or_else(expected)?.iter().map(threshold).collect()
    }

    /// Names that a key lists. An error gives the line of the unknown name.
    fn names(&self, value: &Value<'_>, key: &str) -> Result<Vec<String>, Failure> {
        if value.get_ref().as_str() == Some(ALL) {
            return Ok(all(key).into_iter().map(str::to_owned).collect::<Vec<_>>());
        }
        let expected =
            || self.wrong_kind(value, key, &format!("{key} = [\"NAME\", …], or \"all\""));
        let list = value.get_ref().as_array().ok_or_else(expected)?;
        if list.is_empty() {
            let message = format!("{key} is empty");
            return Err(self.failure(
                &value.span(),
                &message,
                "name at least one, or leave it out",
            ));
        }
        let mut names = Vec::new();
        for value in list.iter() {
            let name = value.get_ref().as_str().ok_or_else(expected)?;
            let checked = match key {
                "nemeses" if self.has_folders => spec_for_any_folder(name),
                "nemeses" => spec(name),
                "workloads" if is_jepsens_workload(name) => Ok(name.to_owned()),
                _ if known(key).contains(&name) => Ok(name.to_owned()),
                "systems" if is_folder(name) || maelstrom_command(name).is_some() => {
                    Ok(name.to_owned())
                }
                _ => Err(suggest::unknown(singular(key), name, &known(key))),
            };
            names.push(checked.map_err(|failure| self.with_position(&value.span(), &failure))?);
        }
        Ok(names)
    }

    /// Words that pass a setting to `tribunal run`, such as `--runs 200`. Empty for a switch that
    /// is off.
    fn words(&self, value: &Value<'_>, key: &str, kind: Kind) -> Result<Vec<String>, Failure> {
        let flag = format!("--{key}");
        let it = value.get_ref();
        let words = match kind {
            Kind::Switch => it.as_bool().map(|is_on| if is_on { vec![flag] } else { Vec::new() }),
            Kind::Number => number(it).map(|number| vec![flag, number.to_string()]),
            Kind::Time if it.is_float() => it.as_float().map(|it| vec![flag, it.as_str().into()]),
            Kind::Options => it.as_table().and_then(|table| {
                let option = |(name, value): (&Spanned<_>, &Value<'_>)| {
                    let name: &std::borrow::Cow<'_, str> = name.get_ref();
                    Some([
                        "--option".to_owned(),
                        format!("{name}={}", text_or_number(value.get_ref())?),
                    ])
                };
                let options: Option<Vec<_>> = table.iter().map(option).collect();
                options.map(|options| options.concat())
            }),
            Kind::Names if !it.is_str() => it.as_array().and_then(|list| {
                let names: Option<Vec<_>> =
                    list.iter().map(|name| name.get_ref().as_str()).collect();
                names.map(|names| vec![flag, names.join(",")])
            }),
            _ => text_or_number(it).map(|text| vec![flag, text]),
        };
        let expected = match kind {
            Kind::Switch => "true or false",
            Kind::Number => "a whole number from 0 on",
            Kind::Options => "options = { NAME = VALUE }",
            Kind::Names => "a list such as [\"invalid\", \"harness\"]",
            _ => "a text such as \"10s\"",
        };
        words.ok_or_else(|| self.wrong_kind(value, key, expected))
    }
}

/// Whether a table, or one in a list of tables, has a folder among its systems, or a selector.
fn has_folders(value: &Value<'_>) -> bool {
    match value.get_ref() {
        DeValue::Array(list) => list.iter().any(has_folders),
        DeValue::Table(table) => {
            table.contains_key("selector") || table.get("systems").is_some_and(has_folders)
        }
        other => other.as_str().is_some_and(is_folder),
    }
}

fn with_article(kind: &str) -> String {
    let article = if kind.starts_with(['a', 'e', 'i', 'o', 'u']) { "an" } else { "a" };
    format!("{article} {kind}")
}

/// Whole number that is not negative.
fn number(value: &DeValue<'_>) -> Option<u64> {
    let integer = value.as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok()
}

fn text_or_number(value: &DeValue<'_>) -> Option<String> {
    let text = value.as_str().map(str::to_owned);
    text.or_else(|| number(value).map(|number| number.to_string()))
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
    CampaignFile::parse("a.toml", text, "a")
}

#[cfg(test)]
mod tests {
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
