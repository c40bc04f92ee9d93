//! Figures of a run that thresholds and trends use: throughput, latency, share of `ok`, recovery.

use std::collections::BTreeMap;

use tribunal_history::percentile::counted_percentile;
use tribunal_history::{Call, Dropped, GateKind, History, Nanos, Phase, Record, RunFigures, Trial};

use crate::faults::view::{Fate, fault_views};
use crate::figures::dropped;

/// Time for which the departure of a node counts as a fault. A departure is never healed.
const DEPARTURE_WINDOW: Nanos = Nanos::from_secs(1);
/// Longest time at the start of the load in which failed operations are left out. Not every load
/// waits for the first election, so even a healthy cluster may refuse its first operations.
const WARM_UP_MAX: Nanos = Nanos::from_secs(3);

/// Measures a run. An operation is *outside faults* if no fault was in force, or being installed,
/// between its start and its end. Failures before the first `ok`, for 3 s at most, do not count.
/// Percentiles are by nearest rank, and exact unless operations were dropped. Throughput and
/// share are rounded down.
/// O(events · log faults).
pub fn run_figures(trial: &Trial, record: &Record) -> RunFigures {
    let span = |phase| trial.phases.iter().find(|span| span.phase == phase);
    let Some((began, Some(ended))) = span(Phase::Load).map(|span| (span.began, span.ended)) else {
        return RunFigures::default();
    };
    let calls = record.history.calls();
    let has_recovered = trial
        .gates
        .iter()
        .any(|gate| gate.kind() == GateKind::Recovery && gate.passed == Some(true));
    let healed = span(Phase::Recovery).map(|span| span.began).filter(|_| has_recovered);
    RunFigures {
        recovery: healed.and_then(|healed| recovery(&calls, healed)),
        ..of_load((&record.history, &calls), (began, ended), &fault_windows(trial, record))
    }
}

/// Figures of the load. `faults` is sorted, and its intervals do not overlap.
fn of_load(
    (history, kept): (&History, &[Call]),
    (began, ended): (Nanos, Nanos),
    faults: &[(Nanos, Nanos)],
) -> RunFigures {
    let is_of_load = |call: &Call| (began..ended).contains(&call.invoked_at);
    let is_outside = |call: &Call| {
        let next = faults.partition_point(|(_, until)| *until < call.invoked_at);
        faults.get(next).is_none_or(|(from, _)| call.completed_at.unwrap_or(ended) < *from)
    };
    let load = || dropped::with_kept(history, kept).filter(|(call, _)| is_of_load(call));
    let first_kept = kept.iter().find(|call| is_of_load(call) && call.result().is_some());
    let first_ok = history.dropped().and_then(Dropped::first_success);
    let first_ok = first_ok.or_else(|| first_kept?.completed_at);
    let warm = first_ok.map_or(began, |first| first.min(began + WARM_UP_MAX));
    let (mut succeeded, mut outside) = (0_u64, 0_u64);
    for (call, count) in load().filter(|(it, _)| it.result().is_some() || it.invoked_at >= warm) {
        succeeded += count * u64::from(call.result().is_some() && call.completed_at <= Some(ended));
        outside += count * u64::from(is_outside(&call));
    }
    let ok = dropped::latencies(history, kept).filter(|(it, ..)| is_of_load(it) && is_outside(it));
    let mut latencies: Vec<(u64, u64)> = ok.map(|(_, latency, count)| (latency.0, count)).collect();
    latencies.sort_unstable();
    let ok_outside: u64 = latencies.iter().map(|(_, count)| count).sum();
    let per_second = u128::from(succeeded) * u128::from(Nanos::from_secs(1).0);
    let throughput = per_second.checked_div(ended.since(began).0.into());
    RunFigures {
        throughput: throughput.and_then(|it| it.try_into().ok()),
        ok_ppm: (ok_outside * 1_000_000).checked_div(outside).map(|it| it as u32),
        p50: counted_percentile(&latencies, 50).map(Nanos),
        p99: counted_percentile(&latencies, 99).map(Nanos),
        recovery: None,
    }
}

/// Intervals in which some fault was, or may have been, in force; sorted and without overlaps.
fn fault_windows(trial: &Trial, record: &Record) -> Vec<(Nanos, Nanos)> {
    let mut windows = Vec::new();
    for fault in fault_views(trial, record) {
        let acted = matches!(fault.fate, Fate::Installed | Fate::Indeterminate);
        let Some(began) = fault.began.filter(|_| acted) else { continue };
        let departed = fault.record.planned.is_departure().then(|| began + DEPARTURE_WINDOW);
        let ended = fault.ended.or(departed).unwrap_or(Nanos::MAX);
        windows.push((fault.record.begun.unwrap_or(began), ended));
    }
    joined(windows)
}

fn joined(mut windows: Vec<(Nanos, Nanos)>) -> Vec<(Nanos, Nanos)> {
    windows.sort();
    windows.dedup_by(|later, earlier| {
        let overlaps = later.0 <= earlier.1;
        if overlaps {
            earlier.1 = earlier.1.max(later.1);
        }
        overlaps
    });
    windows
}

/// Time until the slowest node answered `ok` to an operation that began after the last heal.
fn recovery(calls: &[Call], healed: Nanos) -> Option<Nanos> {
    let mut first_ok = BTreeMap::new();
    for call in calls.iter().filter(|call| call.invoked_at >= healed && call.result().is_some()) {
        let end = call.completed_at.unwrap_or(call.invoked_at);
        first_ok.entry(call.node).and_modify(|it: &mut Nanos| *it = end.min(*it)).or_insert(end);
    }
    first_ok.into_values().max().map(|last| last.since(healed))
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Completion, Function, NodeId, ProcessId, ValueId};

    use super::*;

    fn of_load(calls: &[Call], load: (Nanos, Nanos), faults: &[(Nanos, Nanos)]) -> RunFigures {
        super::of_load((&History::new(), calls), load, faults)
    }

    fn call(node: u16, (from, to): (u64, u64), is_ok: bool) -> Call {
        Call {
            invoked: 0,
            completed: 1,
            process: ProcessId(0),
            node: Some(NodeId(node)),
            function: Function::Read,
            key: ValueId::NIL,
            argument: ValueId::NIL,
            completion: if is_ok { Completion::Ok(ValueId::NIL) } else { Completion::Info },
            invoked_at: Nanos::from_millis(from),
            completed_at: Some(Nanos::from_millis(to)),
        }
    }

    fn window(from: u64, to: u64) -> (Nanos, Nanos) {
        (Nanos::from_millis(from), Nanos::from_millis(to))
    }

    #[test]
    fn dropped_operations_give_the_figures_of_kept_ones() {
        let mut record = dropped::tests::record();
        let fault = record.faults[0].clone();
        let faults = [(fault.begun.unwrap(), fault.healed.unwrap())];
        let of = |it: &History| super::of_load((it, &it.calls()), window(0, 60_000), &faults);
        let whole = of(&record.history);
        dropped::tests::drop_most(&mut record);
        let figures = of(&record.history);
        assert_eq!((figures.throughput, figures.ok_ppm), (whole.throughput, whole.ok_ppm));
        for (rounded, exact) in [(figures.p50, whole.p50), (figures.p99, whole.p99)] {
            assert!(rounded.unwrap().0.abs_diff(exact.unwrap().0) <= exact.unwrap().0 / 128);
        }
    }

    #[test]
    fn operations_that_touch_a_fault_count_only_for_throughput() {
        let calls = [
            call(1, (50, 60), true),
            call(1, (100, 110), true),
            call(1, (200, 230), true),
            call(1, (300, 400), false),
            call(1, (450, 510), true),
            call(1, (600, 700), false),
            call(1, (890, 990), true),
            call(1, (1_000, 1_020), true),
            call(1, (2_100, 2_110), true),
        ];
        let figures = of_load(&calls, window(100, 2_100), &[window(500, 900)]);
        let expected = RunFigures {
            throughput: Some(2),
            p50: Some(Nanos::from_millis(20)),
            p99: Some(Nanos::from_millis(30)),
            ok_ppm: Some(750_000),
            recovery: None,
        };
        assert_eq!(figures, expected);
    }

    #[test]
    fn a_load_under_faults_has_no_latency_and_no_share() {
        let figures = of_load(&[call(1, (10, 20), true)], window(0, 1_000), &[window(0, 1_000)]);
        assert_eq!(figures, RunFigures { throughput: Some(1), ..RunFigures::default() });
        assert_eq!(of_load(&[], window(5, 5), &[]), RunFigures::default());
    }

    #[test]
    fn only_a_short_warm_up_is_left_out_of_the_share() {
        let share = |calls: &[Call]| of_load(calls, window(0, 9_000), &[]).ok_ppm;
        let (early, late) = (call(1, (10, 20), false), call(1, (3_500, 3_600), false));
        assert_eq!(share(&[early, call(1, (700, 710), true)]), Some(1_000_000));
        assert_eq!(share(&[early, late, call(1, (4_000, 4_010), true)]), Some(500_000));
        assert_eq!(share(&[early]), Some(0));
    }

    #[test]
    fn overlapping_faults_are_one_window() {
        let windows = vec![window(70, 80), window(10, 50), window(20, 30), window(40, 60)];
        assert_eq!(joined(windows), [window(10, 60), window(70, 80)]);
    }

    #[test]
    fn recovery_ends_with_the_first_ok_of_the_slowest_node() {
        let calls = [
            call(2, (90, 110), true),
            call(1, (100, 120), true),
            call(2, (120, 300), false),
            call(2, (300, 350), true),
            call(2, (400, 900), true),
        ];
        assert_eq!(recovery(&calls, Nanos::from_millis(100)), Some(Nanos::from_millis(250)));
    }
}
