//! Groups of commands in `--help` and in `tribunal help`.

use clap::Command;

/// Titles of the groups, with their commands. The last group also has all other commands.
const GROUPS: [(&str, &[&str]); 4] = [
    ("Test a system", &["demo", "run", "hunt", "maelstrom", "campaign", "job", "explore", "new"]),
    ("Examine a run", &["check", "show", "logs", "report", "replay", "shrink", "export"]),
    ("Manage recorded runs", &["serve", "index", "merge", "known", "clean"]),
    ("About Tribunal", &["help", "list", "doctor"]),
];

/// Title of each group, with the names and descriptions of its visible commands.
pub(crate) fn command_groups(program: &Command) -> [(&'static str, Vec<(String, String)>); 4] {
    let described = |command: &Command| {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        (command.get_name().to_owned(), about)
    };
    let mut groups = GROUPS.map(|(title, names)| {
        let commands = names.iter().filter_map(|name| program.find_subcommand(name));
        (title, commands.map(described).collect::<Vec<_>>())
    });
    let is_listed = |name| GROUPS.iter().any(|(_, names)| names.contains(&name));
    let others =
        program.get_subcommands().filter(|it| !it.is_hide_set() && !is_listed(it.get_name()));
    let [.., (_, last)] = &mut groups;
    last.extend(others.map(described));
    groups
}

/// Lets `--help` list the commands in groups. The parser itself has only one heading for them.
pub(super) fn with_groups(program: Command) -> Command {
    let mut template = String::from("{about}\n\n{usage-heading} {usage}\n\n{before-help}");
    for (title, commands) in command_groups(&program) {
        template += &format!("\x1b[1;4m{title}:\x1b[0m\n");
        for (name, about) in commands {
            template += &format!("  \x1b[1m{name:<12}\x1b[0m {about}\n");
        }
        template.push('\n');
    }
    program.help_template(template + "\x1b[1;4mOptions:\x1b[0m\n{options}{after-help}")
}
