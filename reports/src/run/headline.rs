//! The sentence that says what happened in a run, and the lines that it quotes.

use tribunal_history::anomalies::{
    COPIES_DIFFER_IN_THE_END, FATAL_LOG_LINE, TAKEN_TWICE, UNASKED_EXIT,
};
use tribunal_history::properties::{ISOLATION, LINEARIZABLE, NO_CRASH};
use tribunal_history::{
    EventKind, ExitText, ExpectedViolation, Finding, GateKind, NodeEvent, NodeState, Phase, Record,
    RunState, Trial, Verdict,
};

use crate::faults::view::{Fate, FaultView};
use crate::released::LOGGED;
use crate::run::gate_words::{failed_gates, lack};
use crate::run::rows::SENTENCE_MAX;
use crate::text::{both_ends, capitalised, clean, counted, seconds};
use crate::violation::story::Story;

/// Maximum length of a quoted line, in characters.
const QUOTE_MAX: usize = 500;
/// Maximum number of lines in a complaint. Only an edited file has more.
const COMPLAINT_LINES_MAX: usize = 5;

/// Words that carry the meaning of an anomaly's name.
const TELLING_WORDS: [&str; 6] = ["lost", "empty", "refused", "twice", "two", "order"];
/// Anomalies, with the other words in which checkers state them.
const PARAPHRASES: [(&str, &str); 3] = [
    (UNASKED_EXIT, "unexpectedly"),
    (TAKEN_TWICE, "more often"),
    (COPIES_DIFFER_IN_THE_END, "differ"),
];

/// Lines in which a node says why it crashed or did not start.
pub(super) fn complaint(trial: &Trial) -> Vec<String> {
    let lines = trial.health_row(GateKind::Complaint).into_iter().flat_map(|it| it.figure.lines());
    lines.take(COMPLAINT_LINES_MAX).map(|line| clean(line, QUOTE_MAX)).collect()
}

/// Whether a finding is about a crash or a fatal line, and so about the complaint.
pub(super) fn is_crash(finding: &Finding) -> bool {
    finding.checker == NO_CRASH && [UNASKED_EXIT, FATAL_LOG_LINE].contains(&&*finding.anomaly)
}

pub(super) fn violation(run: (&Trial, &Record), finding: &Finding, story: &Story) -> String {
    let own = story.headline.clone().or_else(|| crash(run, finding));
    own.unwrap_or_else(|| {
        let mut sentence = capitalised(&clean(&finding.summary, SENTENCE_MAX));
        let anomaly = clean(&finding.anomaly, 60);
        if !says(&sentence.to_lowercase(), &anomaly.to_lowercase()) {
            sentence.push_str(&format!(": {anomaly}"));
        }
        sentence + story.correction
    })
}

/// Sentence about the first crash, with its complaint if that has only one line.
fn crash((trial, record): (&Trial, &Record), finding: &Finding) -> Option<String> {
    let line = match &complaint(trial)[..] {
        [] => None,
        [only] => Some(format!(": {only}")),
        _ => Some(String::new()),
    };
    if finding.anomaly == FATAL_LOG_LINE && is_crash(finding) {
        return Some(format!("{} logged a fatal line{}", record.log_matches.first()?.node, line?));
    }
    let (time, node, detail) = record.node_events.iter().find_map(|event| match event {
        NodeEvent::State { time, node, state: NodeState::Down, asked: false, detail } => {
            is_crash(finding).then_some((time, node, detail))
        }
        _ => None,
    })?;
    // A daemon neither complains nor serves before it leaves the foreground.
    let is_no_daemon = line.is_some() || !has_no_ok(record);
    let text = ExitText::of(detail);
    let how = clean(if is_no_daemon { text.without_advice() } else { text }.ending(), SENTENCE_MAX);
    let how = if how.is_empty() { how } else { format!(" ({how})") };
    let line = line
        .map(|it| format!("{LOGGED}{}", if it.is_empty() { " this" } else { &it }))
        .unwrap_or_default();
    // A crash before the load is a violation only if other runs could start the node.
    let has_only_set_up = matches!(&trial.phases[..], [only] if only.phase == Phase::SetUp);
    Some(match has_only_set_up {
        true => format!("{node} crashes at only some of its starts{how}{line}"),
        false => format!("{node} exited at {} unexpectedly{how}{line}", seconds(*time)),
    })
}

/// Whether the name of the anomaly would only repeat the sentence, as `lost element` repeats `lost
/// an element`.
fn says(sentence: &str, anomaly: &str) -> bool {
    let has = |word: &str| sentence.split(|c: char| !c.is_alphanumeric()).any(|it| it == word);
    let mut words = anomaly.split(' ');
    sentence.contains(anomaly)
        || PARAPHRASES.iter().any(|(name, words)| anomaly == *name && sentence.contains(words))
        || words.clone().all(has)
        || words.any(|word| TELLING_WORDS.contains(&word) && has(word))
}

/// Finding about a crash that something other than the system may have caused.
pub(super) fn excused_crash(trial: &Trial) -> Option<&Finding> {
    trial.findings.iter().find(|it| it.checker == NO_CRASH && it.verdict == Verdict::Unknown)
}

/// Sentence about an *unknown* run, and whether it tells the first failed gate.
pub(super) fn doubt(trial: &Trial, record: &Record) -> (String, bool) {
    let summary = |finding: &Finding| capitalised(&clean(&finding.summary, 2 * SENTENCE_MAX));
    let undecided = trial.findings.iter().find(|it| it.verdict == Verdict::Unknown);
    let lacks_ok = !record.history.events().is_empty() && has_no_ok(record);
    let is_file = trial.plan.cluster == "none";
    let sentence = match (failed_gates(trial).first(), excused_crash(trial), undecided) {
        _ if trial.state == RunState::Running => "The run has not come to its end".into(),
        (_, Some(crash), _) => summary(crash),
        _ if trial.state == RunState::Interrupted => "The run ended early".into(),
        (Some(gate), ..) if lacks_ok && (is_file || gate.kind() == GateKind::Successes) => {
            return ("No operation succeeded".into(), true);
        }
        (Some(gate), ..) => return (capitalised(&lack(gate, trial)), true),
        (None, _, Some(finding)) => summary(finding),
        _ if trial.findings.is_empty() => "Nothing was judged".into(),
        _ => "Neither a checker nor a gate gives a reason for this verdict".into(),
    };
    (sentence, false)
}

fn has_no_ok(record: &Record) -> bool {
    record.history.events().iter().all(|it| it.kind != EventKind::Ok)
}

/// Whether the error of a run is Tribunal's own.
pub(super) fn is_own_error(trial: &Trial) -> bool {
    trial.health_row(GateKind::OwnError).is_some() || trial.findings.iter().any(Finding::is_defect)
}

/// First line of the error of a run.
pub(super) fn error(trial: &Trial) -> String {
    let defect = trial.findings.iter().find(|it| it.is_defect()).map(|it| it.summary.as_str());
    let error = trial.harness_error.as_deref().or(defect).unwrap_or("the cause is unknown");
    let text = ExitText::of(error);
    let text = if complaint(trial).is_empty() { text } else { text.without_advice() };
    // It may end with a node's fatal line.
    let line = both_ends(text.status.lines().next().unwrap_or_default(), 3 * SENTENCE_MAX / 2);
    if is_own_error(trial) { format!("The harness broke: {line}") } else { capitalised(&line) }
}

/// Sentence about a *valid* run with this number of recorded operations.
pub(super) fn pass(
    trial: &Trial,
    faults: &[FaultView<'_>],
    operations: u64,
    expected: Option<&ExpectedViolation>,
) -> String {
    let installed = faults.iter().filter(|it| it.fate == Fate::Installed).count() as u64;
    let is_idle =
        |it: &&FaultView<'_>| it.fate == Fate::Installed && it.record.effective == Some(false);
    let idle = faults.iter().filter(is_idle).count();
    let under = match installed {
        0 => "without faults".into(),
        some if idle > 0 => {
            format!("under {}, {idle} of them without effect", counted(some, "fault", "faults"))
        }
        some => format!("under {}", counted(some, "fault", "faults")),
    };
    // The record of a long file lacks the operations that were judged and dropped.
    let drops = |checker: &str| [LINEARIZABLE, ISOLATION].contains(&checker);
    let judged = trial.findings.iter().filter(|it| drops(&it.checker));
    let operations = judged.map(|it| it.cost.operations).fold(operations, u64::max);
    let operations = counted(operations, "operation", "operations");
    match expected {
        None => format!("No violation found in {operations} {under}"),
        Some(ExpectedViolation { finding, .. }) => format!(
            "No unexpected violation found in {operations} {under}. Expected: {}",
            short_name(finding)
        ),
    }
}

/// Anomaly of a finding, or its checker if it has no anomaly.
pub(super) fn short_name(finding: &Finding) -> String {
    let name = if finding.anomaly.is_empty() { &finding.checker } else { &finding.anomaly };
    clean(name, 60)
}
