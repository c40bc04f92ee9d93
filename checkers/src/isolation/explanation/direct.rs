//! Arguments for anomalies that need no cycle of transactions.

use super::{Argument, Speaker};
use crate::isolation::anomaly::Anomaly;
use crate::isolation::inference::Fact;
use crate::isolation::reads::INITIAL;

/// Maximum number of facts that an argument lists.
const FACTS_MAX: usize = 18;

pub(super) fn argument(say: &Speaker<'_>, anomaly: &Anomaly) -> Argument {
    let (step, headline, lines) = match *anomaly {
        Anomaly::CyclicVersions { ref facts } => cyclic_versions(say, facts),
        Anomaly::IncompatibleOrder { read, longest } => incompatible_order(say, read, longest),
        Anomaly::LostUpdate { source, first, second } => lost_update(say, source, (first, second)),
        Anomaly::SameVersion { first, second } => {
            let both = format!("{} and {}", say.write(first), say.version(second));
            let line = format!("the system reported the same version for {both}");
            (second, "two writes have one version", vec![line])
        }
        _ => of_one_read(say, anomaly),
    };
    Argument {
        headline: format!("{headline} ({})", anomaly.name()),
        cycle: Vec::new(),
        lines,
        culprit: (say.analysis.all.txn(step), headline.to_owned()),
        steps: vec![step],
    }
}

/// Step that reveals an anomaly, the headline, and the lines of the argument.
type Parts = (u32, &'static str, Vec<String>);

fn of_one_read(say: &Speaker<'_>, anomaly: &Anomaly) -> Parts {
    let saw = |write| format!("so it saw {}", say.version(write));
    let (read, headline, lines) = match *anomaly {
        Anomaly::GarbageRead { read, value } => {
            let line = format!("but no transaction wrote {} to this key", say.element(read, value));
            (read, "a value was read that nobody wrote", vec![line])
        }
        Anomaly::StrayRow { read } => {
            let line = "but this row does not satisfy the predicate, or is in the result twice";
            (read, "a predicate read returned a wrong row", vec![line.to_owned()])
        }
        Anomaly::Phantom { read, earlier } => {
            let line = format!("but earlier {}", say.read(earlier));
            (read, "a row appeared or vanished within a transaction", vec![line])
        }
        Anomaly::DuplicateElements { read, value } => {
            let all = &say.analysis.all;
            let steps = all.by_key.get(all.step(read).key).iter().map(|step| all.step(*step));
            let but = match steps.filter(|it| it.is_write && it.value == value).count() {
                1 => "it was appended once",
                _ => "at most one of its appends did not fail",
            };
            let line = format!("the list has {} twice, but {but}", say.element(read, value));
            (read, "a list has an element twice", vec![line])
        }
        Anomaly::AbortedRead { read, write } => {
            let lines = vec![saw(write), format!("but {} failed", say.who(write))];
            (read, "a write of a failed transaction was read", lines)
        }
        Anomaly::DirtyUpdate { read, aborted, write } => {
            let follows = format!("so {} follows {}", say.version(write), say.version(aborted));
            let lines = vec![follows, format!("but {} failed", say.who(aborted))];
            (read, "a write builds on one of a failed transaction", lines)
        }
        Anomaly::IntermediateRead { read, write, later } => {
            let lines =
                vec![saw(write), format!("but not {}, which came later", say.version(later))];
            (read, "an intermediate write was read", lines)
        }
        Anomaly::SkippedAppend { read, earlier, write } => {
            let lacks = format!("but not {} before it", say.version(earlier));
            (read, "a list lacks the order of a transaction's appends", vec![saw(write), lacks])
        }
        Anomaly::FutureRead { read, write } => {
            let lines = vec![saw(write), "but that step came after the read".to_owned()];
            (read, "a transaction read its own later write", lines)
        }
        Anomaly::Internal { read, earlier } => {
            let line = format!("which does not follow from its earlier step {}", say.step(earlier));
            (read, "a transaction contradicts its own steps", vec![line])
        }
        _ => unreachable!("invariant: the caller explains all other anomalies"),
    };
    (read, headline, std::iter::once(say.read(read)).chain(lines).collect::<Vec<_>>())
}

fn incompatible_order(say: &Speaker<'_>, read: u32, longest: u32) -> Parts {
    let all = &say.analysis.all;
    let pairs = all.list(read).iter().zip(all.list(longest));
    let common = pairs.take_while(|(one, other)| one == other).count();
    let longest = say.first_read_like(longest, common + 1, false);
    let [one, other] = [read, longest].map(|read| say.element(read, all.list(read)[common]));
    let difference =
        format!("element {} is {one} in one list and {other} in the other", common + 1);
    let lines =
        vec![say.read(read), say.read(longest), format!("{difference}, but lists only grow")];
    (read.max(longest), "two reads of a list disagree about its order", lines)
}

fn lost_update(say: &Speaker<'_>, source: u32, (first, second): (u32, u32)) -> Parts {
    let (all, reads) = (&say.analysis.all, &say.analysis.reads);
    let update = |write: u32| {
        let own = all.steps_on(all.txn(write), all.step(write).key);
        let read =
            own.iter().find(|step| reads.source[**step as usize] == source).unwrap_or(&write);
        let wrote = if *read < write { "then wrote" } else { "after it wrote" };
        format!("{}, {wrote} {}", say.read(*read), say.value(write))
    };
    let (one, other) = (say.who(first), say.who(second));
    let last = format!("so {one} < {other} and {other} < {one}: neither saw the other's write");
    (second, "two transactions updated the same version", vec![update(first), update(second), last])
}

fn cyclic_versions(say: &Speaker<'_>, cycle: &[Fact]) -> Parts {
    if let [fact] = cycle
        && fact.earlier == fact.later
    {
        let lines = vec![say.fact(fact), "but no version exists before its write".to_owned()];
        return (fact.steps.0, "a version was read before its write", lines);
    }
    let facts = || cycle.iter();
    let mut lines: Vec<String> = facts()
        .take(FACTS_MAX)
        .map(|fact| {
            let (earlier, later) = (say.write(fact.earlier), say.version(fact.later));
            format!("{earlier} comes before {later}, because {}", say.fact(fact))
        })
        .collect();
    if cycle.len() > FACTS_MAX {
        lines.push(format!("{} more such orders lead back to the first", cycle.len() - FACTS_MAX));
    }
    if facts().any(|fact| fact.later == INITIAL) {
        lines.push("but the initial value comes first".to_owned());
    }
    let step = facts().take(FACTS_MAX).map(|fact| fact.steps.1).max().unwrap_or_default();
    (step, "the versions of a key have no order", lines)
}
