//! Masked copies of the logs of a run, with the times of their lines.
//!
//! A value that only a log spells out is masked too, unless it is short, a plain word, a number or
//! a path. The reason is lines such as `bad token: expired`.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use tribunal_cluster::Secrets;
use tribunal_reports::BugReport;

use super::credentials::literals;
use super::mask::Mask;
use super::review::mentions_secret;
use super::selection::entries;
use super::staging::Staging;
use crate::failure::Failure;
use crate::one_run::store::stored::StoredRun;

const READ_BYTES_MAX: u64 = 128 << 20;
/// Size of the part of a log around the violation.
const WINDOW_BYTES: usize = 4 << 20;
/// Size of the beginning of a long log, where servers print their version and settings.
const HEAD_BYTES: usize = 64 << 10;
const LOGS: [&str; 3] = ["stdout.log", "stderr.log", "commands.log"];
const GAP: &str = "[tribunal: lines are left out here]\n";
/// Largest number of secrets that are taken from one log.
const SECRETS_MAX: usize = 32;
const SECRET_BYTES_MIN: usize = 6;

/// Secrets that the logs spell out, because a node may have them from anywhere.
pub(super) fn secrets(run: &StoredRun) -> Vec<String> {
    // Not the word in "bad token: expired", nor the number of a fencing token.
    let is_distinct = |value: &String| {
        value.len() >= SECRET_BYTES_MIN
            && !value.starts_with('/')
            && value.contains(char::is_alphabetic)
            && !value.chars().skip(1).all(char::is_lowercase)
            && !value.contains(Secrets::MASK.trim_end_matches(']'))
    };
    let mut all = Vec::new();
    for copy in paths(run).filter_map(|path| LogCopy::read(run, &path, &str::to_owned)) {
        let lines = copy.text.lines().filter(|it| it.contains('@') || mentions_secret(it));
        let values = lines.flat_map(|line| literals(line, false));
        let values =
            values.map(|it| it.trim_end_matches([',', '.', ':', ')', ']', '}', '\\']).to_owned());
        let mut seen = BTreeSet::new();
        all.extend(
            values.filter(|it| is_distinct(it) && seen.insert(it.clone())).take(SECRETS_MAX),
        );
    }
    all
}

fn paths(run: &StoredRun) -> impl Iterator<Item = PathBuf> {
    let root = run.folder.path().canonicalize().unwrap_or_default();
    let folders = entries(&root.join("nodes")).into_iter().chain([root.join("clients")]);
    folders.flat_map(|folder| LOGS.map(|log| folder.join(log)))
}

pub(super) fn copy(
    run: &StoredRun,
    staging: &mut Staging,
    mask: &Mask,
    report: &mut BugReport,
) -> Result<(), Failure> {
    let root = run.folder.path().canonicalize().unwrap_or_default();
    for path in paths(run) {
        let name = Path::new("run").join(path.strip_prefix(&root).unwrap_or(&path));
        let Some(copy) = LogCopy::read(run, &path, &|line| mask.text(line)) else {
            let line = format!("{}: it is no readable file", name.display());
            report.left_out.extend(path.exists().then_some(line));
            continue;
        };
        if copy.is_cut {
            let size = WINDOW_BYTES >> 20;
            let kept = format!("all but its beginning and {size} MiB around the violation");
            report.left_out.push(format!("{}: {kept}", name.display()));
        }
        staging.write(&name.to_string_lossy(), copy.text.as_bytes())?;
        if !copy.times.is_empty() {
            staging
                .write(&name.with_extension("times").to_string_lossy(), copy.times.as_bytes())?;
        }
    }
    Ok(())
}

/// Content of an ordinary file whose absolute path has no link.
fn read(path: &Path) -> Option<Vec<u8>> {
    let path = path.canonicalize().ok().filter(|real| real == path && real.is_file())?;
    let mut bytes = Vec::new();
    File::open(path).ok()?.take(READ_BYTES_MAX).read_to_end(&mut bytes).ok()?;
    Some(bytes)
}

#[derive(Default)]
struct LogCopy {
    text: String,
    /// Times refer to byte positions, which masking moves.
    times: String,
    is_cut: bool,
}

impl LogCopy {
    fn read(run: &StoredRun, path: &Path, mask: &dyn Fn(&str) -> String) -> Option<LogCopy> {
        let violation = run.trial.violations().find_map(|it| it.at).map_or(u64::MAX, |at| at.0);
        let times = read(&path.with_extension("times")).unwrap_or_default();
        let times: Vec<(usize, u64)> = String::from_utf8_lossy(&times)
            .lines()
            .filter_map(|line| line.split_once(' '))
            .filter_map(|(position, time)| position.parse().ok().zip(time.parse().ok()))
            .collect();
        Some(LogCopy::of(&read(path)?, &times, violation, mask))
    }

    /// Keeps only whole lines, because a part of a secret is not recognised.
    fn of(
        log: &[u8],
        times: &[(usize, u64)],
        violation: u64,
        mask: &dyn Fn(&str) -> String,
    ) -> LogCopy {
        let centre = times.iter().find(|it| it.1 > violation).map_or(log.len(), |it| it.0);
        let last = centre.saturating_add(WINDOW_BYTES / 4).max(WINDOW_BYTES).min(log.len());
        let first = last.saturating_sub(WINDOW_BYTES);
        let (mut copy, mut end, mut written) = (LogCopy::default(), 0, None);
        for line in log.split_inclusive(|byte| *byte == b'\n') {
            let start = end;
            end += line.len();
            if end > HEAD_BYTES && (start < first || end > last) {
                copy.text += if copy.text.ends_with(GAP) { "" } else { GAP };
                copy.is_cut = true;
                continue;
            }
            let time = times[..times.partition_point(|it| it.0 <= start)].last().map(|it| it.1);
            if let Some(time) = time.filter(|_| time != written) {
                copy.times += &format!("{} {time}\n", copy.text.len());
            }
            written = time;
            copy.text += &mask(&String::from_utf8_lossy(line));
        }
        copy
    }
}
