//! Annotations for GitHub Actions: workflow commands, one for each kind of failure.

use tribunal_history::RunLine;

use crate::batches::batch::Batch;
use crate::batches::shown_status::ShownStatus;
use crate::text::{clean, counted};

/// Maximum number of error annotations. GitHub shows ten for each step and drops the others
/// silently.
pub(crate) const ERRORS_MAX: usize = 8;
/// Maximum number of seeds in an annotation.
const SEEDS_MAX: usize = 12;

/// Returns workflow commands that annotate the failures, one in each line: at most 8 errors, first
/// for missing runs and then for the most severe failures, and a notice with the number of all
/// others. `counts` selects the runs that count as failures; the notice gives the number of other
/// runs that did not pass. A missed threshold always counts. No text in a command can start another
/// command.
pub fn annotations(batch: &Batch, counts: impl Fn(&RunLine) -> bool) -> Vec<String> {
    let mut groups = batch.groups();
    let mut uncounted = 0;
    for group in groups.iter_mut().filter(|group| group.shown_status != ShownStatus::Missed) {
        let before = group.runs.len();
        group.runs.retain(|run| counts(&run.line));
        uncounted += (before - group.runs.len()) as u64;
    }
    groups.retain(|group| !group.runs.is_empty());
    let gap = batch.gap.as_ref().map(|gap| {
        let title = format!("{} {}", gap.run_status().word(), clean(&batch.title, 200));
        let text = format!("Runs are missing: {}", gap.describe());
        error(&title, &text)
    });
    let missed = batch.missed_thresholds().next().map(|(_, figure)| {
        let title = format!("THRESHOLD MISSED {}", clean(&batch.title, 200));
        let text = format!("{}: {}", batch.headline(), clean(figure, 200));
        error(&title, &text)
    });
    let mut lines: Vec<String> = gap.into_iter().chain(missed).collect();
    let most = ERRORS_MAX - lines.len();
    let kinds = groups.iter().take(most).map(|group| {
        let title = format!("{} {}", group.word(), group.cell);
        let repeat = clean(&group.runs[0].line.repeat, 600);
        let text = format!("{}\n{}\nrepeat: {repeat}", group.sentence(), group.rate(SEEDS_MAX));
        error(&title, &text)
    });
    lines.extend(kinds);
    let more = groups.len().saturating_sub(most);
    let mut rest = Vec::new();
    if more > 0 {
        rest.push(format!("{more} more kinds of failures are not annotated"));
    }
    if uncounted > 0 {
        let runs = counted(uncounted, "more run", "more runs");
        rest.push(format!("{runs} did not pass, but are not counted as failures"));
    }
    if !rest.is_empty() {
        let text = format!("{}: see the step summary", rest.join("; "));
        lines.push(format!("::notice title=tribunal::{}", message(&text)));
    }
    lines
}

/// Command that annotates an error.
pub(crate) fn error(title: &str, text: &str) -> String {
    format!("::error title={}::{}", property(title), message(text))
}

/// Escapes the text of a command, so that it cannot end the command.
fn message(text: &str) -> String {
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// Escapes a property of a command, so that it cannot end the command or start another property.
fn property(text: &str) -> String {
    message(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_cannot_end_a_command() {
        assert_eq!(message("50%\r\na: b, c"), "50%25%0D%0Aa: b, c");
        assert_eq!(property("a: b, 5%\n::error::x"), "a%3A b%2C 5%25%0A%3A%3Aerror%3A%3Ax");
    }
}
