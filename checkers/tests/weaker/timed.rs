//! Comparison of the checkers for staleness and convergence, which depend on times, with their
//! definitions.

use tribunal_checkers::{BoundedStaleness, Budget, Checker, Convergence};
use tribunal_history::{
    At, Completion, EventKind, FaultFamily, FaultId, FaultRecord, Finding, Function, History,
    Injection, Nanos, PlannedFault, PlannedKind, Record, Targets, Value, Verdict,
};

use crate::oracle_report::report_counts;
use crate::rig::{judge, picture, show};
use crate::weaker::against_oracle::{UNIQUE, histories};
use crate::weaker::definitions::{Op, operations, some_choice};
use crate::weaker::histories::Shape;

/// Operation with its times in nanoseconds. A crashed operation has the largest number as its end.
struct Timed {
    op: Op,
    begin: i128,
    end: i128,
}

fn timed(history: &History) -> Vec<Timed> {
    let time = |position: u32| match position {
        u32::MAX => i128::MAX,
        position => i128::from(history.events()[position as usize].time.0),
    };
    let timed = |op: Op| Timed { begin: time(op.begin), end: time(op.end), op };
    operations(history).into_iter().map(timed).collect()
}

/// Whether one key is linearizable if each read may have begun `late` nanoseconds earlier; tries
/// every order.
fn is_atomic(key: &[&Timed], late: i128, placed: u32, state: &Value) -> bool {
    let open = |index: &usize| placed & 1 << *index == 0;
    let left: Vec<usize> = (0..key.len()).filter(open).collect();
    if left.iter().all(|index| key[*index].op.pending) {
        return true;
    }
    let begin = |one: &Timed| if one.op.writes.is_none() { one.begin - late } else { one.begin };
    left.iter().any(|next| {
        let one = key[*next];
        let first = left.iter().all(|other| key[*other].end >= begin(one));
        let fits = one.op.reads.as_ref().is_none_or(|seen| seen == state);
        let after = one.op.writes.as_ref().unwrap_or(state);
        first && fits && is_atomic(key, late, placed | 1 << next, after)
    })
}

fn keys<T>(all: &[T], key: impl Fn(&T) -> &Value) -> Vec<Vec<&T>> {
    let mut names: Vec<&Value> = all.iter().map(&key).collect();
    names.sort();
    names.dedup();
    names.into_iter().map(|name| all.iter().filter(|one| key(one) == name).collect()).collect()
}

/// Smallest lateness that explains every read, if there is one. It is 0 or the time between the end
/// of one operation and the beginning of another, so only these values are tried.
fn least_lateness(history: &History) -> Option<i128> {
    let all = timed(history);
    let mut worst = 0;
    for key in keys(&all, |one| &one.op.key) {
        let mut gaps: Vec<i128> = vec![0];
        for (one, other) in key.iter().flat_map(|one| key.iter().map(move |other| (one, other))) {
            gaps.extend(Some(one.begin - other.end).filter(|gap| *gap > 0));
        }
        gaps.sort_unstable();
        worst = worst.max(gaps.into_iter().find(|gap| is_atomic(&key, *gap, 0, &Value::Nil))?);
    }
    Some(worst)
}

pub(crate) fn compare_staleness(count: u64) {
    let (mut stale, mut broken) = (0, 0);
    for history in histories("staleness", count, UNIQUE) {
        let within = |limit: u64| judge(&BoundedStaleness::within(Nanos(limit)), &history);
        let measured = judge(&BoundedStaleness::measured(), &history);
        let Some(least) = least_lateness(&history) else {
            assert_eq!(measured.verdict, Verdict::Invalid, "{}{measured:#?}", show(&history));
            assert!(measured.witness.is_some());
            broken += 1;
            continue;
        };
        let least = least as u64;
        assert_eq!(measured.verdict, Verdict::Valid, "{least}\n{}{measured:#?}", show(&history));
        assert_eq!(within(least).verdict, Verdict::Valid, "{least}\n{}", show(&history));
        if least > 0 {
            stale += 1;
            let strict = within(least - 1);
            assert_eq!(strict.verdict, Verdict::Invalid, "{least}\n{}", show(&history));
            assert!(strict.summary.contains(&Nanos(least).to_string()), "{strict:#?}");
            assert!(strict.witness.is_some_and(|witness| witness.words.len() > 3));
        }
    }
    report_counts("staleness, whether there is a bound", count, count - broken, broken);
    assert!(
        stale * 100 / count >= 8,
        "{stale} of {count} are stale: the generator does not test enough"
    );
    assert!((5..=40).contains(&(broken * 100 / count)), "{broken} of {count} have no bound");
}

/// Whether the copies of a key can have converged before these reads, if exactly the writes in
/// `happened` took effect. All copies then go through the same values: first that of an
/// acknowledged write that no other one followed, or nil; then those of uncertain writes. If
/// `rests` is set, the value does not change between the reads.
fn explains(happened: &[Op], finals: &[&Op], rests: bool) -> bool {
    let writes = || happened.iter().filter(|one| one.writes.is_some());
    let is_last = |write: &&Op| !writes().any(|other| !other.pending && write.end < other.begin);
    let mut bases: Vec<Value> = writes()
        .filter(|it| !it.pending)
        .filter(is_last)
        .filter_map(|it| it.writes.clone())
        .collect();
    if bases.is_empty() {
        bases.push(Value::Nil);
    }
    let is_late = |read: &Op| {
        writes().any(|write| write.pending && write.writes == read.reads && write.begin < read.end)
    };
    let agree = finals.iter().all(|read| read.reads == finals[0].reads);
    // An uncertain write is over once a read has shown a value that only it can have written.
    let is_over = |value: &Option<Value>, before: u32| {
        let sources: Vec<&Op> = writes().filter(|write| write.writes == *value).collect();
        let was_seen =
            happened.iter().any(|it| !it.pending && it.reads == *value && it.end < before);
        sources.iter().all(|write| !write.pending)
            || sources.len() == 1 && *value != Some(Value::Nil) && was_seen
    };
    let conflict = |one: &Op, other: &Op| {
        let before = one.begin.min(other.begin);
        one.reads != other.reads && is_over(&one.reads, before) && is_over(&other.reads, before)
    };
    (agree || !rests)
        && !finals.iter().any(|one| finals.iter().any(|other| conflict(one, other)))
        && bases.iter().any(|base| {
            finals.iter().all(|read| read.reads.as_ref() == Some(base) || is_late(read))
        })
}

/// Whether every value that was read, except by a cas, had been written, and each
/// uncertain cas in `happened` can have found its expected value without the help of itself.
fn has_sources(history: &History, happened: &[Op]) -> bool {
    let is_open_cas = |one: &&Op| one.pending && one.reads.is_some();
    let mut values: Vec<Option<Value>> = vec![Some(Value::Nil)];
    values.extend(happened.iter().filter(|it| !is_open_cas(it)).map(|it| it.writes.clone()));
    for _ in happened {
        let took = happened.iter().filter(is_open_cas).filter(|cas| values.contains(&cas.reads));
        values.extend(took.map(|cas| cas.writes.clone()).collect::<Vec<_>>());
    }
    let is_written = |read: &Op| {
        let is_cas = history.events()[read.begin as usize].function == Function::Cas;
        read.reads == Some(Value::Nil)
            || is_cas
            || happened.iter().any(|write| write.writes == read.reads && write.begin < read.end)
    };
    happened.iter().filter(is_open_cas).all(|cas| values.contains(&cas.reads))
        && happened.iter().filter(|it| !it.pending && it.reads.is_some()).all(is_written)
}

/// Verdict on the convergence of one key; `None` if nothing can have written it. The oracle tries
/// every choice of the uncertain writes, with and without the reads that may not be final.
fn converged(history: &History, key: &[&Op]) -> Option<Verdict> {
    let all: Vec<Op> = key.iter().map(|one| (*one).clone()).collect();
    let possible = |holds: &dyn Fn(&[Op]) -> bool| {
        some_choice(&all, |happened| has_sources(history, happened) && holds(happened))
    };
    if !possible(&|_| true) {
        return Some(Verdict::Invalid);
    }
    if !possible(&|happened| happened.iter().any(|one| one.writes.is_some())) {
        let is_nil = |one: &&Op| one.pending || one.reads == Some(Value::Nil);
        return (!key.iter().all(is_nil)).then_some(Verdict::Invalid);
    }
    let is_late = |read: &&Op| {
        let mut acknowledged = key.iter().filter(|it| it.writes.is_some() && !it.pending);
        !read.pending && acknowledged.all(|write| write.end < read.begin)
    };
    let late: Vec<&Op> = key.iter().copied().filter(is_late).collect();
    let follows = |read: &Op, begin: u32, node, session| {
        begin > read.begin
            && if read.node.is_some() { node == read.node } else { session == read.session }
    };
    let is_last = |read: &&Op| !late.iter().any(|it| follows(read, it.begin, it.node, it.session));
    let lasts: Vec<&Op> = late.iter().copied().filter(is_last).collect();
    let is_certain = |read: &&Op| {
        let mut crashed =
            history.calls().into_iter().filter(|it| it.completion == Completion::Info);
        let read_on = crashed.any(|it| {
            it.process.0 == read.session || follows(read, it.invoked, it.node, it.process.0)
        });
        let is_open = |write: &&Op| {
            let mut rest = history.events()[read.begin as usize..].iter();
            let waited = rest.any(|it| it.kind == EventKind::Info && it.process.0 == write.session);
            let may_happen =
                || possible(&|happened| happened.iter().any(|it| it.begin == write.begin));
            write.pending && (waited || write.begin > read.begin) && may_happen()
        };
        !read_on && !key.iter().any(is_open)
    };
    let certain: Vec<&Op> = lasts.iter().copied().filter(is_certain).collect();
    let observed = late.iter().any(|read| read.session != late[0].session);
    Some(if !possible(&|happened| explains(happened, &certain, false)) {
        Verdict::Invalid
    } else if observed && possible(&|happened| explains(happened, &lasts, true)) {
        Verdict::Valid
    } else {
        Verdict::Unknown
    })
}

const SETTLED: &[Shape] = &[
    Shape { settles: true, operations: 4, ..Shape::SMALL },
    Shape { settles: true, operations: 5, keys: 1, ..Shape::SMALL },
    Shape { settles: true, operations: 4, keys: 1, info_every: 2, ..Shape::SMALL },
    Shape { settles: true, operations: 5, keys: 1, repeats: true, ..Shape::SMALL },
];

pub(crate) fn compare_convergence(count: u64) {
    let mut shares = [0_u64; 3];
    for history in histories("convergence", count, SETTLED) {
        let all = operations(&history);
        let keys = keys(&all, |one| &one.key);
        let verdicts = keys.iter().filter_map(|key| converged(&history, key));
        let expected = verdicts.max().unwrap_or(Verdict::Unknown);
        let finding = judge(&Convergence::at_once(), &history);
        assert_eq!(finding.verdict, expected, "{}{finding:#?}", show(&history));
        assert_eq!(finding.witness.is_some(), expected == Verdict::Invalid);
        shares[expected as usize] += 1;
    }
    report_counts(
        "convergence",
        count,
        shares[Verdict::Valid as usize],
        shares[Verdict::Invalid as usize],
    );
    for share in shares {
        assert!(
            share * 100 / count >= 8,
            "{shares:?} of {count}: the generator does not test enough"
        );
    }
}

#[test]
fn staleness_agrees_with_its_definition() {
    compare_staleness(10_000);
}

#[test]
fn convergence_agrees_with_its_definition() {
    compare_convergence(10_000);
}

const SETTLED_LATE: &str = "
c0@n1  |--write x 1--|  |--write x 2--|
c1@n2                                    |--read x 1--|                  |--read x 2--|
c2@n3                                                    |--read x 2--|
";

fn fault(begun: u64, healed: Option<u64>, injection: Injection) -> FaultRecord {
    let planned = PlannedFault {
        id: FaultId(0),
        family: FaultFamily::Kill,
        kind: PlannedKind::Kill,
        targets: Targets::One,
        at: At::Time(Nanos::ZERO),
        lasts: Some(Nanos::from_millis(20)),
    };
    FaultRecord {
        begun: Some(Nanos::from_millis(begun)),
        injection: Some(injection),
        healed: healed.map(Nanos::from_millis),
        ..FaultRecord::planned(planned)
    }
}

fn check(faults: Vec<FaultRecord>, settle: u64) -> Finding {
    let record = Record { history: picture::history(SETTLED_LATE), faults, ..Record::default() };
    Convergence::after(Nanos::from_millis(settle)).check(&record, &Budget::DEFAULT).remove(0)
}

#[test]
fn only_reads_after_the_last_heal_count() {
    let installed = || Injection::Installed(String::new());
    assert_eq!(check(Vec::new(), 0).verdict, Verdict::Valid);
    // The read of c2 began before this heal, so only c1 has a final read.
    let late = check(vec![fault(10, Some(65), installed())], 0);
    assert_eq!(late.verdict, Verdict::Unknown, "{late:#?}");
    assert!(late.details.iter().any(|line| line.contains("healed at 0.065 s")), "{late:#?}");
    let never = check(vec![fault(10, None, installed())], 0);
    assert_eq!(never.verdict, Verdict::Unknown);
    assert!(never.summary.contains("was never healed"), "{never:#?}");
    let mut jump = fault(65, None, installed());
    jump.planned.lasts = None;
    assert_eq!(check(vec![jump], 0).verdict, Verdict::Unknown, "the jump came before c1 read");
    let skipped = check(vec![fault(10, None, Injection::Skipped(String::new()))], 0);
    assert_eq!(skipped.verdict, Verdict::Valid);
    // Only c1 reads later than 30 ms after the last write.
    assert_eq!(check(Vec::new(), 30).verdict, Verdict::Unknown);
}
