//! Flags that are built from the keys of the settings.

use std::marker::PhantomData;
use std::path::PathBuf;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Arg, ArgAction, ArgMatches, Args, Command, Error, FromArgMatches, value_parser};
use tribunal_runner::unstable::keys::{self, Field, Key, Kind};
use tribunal_runner::unstable::{FailOn, Settings};

/// List of flags, in the order of the help.
pub(crate) trait FlagList {
    fn flags() -> Vec<Arg>;
}

/// Values of the flags of the list `L`.
#[derive(Debug)]
pub(crate) struct SettingArgs<L> {
    pub matches: ArgMatches,
    list: PhantomData<L>,
}

impl<L: FlagList> SettingArgs<L> {
    /// The settings that the flags of keys give.
    pub(crate) fn settings(&self) -> Settings {
        let (mut settings, given) = (Settings::default(), &self.matches);
        for flag in L::flags() {
            let id = flag.get_id().as_str();
            let Ok(key) = keys::named(id) else { continue };
            match (key.field)(&mut settings) {
                Field::Text(it) => *it = given.get_one(id).cloned(),
                Field::Path(it) => *it = given.get_one(id).cloned(),
                Field::Count(it) => *it = given.get_one(id).copied(),
                Field::Seed(it) => *it = given.get_one(id).copied(),
                Field::Switch(it) => *it = given.get_flag(id),
                Field::Texts(it) => *it = given.get_many(id).unwrap_or_default().cloned().collect(),
                Field::FailOn(it) => it.extend(given.get_many::<FailOn>(id).into_iter().flatten()),
            }
        }
        settings
    }
}

impl<L> FromArgMatches for SettingArgs<L> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        Ok(SettingArgs { matches: matches.clone(), list: PhantomData })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        self.matches.clone_from(matches);
        Ok(())
    }
}

impl<L: FlagList> Args for SettingArgs<L> {
    fn augment_args(command: Command) -> Command {
        command.args(L::flags())
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// Puts flags under a heading of the help.
pub(crate) fn under(heading: &'static str, flags: impl IntoIterator<Item = Arg>) -> Vec<Arg> {
    flags.into_iter().map(|flag| flag.help_heading(heading)).collect()
}

/// Flags of the keys with these names, which are separated by spaces.
pub(crate) fn flags(names: &str) -> Vec<Arg> {
    names.split(' ').map(flag).collect()
}

/// Flag of a key for a command that does not use the key's default.
pub(crate) fn without_default(name: &str) -> Arg {
    flag(name).help(key(name).help)
}

/// Flag of the key with this name.
pub(crate) fn flag(name: &str) -> Arg {
    let key = key(name);
    let aliases = keys::OF_JEPSEN.iter().filter(|it| it.1 == name).map(|it| it.0);
    let arg = Arg::new(key.name).long(key.name).aliases(aliases).help(key.full_help());
    // Negative values pass, because the runner's error names the range.
    let (arg, value_name) = match key.kind {
        Kind::Switch => return arg.action(ArgAction::SetTrue),
        Kind::Number | Kind::Clients => (arg.allow_negative_numbers(true), "N"),
        Kind::Rate => (arg.allow_hyphen_values(true), "N|max"),
        Kind::Time => (arg.allow_hyphen_values(true), "TIME"),
        Kind::Name => (arg, "NAME"),
        Kind::Names => (arg, "LIST"),
        Kind::System => (arg, "SYSTEM"),
        Kind::Program => (arg.conflicts_with("system"), "PROGRAM"),
        Kind::File => (arg, "FILE"),
        Kind::Options => (arg, "NAME=VALUE"),
        Kind::Thresholds => (arg, "LIMIT"),
    };
    let arg = arg.value_name(key.value_name.unwrap_or(value_name)).action(ArgAction::Set);
    let arg = match (key.field)(&mut Settings::default()) {
        Field::Text(_) | Field::Switch(_) => arg,
        Field::Path(_) => arg.value_parser(value_parser!(PathBuf)),
        Field::Count(_) => arg.value_parser(value_parser!(i64)),
        Field::Seed(_) => arg.value_parser(value_parser!(u64)).allow_negative_numbers(false),
        Field::Texts(_) => arg.action(ArgAction::Append),
        Field::FailOn(_) => {
            let names = PossibleValuesParser::new(FailOn::ALL.map(FailOn::name));
            let arg = arg.value_parser(names.try_map(|name| FailOn::named(&name)));
            arg.action(ArgAction::Append).value_delimiter(',').hide_possible_values(true)
        }
    };
    match name {
        "workload" => arg.short('w'),
        "keep-failures" => arg.conflicts_with("keep-all"),
        "keep-data" | "keep-failed-data" | "window" => arg.allow_hyphen_values(true),
        _ => arg,
    }
}

fn key(name: &str) -> &'static Key {
    keys::named(name).expect("invariant: the lists of flags name only keys")
}
