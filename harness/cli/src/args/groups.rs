//! Groups of commands in `--help`.

use clap::Command;

/// Titles of the groups, with the commands that a newcomer needs. The others are only named.
const GROUPS: [(&str, &[&str]); 3] = [
    ("Test a system", &["demo", "new", "doctor", "run", "hunt"]),
    ("Examine a run", &["shrink", "replay", "logs", "report", "check", "serve"]),
    ("Learn more", &["help", "list"]),
];
/// Number of the other commands in one line.
const NAMES_PER_LINE: usize = 7;

/// Names and descriptions of the visible commands.
pub(crate) fn commands(program: &Command) -> Vec<(String, String)> {
    let described = |command: &Command| {
        let about = command.get_about().map(ToString::to_string).unwrap_or_default();
        (command.get_name().to_owned(), about)
    };
    program.get_subcommands().filter(|it| !it.is_hide_set()).map(described).collect()
}

/// Lets `--help` list the commands in groups. The parser itself has only one heading for them.
pub(super) fn with_groups(program: Command) -> Command {
    let mut template = String::from("{about}\n\n{usage-heading} {usage}\n\n{before-help}");
    let mut others = commands(&program);
    for (title, names) in GROUPS {
        template += &format!("\x1b[1;4m{title}:\x1b[0m\n");
        for name in names {
            for (_, about) in others.extract_if(.., |it| it.0 == *name) {
                template += &format!("  \x1b[1m{name:<8}\x1b[0m {about}\n");
            }
        }
        template.push('\n');
    }
    let others: Vec<String> = others.into_iter().map(|it| it.0).collect();
    let lines: Vec<String> = others.chunks(NAMES_PER_LINE).map(|it| it.join(", ")).collect();
    template += &format!("\x1b[1;4mOther commands:\x1b[0m\n  {}\n\n", lines.join(",\n  "));
    program.help_template(template + "\x1b[1;4mOptions:\x1b[0m\n{options}{after-help}")
}
