//! Reader of the project file. It checks the keys and values of all profiles; errors name the file
//! and the line.

use std::ops::Range;
use std::path::{Path, PathBuf};

use toml::Spanned;
use toml::de::{DeTable, DeValue};
use tribunal_runner::ClusterKind;
use tribunal_runner::unstable::keys::{Key, Kind};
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

type Value<'a> = Spanned<DeValue<'a>>;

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

/// Path and text of the file, from which errors get their position.
struct Source<'a> {
    path: &'a Path,
    /// Positions of the line ends.
    line_ends: Vec<usize>,
    /// Whether a profile names the folder of a system or pods, which may have further nemeses.
    has_folders: bool,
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
        let mut source = Source {
            path,
            has_folders: false,
            line_ends: text.match_indices('\n').map(|it| it.0).collect(),
        };
        let table = DeTable::parse(text).map_err(|error| {
            let failure =
                usage(error.message(), "write the file in TOML; see docs/project-file.md");
            source.at(&error.span().unwrap_or(0..0), failure)
        })?;
        let all = table.get_ref().get("profile").and_then(|it| it.get_ref().as_table());
        let systems = all.into_iter().flatten().filter_map(|(_, it)| it.get_ref().get("system"));
        source.has_folders = systems.filter_map(|it| it.get_ref().as_str()).any(is_folder)
            || all.into_iter().flatten().any(|(_, it)| it.get_ref().get("selector").is_some());
        let mut profiles = Vec::new();
        for (key, value) in table.get_ref().iter() {
            let name: &str = key.get_ref();
            if name != "profile" {
                let unknown = suggest::unknown("key", name, &["profile"]);
                let help = keys::named(name)
                    .map_or(unknown.help, |_| "put it below [profile.default]".into());
                return Err(source.at(&key.span(), usage(unknown.message, help)));
            }
            for (name, value) in source.table(value, "profile", "[profile.default]")?.iter() {
                profiles.push(source.profile(name.get_ref(), value)?);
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

impl Source<'_> {
    /// Line of a position, counted from 1.
    fn line(&self, span: &Range<usize>) -> usize {
        self.line_ends.partition_point(|end| *end < span.start) + 1
    }

    fn at(&self, span: &Range<usize>, failure: Failure) -> Failure {
        at_line(self.path, self.line(span), failure)
    }

    fn wrong_kind(&self, value: &Value<'_>, key: &str, expected: &str) -> Failure {
        let message = format!("{key} cannot be this {}", value.get_ref().type_str());
        self.at(&value.span(), usage(message, format!("write {expected}")))
    }

    fn table<'v, 't>(
        &self,
        value: &'v Value<'t>,
        key: &str,
        expected: &str,
    ) -> Result<&'v DeTable<'t>, Failure> {
        value.get_ref().as_table().ok_or_else(|| self.wrong_kind(value, key, expected))
    }

    fn profile(&self, name: &str, value: &Value<'_>) -> Result<Profile, Failure> {
        let table =
            self.table(value, &format!("profile.{name}"), "the keys below [profile.NAME]")?;
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
        if name.is_empty() || name.len() > NAME_MAX || !name.chars().all(is_plain) {
            let message = format!("'{}' cannot be the name of a profile", name.escape_debug());
            let help = format!("use at most {NAME_MAX} letters, digits, dashes or underscores");
            return Err(self.at(&value.span(), usage(message, help)));
        }
        let mut profile = Profile { name: name.to_owned(), inherits: None, entries: Vec::new() };
        let mut pairs: Vec<_> = table.iter().collect();
        pairs.sort_by_cached_key(|(key, _)| key.span().start);
        let mut seen: Vec<(String, &str)> = Vec::new();
        for (written, value) in pairs {
            let (span, written): (_, &str) = (written.span(), written.get_ref());
            if written == INHERITS {
                profile.inherits = Some((self.parent(name, value)?, self.line(&span)));
                continue;
            }
            let key = keys::named(written).map_err(|_| self.at(&span, unknown_key(written)))?;
            if let Some((_, other)) = seen.iter().find(|(slot, _)| *slot == key.slot("")) {
                let message = format!("{other} and {written} exclude each other");
                return Err(self.at(&span, usage(message, "remove one of them from this profile")));
            }
            seen.push((key.slot(""), written));
            profile.entries.extend(self.entries(key, value)?);
        }
        Ok(profile)
    }

    fn parent(&self, profile: &str, value: &Value<'_>) -> Result<String, Failure> {
        if profile == DEFAULT_PROFILE {
            let message = "the default profile cannot inherit, because all others inherit from it";
            return Err(self.at(&value.span(), usage(message, "remove this line")));
        }
        let parent = value.get_ref().as_str().map(str::to_owned);
        parent.ok_or_else(|| self.wrong_kind(value, INHERITS, "inherits = \"NAME\""))
    }

    fn entries(&self, key: &'static Key, value: &Value<'_>) -> Result<Vec<Entry>, Failure> {
        let entry =
            |text, value: &Value<'_>| Entry { key, value: text, line: self.line(&value.span()) };
        let checked = |value: &Value<'_>| self.checked(key, value).map(|text| entry(text, value));
        let entries: Result<Vec<Entry>, Failure> = match (key.kind, value.get_ref()) {
            (Kind::Options, DeValue::Table(table)) => {
                let option = |(name, value): (&Spanned<std::borrow::Cow<'_, str>>, &Value<'_>)| {
                    let name = name.get_ref();
                    let wrong = || self.wrong_kind(value, name, "a text or a whole number");
                    let text = text_or_number(value.get_ref()).ok_or_else(wrong)?;
                    Ok(entry(format!("{name}={text}"), value))
                };
                table.iter().map(option).collect::<Result<Vec<_>, _>>()
            }
            (Kind::Names | Kind::Thresholds, DeValue::Array(list)) => {
                list.iter().map(checked).collect::<Result<Vec<_>, _>>()
            }
            _ => checked(value).map(|entry| vec![entry]),
        };
        let entries = entries?;
        if entries.is_empty() || key.kind == Kind::Names {
            let names: Vec<String> = entries.into_iter().map(|entry| entry.value).collect();
            let is_none = names.is_empty() && key.name == "nemesis";
            return Ok(vec![entry(if is_none { "none".into() } else { names.join(",") }, value)]);
        }
        Ok(entries)
    }

    /// One value as the text of its flag. Values whose validity depends on other settings, such as
    /// the number of nodes, are checked when the run is planned.
    fn checked(&self, key: &Key, value: &Value<'_>) -> Result<String, Failure> {
        let it = value.get_ref();
        let text = || it.as_str().filter(|text| !text.trim().is_empty()).map(str::to_owned);
        let (found, expected) = match key.kind {
            Kind::Switch => (it.as_bool().map(|is_on| is_on.to_string()), "true or false"),
            Kind::Number => (number(it), "a whole number from 0 on, without quotes"),
            Kind::Rate => (text().or_else(|| number(it)), "a whole number, or \"max\""),
            Kind::Clients => (text().or_else(|| number(it)), "a whole number, or \"2n\""),
            Kind::Time => (text().or_else(|| seconds(it)), "seconds, or a time such as \"20s\""),
            Kind::Name | Kind::System | Kind::Program | Kind::File => (text(), "a text in quotes"),
            Kind::Names => (text(), "a name in quotes, or a list of names"),
            Kind::Thresholds => (text(), "a list such as [\"p99 < 200ms\"]"),
            Kind::Options => (None, "options = { NAME = VALUE }"),
        };
        let text = found.ok_or_else(|| self.wrong_kind(value, key.name, expected))?;
        self.for_flag(key, text).map_err(|failure| self.at(&value.span(), failure))
    }

    /// Checks a text, and makes its paths lead from the working folder.
    fn for_flag(&self, key: &Key, text: String) -> Result<String, Failure> {
        match (key.kind, key.name) {
            (Kind::Thresholds, _) => return Ok(Threshold::parse(&text)?.to_string()),
            (Kind::System, _) if is_folder(&text) => return Ok(beside(self.path, &text)),
            (Kind::File, _) => return Ok(beside(self.path, &text)),
            (Kind::Program, _) => return Ok(command_beside(self.path, &text)),
            (Kind::Time, name) => {
                let refused = |why| usage(format!("{name}: {why}"), "write it as 500ms, 20s or 2m");
                parse_time(&text).map_err(refused)?;
            }
            (_, "nemesis") if self.has_folders => drop(spec_for_any_folder(&text)?),
            (_, "nemesis") => drop(spec(&text)?),
            (_, "consistency-model") => _ = isolation_levels(&text)?,
            (_, "cluster") => drop(ClusterKind::named(&text)?),
            (_, "fail-on") => drop(FailOn::list(&text)?),
            _ => {}
        }
        Ok(text)
    }
}

fn unknown_key(name: &str) -> Failure {
    if ["plan", "dry-run", "store", "format", "verbose"].contains(&name) {
        return usage(format!("a profile cannot set {name}"), format!("give --{name} as a flag"));
    }
    suggest::unknown("key", name, &[vec![INHERITS], keys::names()].concat())
}

/// Whole number that is not negative, in decimal digits.
fn number(value: &DeValue<'_>) -> Option<String> {
    let integer = value.as_integer()?;
    u64::from_str_radix(integer.as_str(), integer.radix()).ok().map(|number| number.to_string())
}

fn seconds(value: &DeValue<'_>) -> Option<String> {
    value.as_float().map(|it| it.as_str().to_owned()).or_else(|| number(value))
}

fn text_or_number(value: &DeValue<'_>) -> Option<String> {
    value.as_str().map(str::to_owned).or_else(|| number(value))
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
