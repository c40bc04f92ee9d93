//! Model of several registers that transactions read and write atomically.

mod reductions;

use std::collections::BTreeMap;
use std::fmt;
use std::marker::PhantomData;

use tribunal_history::{Call, Function, ValueId, Values};

use super::text::{answer, bad_argument, bad_result, no_function, show, title};
use super::{Data, text};
use crate::linearizability::normal::Applied;
use crate::linearizability::notation::Decoded;
use crate::micro_operation::{Micro, answer_all};
use crate::structures::persistent::PersistentMap;
use crate::{Interval, Malformed, Model, Notation, Reductions, WhyNot};

/// Registers by key, all nil at first. A transaction reads and writes some of them atomically. Its
/// steps take effect in their own order, so a read sees earlier writes of the same transaction.
///
/// Transactions that share keys, directly or through others, are judged together. For a whole
/// history of transactions, linearizability is usually called strict serializability.
pub struct MultiRegister<K, V>(PhantomData<fn() -> (K, V)>);

/// Step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MicroOperation<K, V> {
    /// Reads a register.
    Read(K),
    /// Writes a register; `None` is nil.
    Write(K, Option<V>),
}

/// Values that the reads of a transaction returned, in order; `None` is nil.
pub type Seen<V> = Vec<Option<V>>;

impl<K, V> MultiRegister<K, V> {
    /// Returns the model of the registers.
    pub const fn new() -> MultiRegister<K, V> {
        MultiRegister(PhantomData)
    }
}

impl<K, V> Default for MultiRegister<K, V> {
    fn default() -> Self {
        MultiRegister::new()
    }
}

impl<K, V> Clone for MultiRegister<K, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<K, V> Copy for MultiRegister<K, V> {}

impl<K, V> fmt::Debug for MultiRegister<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MultiRegister")
    }
}

impl<K, V> MicroOperation<K, V> {
    /// Key of the register.
    pub const fn key(&self) -> &K {
        match self {
            MicroOperation::Read(key) | MicroOperation::Write(key, _) => key,
        }
    }

    const fn is_write(&self) -> bool {
        matches!(self, MicroOperation::Write(..))
    }
}

impl<K: Data, V: Data> Model for MultiRegister<K, V> {
    /// Registers that are not nil.
    type State = PersistentMap<K, V>;
    type Input = Vec<MicroOperation<K, V>>;
    type Output = Seen<V>;

    fn init(&self) -> PersistentMap<K, V> {
        PersistentMap::new()
    }

    fn step(
        &self,
        state: &PersistentMap<K, V>,
        input: &Vec<MicroOperation<K, V>>,
        output: Option<&Seen<V>>,
    ) -> Result<PersistentMap<K, V>, WhyNot> {
        let mut state = state.clone();
        self.advance(&mut state, input, output)?;
        Ok(state)
    }

    fn advance(
        &self,
        state: &mut PersistentMap<K, V>,
        input: &Vec<MicroOperation<K, V>>,
        output: Option<&Seen<V>>,
    ) -> Result<(), WhyNot> {
        let mut seen = output.map(|seen| seen.iter());
        for micro in input {
            match micro {
                MicroOperation::Write(key, Some(value)) => {
                    state.insert(key.clone(), value.clone());
                }
                MicroOperation::Write(key, None) => state.remove(key),
                MicroOperation::Read(key) => {
                    if let Some(seen) = &mut seen
                        && seen.next().map(Option::as_ref) != Some(state.get(key))
                    {
                        return Err(WhyNot::OBSERVED);
                    }
                }
            }
        }
        match seen.is_some_and(|mut seen| seen.next().is_some()) {
            true => Err(WhyNot::WRONG_KIND),
            false => Ok(()),
        }
    }

    fn is_pure(&self, input: &Vec<MicroOperation<K, V>>, _output: Option<&Seen<V>>) -> bool {
        !input.iter().any(MicroOperation::is_write)
    }

    /// A history contains finitely many keys and values, so there are finitely many states.
    fn is_finite(&self, _input: &Vec<MicroOperation<K, V>>) -> bool {
        true
    }

    fn state_bytes(&self, state: &PersistentMap<K, V>) -> usize {
        state.bytes()
    }

    /// Transactions that share a key, directly or through others, form one part.
    fn parts(&self, operations: &[Interval<Self>]) -> Vec<Vec<usize>> {
        reductions::parts(operations)
    }

    fn normalise(&self, operations: &mut Vec<Interval<Self>>) -> Applied {
        reductions::normalise(self, operations)
    }

    fn reductions(&self) -> Reductions<Self> {
        reductions::reductions()
    }
}

impl Notation for MultiRegister<ValueId, ValueId> {
    fn noun(&self) -> &'static str {
        "multi-register"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Self>, Malformed> {
        if call.function != Function::Txn {
            return Err(no_function(call, values, "multi-register"));
        }
        let wanted = "a list of [\"r\" key nil] and [\"w\" key value]";
        let micros = Micro::of_registers(call.argument, values);
        let micros = micros.ok_or_else(|| bad_argument(call, values, wanted))?;
        let input: Vec<MicroOperation<ValueId, ValueId>> = micros
            .iter()
            .map(|micro| match micro.writes() {
                true => MicroOperation::Write(micro.key, not_nil(micro.value)),
                false => MicroOperation::Read(micro.key),
            })
            .collect();
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let wanted = "its steps, with the values that its reads returned";
        let bad = || bad_result(call, values, wanted, result);
        let answered = Micro::of_registers(result, values).filter(|it| answer_all(it, &micros));
        let reads = answered.ok_or_else(bad)?.into_iter().filter(|micro| !micro.writes());
        let seen: Vec<_> = reads.map(|micro| not_nil(micro.value)).collect();
        Ok((input, Some(seen)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        let shown = answer(call).unwrap_or(call.argument);
        let Some(micros) = Micro::of_registers(shown, values) else {
            return format!("{title} {}", show(shown, values));
        };
        let known = answer(call).is_some();
        let steps: Vec<String> = micros
            .iter()
            .map(|micro| {
                let (key, value) = (show(micro.key, values), show(micro.value, values));
                match (micro.writes(), known) {
                    (true, _) => format!("{key} ← {value}"),
                    (false, true) => format!("{key} → {value}"),
                    (false, false) => key,
                }
            })
            .collect();
        text::shorten(&format!("{title} {}", steps.join(", ")))
    }

    fn describe_state(&self, state: &PersistentMap<ValueId, ValueId>, values: &Values) -> String {
        let entries: BTreeMap<&ValueId, &ValueId> = state.entries().into_iter().collect();
        let shown: Vec<String> = entries
            .into_iter()
            .map(|(key, value)| format!("{}: {}", show(*key, values), show(*value, values)))
            .collect();
        text::shorten(&format!("{{{}}}", shown.join(", ")))
    }
}

fn not_nil(value: ValueId) -> Option<ValueId> {
    (!value.is_nil()).then_some(value)
}
