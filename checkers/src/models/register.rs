//! Registers and maps of Rust values, for histories that are created in code.

mod lowering;

use std::fmt;
use std::marker::PhantomData;

use super::Data;
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::normal::Applied;
use crate::structures::persistent::PersistentMap;
use crate::{Interval, Model, WhyNot};

/// A map of registers, each nil at first: the counterpart of [`Cell`](crate::Cell) for Rust values.
/// With the single key `()` it is a register; see [`Register`].
///
/// Keys are judged one by one, with the algorithms for cells.
pub struct Kv<K, V>(PhantomData<fn() -> (K, V)>);

/// One register of Rust values.
pub type Register<V> = Kv<(), V>;

/// Input of a register operation; `None` is nil.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterOp<V> {
    /// Reads the value.
    Read,
    /// Writes this value.
    Write(Option<V>),
    /// Writes the second value if the register contains the first.
    Cas(Option<V>, Option<V>),
}

/// Input of a map operation.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct KvOp<K, V> {
    /// Key of the register.
    pub key: K,
    /// Operation on this register.
    pub op: RegisterOp<V>,
}

/// Output of a register operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RegisterRet<V> {
    /// Result of a write.
    Done,
    /// Value that the operation found. A cas took effect if this is the value that it expected.
    Saw(Option<V>),
}

impl<K, V> Kv<K, V> {
    /// Returns the model of a map without entries.
    pub const fn new() -> Kv<K, V> {
        Kv(PhantomData)
    }
}

impl<V> RegisterOp<V> {
    /// Returns a write of `value`.
    pub const fn write(value: V) -> RegisterOp<V> {
        RegisterOp::Write(Some(value))
    }

    /// Returns a cas that writes `new` if the register contains `expected`.
    pub const fn cas(expected: V, new: V) -> RegisterOp<V> {
        RegisterOp::Cas(Some(expected), Some(new))
    }

    /// Returns the same operation for a key of a map.
    pub const fn on<K>(self, key: K) -> KvOp<K, V> {
        KvOp { key, op: self }
    }
}

impl<V> From<RegisterOp<V>> for KvOp<(), V> {
    fn from(op: RegisterOp<V>) -> KvOp<(), V> {
        op.on(())
    }
}

impl<V> RegisterRet<V> {
    /// Returns the output of an operation that found `value`.
    pub const fn saw(value: V) -> RegisterRet<V> {
        RegisterRet::Saw(Some(value))
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for KvOp<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = format!("{:?}", self.key);
        // The only key of a register is `()`, which is not printed.
        if key == "()" { self.op.fmt(f) } else { write!(f, "{key}: {:?}", self.op) }
    }
}

impl<K, V> Default for Kv<K, V> {
    fn default() -> Self {
        Kv::new()
    }
}

impl<K, V> Clone for Kv<K, V> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<K, V> Copy for Kv<K, V> {}

impl<K, V> fmt::Debug for Kv<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Kv")
    }
}

impl<K: Data, V: Data> Model for Kv<K, V> {
    /// Entries that are not nil.
    type State = PersistentMap<K, V>;
    type Input = KvOp<K, V>;
    type Output = RegisterRet<V>;

    fn init(&self) -> PersistentMap<K, V> {
        PersistentMap::new()
    }

    fn step(
        &self,
        state: &PersistentMap<K, V>,
        input: &KvOp<K, V>,
        output: Option<&RegisterRet<V>>,
    ) -> Result<PersistentMap<K, V>, WhyNot> {
        let mut state = state.clone();
        self.advance(&mut state, input, output)?;
        Ok(state)
    }

    fn advance(
        &self,
        state: &mut PersistentMap<K, V>,
        KvOp { key, op }: &KvOp<K, V>,
        output: Option<&RegisterRet<V>>,
    ) -> Result<(), WhyNot> {
        let held = state.get(key);
        match (op, output) {
            (_, None) | (RegisterOp::Write(_), Some(RegisterRet::Done)) => {}
            (RegisterOp::Write(_), Some(RegisterRet::Saw(_))) | (_, Some(RegisterRet::Done)) => {
                return Err(WhyNot::WRONG_KIND);
            }
            (_, Some(RegisterRet::Saw(seen))) if seen.as_ref() != held => {
                return Err(WhyNot::OBSERVED);
            }
            (_, Some(RegisterRet::Saw(_))) => {}
        }
        let new = match op {
            RegisterOp::Write(new) => new,
            RegisterOp::Cas(expected, new) if expected.as_ref() == held => new,
            RegisterOp::Read | RegisterOp::Cas(..) => return Ok(()),
        };
        match new {
            Some(new) => drop(state.insert(key.clone(), new.clone())),
            None => state.remove(key),
        }
        Ok(())
    }

    fn is_pure(&self, input: &KvOp<K, V>, output: Option<&RegisterRet<V>>) -> bool {
        match (&input.op, output) {
            (RegisterOp::Read, _) => true,
            (RegisterOp::Write(_), _) => false,
            (RegisterOp::Cas(expected, new), Some(RegisterRet::Saw(seen))) => {
                seen != expected || expected == new
            }
            (RegisterOp::Cas(expected, new), _) => expected == new,
        }
    }

    /// A history contains finitely many keys and values, so there are finitely many states.
    fn is_finite(&self, _input: &KvOp<K, V>) -> bool {
        true
    }

    fn state_bytes(&self, state: &PersistentMap<K, V>) -> usize {
        state.bytes()
    }

    /// Each key is a part.
    fn parts(&self, operations: &[Interval<Self>]) -> Vec<Vec<usize>> {
        lowering::parts(operations)
    }

    fn normalise(&self, operations: &mut Vec<Interval<Self>>) -> Applied {
        lowering::normalise(self, operations)
    }

    fn algorithms(&self) -> Vec<Algorithm<Self>> {
        vec![Algorithm { name: "algorithms of a cell", attempt: lowering::attempt }]
    }

    fn is_reduction(&self, conflict: &[Interval<Self>], all: &[Interval<Self>]) -> bool {
        lowering::is_reduction(self, conflict, all)
    }
}
