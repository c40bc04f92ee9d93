//! Conditions without which the failure of a regression test cannot show.

use std::path::Path;

use tribunal_cluster::Secrets;
use tribunal_history::Verdict;
use tribunal_history::anomalies::{FAILED_ASSERTION, FAILED_CHECK, FAILED_COMMAND, UNAVAILABLE};
use tribunal_history::assertions::AssertionKind;

use crate::failure::{Failure, at_line, usage};
use crate::input::read_text;
use crate::one_run::plan::PreparedTest;
use crate::one_run::plan::regression_file::Head;
use crate::one_run::run::FinishedRun;
use crate::one_run::workload::command_checker::has_passed;
use crate::passwords::HOME;
use crate::released::regression_head::property_and_anomaly;

/// Largest number of files, and largest size of one, that are searched for masks.
const FILES_MAX: usize = 10_000;
const FILE_BYTES_MAX: u64 = 16 << 20;

/// Reason why a run without a violation says nothing about the failure of its test.
pub(super) fn unmet(head: &Head, run: &FinishedRun) -> Option<String> {
    let (property, anomaly) = match &head.signature {
        Some(signature) => (&*signature.property, &*signature.anomaly),
        None => property_and_anomaly(&head.failure)?,
    };
    let is_met = match anomaly {
        FAILED_ASSERTION => {
            let must_be_evaluated = |kind| kind != AssertionKind::Unreachable;
            let all = run.assertions();
            match all.iter().find(|it| it.checker() == property) {
                Some(own) => own.first_true.is_some() || !must_be_evaluated(own.kind),
                None => !head.assertion_kind.is_none_or(must_be_evaluated),
            }
        }
        FAILED_COMMAND | UNAVAILABLE => has_passed(&run.record.history, property),
        FAILED_CHECK => {
            let mut findings = run.trial.findings.iter();
            findings.any(|it| it.checker == property && it.verdict == Verdict::Valid)
        }
        _ => true,
    };
    // The failure itself may be a known finding.
    let has_failed = run.trial.violations().any(|it| it.checker == property);
    (!is_met && !has_failed).then(|| match (anomaly, head.assertion_kind) {
        (FAILED_ASSERTION, Some(_)) => {
            format!("no program evaluated {property}; check that the build reports assertions")
        }
        (FAILED_ASSERTION, None) => format!(
            "no program evaluated {property}; check that the build reports assertions, or, if it \
             must never be reached, add \"assertion_kind\": \"unreachable\" to the file"
        ),
        _ => format!("{property} did not pass; check that the folder still has it"),
    })
}

/// Refuses a system in which an archive has masked a value. `plan` is the file of the test.
///
/// # Errors
/// Names the first such line.
pub(super) fn require_masked_values(plan: &Path, prepared: &PreparedTest) -> Result<(), Failure> {
    let Some(here) = prepared.system.folder().map(|it| it.path()) else { return Ok(()) };
    // Outside an archive, the user's own programs may well contain these words.
    let unpacked = plan.with_file_name("system").canonicalize().ok();
    let mut paths = vec![here.join("system.toml")];
    paths.extend(unpacked.filter(|it| here.starts_with(it)));
    paths.reverse();
    for _ in 0..FILES_MAX {
        let Some(path) = paths.pop() else { break };
        if let Ok(entries) = std::fs::read_dir(&path) {
            let first_new = paths.len();
            paths.extend(entries.flatten().map(|entry| entry.path()));
            paths[first_new..].sort();
        } else if path.is_file() && path.extension().is_none_or(|it| it != "md") {
            let text = read_text(&path, FILE_BYTES_MAX).unwrap_or_default();
            if let Some((number, mask)) = first_mask(&text) {
                let message = format!("the archive has left out a value here, and put {mask}");
                let help = "write your own value in its place, or ask the sender for it";
                return Err(at_line(&path, number, usage(message, help)));
            }
        }
    }
    Ok(())
}

/// Number of the first line with a mask, and that mask.
fn first_mask(text: &str) -> Option<(usize, &'static str)> {
    (1..).zip(text.lines()).find_map(|(number, line)| {
        // On a line of its own, it is the heading of a section.
        let is_in_line = |mask: &&str| line.contains(mask) && line.trim() != *mask;
        Some((number, [Secrets::MASK, HOME].into_iter().find(is_in_line)?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_heading_of_a_section_is_no_mask() {
        assert_eq!(first_mask("[secret]\n [home]\nkey = 1"), None);
        assert_eq!(first_mask("[secret]\npath = \"[home]/db\""), Some((2, HOME)));
    }
}
