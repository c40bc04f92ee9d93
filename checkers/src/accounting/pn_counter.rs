//! The checker `pn-counter`: the final reads are possible sums of the adds.

use std::collections::{BTreeMap, BTreeSet};

use tribunal_history::anomalies::WRONG_FINAL_COUNT;
use tribunal_history::properties::PN_COUNTER;
use tribunal_history::{Finding, Function, Record};

use super::counter_bounds::{delta, sum_read};
use super::final_reads::{Ending, FinalReads, REMEDY};
use super::key_calls::{KeyCalls, is_ok};
use super::key_result::{KeyResult, KeyViolation};
use super::key_totals::{Account, Failed, check_from};
use super::proof::Proof;
use super::replay::counter::FinalSum;
use super::sums::{Membership, Origins, Sums};
use super::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::start::{Begins, Start};
use crate::{Budget, Checker};

/// Largest number of adds that a counterexample lists one by one.
const ADDS_SHOWN_MAX: usize = 7;

/// Checks the final reads of an eventually consistent counter. Each must be the sum of all
/// acknowledged adds and of any subset of the adds of unknown outcome.
///
/// Operations: `add` of an integer, `read` of the sum (nil is 0). A *final* read ended `ok`, and
/// was invoked after the last `ok` of an add and the last invocation of an add of unknown outcome.
/// It is marked as final; or, in a history without marks, it is the last such read of its node, or
/// of its process if the calls have no nodes. Other reads are not checked.
///
/// The verdict is unknown without a final read. It is also unknown if each wrong read is unmarked
/// and may not be final: its client went on to an operation of unknown outcome, or such an add or a
/// fault had not ended when it began.
///
/// The possible sums are stored as a union of intervals: O(adds of unknown outcome · intervals).
/// Small deltas give few intervals. If there are too many, a read is checked only against the
/// bounds and the greatest common divisor of the deltas; if it fits both, the verdict is unknown.
/// Source: Maelstrom's `pn-counter`.
#[derive(Clone, Copy, Debug, Default)]
pub struct PnCounter;

impl PnCounter {
    /// The checker with another rule for final reads.
    pub(crate) fn with(rule: FinalReads) -> impl Begins {
        PnCounterWith(rule)
    }
}

impl Checker for PnCounter {
    fn name(&self) -> &'static str {
        Ended::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        PnCounter::with(FinalReads::Guessed).check(record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![WRONG_FINAL_COUNT]
    }
}

struct PnCounterWith(FinalReads);

impl Checker for PnCounterWith {
    fn name(&self) -> &'static str {
        Ended::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![WRONG_FINAL_COUNT]
    }
}

impl Begins for PnCounterWith {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(&Ended(Ending::new(record, start, self.0)), record, start, budget)
    }
}

/// [`PnCounter`] for one record.
struct Ended<'a>(Ending<'a>);

impl Account for Ended<'_> {
    const NAME: &'static str = PN_COUNTER;
    const OBJECT: &'static str = "the counter";
    const FAILED: Failed = Failed::Ignored;

    fn claim(&self) -> &'static str {
        "every final read is a sum of all acknowledged adds and some of unknown outcome"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["whether the final reads agree on the adds of unknown outcome"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let adds = Adds::new(key_calls)?;
        self.0.judge(key_calls, &|finals| adds.judge(finals), REMEDY)
    }
}

/// Adds of a counter, none of which failed, with their possible sums.
pub(crate) struct Adds<'a> {
    key_calls: KeyCalls<'a>,
    /// Positions of the adds of unknown outcome.
    open: Vec<u32>,
    sums: Sums,
}

impl<'a> Adds<'a> {
    /// # Errors
    /// If a call is not an operation on a counter.
    pub(crate) fn new(key_calls: KeyCalls<'a>) -> Result<Adds<'a>, UnknownReason> {
        let mut acknowledged = 0_i128;
        let (mut open, mut deltas) = (Vec::new(), Vec::new());
        for (position, call) in (0..).zip(key_calls.calls) {
            match call.function {
                Function::Add if is_ok(call) => acknowledged += i128::from(delta(key_calls, call)?),
                Function::Add => {
                    open.push(position);
                    deltas.push(delta(key_calls, call)?);
                }
                Function::Read => _ = sum_read(key_calls, call)?,
                _ => return Err(key_calls.unsupported(call, "counter").into()),
            }
        }
        Ok(Adds { key_calls, open, sums: Sums::new(acknowledged, deltas) })
    }

    /// Judges the reads at these positions as final.
    pub(crate) fn judge(&self, finals: &[usize]) -> Result<KeyResult, UnknownReason> {
        let Adds { key_calls, open, sums } = self;
        let mut bad = Vec::new();
        for position in finals {
            let seen = sum_read(*key_calls, &key_calls.calls[*position])?;
            bad.extend((sums.contains(i128::from(seen)) == Membership::No).then_some(*position));
        }
        let figures = vec![
            ("final reads", finals.len() as u64),
            ("wrong", bad.len() as u64),
            ("adds of unknown outcome", open.len() as u64),
        ];
        let result = if let Some(read) = bad.first() {
            KeyResult::invalid(violation(*key_calls, *read, sums, bad.len() as u64)?, figures)
        } else if finals.is_empty() {
            KeyResult::unknown("no read was final", figures)
        } else if let Some(origins) = sums.origins() {
            self.replay(finals, origins)?;
            KeyResult::valid(figures)
        } else {
            let reads = plural(finals.len() as u64, "final read");
            let adds = plural(open.len() as u64, "add");
            let reason = format!("{adds} of unknown outcome make too many sums to judge {reads}");
            KeyResult::unknown(reason, figures)
        };
        let lines = vec![format!("acceptable: {}", sums.describe())];
        Ok(result.with(lines, sums.bytes()))
    }

    /// Replays each final read with the adds of unknown outcome that explain it. Of reads with
    /// equal results, the one that ended first has the fewest adds to choose from, and is enough.
    fn replay(&self, finals: &[usize], origins: &Origins) -> Result<(), UnknownReason> {
        let key_calls = self.key_calls;
        let sum = FinalSum::new(key_calls.calls, key_calls.values())?;
        let mut reads: Vec<_> = finals.iter().map(|read| &key_calls.calls[*read]).collect();
        reads.sort_by_key(|read| read.completed);
        let mut replayed = BTreeSet::new();
        for read in reads.into_iter().filter(|read| replayed.insert(read.result())) {
            if (key_calls.budget.stop)() {
                return Err(UnknownReason::Stopped);
            }
            let subset = origins.subset(i128::from(sum_read(key_calls, read)?));
            let applied: Vec<u32> = subset.into_iter().map(|at| self.open[at]).collect();
            sum.replay(read, &applied)?;
        }
        Ok(())
    }
}

/// First two reads of one node between which its count fell; `None` if an add can explain that.
fn first_fall(key_calls: KeyCalls<'_>) -> Result<Option<[usize; 2]>, UnknownReason> {
    let (mut latest, mut fall) = (BTreeMap::new(), None);
    for (position, call) in key_calls.calls.iter().enumerate() {
        if call.function == Function::Add && delta(key_calls, call)? < 0 {
            return Ok(None);
        }
        if call.function == Function::Read && is_ok(call) {
            let seen = sum_read(key_calls, call)?;
            if let Some((earlier, higher)) = latest.insert(call.node, (position, seen))
                && seen < higher
                && key_calls.calls[earlier].completed < call.invoked
            {
                fall = fall.or(Some([earlier, position]));
            }
        }
    }
    Ok(fall)
}

fn violation(
    key_calls: KeyCalls<'_>,
    read: usize,
    sums: &Sums,
    bad: u64,
) -> Result<KeyViolation, UnknownReason> {
    let seen = sum_read(key_calls, &key_calls.calls[read])?;
    let adds = key_calls.calls.iter().enumerate().rev();
    let adds = adds.filter(|(_, call)| call.function == Function::Add);
    let adds: Vec<usize> = adds.map(|(position, _)| position).collect();
    let are_many = adds.len() > ADDS_SHOWN_MAX;
    let fall = if are_many { first_fall(key_calls)? } else { None };
    let falling = fall.into_iter().flatten();
    // Of many adds, only their sum says anything, and that the last one came before the read.
    let most = 1 + if are_many { 1 + falling.clone().count() } else { ADDS_SHOWN_MAX };
    let proof = Proof::showing(most, key_calls, read, falling.chain(adds));
    let name = proof.name(read);
    let fall = fall.map(|it| it.map(|read| proof.name(read)));
    let fall =
        fall.map(|[high, low]| format!("no add is negative, yet {low} saw less than {high}"));
    let argument = [
        format!("{name} is a final read, and began after the last add"),
        format!(
            "all acknowledged adds and any of those of unknown outcome make {}",
            sums.describe()
        ),
        format!("{name} saw {seen}"),
    ];
    let argument = fall.into_iter().chain(argument).collect();
    Ok(KeyViolation {
        anomaly: WRONG_FINAL_COUNT,
        subject: String::new(),
        headline: format!(
            "gave {} that no sum of adds explains: {seen} instead of {}",
            plural(bad, "final value"),
            sums.describe()
        ),
        at: key_calls.calls[read].completed_at,
        witness: proof.witness(format!("{} is right", sums.describe()), argument),
    })
}
