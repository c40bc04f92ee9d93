//! Reads Compose files through the program Compose, which knows anchors, `extends` and short forms.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use serde_json::Value;
use tribunal_cluster::child_guard::bounded_output;

use super::lines::find_key;
use crate::exit::{Exit, Failure};

/// Ways to call Compose, in the order in which they are tried.
const PROGRAMS: [&[&str]; 3] =
    [&["docker", "compose"], &["docker-compose"], &["podman", "compose"]];

/// Time limit for one call.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Maximum number of bytes that are read of a file or an output.
const BYTES_MAX: u64 = 4 << 20;

/// Number of characters of Compose's error that are shown.
const ERROR_CHARS_MAX: usize = 600;

/// Content of the Compose files. It holds secrets, so it is never printed or stored.
pub(super) struct Config {
    /// Command that calls Compose.
    pub(super) program: String,
    /// The project with long forms only, and with the values of variables and env files.
    pub(super) resolved: Value,
    /// The project with variables as they are written.
    pub(super) written: Value,
    /// Paths and texts of the files.
    pub(super) files: Vec<(PathBuf, String)>,
}

impl Config {
    pub(super) fn read(paths: &[PathBuf]) -> Result<Config, Failure> {
        let (mut files, mut args) = (Vec::new(), Vec::new());
        for path in paths {
            let text = read_text(path).map_err(|error| {
                let message = format!("cannot read {}: {error}", path.display());
                Failure::new(Exit::Usage, message, "give the path of a Compose file")
            })?;
            files.push((path.clone(), text));
            args.push(format!("--file={}", path.display()));
        }
        let program = PROGRAMS.into_iter().find(|it| is_usable(it)).ok_or_else(no_compose)?;
        let config = |flags: &[&str]| {
            let args: Vec<_> = args.iter().map(String::as_str).collect();
            let failed = |reason: String| {
                let message = format!("`{} config` failed: {reason}", program.join(" "));
                Failure::new(Exit::Environment, message, "try this command by itself")
            };
            let command = [program, &args, &["config", "--format", "json"], flags].concat();
            let output = call(&command).map_err(|it| failed(it.to_string()))?.map_err(|error| {
                let message = format!("Compose refuses {}: {error}", paths[0].display());
                Failure::new(Exit::Usage, message, "correct the file, or set its variables")
            })?;
            serde_json::from_str::<Value>(&output)
                .map_err(|error| failed(format!("its output is no JSON of at most 4 MiB: {error}")))
        };
        let (resolved, written) = (config(&[])?, config(&["--no-interpolate"])?);
        Ok(Config { program: program.join(" "), resolved, written, files })
    }

    /// `FILE:LINE` of a key of a service, or of the nearest key around it.
    pub(super) fn place(&self, service: &str, keys: &[&str]) -> String {
        let keys = [&["services", service], keys].concat();
        let found = self.files.iter().map(|(path, text)| (path, find_key(text, &keys)));
        let best = found.max_by_key(|(_, (depth, _))| *depth);
        best.map_or_else(String::new, |(path, (_, line))| format!("{}:{line}", path.display()))
    }
}

/// Beginning of a regular file. A pipe is refused, because it can be read only once.
pub(super) fn read_text(path: &Path) -> io::Result<String> {
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is not a file"));
    }
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

/// Whether this Compose exists, and knows of keeping env files apart. One that mixes them into
/// `environment` would make their secrets look like plain values.
fn is_usable(program: &[&str]) -> bool {
    let help = call(&[program, &["config", "--help"]].concat());
    matches!(help, Ok(Ok(text)) if text.contains("--no-env-resolution"))
}

fn no_compose() -> Failure {
    let message = "--from-compose needs a recent Compose, whose `config` has --no-env-resolution";
    let help = "install it as `docker compose` or as `docker-compose`; it needs no engine";
    Failure::new(Exit::Environment, message, help)
}

/// Runs a command. Returns its output, or the end of its error output if it fails.
fn call(command: &[&str]) -> io::Result<Result<String, String>> {
    let run = async {
        let mut program = Command::new(command[0]);
        program.args(&command[1..]);
        let Output { status, stdout, stderr } = bounded_output(program, &[], BYTES_MAX).await?;
        let [output, errors] = [stdout, stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
        if status.success() || output.len() as u64 >= BYTES_MAX {
            return Ok(Ok(output));
        }
        let skipped = errors.chars().count().saturating_sub(ERROR_CHARS_MAX);
        let end: String = errors.trim_end().chars().skip(skipped).collect();
        Ok(Err(if end.is_empty() { status.to_string() } else { end }))
    };
    let late = |_| Err(io::Error::other(format!("no end within {} s", CALL_TIMEOUT.as_secs())));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async { tokio::time::timeout(CALL_TIMEOUT, run).await.unwrap_or_else(late) })
}

/// Elements of a list; none for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Entries of a map; none for any other value.
pub(super) fn entries(value: &Value) -> Vec<(&str, &Value)> {
    value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value)).collect()
}

/// A single value as text; empty for null.
pub(super) fn scalar(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
