//! Branches, holds and delays in the report, and those that count as pauses.

use std::collections::BTreeSet;

use tribunal_engine::{RunFolder, RunOutput};
use tribunal_history::{Check, GateKind, Hold, Nanos, NodeId};
use tribunal_world::{Delay, DelayCause, Ending, HeldThread, NamedFunctions};

use crate::one_run::plan::{PreparedTest, Purpose};

/// Largest number of branches, and of holds, that the report names.
const NAMED_MAX: usize = 6;

pub(super) fn note(
    test: &PreparedTest,
    Ending { holds: held, delays, functions, .. }: &Ending,
    folder: &RunFolder,
    output: &mut RunOutput,
) {
    let timing = &test.test().timing;
    if !timing.branches.is_empty() {
        let texts = timing.branches.iter().map(|it| format!("seed {} from {}", it.seed, it.at));
        output.facts.push(("branches".into(), listed(texts)));
    }
    if timing.holds.is_empty() && delays.is_empty() {
        return;
    }
    let texts = held.iter().map(
        |HeldThread { node, thread, place, began, lasted, has_spinner, .. }| {
            let began = began.as_secs_f64();
            let spinner =
                if *has_spinner { ", which counts as 1 s because another thread spun" } else { "" };
            format!("thread {thread} of {node} for {lasted} {place} at {began:.6} s{spinner}")
        },
    );
    let texts = Vec::from_iter(delays.iter().map(delay_text).chain(texts));
    output.health.push(GateKind::Holds.row(match texts[..] {
        [] => "none, because no hold kept a thread during the load".to_owned(),
        _ => listed(texts.into_iter()),
    }));
    let may_lack_some = match test.purpose {
        Purpose::Single | Purpose::Batch(_) => false,
        // Its file says which of its holds matter.
        Purpose::Regression(_) => !functions.met.is_empty(),
        // A hunt has its names from other runs, which may have started other programs.
        Purpose::Search(_) | Purpose::Replay(_) | Purpose::Try(_) => true,
    };
    if !may_lack_some {
        let is_due = test.purpose.has_written_plan() && functions.met.is_empty();
        let remedy =
            "lower `at` or `nth`, or hold another function; this one may be inlined or unused";
        let unmet = || unmet(&timing.holds, remedy).filter(|_| is_due);
        output.summary.gates.extend(unusable(functions).or_else(unmet));
    }
    let mut all = pauses(held);
    all.extend(delays.iter().map(|it| (it.node, it.began, it.lasted)));
    // Without the file a hold could accuse the system, so the run then gets no verdict.
    if let Err(error) = folder.note_holds(&all) {
        output.harness_errors.push(error.to_string());
        output.cut_short = true;
    }
}

/// Failed gate, if a hold names a function at which no thread can wait.
fn unusable(NamedFunctions { missing, unfit, .. }: &NamedFunctions) -> Option<Check> {
    let (words, names, remedy) = if missing.is_empty() {
        (
            "the first instructions allow no hold at",
            unfit,
            "hold a caller instead, or try nth 1; code in a shared mapping allows none",
        )
    } else {
        let remedy = "correct or remove these holds; the function may be inlined, stripped, of a library, or of a \
             program in {data} or {shared}";
        ("no program has an own function", missing, remedy)
    };
    let figure = format!("{words} {}", listed(names.iter().cloned()));
    let gate = GateKind::Other("holds can wait at their functions".into());
    (!names.is_empty()).then(|| gate.check(false, figure, remedy))
}

/// Failed gate for a run that held no thread at a function; `None` unless its plan asks for that.
pub(super) fn unmet(planned: &[Hold], remedy: &str) -> Option<Check> {
    let lasting = planned.iter().filter(|it| it.duration > Nanos::ZERO);
    let names: BTreeSet<&str> = lasting.filter_map(Hold::function).collect();
    let figure = format!("none at {}", listed(names.iter().map(|it| (*it).to_owned())));
    let gate = GateKind::Other("holds at functions meet a thread".into());
    (!names.is_empty()).then(|| gate.check(false, figure, remedy))
}

fn delay_text(Delay { thread, program, cause, began, lasted, .. }: &Delay) -> String {
    let behaviour = match cause {
        DelayCause::Polling => "polled",
        DelayCause::Yielding => "only yielded",
        DelayCause::Computing => "computed without a system call",
    };
    format!("thread {thread} of {program} for {lasted} from {began}, because it {behaviour}")
}

fn listed(texts: impl ExactSizeIterator<Item = String>) -> String {
    let rest = texts.len().saturating_sub(NAMED_MAX);
    let rest = (rest > 0).then(|| format!("and {rest} more"));
    texts.take(NAMED_MAX).chain(rest).collect::<Vec<_>>().join("; ")
}

/// Node and beginning of each pause, with the length of that node's holds in its window. `held` is
/// in order of time.
fn pauses(held: &[HeldThread]) -> Vec<(Option<NodeId>, Nanos, Nanos)> {
    let pause = |(position, first): (usize, &HeldThread)| {
        let near = held[position..].iter().take_while(|it| it.began < first.began + Hold::WINDOW);
        // A later hold that counts by itself must not count from this earlier time.
        let below = |limit: Nanos| near.clone().skip(1).filter(move |it| it.lasted < limit);
        let brief = below(Hold::BRIEF_MAX + Nanos(1));
        let sum = first.lasted + Nanos(brief.map(|it| it.lasted.0).sum());
        let own = below(Hold::WINDOW).filter(|it| it.node == first.node);
        let own = first.lasted + Nanos(own.map(|it| it.lasted.0).sum());
        let own = if first.has_spinner { own.max(Hold::WINDOW) } else { own };
        let is_pause =
            first.lasted > Hold::BRIEF_MAX || sum > Hold::BRIEF_SUM_MAX || first.has_spinner;
        is_pause
            .then(|| (Some(first.node), first.began - first.before_pause, first.before_pause + own))
    };
    held.iter().enumerate().filter_map(pause).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: fn(u64) -> Nanos = Nanos::from_millis;

    fn held(node: u16, began: u64, lasted: u64) -> HeldThread {
        HeldThread {
            node: NodeId(node),
            thread: 7,
            place: "before fsync".into(),
            began: MS(began),
            lasted: MS(lasted),
            before_pause: Nanos::ZERO,
            has_spinner: false,
        }
    }

    /// Beginning and length of each pause, in milliseconds.
    fn times(held: &[HeldThread]) -> Vec<(u64, u64)> {
        pauses(held).into_iter().map(|it| (it.1.as_millis(), it.2.as_millis())).collect()
    }

    #[test]
    fn long_holds_and_dense_brief_ones_are_pauses() {
        let first_pause = |count, interval, length| {
            let all = (0..count).map(|number: u64| held(1, 500 + number * interval, length));
            times(&all.collect::<Vec<_>>()).first().copied()
        };
        assert_eq!(first_pause(1, 0, 11), Some((500, 11)));
        assert_eq!(first_pause(50, 100, 10), None);
        assert_eq!(first_pause(11, 10, 10), Some((500, 110)));
    }

    #[test]
    fn a_long_hold_does_not_count_from_an_earlier_one() {
        assert_eq!(times(&[held(1, 0, 5), held(1, 900, 200)]), [(900, 200)]);
        assert_eq!(times(&[held(1, 0, 20), held(1, 900, 1_500)]), [(0, 20), (900, 1_500)]);
    }

    #[test]
    fn holds_of_two_nodes_are_no_long_hold_of_one() {
        let both = pauses(&[held(1, 0, 900), held(2, 0, 900)]);
        assert_eq!(both, [1, 2].map(|it| (Some(NodeId(it)), Nanos::ZERO, MS(900))));
    }

    #[test]
    fn a_hold_counts_for_as_long_as_it_seems_to_its_program() {
        let after_pause = HeldThread { before_pause: MS(450), ..held(1, 5_000, 300) };
        assert_eq!(times(&[after_pause]), [(4_550, 750)]);
        assert_eq!(times(&[HeldThread { has_spinner: true, ..held(1, 7, 1) }]), [(7, 1_000)]);
    }
}
