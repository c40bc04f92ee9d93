//! Output: the result goes to standard output, everything else to standard error.
//!
//! A closed pipe ends the output but not the program. Any other error in writing the result is
//! reported when the command has finished.

use std::borrow::Cow;
use std::io;
use std::io::{ErrorKind, IsTerminal, Write};
use std::sync::OnceLock;

use anstream::AutoStream;
use anstream::stream::{AsLockedWrite, RawStream};
use serde::Serialize;
use tribunal_history::{Record, Trial};
use tribunal_reports::{NextStep, Screen, Style};
use tribunal_runner::unstable::{quoted, without_controls};

use crate::args::Cli;
use crate::exit::{Exit, Failure};
use crate::progress::above_bar;

/// Reason why a part of the result was not written. Static, because the process has one standard
/// output.
static WRITE_ERROR: OnceLock<String> = OnceLock::new();

/// Prints the verdict of a run and its evidence; with `--verbose` also the details.
pub(crate) fn result(cli: &Cli, trial: &Trial, record: &Record) {
    line(screen(cli).run(trial, record).trim_end());
}

/// Standard output, as results are laid out for it.
pub(crate) fn screen(cli: &Cli) -> Screen {
    let width = io::stdout().is_terminal().then(crate::manual::width);
    Screen { style: Style { color: coloured() }, width, is_verbose: cli.verbose }
}

/// Prints the suggested next step.
pub(crate) fn next(cli: &Cli, NextStep { text, is_command }: &NextStep) {
    let fact = if *is_command { Screen::whole_fact } else { Screen::fact };
    line(fact(screen(cli), "next", text).trim_end());
}

/// Prints a line of the result.
pub(crate) fn line(text: impl AsRef<str>) {
    keep_write_error(write_line(io::stdout(), &printable(text.as_ref())));
}

/// Writes a line. Removes its escape sequences unless the stream shows colours.
fn write_line<S: RawStream + AsLockedWrite>(mut stream: S, text: &str) -> io::Result<()> {
    // Looking for sequences is slow. Text without control characters has none.
    if text.bytes().all(|byte| byte == b'\n' || !byte.is_ascii_control()) {
        return stream.write_all(format!("{text}\n").as_bytes());
    }
    writeln!(AutoStream::auto(stream), "{text}")
}

/// Keeps the first error in writing to standard output.
pub(crate) fn keep_write_error(written: io::Result<()>) {
    // The reader closed the pipe on purpose, so a broken pipe is not an error.
    if let Err(error) = written
        && error.kind() != ErrorKind::BrokenPipe
    {
        // Keep only the first error.
        let _ = WRITE_ERROR.set(error.to_string());
    }
}

/// Failure if a part of the result could not be written.
pub(crate) fn write_failure() -> Option<Failure> {
    let reason = WRITE_ERROR.get()?;
    Some(Failure::new(
        Exit::Harness,
        format!("the result cannot be written to standard output: {reason}"),
        "free disk space, or redirect the output; the files of a run are complete",
    ))
}

/// Prints a line of progress.
pub(crate) fn progress(text: impl AsRef<str>) {
    above_bar(&|| drop(write_line(io::stderr(), &printable(text.as_ref()))));
}

/// Prints a workflow command for GitHub's runner.
pub(crate) fn workflow_command(text: impl AsRef<str>) {
    let _ = write_line(io::stderr(), text.as_ref());
}

/// Prints a result as indented JSON.
pub(crate) fn json<T: Serialize>(value: &T) {
    let text = serde_json::to_string_pretty(value);
    json_text(text.expect("invariant: results are plain data"));
}

/// Prints a result that is JSON already.
pub(crate) fn json_text(mut text: String) {
    if is_github() {
        // Escape the `[`, which keeps the JSON equal, because the runner interprets `##[` as a
        // command.
        text = text.replace("##[", r"##\u005b");
    }
    keep_write_error(write_line(io::stdout(), &text));
}

/// Whether GitHub's runner reads the output and executes commands in it.
pub(crate) fn is_github() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Text that neither a terminal nor GitHub's runner executes.
fn printable(text: &str) -> Cow<'_, str> {
    // Looking at bytes is much faster. The control characters beyond ASCII begin with 0xC2.
    if text.bytes().all(|byte| byte == b'\n' || (byte >= b' ' && byte != 0x7f && byte != 0xc2)) {
        return escape_for_github(text);
    }
    Cow::Owned(escape_for_github(&without_controls(text, true)).into_owned())
}

/// Escapes workflow commands if GitHub's runner reads the output, because a node's log lines may
/// contain any text.
fn escape_for_github(text: &str) -> Cow<'_, str> {
    if is_github() { without_commands(text) } else { Cow::Borrowed(text) }
}

/// Escapes workflow commands: `::` at the start of a line, after any blanks, and `##[` anywhere.
fn without_commands(text: &str) -> Cow<'_, str> {
    let begins = |line: &str| line.trim_start().starts_with("::");
    if !text.contains("##[") && !text.split(['\n', '\r']).any(begins) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 16);
    for line in text.split_inclusive(['\n', '\r']) {
        out.push_str(if begins(line) { "| " } else { "" });
        out.push_str(&line.replace("##[", "## ["));
    }
    Cow::Owned(out)
}

/// Prints an error and its advice.
pub(crate) fn failure(failure: &Failure) {
    let red = anstyle::AnsiColor::Red.on_default().bold();
    progress(format!("{red}error:{red:#} {}", without_controls(&failure.message, false)));
    if !failure.help.is_empty() {
        progress(format!("help: {}", without_controls(&failure.help, false)));
    }
}

/// Whether the result may contain colours.
pub(crate) fn coloured() -> bool {
    AutoStream::choice(&std::io::stdout()) != anstream::ColorChoice::Never
}

/// Whether standard error is a terminal.
pub(crate) fn stderr_is_terminal() -> bool {
    std::io::stderr().is_terminal()
}

/// Formats a path as a `file://` URL that terminals make clickable. Escapes all special characters.
pub(crate) fn file_url(path: &std::path::Path) -> String {
    let absolute = path.canonicalize().or_else(|_| std::path::absolute(path));
    tribunal_reports::file_url(absolute.as_deref().unwrap_or(path))
}

/// Name by which the user called this program, for commands to copy.
pub(crate) fn program() -> String {
    quoted(
        &std::env::args_os()
            .next()
            .map_or_else(|| "tribunal".into(), |program| program.to_string_lossy().into_owned()),
    )
}

/// Opens a file in the browser. Prints a message if that fails.
pub(crate) fn open(path: &std::path::Path) {
    let opened = std::process::Command::new("xdg-open")
        .arg(path)
        .stdin(std::process::Stdio::null())
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .spawn();
    if let Err(error) = opened {
        progress(format!("cannot open the browser: {error}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workflow_commands_are_escaped() {
        assert_eq!(without_commands("error: a::b\n :: c"), "error: a::b\n|  :: c");
        assert_eq!(without_commands("::error::x\r::y"), "| ::error::x\r| ::y");
        assert_eq!(without_commands("see ##[error]x"), "see ## [error]x");
        assert!(matches!(without_commands("a\nb: c::d"), Cow::Borrowed(_)));
    }

    #[test]
    fn a_url_of_a_missing_file_is_absolute() {
        let url = file_url(std::path::Path::new("nowhere/a b.html"));
        assert!(url.starts_with("file:///") && url.ends_with("/nowhere/a%20b.html"), "{url}");
    }

    #[test]
    fn only_line_breaks_tabs_and_styles_reach_the_terminal() {
        let text = "\x1b[1;31ma\x1b[0m\n\tb\x1b[2J\x1b]0;c\x07\r\u{9b}é\x1b[";
        let escaped = "\n\tb\\u{1b}[2J\\u{1b}]0;c\\u{7}\\u{d}\\u{9b}é\\u{1b}[";
        assert_eq!(without_controls(text, true), format!("\x1b[1;31ma\x1b[0m{escaped}"));
        assert_eq!(without_controls("\x1b[8ma", false), "\\u{1b}[8ma");
    }
}
