//! `tribunal man`: writes a man page for the program and for each of its commands.

use std::path::{Path, PathBuf};
use std::{fs, io};

use clap::builder::StyledStr;
use clap::{Command, CommandFactory};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use crate::args::Cli;
use crate::exit::{Exit, Failure};
use crate::output;

/// Flags of `man`.
#[derive(Debug, clap::Args)]
#[command(before_help = "\x1b[1mExamples:\x1b[0m
  tribunal man ~/.local/share/man/man1          then: man tribunal-run")]
pub(crate) struct ManArgs {
    /// Folder for the pages; it is created, and older pages in it are replaced
    #[arg(value_name = "DIR")]
    folder: PathBuf,
}

/// Runs `tribunal man`.
///
/// # Errors
/// If the folder cannot be written.
pub(crate) fn man(args: &ManArgs) -> Result<Exit, Failure> {
    let folder = args.folder.display();
    let mut program = Cli::command();
    // Building adds the global flags and the full name to each command.
    program.build();
    let written = fs::create_dir_all(&args.folder).and_then(|()| write(&program, &args.folder));
    let count = written.map_err(|error| {
        let message = format!("cannot write the man pages to {folder}: {error}");
        Failure::new(Exit::Environment, message, "choose another folder")
    })?;
    output::line(format!("wrote {count} man pages to {folder}"));
    Ok(Exit::Valid)
}

/// Writes the pages of a command and its visible subcommands, and returns their number.
fn write(command: &Command, folder: &Path) -> io::Result<usize> {
    let name = command.get_display_name().unwrap_or(command.get_name());
    fs::write(folder.join(format!("{name}.1")), page(command, name)?)?;
    let visible = command.get_subcommands().filter(|it| !it.is_hide_set());
    visible.map(|it| write(it, folder)).chain([Ok(1)]).sum()
}

/// Source of a page. It has no date, so that equal programs write equal bytes.
fn page(command: &Command, name: &str) -> io::Result<String> {
    let man = Man::new(command.clone());
    let mut source = Vec::new();
    man.render_name_section(&mut source)?;
    man.render_synopsis_section(&mut source)?;
    man.render_description_section(&mut source)?;
    man.render_options_section(&mut source)?;
    if command.has_subcommands() {
        man.render_subcommands_section(&mut source)?;
    }
    let mut rest = Roff::new();
    help_section(&mut rest, "EXAMPLES", command.get_before_help());
    help_section(&mut rest, "NOTES", command.get_after_help());
    rest.control("SH", ["SEE ALSO"]);
    let program = if name == "tribunal" { "" } else { "tribunal(1). " };
    rest.text([roman(format!("{program}\"tribunal help\" lists the pages of the manual."))]);
    rest.to_writer(&mut source)?;
    let (title, version) = (name.to_uppercase(), env!("CARGO_PKG_VERSION"));
    // Without the first line, roff assumes Latin-1. Flags must not be hyphenated or stretched.
    let coding = r#".\" -*- coding: UTF-8 -*-"#;
    let head = format!(".TH {title} 1 \"\" \"tribunal {version}\" \"Tribunal\"\n.nh\n.ad l");
    Ok(format!("{coding}\n{head}\n{}", String::from_utf8_lossy(&source)))
}

/// Adds text that `--help` prints before or after the flags. `clap_mangen` would omit the former
/// and join the lines of the latter. Indented lines are examples or tables, and keep their breaks.
fn help_section(roff: &mut Roff, title: &str, help: Option<&StyledStr>) {
    let Some(help) = help.map(ToString::to_string) else { return };
    let (title, help) = match help.split_once(":\n") {
        Some((first, rest)) if !first.contains('\n') => (first.to_uppercase(), rest),
        _ => (title.to_owned(), help.as_str()),
    };
    roff.control("SH", [title.as_str()]);
    for line in help.lines() {
        if line.is_empty() {
            roff.control("PP", []);
        } else if let Some(line) = line.strip_prefix("  ") {
            roff.control("nf", []).text([roman(line)]).control("fi", []);
        } else {
            roff.text([roman(line)]);
        }
    }
}
