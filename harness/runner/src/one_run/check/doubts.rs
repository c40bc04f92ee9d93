//! Reasons why a check without a violation is not a pass, or why a violation is not proven.

use tribunal_history::anomalies::{LOST_ELEMENT, LOST_WRITE};
use tribunal_history::{Check, Finding, Verdict};

use super::missing_end::MissingEnd;
use super::unread_keys::UnreadKeys;

/// Models of locks that belong to a process. If a process continues under another number, these
/// models treat it as a process that does not have the lock.
const PROCESS_LOCK_MODELS: [&str; 3] = ["mutex", "reentrant-mutex", "fenced-lock"];

/// Reason why the end of a history is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// The file ends within an entry or value.
    File,
    /// The run did not finish.
    Run,
    /// The reading ended after a violation.
    Violation,
    /// The reading ended because the check of the transactions so far needs too much memory.
    Memory,
}

/// Differences between the recorded events and the history that is checked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Losses {
    /// Reason why the end of the history is missing; `None` if it is complete.
    pub cut: Option<Cut>,
    /// What the end could explain if it is missing.
    pub end: MissingEnd,
    /// Number of entries and operations left out. Any of them may explain a violation.
    pub left_out: u64,
    /// Number of operations whose answer was replaced by an unknown outcome. This change keeps a
    /// legal history legal, except for [`LAST_ANSWER_CHECKERS`].
    pub opened: u64,
    /// Number of times a process continued under another number after an operation with unknown
    /// outcome.
    pub renamed: u64,
    /// Whether the file was changed after the run recorded it.
    pub is_changed: bool,
    /// Keys for which no final read succeeded.
    pub unread: UnreadKeys,
}

impl Losses {
    /// Failed gates, because of which a check without a violation is *unknown*.
    pub(super) fn gates(&self) -> Vec<Check> {
        let mut gates = Vec::new();
        let cut = self.cut.map(|cut| match cut {
            Cut::File => ("its end is missing", "check a whole file"),
            Cut::Violation => ("the reading ended at a violation", "give --window 0 to read on"),
            Cut::Memory => (
                "the reading ended, because these transactions already need more than --memory",
                "give more, as --memory 8000; transactions are judged only as a whole",
            ),
            Cut::Run => {
                ("the run was killed or is still running", "wait for its end, or repeat it")
            }
        });
        gates.extend(cut.map(|(figure, remedy)| gate("the whole history", figure, remedy)));
        let parts = [(self.left_out, "left out"), (self.opened, "with an unusable answer")];
        let parts: Vec<String> = parts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!("{count} {what}"))
            .collect();
        if !parts.is_empty() {
            let remedy = "correct the lines that the warnings name";
            gates.push(gate("every entry used as it stands", &parts.join(", "), remedy));
        }
        if let Some(figure) = self.unread.figure() {
            let remedy = "check a history with successful final reads";
            gates.push(gate("final reads that ended ok", &figure, remedy));
        }
        if self.is_changed {
            let remedy = "put the files back as the run left them";
            gates.push(gate("files as the run left them", "changed since", remedy));
        }
        gates
    }

    /// Reason why a violation may be wrong; `None` if it is proven.
    fn excuse(&self, found: &Finding, model: &str) -> Option<&'static str> {
        if self.left_out > 0 {
            Some("an entry that was left out may explain it")
        } else if self.is_changed {
            Some("the history was changed since the run")
        } else if self.cut.is_some() && self.end.may_explain(found) {
            Some("the missing end of the history may explain it")
        } else if [LOST_ELEMENT, LOST_WRITE].contains(&&*found.anomaly)
            && self.unread.concerns(found)
            && self.end.may_explain(found)
        {
            Some("no final read succeeded, so it may only be late")
        } else if self.opened > 0 && found.property().needs_last_answers {
            Some("an answer that could not be used may explain it")
        } else if self.renamed > 0 && PROCESS_LOCK_MODELS.contains(&model) {
            Some(
                "a process continued after an operation with unknown outcome, so its locks are unknown",
            )
        } else {
            None
        }
    }

    /// Changes a violation that is not proven to *unknown* and adds the reason. Returns other
    /// findings unchanged.
    pub(super) fn qualify(&self, found: Finding, model: &str) -> Finding {
        if found.verdict != Verdict::Invalid {
            return found;
        }
        match self.excuse(&found, model) {
            None => found,
            Some(excuse) => Finding {
                verdict: Verdict::Unknown,
                anomaly: String::new(),
                summary: format!("{}, but {excuse}", found.summary),
                ..found
            },
        }
    }
}

/// Makes a failed gate with this name, figure and remedy.
pub(super) fn gate(name: &str, figure: &str, remedy: &str) -> Check {
    Check {
        name: name.into(),
        passed: Some(false),
        figure: figure.into(),
        remedy: remedy.into(),
        shared: false,
    }
}

#[cfg(test)]
mod tests {
    use tribunal_checkers::{Budget, CHECKERS};
    use tribunal_history::Record;
    use tribunal_history::reading::{ReadOptions, read};

    use super::*;

    /// Cuts each valid history after each of its lines. No prefix may be reported as invalid, for
    /// any model.
    #[test]
    fn prefixes_of_valid_histories_are_never_invalid() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/histories/models");
        let mut judged = 0;
        for named in CHECKERS {
            let file = format!("{folder}/{}.valid.log", named.name);
            let text = std::fs::read_to_string(file).unwrap();
            let lines: Vec<&str> = text.split_inclusive('\n').collect();
            for count in 1..lines.len() {
                let beginning = lines[..count].concat();
                let Ok(parsed) = read(beginning.as_bytes(), &ReadOptions::default()) else {
                    continue;
                };
                let record = Record { history: parsed.history, ..Record::default() };
                let end = MissingEnd::of(&record.history, true);
                let losses = Losses { cut: Some(Cut::File), end, ..Losses::default() };
                for found in (named.make)().check(&record, &Budget::DEFAULT) {
                    let qualified = losses.qualify(found, named.name);
                    assert_ne!(qualified.verdict, Verdict::Invalid, "{beginning}{qualified:?}");
                    judged += 1;
                }
            }
        }
        assert!(judged > CHECKERS.len(), "{judged}");
    }

    #[test]
    fn violations_that_losses_may_explain_become_unknown() {
        let invalid = |checker: &str| Finding {
            checker: checker.into(),
            verdict: Verdict::Invalid,
            anomaly: if checker == "total-queue" { "lost element" } else { "stale read" }.into(),
            subject: String::new(),
            summary: "it is wrong".into(),
            details: Vec::new(),
            at: None,
            witness: None,
            misfit: None,
            cost: tribunal_history::Cost::default(),
        };
        let whole = Losses::default();
        let cut = Losses { cut: Some(Cut::Run), ..Losses::default() };
        let opened = Losses { opened: 1, renamed: 1, ..Losses::default() };
        let left_out = Losses { left_out: 1, ..Losses::default() };
        let is_changed = Losses { is_changed: true, ..Losses::default() };
        for (losses, checker, model, is_proven) in [
            (&whole, "total-queue", "total-queue", true),
            (&cut, "linearizable", "register", true),
            (&cut, "total-queue", "total-queue", false),
            (&opened, "linearizable", "register", true),
            (&opened, "linearizable", "mutex", false),
            (&left_out, "linearizable", "register", false),
            (&is_changed, "linearizable", "register", false),
        ] {
            let qualified = losses.qualify(invalid(checker), model);
            assert_eq!(qualified.verdict == Verdict::Invalid, is_proven, "{losses:?} {model}");
            assert_eq!(qualified.summary.contains(", but "), !is_proven);
            assert_eq!(losses.gates().is_empty(), losses == &whole);
        }
    }
}
