//! Additions to one set or counter, whose copies converge.

use std::collections::BTreeSet;
use std::ops::Range;

use tribunal_history::{Function, Nanos, NodeId, Operation, Outcome, Plan, Random, Value};

use crate::{Generator, GeneratorOptions};

/// Number of amounts of unknown outcome whose sums are listed. Further ones only widen the bounds.
const EXACT_MAX: usize = 32;

/// Length of the end of the load in which one client adds alone, in mean times between two of its
/// operations.
const LAST_ADDITIONS: u64 = 5;

/// Generator of additions and reads. Elements count from 0; amounts are at most 4.
pub(super) struct Additions {
    randoms: Vec<Random>,
    /// Lowest amount; `None` for a set.
    lowest: Option<i64>,
    elements: i64,
    acknowledged: Vec<i64>,
    uncertain: Vec<i64>,
    /// Part of the load in which one client adds alone, so that the other nodes end with an old
    /// view. `None` unless the final reads are limited.
    ending: Option<Range<Nanos>>,
    began: Option<Nanos>,
    elapsed: Nanos,
}

impl Additions {
    pub(super) fn new(options: &GeneratorOptions, lowest: Option<i64>) -> Additions {
        Additions {
            randoms: (0..options.concurrency).map(|thread| options.random_of(thread)).collect(),
            lowest,
            elements: 0,
            acknowledged: Vec::new(),
            uncertain: Vec::new(),
            ending: None,
            began: None,
            elapsed: Nanos::ZERO,
        }
    }

    pub(super) fn limiting_reads(self, plan: &Plan) -> Additions {
        let length = Nanos::from_secs(LAST_ADDITIONS * u64::from(plan.concurrency));
        let length = Nanos((length.0 / plan.rate.max(1)).min(plan.time_limit.0 / 10));
        Additions { ending: Some(plan.time_limit - length..plan.time_limit), ..self }
    }

    /// Whether some of the additions of unknown outcome may add up to `wanted`.
    fn may_add(&self, wanted: i64) -> bool {
        let (exact, rest) = self.uncertain.split_at(self.uncertain.len().min(EXACT_MAX));
        let mut sums = BTreeSet::from([0]);
        for amount in exact {
            sums.extend(sums.clone().iter().map(|sum| sum + amount));
        }
        let bound = |sign: i64| rest.iter().filter(|it| it.signum() == sign).sum::<i64>();
        let bounds = bound(-1)..=bound(1);
        sums.iter().any(|sum| bounds.contains(&wanted.saturating_sub(*sum)))
    }
}

fn add(number: i64) -> Operation {
    Operation::new(Function::Add, 0, Value::Int(number))
}

impl Generator for Additions {
    fn advance(&mut self, now: Nanos) {
        self.elapsed = now.since(*self.began.get_or_insert(now));
    }

    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let random = self.randoms.get_mut(thread as usize)?;
        if self.ending.as_ref().is_some_and(|ending| ending.contains(&self.elapsed)) {
            return (thread == 0).then(|| add(random.between(1, 4) as i64));
        }
        // Ten of the possible draws are reads, and each amount is one.
        let additions = self.lowest.map_or(10, |lowest| 5 - lowest);
        let drawn = random.below(additions as u64 + 10) as i64;
        Some(match self.lowest {
            _ if drawn >= additions => self.probe(),
            Some(lowest) => add(lowest + drawn),
            None => {
                self.elements += 1;
                add(self.elements - 1)
            }
        })
    }

    fn completed(&mut self, _thread: u32, operation: &Operation, outcome: &Outcome) {
        match (&operation.value, outcome) {
            (Value::Int(added), Outcome::Ok(_)) => self.acknowledged.push(*added),
            (Value::Int(added), Outcome::Info(_)) => self.uncertain.push(*added),
            _ => {}
        }
    }

    fn final_reads(&self) -> Vec<Operation> {
        vec![self.probe()]
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::Read, 0, Value::Nil)
    }

    fn lacks_changes(&self, result: &Value) -> bool {
        match result {
            Value::List(elements) => {
                let number = |it: &Value| if let Value::Int(it) = it { Some(*it) } else { None };
                let elements: BTreeSet<i64> = elements.iter().filter_map(number).collect();
                self.acknowledged.iter().any(|element| !elements.contains(element))
            }
            Value::Int(sum) => !self.may_add(sum.saturating_sub(self.acknowledged.iter().sum())),
            _ => true,
        }
    }

    fn limits_final_reads(&self) -> bool {
        self.ending.is_some()
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{ErrorClass, Seed};

    use super::*;

    #[test]
    fn a_result_lacks_changes_unless_the_additions_explain_it() {
        let mut additions = Additions::new(&GeneratorOptions::new(Seed(1), 1), Some(-5));
        additions.completed(0, &add(3), &Outcome::Ok(Value::Nil));
        additions.completed(0, &add(1), &Outcome::Fail(ErrorClass::Rejected));
        for amount in [4, -2] {
            additions.completed(0, &add(amount), &Outcome::Info(ErrorClass::Timeout));
        }
        let sums = (-9..19).filter(|sum| !additions.lacks_changes(&Value::Int(*sum)));
        assert_eq!(sums.collect::<Vec<_>>(), [1, 3, 5, 7]);
        assert!(additions.lacks_changes(&Value::Int(i64::MIN)));
        let lacks = |it| additions.lacks_changes(&Value::List([Value::Int(it)].into()));
        assert!(lacks(4) && !lacks(3));
    }
}
