//! The first facts about a violation: the broken rule, the nodes, and the faults that matter.

use tribunal_history::anomalies::FAILED_ASSERTION;
use tribunal_history::known::{Sighting, is_known};
use tribunal_history::properties::{INVARIANTS, NO_CRASH};
use tribunal_history::{
    DetailKind, FaultId, Finding, Nanos, NodeId, Record, Removed, Trial, Verdict, Witness,
    leaderships,
};

use crate::faults::relevance::{
    Evidence, RelevantFaults, beginning, operations_during, relevant_faults,
};
use crate::faults::sides;
use crate::faults::view::{Fate, FaultView};
use crate::text::{clean, counted, listed, seconds};
use crate::violation::answer::Answer;
use crate::violation::lost_message::LostMessage;
use crate::violation::rules::rule;
use crate::violation::story::Story;

/// Maximum number of nodes, of faults and of messages that are named.
const NAMED_MAX: usize = 3;
/// Maximum length of a text from outside this crate, in characters.
const TEXT_MAX: usize = 240;

/// Facts about a violation.
pub(crate) struct Cause {
    /// Names such as `rule`, each with a text without a full stop.
    pub(crate) lines: Vec<(&'static str, String)>,
    /// Faults that matter, the most likely cause first.
    pub(crate) faults: Vec<FaultId>,
    pub(crate) story: Story,
    /// Interval in which the violation came about.
    pub(crate) interval: Option<(Nanos, Nanos)>,
}

/// Violation that reports show first: one that the claim does not allow, if there is any, and if
/// possible one that is no known finding. Of these it is the earliest.
pub fn first_violation(trial: &Trial) -> Option<&Finding> {
    let is_unexpected = trial.findings.iter().any(|it| it.verdict == Verdict::Invalid);
    let count = match is_unexpected {
        true => trial.violations().count() - trial.expected.len(),
        false => trial.expected.len(),
    };
    trial.violations().take(count).min_by_key(|it| rank(trial, it))
}

/// Sort key of findings.
pub(crate) fn rank(trial: &Trial, finding: &Finding) -> impl Ord + use<> {
    // A comparison with known findings has put those first that tell most about what is new.
    let is_unordered = Sighting::of_trial(trial).next().is_none();
    let time = (finding.at.unwrap_or(Nanos::MAX), finding.witness.is_none());
    (is_known(finding), !is_told(finding), is_unordered.then_some(time))
}

/// An invariant of our own nodes fails before a client notices anything, but says less than the
/// client's counterexample.
fn is_told(finding: &Finding) -> bool {
    finding.witness.is_some() || finding.checker == NO_CRASH || finding.anomaly == FAILED_ASSERTION
}

impl Cause {
    pub(crate) fn new(
        (trial, record): (&Trial, &Record),
        faults: &[FaultView<'_>],
        finding: &Finding,
        at: Option<Nanos>,
    ) -> Cause {
        let nodes = nodes((trial, record), finding);
        let ids: Vec<NodeId> = nodes.iter().map(|(node, _)| *node).collect();
        let relevant = relevant_faults((trial, &record.history), (finding, at), &ids, faults);
        let mut story = Story::new((trial, record), (finding, at), faults, &relevant);
        let is_untested = relevant.evidence == Evidence::Time && trial.shrink_summary().is_none();
        let mut lines = vec![("rule", rule_text(finding))];
        if !nodes.is_empty() {
            let text = |node| node_text((trial, record), node, at, &relevant);
            lines.push((
                "node",
                nodes.iter().take(NAMED_MAX).map(text).collect::<Vec<_>>().join("; "),
            ));
        }
        // The faults during a history from a file are unknown.
        if trial.plan.cluster != "none" || !faults.is_empty() {
            let mut text = fault_text(&relevant, (finding, at), faults);
            if is_untested && !relevant.faults.is_empty() {
                text += ". Near in time; not shown to be the cause";
            }
            lines.push(("fault", text));
        }
        lines.extend(message_text(trial, record).map(|text| ("message", text)));
        let lost = LostMessage::of(trial, record).map(|lost| ("message", lost.text));
        let repetition =
            finding.details.iter().find_map(|line| DetailKind::AppliedTwice.text(line));
        // Two leaders also make an old value return, and they are recorded.
        let repetition = repetition.filter(|_| !story.has_two_leaders);
        let clues = lost.into_iter().chain(repetition.map(|it| ("guess", clean(it, TEXT_MAX))));
        for clue in clues {
            story.facts.push(clue.clone());
            lines.push(clue);
        }
        Cause {
            lines,
            faults: relevant.faults.iter().map(|fault| fault.record.planned.id).collect(),
            story,
            interval: at.map(|at| (beginning(finding, at), at)),
        }
    }
}

fn rule_text(finding: &Finding) -> String {
    let name = if finding.checker == INVARIANTS { &finding.anomaly } else { &finding.checker };
    match rule(name) {
        Some(rule) => format!("{name}: {rule}"),
        None => clean(name, 60),
    }
}

/// Nodes on which the violation shows, each with the names of the operations that it answered.
pub(crate) fn nodes(
    (trial, record): (&Trial, &Record),
    finding: &Finding,
) -> Vec<(NodeId, Vec<String>)> {
    let mut nodes: Vec<(NodeId, Vec<String>)> = Vec::new();
    let mut add = |node: NodeId, name: Option<String>| {
        let known = nodes.iter().position(|it| it.0 == node).unwrap_or(nodes.len());
        if known == nodes.len() {
            nodes.push((node, Vec::new()));
        }
        nodes[known].1.extend(name);
    };
    for node in trial.named_nodes(finding) {
        add(node, None);
    }
    if let Some(witness) = &finding.witness {
        let refused = witness.refused.first().map(|(position, _)| usize::from(*position));
        for (position, operation) in witness.operations.iter().enumerate().rev().take(NAMED_MAX * 4)
        {
            let node = Answer::of(operation, &record.history).node;
            if let Some(node) = node.filter(|_| refused.is_none_or(|it| it == position)) {
                add(node, Some(Witness::name(position)));
            }
        }
    }
    nodes
}

/// Text such as `n4 answered B (leader of term 3, minority side of partition #2)`.
fn node_text(
    (trial, record): (&Trial, &Record),
    (node, answered): &(NodeId, Vec<String>),
    at: Option<Nanos>,
    relevant: &RelevantFaults<'_, '_>,
) -> String {
    let leads = leaderships(&record.node_events).into_iter().rfind(|it| {
        it.node == *node
            && at.is_some_and(|at| it.from <= at && it.until.is_none_or(|end| at <= end))
    });
    let stance = relevant.faults.iter().find_map(|fault| {
        let stance = sides::stance(
            fault.record.resolved.as_ref()?,
            *node,
            trial.plan.nodes,
            &fault.quorums,
        )?;
        let is_over = |at| !fault.acts_at(at) || fault.has_left(*node, at);
        let earlier = if at.is_some_and(is_over) { "earlier " } else { "" };
        Some(format!("{earlier}{} {}", stance.trim_start_matches("node "), fault.name))
    });
    let group = record.test().group_name(*node).map(|name| clean(name, 40));
    let hedge = if trial.plan.cluster == "sim" { "" } else { "last seen as " };
    let leads = leads.map(|it| match it.term {
        0 => format!("{hedge}leader"),
        term => format!("{hedge}leader of term {term}"),
    });
    let facts: Vec<String> = [group, leads, stance].into_iter().flatten().collect();
    let mut text = node.to_string();
    if !answered.is_empty() {
        text +=
            &format!(" answered {}", listed(&answered.iter().rev().cloned().collect::<Vec<_>>()));
    }
    if !facts.is_empty() {
        text += &format!(" ({})", facts.join(", "));
    }
    text
}

fn fault_text(
    relevant: &RelevantFaults<'_, '_>,
    (finding, at): (&Finding, Option<Nanos>),
    all: &[FaultView<'_>],
) -> String {
    let describe = |it: &&FaultView<'_>| {
        let what = if it.what.starts_with(it.family.as_str()) || it.what == it.label {
            String::new()
        } else {
            format!(" ({})", it.what)
        };
        let during = match &operations_during(it, finding)[..] {
            [] => String::new(),
            many if many.len() > NAMED_MAX => format!(", during {} of the operations", many.len()),
            few => format!(", during {}", listed(few)),
        };
        format!("{}{what} on {}, {}{during}", it.name, it.resolved, it.actual)
    };
    let mut named: Vec<String> = relevant.faults.iter().take(NAMED_MAX).map(describe).collect();
    let count = relevant.faults.len();
    if count > NAMED_MAX {
        named.push(format!("and {} more", count - NAMED_MAX));
    }
    let named = named.join("; ");
    match (relevant.evidence, count, at) {
        (Evidence::NoneNeeded, ..) => {
            "none is needed: simulated without faults, the violation stays".into()
        }
        (Evidence::Needed, 1, _) => {
            format!("{named}. Simulated without it, the violation goes away")
        }
        (Evidence::Needed, ..) => {
            format!("{named}. Simulated without any one of them, the violation goes away")
        }
        (Evidence::Time, 1.., _) => named,
        (Evidence::Time, 0, _) if all.is_empty() => "none was planned".into(),
        (Evidence::Time, 0, None) => "unknown, because the violation has no time".into(),
        (Evidence::Time, 0, Some(at)) => {
            let healed = all.iter().filter(|it| it.fate == Fate::Installed);
            let healed = healed.filter_map(|it| Some((it.ended.filter(|end| *end <= at)?, it)));
            match healed.max_by_key(|(ended, _)| *ended) {
                Some((ended, last)) => format!(
                    "none at that time; the last was {} on {}, healed at {}",
                    last.name,
                    last.resolved,
                    seconds(ended)
                ),
                None => format!("none had an effect before {}", seconds(at)),
            }
        }
    }
}

/// Results of withholding messages; `None` if the violation needs none of them.
fn message_text(trial: &Trial, record: &Record) -> Option<String> {
    let messages = &record.messages.as_ref()?.messages;
    let tried = trial.removals.iter().filter_map(|it| match it.removed {
        Removed::Message(position) => Some((messages.get(position as usize)?, it.violation_stays)),
        Removed::AllFaults | Removed::Fault(_) => None,
    });
    let (last, _) = tried.clone().find(|(_, stays)| !stays)?;
    let needed = tried.clone().filter(|(_, stays)| !stays).count();
    Some(format!(
        "the violation needs {needed} of the last {}; the latest is “{}” from {} to {}",
        counted(tried.count() as u64, "message", "messages"),
        clean(&last.label, 60),
        last.from?,
        last.to?,
    ))
}
