//! Page of all commands and flags.

use std::collections::BTreeMap;

use clap::{Arg, Command, CommandFactory};

use super::{grouped, names, sentence};
use crate::args::Cli;

pub(super) fn page() -> String {
    let program = Cli::command();
    let mut text = String::from("\n## All commands\n\n");
    text.extend(program.get_arguments().map(item));
    text + &subcommands(&program, "", &mut BTreeMap::new())
}

/// Sections of the commands below `parent`. `described` has the first command of each item.
fn subcommands(parent: &Command, path: &str, described: &mut BTreeMap<String, String>) -> String {
    let mut text = String::new();
    for command in parent.get_subcommands().filter(|it| !it.is_hide_set()) {
        let name = format!("{path}{}", command.get_name());
        let about = sentence(&command.get_about().expect(&name).to_string());
        text += &format!("\n## {name}\n\n{about}\n");
        let (mut own, mut repeated) = (Vec::new(), Vec::new());
        for arg in command.get_arguments().filter(|it| !it.is_hide_set()) {
            let first = described.entry(item(arg)).or_insert_with(|| name.clone());
            match arg.get_long().filter(|_| *first != name) {
                Some(long) => repeated.push((first.clone(), format!("--{long}"))),
                None => own.push((arg.get_help_heading(), item(arg))),
            }
        }
        own.sort_by_key(|(heading, _)| heading.is_some());
        for (heading, items) in grouped(own) {
            text.extend(heading.map(|heading| format!("\n**{heading}**\n")));
            text += &format!("\n{}", items.concat());
        }
        for (first, flags) in grouped(repeated) {
            let anchor = first.replace(' ', "-");
            text += &format!("\nAs in [`{first}`](#{anchor}): {}.\n", names(flags));
        }
        text += &subcommands(command, &format!("{name} "), described);
    }
    text
}

fn item(arg: &Arg) -> String {
    let mut words = Vec::from_iter(arg.get_short().map(|short| format!("-{short},")));
    words.extend(arg.get_long().map(|long| format!("--{long}")));
    let name = arg.get_id().as_str();
    let mut help = sentence(&arg.get_help().expect(name).to_string());
    if arg.get_action().takes_values() {
        words.extend(arg.get_value_names().unwrap_or_default().iter().map(ToString::to_string));
        let values = arg.get_possible_values();
        if !values.is_empty() && !arg.is_hide_possible_values_set() {
            help += &format!(" One of {}.", names(values.iter().map(|it| it.get_name())));
        }
        if let defaults @ [_, ..] = arg.get_default_values() {
            help += &format!(" Default: {}.", names(defaults.iter().map(|it| it.display())));
        }
    }
    if arg.is_required_set() {
        help += " Required.";
    }
    format!("- `{}`: {help}\n", words.join(" "))
}
