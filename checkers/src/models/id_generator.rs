//! Model of a generator of ids: all ids differ.

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use tribunal_history::anomalies::DUPLICATE_ID;
use tribunal_history::{Call, Function, ValueId, Values};

use super::Data;
use super::text::{Class, answer, bad_result, no_function, show, title};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::unique_ids;
use crate::linearizability::notation::Decoded;
use crate::structures::persistent::PersistentMap;
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, WhyNot};

/// A generator that never returns an id twice. The ids need not be in any order.
pub struct IdGenerator<V>(PhantomData<fn() -> V>);

/// Input of a generator, which always asks for an id. The output is the id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Generate;

impl<V> IdGenerator<V> {
    /// Returns the model of a generator.
    pub const fn new() -> IdGenerator<V> {
        IdGenerator(PhantomData)
    }
}

impl<V> Default for IdGenerator<V> {
    fn default() -> Self {
        IdGenerator::new()
    }
}

impl<V> Clone for IdGenerator<V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<V> Copy for IdGenerator<V> {}

impl<V> fmt::Debug for IdGenerator<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("IdGenerator")
    }
}

impl WhyNot {
    /// The id was returned before.
    const DUPLICATE_ID: WhyNot = WhyNot("was given an id that was given before");
}

impl<V: Data> Model for IdGenerator<V> {
    /// Ids returned so far.
    type State = PersistentMap<V, ()>;
    type Input = Generate;
    type Output = V;

    fn init(&self) -> PersistentMap<V, ()> {
        PersistentMap::new()
    }

    fn step(
        &self,
        state: &PersistentMap<V, ()>,
        _input: &Generate,
        output: Option<&V>,
    ) -> Result<PersistentMap<V, ()>, WhyNot> {
        match output {
            // The id is unknown. It may be one that no other operation returned.
            None => Ok(state.clone()),
            Some(id) if state.contains(id) => Err(WhyNot::DUPLICATE_ID),
            Some(id) => Ok(state.with(id.clone(), ())),
        }
    }

    fn advance(
        &self,
        state: &mut PersistentMap<V, ()>,
        _input: &Generate,
        output: Option<&V>,
    ) -> Result<(), WhyNot> {
        match output {
            Some(id) if state.insert(id.clone(), ()).is_some() => Err(WhyNot::DUPLICATE_ID),
            None | Some(_) => Ok(()),
        }
    }

    fn is_pure(&self, _input: &Generate, output: Option<&V>) -> bool {
        output.is_none()
    }

    fn is_finite(&self, _input: &Generate) -> bool {
        true
    }

    fn state_bytes(&self, state: &PersistentMap<V, ()>) -> usize {
        state.bytes()
    }

    fn algorithms(&self) -> Vec<Algorithm<Self>> {
        vec![Algorithm { name: "ids are unique", attempt: unique_ids::attempt }]
    }

    /// Every part of a legal order is legal, because fewer ids were returned before each operation.
    /// O(n log conflict).
    fn is_reduction(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> bool {
        let mut kept: BTreeMap<usize, &Interval<Self>> =
            conflict.iter().map(|operation| (operation.call, operation)).collect();
        let known = kept.len() == conflict.len();
        known
            && all.iter().all(|original| match kept.remove(&original.call) {
                Some(form) => form.is_weaker_form_of(original),
                None => true,
            })
            && kept.is_empty()
    }

    fn reductions(&self) -> Reductions<Self> {
        Reductions {
            units: |_, operations| operations.iter().map(|o| o.call as u64).collect::<Vec<_>>(),
            without: |_, operations, units| {
                let stays = |o: &&Interval<Self>| units.binary_search(&(o.call as u64)).is_err();
                operations.iter().filter(stays).cloned().collect::<Vec<_>>()
            },
            ..Reductions::default()
        }
    }
}

impl Notation for IdGenerator<ValueId> {
    fn noun(&self) -> &'static str {
        "generator of ids"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed> {
        if call.function != Function::Generate {
            return Err(no_function(call, values, "generator of ids"));
        }
        match answer(call) {
            Some(id) if id.is_nil() => Err(bad_result(call, values, "an id", id)),
            id => Ok((Generate, id)),
        }
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        match answer(call) {
            Some(id) => format!("{title} → {}", show(id, values)),
            None => title,
        }
    }

    fn describe_state(&self, state: &PersistentMap<ValueId, ()>, _values: &Values) -> String {
        format!("{} given", state.len())
    }

    fn classes(&self) -> &'static [&'static str] {
        &[DUPLICATE_ID]
    }

    fn classify(
        &self,
        conflict: &[Interval<Self>],
        _all: &[Interval<Self>],
    ) -> Box<dyn Kind<Self>> {
        Box::new(match conflict {
            [one, other] if one.output.is_some() && one.output == other.output => {
                Class { class: DUPLICATE_ID, headline: "gave one id twice" }
            }
            _ => Class::PLAIN,
        })
    }
}
