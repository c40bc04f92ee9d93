//! Reader of the project file. It checks the keys and values of all profiles; errors name the file
//! and the line.

use std::path::{Path, PathBuf};

use tribunal_runner::ClusterKind;
use tribunal_runner::unstable::keys::{Key, Kind};
use tribunal_runner::unstable::settings_file::{Format, Source, Value};
use tribunal_runner::unstable::{
    Entry, FailOn, Threshold, at_line, isolation_levels, keys, parse_time, read_text, spec,
    spec_for_any_folder, suggest,
};
use tribunal_systems::is_folder;

use super::location::{beside, command_beside};
use crate::exit::{Failure, usage};

/// Profile that applies without `--profile`, and from which all others inherit.
pub(super) const DEFAULT_PROFILE: &str = "default";
/// Key that names the profile from which another one inherits.
const INHERITS: &str = "inherits";
/// Largest size of the file in bytes.
const BYTES_MAX: u64 = 256 << 10;
/// Largest number of characters of a profile's name.
const NAME_MAX: usize = 32;

/// Table `[profile.NAME]`.
#[derive(Debug)]
pub(super) struct Profile {
    pub(super) name: String,
    /// Name of the profile that `inherits` gives, and the line of that key.
    inherits: Option<(String, usize)>,
    pub(super) entries: Vec<Entry>,
}

/// Parsed project file.
#[derive(Debug)]
pub(super) struct ProjectFile {
    path: PathBuf,
    /// The profiles; one of them is [`DEFAULT_PROFILE`].
    profiles: Vec<Profile>,
}

impl ProjectFile {
    /// Reads a file.
    ///
    /// # Errors
    /// If the file cannot be read, is not TOML, or has an unknown key or an invalid value.
    pub(super) fn read(path: &Path) -> Result<ProjectFile, Failure> {
        let is_empty = path.metadata().is_ok_and(|it| it.is_file() && it.len() == 0);
        let text = if is_empty { String::new() } else { read_text(path, BYTES_MAX)? };
        ProjectFile::parse(path, &text)
    }

    pub(super) fn parse(path: &Path, text: &str) -> Result<ProjectFile, Failure> {
        let (source, table) = Source::parse(path, text, Format::Project)?;
        let mut profiles = Vec::new();
        for (key, value) in table.iter() {
            let name: &str = key.get_ref();
            if name != "profile" {
                let unknown = suggest::unknown("key", name, &["profile"]);
                let help = keys::named(name)
                    .map_or(unknown.help, |_| "put it below [profile.default]".into());
                return Err(source.at(&key.span(), usage(unknown.message, help)));
            }
            let wrong = || source.wrong_kind(value, "profile", "[profile.default]");
            for (name, value) in value.get_ref().as_table().ok_or_else(wrong)?.iter() {
                profiles.push(profile(&source, name.get_ref(), value)?);
            }
        }
        if profiles.iter().all(|profile| profile.name != DEFAULT_PROFILE) {
            profiles.push(Profile {
                name: DEFAULT_PROFILE.into(),
                inherits: None,
                entries: Vec::new(),
            });
        }
        let file = ProjectFile { path: path.to_path_buf(), profiles };
        for profile in file.profiles.iter().filter(|profile| profile.inherits.is_some()) {
            file.lineage(&profile.name)?;
        }
        Ok(file)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// The profile with this name, and then those from which it inherits, up to the default one.
    ///
    /// # Errors
    /// If one of them does not exist, or they inherit in a circle.
    pub(super) fn lineage(&self, name: &str) -> Result<Vec<&Profile>, Failure> {
        let mut last = self
            .named(name)
            .map_err(|it| usage(format!("{}: {}", self.path.display(), it.message), it.help))?;
        let mut lineage = vec![last];
        while last.name != DEFAULT_PROFILE {
            let inherits = last.inherits.as_ref();
            let (parent, line) = inherits.map_or((DEFAULT_PROFILE, 0), |(name, at)| (name, *at));
            if lineage.iter().any(|profile| profile.name == parent) {
                let message = format!("profile '{parent}' inherits from itself");
                return Err(at_line(&self.path, line, usage(message, "remove this line")));
            }
            last = self.named(parent).map_err(|failure| at_line(&self.path, line, failure))?;
            lineage.push(last);
        }
        Ok(lineage)
    }

    fn named(&self, name: &str) -> Result<&Profile, Failure> {
        let names = || self.profiles.iter().map(|it| it.name.as_str()).collect::<Vec<_>>();
        let found = self.profiles.iter().find(|profile| profile.name == name);
        found.ok_or_else(|| suggest::unknown("profile", name, &names()))
    }
}

fn profile(source: &Source<'_>, name: &str, value: &Value<'_>) -> Result<Profile, Failure> {
    let table = value.get_ref().as_table().ok_or_else(|| {
        source.wrong_kind(value, &format!("profile.{name}"), "the keys below [profile.NAME]")
    })?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    if name.is_empty() || name.len() > NAME_MAX || !name.chars().all(is_plain) {
        let message = format!("'{}' cannot be the name of a profile", name.escape_debug());
        let help = format!("use at most {NAME_MAX} letters, digits, dashes or underscores");
        return Err(source.at(&value.span(), usage(message, help)));
    }
    let mut profile = Profile { name: name.to_owned(), inherits: None, entries: Vec::new() };
    let mut pairs: Vec<_> = table.iter().collect();
    pairs.sort_by_cached_key(|(key, _)| key.span().start);
    let mut seen: Vec<(String, &str)> = Vec::new();
    for (written, value) in pairs {
        let (span, written): (_, &str) = (written.span(), written.get_ref());
        if written == INHERITS {
            profile.inherits = Some((parent(source, name, value)?, source.line(&span)));
            continue;
        }
        let key = keys::named(written).map_err(|_| source.at(&span, unknown_key(written)))?;
        if let Some((_, other)) = seen.iter().find(|(slot, _)| *slot == key.slot("")) {
            let message = format!("{other} and {written} exclude each other");
            return Err(source.at(&span, usage(message, "remove one of them from this profile")));
        }
        seen.push((key.slot(""), written));
        profile.entries.extend(source.entries(key, value, |text| for_flag(source, key, text))?);
    }
    Ok(profile)
}

fn parent(source: &Source<'_>, profile: &str, value: &Value<'_>) -> Result<String, Failure> {
    if profile == DEFAULT_PROFILE {
        let message = "the default profile cannot inherit, because all others inherit from it";
        return Err(source.at(&value.span(), usage(message, "remove this line")));
    }
    let parent = value.get_ref().as_str().map(str::to_owned);
    parent.ok_or_else(|| source.wrong_kind(value, INHERITS, "inherits = \"NAME\""))
}

/// Checks a text, and makes its paths lead from the working folder. Values whose validity depends
/// on other settings, such as the number of nodes, are checked when the run is planned.
fn for_flag(source: &Source<'_>, key: &Key, text: String) -> Result<String, Failure> {
    match (key.kind, key.name) {
        (Kind::Thresholds, _) => return Ok(Threshold::parse(&text)?.to_string()),
        (Kind::System, _) if is_folder(&text) => return Ok(beside(source.path, &text)),
        (Kind::File, _) => return Ok(beside(source.path, &text)),
        (Kind::Program, _) => return Ok(command_beside(source.path, &text)),
        (Kind::Time, name) => {
            let refused = |why| usage(format!("{name}: {why}"), "write it as 500ms, 20s or 2m");
            parse_time(&text).map_err(refused)?;
        }
        (_, "nemesis") if source.has_folders => drop(spec_for_any_folder(&text)?),
        (_, "nemesis") => drop(spec(&text)?),
        (_, "consistency-model") => _ = isolation_levels(&text)?,
        (_, "cluster") => drop(ClusterKind::named(&text)?),
        (_, "fail-on") => drop(FailOn::list(&text)?),
        _ => {}
    }
    Ok(text)
}

fn unknown_key(name: &str) -> Failure {
    if ["plan", "dry-run", "store", "format", "verbose"].contains(&name) {
        return usage(format!("a profile cannot set {name}"), format!("give --{name} as a flag"));
    }
    suggest::unknown("key", name, &[vec![INHERITS], keys::names()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::Exit;

    #[track_caller]
    fn refused(text: &str, message: &str, help: &str) {
        let failure = ProjectFile::parse(Path::new("t.toml"), text).unwrap_err();
        assert_eq!(failure.status, Exit::Usage);
        assert!(failure.message.starts_with(message), "{}", failure.message);
        assert!(failure.help.contains(help), "{}", failure.help);
    }

    #[test]
    fn errors_in_any_profile_name_the_line_and_a_remedy() {
        for (lines, message, help) in [
            ("time_limit = \"5s\"", "t.toml:2: unknown key 'time_limit'", "mean 'time-limit'?"),
            ("inherit = \"a\"", "t.toml:2: unknown key 'inherit'", "mean 'inherits'?"),
            ("plan = \"latest\"", "t.toml:2: a profile cannot set plan", "--plan"),
            ("nodes = \"5\"", "t.toml:2: nodes cannot be this string", "without quotes"),
            ("nodes = -1", "t.toml:2: nodes cannot be this integer", "from 0 on"),
            ("time-limit = true", "t.toml:2: time-limit cannot be", "\"20s\""),
            ("time-limit = \"20x\"", "t.toml:2: time-limit: '20x'", "500ms"),
            ("cluster = \"dokcer\"", "t.toml:2: unknown cluster", "mean 'docker'?"),
            ("system = \"\"", "t.toml:2: system cannot be", "a text"),
            ("nemesis = [\n\"kill\",\n\"partitoin\"]", "t.toml:4: unknown nem", "'partition'?"),
            ("fail-on = [\"invalit\"]", "t.toml:2: unknown result", "mean 'invalid'?"),
            ("thresholds = [\n\"p98 < 1s\"]", "t.toml:3: threshold 'p98 < 1s'", "mean 'p99'?"),
            ("options = { keys = true }", "t.toml:2: keys cannot be", "a whole number"),
            ("options = \"keys=1\"", "t.toml:2: option cannot be", "NAME = VALUE"),
            ("system = \"a\"\nmaelstrom = \"b\"", "t.toml:3: system and maelstrom", "remove"),
            ("bug = []\nbugs = []", "t.toml:3: bug and bugs exclude", "remove"),
            ("nodes = 1\nnodes = 2", "t.toml:3: ", "TOML"),
        ] {
            refused(&format!("[profile.other]\n{lines}"), message, help);
        }
    }

    #[test]
    fn keys_outside_a_profile_are_refused() {
        refused("\nnodes = 3", "t.toml:2: unknown key 'nodes'", "below [profile.default]");
        refused("[profiles.a]", "t.toml:1: unknown key 'profiles'", "mean 'profile'?");
        refused("[profile]\nnodes = 3", "t.toml:2: profile.nodes cannot be", "[profile.NAME]");
        refused("[profile.\"a b\"]", "t.toml:1: 'a b' cannot be the name", "letters");
    }

    #[test]
    fn inheritance_must_end_at_the_default_profile() {
        let circle = "[profile.a]\ninherits = \"b\"\n[profile.b]\ninherits = \"a\"";
        refused(circle, "t.toml:4: profile 'a' inherits from itself", "remove");
        refused("[profile.a]\ninherits = \"defalt\"", "t.toml:2: unknown profile", "'default'?");
        refused("[profile.default]\ninherits = \"a\"", "t.toml:2: the default profile", "remove");
    }
}
