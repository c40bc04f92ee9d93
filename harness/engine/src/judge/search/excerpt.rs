//! Parts of a record that a checker judges by themselves.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use tribunal_checkers::{Budget, Checker};
use tribunal_history::extent::without_repeated_appends;
use tribunal_history::{Amendment, Call, Finding, Function, History, Record, ValueId, Values};

/// Some operations of a record, with all its faults.
#[derive(Clone)]
pub(super) struct Excerpt {
    pub record: Record,
    /// Position of each event in the whole record.
    positions: Vec<u32>,
}

impl Excerpt {
    /// The operations of a record whose keys are wanted.
    pub(super) fn of(record: &Record, is_wanted: impl Fn(ValueId) -> bool) -> Excerpt {
        let is_dropped: Vec<bool> =
            record.history.events().iter().map(|it| !is_wanted(it.key)).collect();
        let (history, positions) = record.history.without(&is_dropped);
        let record = Record { history, faults: record.faults.clone(), ..Record::default() };
        Excerpt { record, positions }
    }

    /// Visits the operations of each key that has an answer. Halves the keys until one is left, so
    /// it takes O(events · log keys).
    pub(super) fn each_key<T>(
        &self,
        visit: &mut impl FnMut(&Excerpt) -> ControlFlow<T>,
    ) -> ControlFlow<T> {
        let answered = self.record.history.calls().into_iter().filter(|it| it.result().is_some());
        let keys: BTreeSet<ValueId> = answered.map(|call| call.key).collect();
        let Some(middle) = keys.iter().nth(keys.len() / 2) else {
            return ControlFlow::Continue(());
        };
        if keys.len() == 1 {
            return visit(self);
        }
        for is_lower in [true, false] {
            let is_wanted = |key| keys.contains(&key) && (key < *middle) == is_lower;
            let half = Excerpt::of(&self.record, is_wanted);
            self.part((half.record.history, half.positions)).each_key(visit)?;
        }
        ControlFlow::Continue(())
    }

    /// A copy in which some operations are dropped, or have an unknown outcome.
    pub(super) fn amended(&self, fate: impl Fn(&Call) -> Amendment) -> Excerpt {
        let history = &self.record.history;
        let fates: BTreeMap<u32, _> =
            history.calls().iter().map(|it| (it.invoked, fate(it))).collect();
        self.part(history.amended(|invoked| fates[&invoked]))
    }

    /// A copy whose reads show each append once at most.
    pub(super) fn without_repeated_appends(&self) -> Excerpt {
        let history = without_repeated_appends(&self.record.history);
        let record = Record { history, faults: self.record.faults.clone(), ..Record::default() };
        Excerpt { record, positions: self.positions.clone() }
    }

    /// The operations that may change the object, and this read.
    pub(super) fn changes_and(&self, read: Option<&Call>) -> Excerpt {
        let values = self.record.history.values();
        self.amended(|call| match only_reads(call, values) && Some(call) != read {
            true => Amendment::Drop,
            false => Amendment::Keep,
        })
    }

    /// Position of a call's invocation in the whole record.
    pub(super) fn position(&self, call: &Call) -> u32 {
        self.positions[call.invoked as usize]
    }

    /// The checker's worst finding, with the positions of the whole record.
    pub(super) fn check(&self, checker: &dyn Checker, budget: &Budget<'_>) -> Option<Finding> {
        let mut worst =
            checker.check(&self.record, budget).into_iter().max_by_key(|it| it.verdict)?;
        let shown = worst.witness.iter_mut().flat_map(|it| &mut it.operations);
        for index in
            shown.map(|it| &mut it.index).chain(worst.misfit.iter_mut().map(|it| &mut it.event))
        {
            *index = self.positions.get(*index as usize).copied().unwrap_or(*index);
        }
        Some(worst)
    }

    /// The calls of a finding's counterexample that ended `ok`.
    pub(super) fn calls_of(&self, finding: &Finding) -> Vec<Call> {
        let shown = finding.witness.iter().flat_map(|it| &it.operations);
        let shown: BTreeSet<u32> = shown.map(|it| it.index).collect();
        let mut calls = self.record.history.calls();
        calls.retain(|call| call.result().is_some() && shown.contains(&self.position(call)));
        calls
    }

    fn part(&self, (history, positions): (History, Vec<u32>)) -> Excerpt {
        Excerpt {
            record: Record { history, faults: self.record.faults.clone(), ..Record::default() },
            positions: positions.into_iter().map(|it| self.positions[it as usize]).collect(),
        }
    }
}

/// Whether a call certainly changed nothing. A cas that found another value is such a call.
pub(super) fn only_reads(call: &Call, values: &Values) -> bool {
    // The checkers take an empty text for nil.
    let first = |pair| {
        let (first, _) = values.pair(pair)?;
        Some(if values.text(first) == Some("") { ValueId::NIL } else { first })
    };
    match call.function {
        Function::Cas => {
            let found = call.result().and_then(first);
            found.zip(first(call.argument)).is_some_and(|(found, expected)| found != expected)
        }
        Function::Contains | Function::Peek | Function::Poll => true,
        function => function.is_read(),
    }
}
