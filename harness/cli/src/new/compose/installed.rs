//! Version of the installed Compose, which decides the names of the images that it builds.

use std::process::Command;
use std::time::Duration;

use tribunal_cluster::child_guard::bounded_output;

use super::loader::read_text;

/// Limits of one call.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
const OUTPUT_BYTES_MAX: u64 = 4 << 10;

/// Character between the names of project and service in the name of a built image.
pub(super) fn image_separator() -> char {
    let is_first = |version: Vec<u8>| version.starts_with(b"1.");
    let is_first = match version(&["docker", "compose"]) {
        Some(version) => is_first(version),
        None => is_in_python() || version(&["docker-compose"]).is_some_and(is_first),
    };
    if is_first { '_' } else { '-' }
}

/// Only Compose 1 is written in Python, and on a busy machine it is too slow to be asked.
fn is_in_python() -> bool {
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let mut paths = std::env::split_paths(&folders).map(|it| it.join("docker-compose"));
    let script = paths.find(|it| it.is_file()).and_then(|it| read_text(&it).ok());
    script.is_some_and(|it| {
        it.lines().take(1).any(|it| it.starts_with("#!") && it.contains("python"))
    })
}

fn version(program: &[&str]) -> Option<Vec<u8>> {
    let mut command = Command::new(program[0]);
    command.args(&program[1..]).args(["version", "--short"]);
    let call = async {
        tokio::time::timeout(CALL_TIMEOUT, bounded_output(command, &[], OUTPUT_BYTES_MAX)).await
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let output = runtime.block_on(call).ok()?.ok()?;
    output.status.success().then_some(output.stdout)
}
