//! Linearizability check of a history that Rust code recorded, with a report for failing tests.

use std::fmt::{self, Debug};

use tribunal_history::Verdict;

use crate::linearizability::decide::{Decided, Doubt, Found, SpacedMoments, decide_spaced};
use crate::linearizability::engine::{Aim, Answer, Exhausted, search};
use crate::linearizability::interval::NEVER;
use crate::linearizability::operations::Typed;
use crate::linearizability::witness::shrink::conflict;
use crate::{Budget, Confirmation, Interval, Model, Recorder, confirm_within};

/// Maximum number of operations of a counterexample that are printed.
const SHOWN_MAX: usize = 40;

/// Maximum number of operations of a counterexample that are drawn on a time line.
const DRAWN_MAX: usize = 12;

/// Maximum length of an operation's text, in characters.
const LABEL_MAX: usize = 60;

/// Result of a linearizability check. Its `Display` form contains the summary and the
/// counterexample.
#[derive(Debug, Clone)]
pub struct Report {
    /// Whether the history is linearizable.
    pub verdict: Verdict,
    /// Result in one sentence.
    pub summary: String,
    /// Name of the algorithm that decided, or `search`.
    pub decided_by: &'static str,
    /// Operations that contradict each other; `None` unless the verdict is *invalid*.
    pub counterexample: Option<Counterexample>,
}

/// Small set of operations that has no legal order. Its `Display` form is a picture with one line
/// for each operation and time to the right.
#[derive(Debug, Clone)]
pub struct Counterexample {
    /// Positions of the operations in the checked list, for example in [`Recorder::operations`].
    pub positions: Vec<usize>,
    /// Text of each operation, with its beginning and its end.
    shown: Vec<(String, u64, u64)>,
    /// Explanation: how far an order gets, and why it cannot continue.
    why: Vec<String>,
}

/// Report on whether the recorded history is linearizable, within the default budget.
///
/// An operation that has not ended may take effect at any later time, or never.
pub fn check<M: Model>(model: &M, recorder: &Recorder<M>) -> Report
where
    M::Input: Debug,
    M::Output: Debug,
{
    check_operations(model, &recorder.operations(), &Budget::DEFAULT)
}

/// Report on whether `operations`, sorted by `call`, are linearizable.
///
/// A *valid* verdict rests on an order that was replayed. An *invalid* verdict rests on a few
/// operations of which every order was tried. If they have too many orders for that, the verdict
/// rests on the search, and the summary states it; see [`decide`](crate::decide).
///
/// # Panics
///
/// If an operation ends before it begins, if its `begin` is [`NEVER`], or if the operations are not
/// sorted by `call`.
pub fn check_operations<M: Model>(
    model: &M,
    operations: &[Interval<M>],
    budget: &Budget<'_>,
) -> Report
where
    M::Input: Debug,
    M::Output: Debug,
{
    let spaced = SpacedMoments::of(operations);
    let operations = spaced.as_ref().map_or(operations, |spaced| &spaced.operations);
    let mut core = Vec::new();
    let Decided { found, decided_by, cost, .. } =
        decide_spaced(model, operations, budget, Aim::Verdict, &mut core);
    let report = |verdict, summary| Report { verdict, summary, decided_by, counterexample: None };
    let count = operations.len();
    let defect = |by| {
        format!(
            "the result of {by} does not hold when checked again; this is a defect of the checker"
        )
    };
    match found {
        Found::Legal(_) => {
            report(Verdict::Valid, format!("no violation found in {count} operations"))
        }
        Found::Unknown(Doubt::Certificate(by)) => report(Verdict::Unknown, defect(by)),
        Found::Unknown(Doubt::Exhausted(what, _)) => {
            let what = match what {
                Exhausted::States => "the states of the budget were not enough",
                Exhausted::Bytes => "the bytes of the budget were not enough",
                Exhausted::Stopped => "the search was stopped",
            };
            report(Verdict::Unknown, format!("{what} for {count} operations"))
        }
        Found::Impossible(proof) => {
            let conflict =
                conflict(model, operations, (&proof, &core), cost.states, budget).operations;
            let confirmation = confirm_within(model, &conflict, budget);
            if confirmation == Confirmation::Refuted {
                return report(Verdict::Unknown, defect("the search"));
            }
            let mut summary = format!(
                "not linearizable: of {count} operations, {} have no order",
                conflict.len()
            );
            if confirmation == Confirmation::TooLarge {
                summary.push_str(
                    " (found by search; there are too many orders to confirm it by trying each)",
                );
            }
            let counterexample = Some(Counterexample::new(model, &conflict, operations, budget));
            Report { counterexample, ..report(Verdict::Invalid, summary) }
        }
    }
}

impl Counterexample {
    fn new<M: Model>(
        model: &M,
        conflict: &[Interval<M>],
        all: &[Interval<M>],
        budget: &Budget<'_>,
    ) -> Counterexample
    where
        M::Input: Debug,
        M::Output: Debug,
    {
        let mut positions: Vec<usize> = conflict
            .iter()
            .filter_map(|kept| all.binary_search_by_key(&kept.call, |one| one.call).ok())
            .collect();
        positions.sort_unstable();
        let shown: Vec<_> = positions
            .iter()
            .map(|position| {
                let Interval { input, output, begin, end, .. } = &all[*position];
                let label = match output {
                    Some(output) => format!("{input:?} → {output:?}"),
                    None => format!("{input:?}, unknown outcome"),
                };
                (shortened(&label), *begin, *end)
            })
            .collect();
        let why = why(model, conflict, &positions, all, budget);
        Counterexample { positions, shown, why }
    }
}

/// Lines that show how far an order of the conflict gets, and why each next operation is
/// impossible.
fn why<M: Model>(
    model: &M,
    conflict: &[Interval<M>],
    positions: &[usize],
    all: &[Interval<M>],
    budget: &Budget<'_>,
) -> Vec<String> {
    let Answer::Impossible(stuck) = search(&Typed::new(model, conflict), budget).answer else {
        return Vec::new();
    };
    let name = |index: usize| {
        let place = positions.iter().position(|at| all[*at].call == conflict[index].call);
        place.map(letter).unwrap_or_default()
    };
    let mut state = model.init();
    for index in &stuck.order {
        let operation = &conflict[*index];
        match model.step(&state, &operation.input, operation.output.as_ref()) {
            Ok(next) => state = next,
            Err(_) => return Vec::new(),
        }
    }
    let mut lines = Vec::new();
    let names: Vec<String> = stuck.order.iter().map(|index| name(*index)).collect();
    lines.push(match names.len() {
        0 => "no operation can come first:".to_owned(),
        _ => format!("the furthest any order gets is {}:", names.join(", ")),
    });
    let limit = stuck.blocked.map_or(NEVER, |wall| conflict[wall].end);
    for (index, operation) in conflict.iter().enumerate() {
        if operation.begin <= limit
            && !stuck.order.contains(&index)
            && let Err(why) = model.step(&state, &operation.input, operation.output.as_ref())
        {
            lines.push(format!("  {} {}", name(index), why.0));
        }
    }
    lines
}

/// Name of the operation at `place`: `A` to `Z`, then `A1`.
fn letter(place: usize) -> String {
    let letter = char::from(b'A' + (place % 26) as u8);
    if place < 26 { letter.to_string() } else { format!("{letter}{}", place / 26) }
}

fn shortened(text: &str) -> String {
    if text.chars().count() <= LABEL_MAX {
        return text.to_owned();
    }
    let head: String = text.chars().take(LABEL_MAX - 1).collect();
    format!("{head}…")
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.summary)?;
        match &self.counterexample {
            Some(counterexample) => write!(f, "\n\n{counterexample}"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut moments: Vec<u64> = self
            .shown
            .iter()
            .flat_map(|(_, begin, end)| [*begin, *end])
            .filter(|moment| *moment != NEVER)
            .collect();
        moments.sort_unstable();
        moments.dedup();
        let column = |moment: u64| 3 * moments.partition_point(|at| *at < moment);
        let width = self.shown.iter().map(|(label, ..)| label.chars().count()).max().unwrap_or(0);
        for (place, (label, begin, end)) in self.shown.iter().take(SHOWN_MAX).enumerate() {
            write!(f, "{:>3}  {label}", letter(place))?;
            if self.shown.len() <= DRAWN_MAX {
                let (from, to) = (column(*begin), column(*end));
                let pad = width - label.chars().count() + 2 + from;
                let close = if *end == NEVER { "…" } else { "|" };
                let bar = "-".repeat(to - from - 1);
                write!(f, "{:pad$}|{bar}{close}", "")?;
            }
            writeln!(f)?;
        }
        if self.shown.len() > SHOWN_MAX {
            writeln!(f, "     and {} more", self.shown.len() - SHOWN_MAX)?;
        }
        for line in &self.why {
            writeln!(f, "{line}")?;
        }
        Ok(())
    }
}
