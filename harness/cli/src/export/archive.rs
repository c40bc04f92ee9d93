//! `tribunal export --archive`: writes a report for the maintainers of a system.

use std::path::{Path, PathBuf};

use tribunal_runner::unstable::{ArchiveSettings, archive, quoted};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::output;

/// Flags of an archive.
#[derive(Debug, clap::Args)]
pub(super) struct ArchiveArgs {
    /// Write a report for the system's maintainers into this new .tar.gz file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["key", "split"])]
    pub archive: Option<PathBuf>,
    /// Folder of the system, if it has moved or changed since the run
    #[arg(long, value_name = "FOLDER", requires = "archive")]
    system: Option<String>,
    /// Program for Maelstrom's protocol, if it has moved or changed
    #[arg(long, value_name = "PROGRAM", requires = "archive", conflicts_with = "system")]
    maelstrom: Option<String>,
    /// Also pack this folder, or this file without masking; can be repeated
    #[arg(long, value_name = "PATH", requires = "archive")]
    include: Vec<PathBuf>,
    /// Leave this file or folder of the system out; can be repeated
    #[arg(long, value_name = "PATH", requires = "archive")]
    exclude: Vec<PathBuf>,
    /// State the version of a program or library; can be repeated
    #[arg(long, value_name = "NAME=VERSION", requires = "archive")]
    program_version: Vec<String>,
}

/// Writes the archive, and says what it holds.
pub(super) fn write(
    cli: &Cli,
    args: &ArchiveArgs,
    run: &str,
    file: &Path,
) -> Result<Exit, Failure> {
    let settings = ArchiveSettings {
        file: file.into(),
        system: args.system.clone(),
        maelstrom: args.maelstrom.clone(),
        include: args.include.clone(),
        exclude: args.exclude.clone(),
        versions: args.program_version.clone(),
        known: cli.known.path().filter(|it| it.is_file()),
    };
    let done = archive(&cli.context(), &settings, run)?;
    if cli.format == Format::Json {
        output::json(&done);
        return Ok(Exit::Valid);
    }
    let (files, size) = (done.files.len(), done.bytes.div_ceil(1024));
    output::line(format!("wrote {}: {files} files, {size} KiB", done.archive));
    let state = if done.shrunk { "shrunk" } else { "not shrunk; see `tribunal help shrink`" };
    let repeat = format!("cd {} && {}", quoted(&done.folder), done.command);
    for (label, lines) in [
        ("run", vec![format!("{}, {state}", done.run)]),
        ("repeat", vec![repeat]),
        ("needs", done.supply),
        ("left out", done.left_out),
    ] {
        for (position, line) in lines.iter().enumerate() {
            output::line(format!("  {:<10}{line}", if position == 0 { label } else { "" }));
        }
    }
    if !done.unmasked.is_empty() {
        output::line("These lines may hold a secret, and nothing in them was masked:");
        for place in &done.unmasked {
            output::line(format!("  {place}"));
        }
    }
    output::line("Secrets are recognised by their names, so read the files before you send them.");
    Ok(Exit::Valid)
}
