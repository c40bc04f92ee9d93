//! A violation in at most four sentences of recorded facts: faults, roles, answers and extent.
//!
//! No sentence says that one event caused another. No part of a story changes a verdict.
//!
//! The story is that of the earliest violation that is no known finding. An invariant of our own
//! nodes is told only if no client and no crash shows the bug. A sentence is left out if the record
//! has nothing for it.

mod extent_text;
mod fault_text;
mod last_case;
mod role_text;

use tribunal_history::anomalies::{
    FATAL_LOG_LINE, LOST_ELEMENT, LOST_WRITE, OUT_OF_ORDER, STALE_READ,
};
use tribunal_history::extent::{Course, Extent, Symptom, culprit, extent};
use tribunal_history::properties::{BANK, LINEARIZABLE};
use tribunal_history::{
    EventKindName, Finding, Function, History, Nanos, NodeId, Record, Trial, Witness,
};

use crate::faults::relevance::{Evidence, RelevantFaults, beginning, erases};
use crate::faults::view::FaultView;
use crate::text::{both_ends, capitalised, clean, seconds};
use crate::violation::answer::Answer;
use crate::violation::decisive_pair::last_change_before;

/// Maximum length of an operation, in characters.
const LABEL_MAX: usize = 64;
/// Maximum number of operations in the sentence about answers.
const STEPS_MAX: usize = 4;

/// The first sentences about a violation.
#[derive(Default)]
pub(crate) struct Story {
    /// Sentences with full stops.
    pub(crate) sentences: Vec<String>,
    pub(crate) has_two_leaders: bool,
    /// Whether it counts stale reads, or losses that make reads stale.
    pub(crate) covers_staleness: bool,
    /// The violation as the answer of a node; `None` if the checker's own words say more.
    pub(crate) headline: Option<String>,
    /// Whether that sentence makes the argument of the counterexample needless.
    pub(crate) has_whole_proof: bool,
    /// Short forms of the sentences about faults, role and extent, with their labels.
    pub(crate) facts: Vec<(&'static str, String)>,
    /// Addition to a headline that would mislead, because a checker sees only its counterexample.
    pub(crate) correction: &'static str,
}

/// Nodes and times that a story is about.
struct Scene {
    /// Nodes with the times of their answers, the accused one first.
    actors: Vec<(NodeId, Nanos)>,
    from: Nanos,
    at: Nanos,
}

impl Story {
    /// Empty for a history from a file, which may be any part of a run.
    pub(crate) fn new(
        (trial, record): (&Trial, &Record),
        (finding, at): (&Finding, Option<Nanos>),
        faults: &[FaultView<'_>],
        relevant: &RelevantFaults<'_, '_>,
    ) -> Story {
        if trial.plan.cluster == "none" {
            return Story::default();
        }
        let extent = extent(trial, record, finding);
        let mut steps: Vec<Step> =
            finding.witness.iter().flat_map(|it| steps(it, &extent, &record.history)).collect();
        let first_fault = faults.iter().filter_map(|it| it.record.begun).min();
        // A failure to recover is found at the end, long after it began.
        let onset = extent
            .from
            .filter(|_| extent.symptom == Symptom::Unserved && extent.from > first_fault);
        let scene = onset.or(at).or(extent.from).map(|at| {
            let answering = steps.iter().filter_map(|step| Some((step.node?, step.at)));
            let affected = extent.nodes.iter().map(|node| (*node, at));
            let actors = if steps.is_empty() { affected.collect() } else { answering.collect() };
            Scene { actors, from: beginning(finding, at), at }
        });
        let scene = scene.as_ref();
        let possible =
            scene.map(|it| relevant.possible_causes(trial, faults, (extent.from, it.at)));
        let possible = possible.unwrap_or_default();
        let two_leaders = scene
            .and_then(|scene| role_text::two_leaders(record, scene, trial.plan.cluster == "sim"));
        let are_all_wrong = match extent.symptom {
            Symptom::Stale(_) => finding.property().forbids_staleness,
            other => other == Symptom::WrongTotal,
        };
        let precedes_faults = are_all_wrong
            && finding.witness.as_ref().is_some_and(|it| extent.case_in(it).is_some())
            && extent.from < first_fault;
        let (headline, has_whole_proof) = headline(finding, &extent, &steps).unzip();
        steps.sort_by_key(|step| step.at);
        let answers: Vec<String> = steps.into_iter().map(|step| step.text).collect();
        let last_case = finding.witness.as_ref().and_then(|it| {
            last_case::keepers(&extent, &record.history)
                .or_else(|| last_case::clause(&extent, it, &record.history))
        });
        let reach = match finding.anomaly.as_str() {
            FATAL_LOG_LINE => extent_text::fatal_lines(record),
            // The headline has the checker's own count.
            _ if finding.checker == BANK && extent.symptom == Symptom::NotCounted => None,
            _ => extent_text::sentence(&extent, finding.witness.as_ref(), precedes_faults),
        };
        let fault = scene
            .and_then(|it| fault_text::sentence(it, faults, relevant, &possible, trial.plan.nodes));
        let witness = finding.witness.as_ref();
        let has_passed =
            matches!((extent.symptom, extent.course), (Symptom::Stale(_), Course::Passing));
        let may_be_lost =
            has_passed && finding.anomaly != LOST_ELEMENT && relevant.suspects().any(erases);
        let caution = if may_be_lost { ", but newer writes can hide a loss" } else { "" };
        let facts = [
            // The title says so if the run has no faults.
            ("fault", fault.clone().filter(|_| !faults.is_empty()).map(|it| it + proof(relevant))),
            (
                "role",
                scene.filter(|_| witness.is_some()).and_then(|it| role_text::brief(record, it)),
            ),
            (
                "extent",
                extent_text::brief(&extent, witness, precedes_faults).map(|it| it + caution),
            ),
        ];
        let sentences = [
            fault,
            two_leaders.clone().or_else(|| role_text::role(record, scene?)),
            (!answers.is_empty()).then(|| answers.join(", and ")),
            reach.map(|text| text + &last_case.unwrap_or_default()),
        ];
        Story {
            sentences: sentences.iter().flatten().map(|it| capitalised(it) + ".").collect(),
            has_two_leaders: two_leaders.is_some(),
            covers_staleness: matches!(extent.symptom, Symptom::Stale(_) | Symptom::Lost),
            headline,
            has_whole_proof: has_whole_proof == Some(true),
            facts: facts.into_iter().filter_map(|(label, text)| Some((label, text?))).collect(),
            correction: correction(finding, &extent),
        }
    }
}

fn proof(relevant: &RelevantFaults<'_, '_>) -> &'static str {
    match (relevant.evidence, relevant.faults.len()) {
        (Evidence::Needed, 1) => "; simulated without it, this case goes away",
        _ => "",
    }
}

/// Sentence about the wrong answer, and whether it also tells the change that this answer lacks.
fn headline(finding: &Finding, extent: &Extent, steps: &[Step]) -> Option<(String, bool)> {
    let witness = finding.witness.as_ref()?;
    let wrong = steps.iter().find(|it| Some(it.position) == culprit(witness))?;
    let answer =
        witness.operations.get(wrong.position).filter(|it| it.outcome == EventKindName::Ok)?;
    let name = match (finding.anomaly.as_str(), extent.symptom, extent.course) {
        // The checker sees only the counterexample, in which a late element looks lost.
        (LOST_ELEMENT, Symptom::Stale(_), Course::Passing) => STALE_READ,
        (anomaly, ..) => anomaly,
    };
    let place = if finding.subject.starts_with("key ") { " on " } else { "" };
    let key = if place.is_empty() { "" } else { &finding.subject };
    let start = capitalised(&clean(&format!("{name}{place}{key}"), 120));
    let start = format!("{start}: {} answered “{}”", wrong.node?, wrong.label);
    let change =
        steps.iter().find(|it| it.is_acknowledged && it.is_decisive && it.at <= answer.invoked);
    match change.filter(|_| !wrong.is_acknowledged && steps.len() == 2) {
        Some(Step { node: Some(node), label, at, .. })
            if [STALE_READ, LOST_WRITE, LOST_ELEMENT].contains(&name) =>
        {
            let gap = witness.clock.gap(*at, answer.invoked);
            Some((format!("{start}, {gap}after {node} had acknowledged “{label}”"), true))
        }
        _ if finding.checker == LINEARIZABLE && finding.anomaly != OUT_OF_ORDER => {
            Some((format!("{start}, which no order of the operations explains"), false))
        }
        _ => None,
    }
}

fn correction(finding: &Finding, extent: &Extent) -> &'static str {
    match (finding.anomaly.as_str(), extent.symptom, extent.course) {
        (LOST_ELEMENT, Symptom::Stale(_), Course::Passing) => " (later reads were right again)",
        (OUT_OF_ORDER, Symptom::Lost, _) => " (acknowledged elements went missing)",
        _ => "",
    }
}

/// An operation of the counterexample, as a node's action.
struct Step {
    /// Position in the counterexample.
    position: usize,
    node: Option<NodeId>,
    at: Nanos,
    /// Whether it is a change that ended `ok`.
    is_acknowledged: bool,
    /// Whether a later answer is wrong if it lacks this change, whatever came before.
    is_decisive: bool,
    label: String,
    text: String,
}

/// The wrong answer and the change before it. The accused node's comes first: a loss concerns the
/// node that acknowledged the element, and not the one that was asked later.
fn steps(witness: &Witness, extent: &Extent, history: &History) -> Vec<Step> {
    let Some(last) = culprit(witness) else { return Vec::new() };
    let is_put = matches!(extent.symptom, Symptom::Lost | Symptom::Duplicated);
    let counted = extent.case_in(witness).map(|it| it.0).filter(|it| *it != last);
    let missed = missed_add(witness, last, history);
    let put = missed.or(counted).filter(|_| is_put);
    // If a change of unknown outcome came later, the operation that saw it says more.
    let is_current = |change: &usize| {
        let step = witness.order.iter().find(|it| usize::from(it.operation) == *change);
        step.map(|it| &it.state) == witness.order.last().map(|it| &it.state)
    };
    let change =
        missed.or(last_change_before(witness, &witness.operations[last]).filter(is_current));
    let others = (0..witness.operations.len()).filter(|it| *it != last);
    // A cycle goes back in time at the edge that leaves its last transaction.
    let edge = witness.cycle().into_iter().find(|it| it.from == Witness::name(last));
    let next = edge.and_then(|edge| others.clone().find(|it| Witness::name(*it) == edge.to));
    let other = change.or(next).or(others.max_by_key(|it| {
        let operation = &witness.operations[*it];
        let function = history.numbered(operation.index).map(|it| it.function);
        (operation.completed.is_some(), function == Some(Function::Acquire))
    }));
    let pair = if put.is_some() { [put, Some(last)] } else { [Some(last), other] };
    let mut positions: Vec<usize> = pair.into_iter().flatten().collect();
    let function = history.numbered(witness.operations[last].index).map(|it| it.function);
    // Any two operations of a wrong order or of a second delivery look correct.
    if extent.symptom == Symptom::Duplicated
        || matches!(function, Some(Function::Dequeue | Function::Drain))
    {
        let all = 0..witness.operations.len();
        match all.len() <= STEPS_MAX {
            true => positions.extend(all.filter(|it| !pair.contains(&Some(*it)))),
            false => positions = vec![last],
        }
    }
    let is_change = |position| [put, change].contains(&Some(position));
    // After an append, the answer may lack an earlier change instead.
    let is_decisive = |position: usize| {
        let event = history.numbered(witness.operations[position].index);
        let replaces = |it| matches!(it, Function::Write | Function::Put | Function::Cas);
        [missed, put].contains(&Some(position)) || event.is_some_and(|it| replaces(it.function))
    };
    let step =
        |it| Step { is_decisive: is_decisive(it), ..step(witness, it, is_change(it), history) };
    positions.into_iter().map(step).collect()
}

fn step(witness: &Witness, position: usize, is_change: bool, history: &History) -> Step {
    use Function::{Add, Dequeue, Drain, Enqueue, Generate, Get, Poll, Read};
    let operation = &witness.operations[position];
    let node = Answer::of(operation, history).node;
    let who = node.map_or("the system".into(), |it| it.to_string());
    let event = history.numbered(operation.index).filter(|it| it.process == operation.process);
    let is_change = match event.map(|it| it.function) {
        Some(Read | Get | Poll | Dequeue | Drain | Generate) => false,
        Some(Add | Enqueue) => true,
        _ => is_change,
    };
    let verb = match operation.outcome {
        EventKindName::Ok if is_change => "acknowledged",
        EventKindName::Ok => "answered",
        EventKindName::Fail => "did not perform",
        EventKindName::Info => "was asked for",
    };
    let (label, is_one_of_several) = crate::released::without_remark(&operation.label);
    let others = if is_one_of_several { ", one of several" } else { "" };
    let label = both_ends(label, LABEL_MAX / 2);
    let (at, name) = (operation.completed.unwrap_or(operation.invoked), Witness::name(position));
    let text = format!("{who} {verb} “{label}” at {} ({name}{others})", seconds(at));
    let is_acknowledged = is_change && operation.outcome == EventKindName::Ok;
    Step { position, node, at, is_acknowledged, is_decisive: false, label, text }
}

/// Position of an earlier addition whose element the read at `read` lacks.
fn missed_add(witness: &Witness, read: usize, history: &History) -> Option<usize> {
    let read = &witness.operations[read];
    let mut later = history.events().iter().skip(history.position_of(read.index)? as usize + 1);
    let elements = history.values().list(later.find(|it| it.process == read.process)?.value)?;
    witness.operations.iter().position(|operation| {
        let add = history.numbered(operation.index).filter(|it| it.function == Function::Add);
        operation.outcome == EventKindName::Ok
            && operation.completed <= Some(read.invoked)
            && add.is_some_and(|it| !elements.contains(&it.value))
    })
}
