//! Table that stores each distinct value of a history once, under a small number.

mod absorbing;
mod slots;
mod store;

use std::fmt;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::FixedState;
use serde::{Deserialize, Serialize};

use crate::Value;
pub(crate) use absorbing::Renumbering;
use slots::Slots;
use store::{Borrowed, Store};

/// Number of a value in one history. Equal values have equal ids within one [`Values`].
///
/// Small non-negative integers are stored in the id itself and need no table entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ValueId(u32);

impl ValueId {
    /// Id of [`Value::Nil`] in every table.
    pub const NIL: ValueId = ValueId(u32::MAX);

    const INLINE: u32 = 1 << 31;
    /// Bit of the ids of plain steps.
    const STEP: u32 = 1 << 30;

    /// Returns the id of a small integer, which is the same in every table; `None` if the integer
    /// is too large.
    pub const fn small(number: u32) -> Option<ValueId> {
        if number < Self::INLINE - 1 { Some(ValueId(Self::INLINE | number)) } else { None }
    }

    /// Returns true for the id of nil.
    pub const fn is_nil(self) -> bool {
        self.0 == Self::NIL.0
    }

    /// Whether the id is a position in its table. Nil and small integers have the same id in all.
    pub(crate) const fn is_stored(self) -> bool {
        self.0 & Self::INLINE == 0
    }

    /// Whether the id is that of a [plain step](Values::add_step).
    const fn is_step(self) -> bool {
        self.0 >> 30 == 1
    }

    /// The integer, if this is the id of a [small](ValueId::small) one.
    #[inline(always)]
    pub const fn to_small(self) -> Option<u32> {
        if self.0 & Self::INLINE != 0 && !self.is_nil() {
            Some(self.0 & !Self::INLINE)
        } else {
            None
        }
    }
}

impl fmt::Debug for ValueId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.is_nil(), self.to_small()) {
            (true, _) => f.write_str("nil"),
            (_, Some(number)) => write!(f, "{number}"),
            _ => write!(f, "#{}", self.0),
        }
    }
}

/// Texts that begin most lists in a history of transactions.
const STEP_NAMES: [&str; 3] = ["r", "w", "append"];

/// The values of one history, by id. Entries are never removed. Lookup and interning are O(size of
/// value).
#[derive(Clone, Default)]
pub struct Values {
    stored: Store,
    /// For each stored value, the first list that has it as its newest member; nil if there is
    /// none. Nested lists are mostly found here, in memory that was just used.
    first_lists: Vec<ValueId>,
    /// Positions of all other values.
    slots: Slots,
    /// Ids of the [`STEP_NAMES`] that were looked up.
    step_names: [Option<ValueId>; STEP_NAMES.len()],
}

impl Values {
    /// Creates an empty table.
    pub fn new() -> Values {
        Values::default()
    }

    /// Returns the id of `value` and adds the value if it is new.
    ///
    /// # Panics
    /// If the table contains 2³⁰ values.
    pub fn intern(&mut self, value: &Value) -> ValueId {
        match value {
            Value::Nil => ValueId::NIL,
            Value::Int(number) => self.intern_int(*number),
            Value::Text(text) => self.intern_text(text),
            Value::List(items) => {
                let items: Vec<_> = items.iter().map(|item| self.intern(item)).collect();
                self.intern_list(&items)
            }
        }
    }

    /// Returns the id of this integer and adds it if it is new.
    ///
    /// # Panics
    /// If the table contains 2³⁰ values.
    #[inline]
    pub fn intern_int(&mut self, number: i64) -> ValueId {
        let small = u32::try_from(number).ok().and_then(ValueId::small);
        small.unwrap_or_else(|| self.intern_large(number))
    }

    #[inline(never)]
    fn intern_large(&mut self, number: i64) -> ValueId {
        self.insert(Borrowed::Int(number))
    }

    /// Returns the id of the list with these members and adds it if it is new.
    pub fn intern_list(&mut self, items: &[ValueId]) -> ValueId {
        match *items {
            // Steps get code of their own, without loops.
            [name, key, value] => self.insert(Borrowed::List(&[name, key, value])),
            _ => self.insert(Borrowed::List(items)),
        }
    }

    /// Returns the id of this text and adds it if it is new.
    pub fn intern_text(&mut self, text: &str) -> ValueId {
        self.insert(Borrowed::Text(text))
    }

    /// As [`Values::intern_text`], for `r`, `w` or `append`, which have the numbers 0, 1 and 2.
    #[inline]
    pub(crate) fn intern_step_name(&mut self, number: usize) -> ValueId {
        self.step_names[number].unwrap_or_else(|| {
            let id = self.intern_text(STEP_NAMES[number]);
            *self.step_names[number].insert(id)
        })
    }

    /// Adds a step of a transaction without looking for an equal one among all values, which takes
    /// most of the time of reading. So equal steps, and their transactions, may have different ids.
    /// Only histories for the checker of isolation levels have such *plain steps*.
    #[inline(always)]
    pub(crate) fn add_step(&mut self, step: [ValueId; 3]) -> ValueId {
        self.stored.push_step(step)
    }

    /// As [`Values::add_step`], for a step that no invocation has had.
    #[inline(always)]
    pub(crate) fn add_new_step(&mut self, step: [ValueId; 3]) -> ValueId {
        self.stored.push_new_step(step)
    }

    /// Returns the id of a transaction's list of steps, which is new if one of them is plain.
    #[inline]
    pub(crate) fn add_steps(&mut self, steps: &[ValueId]) -> ValueId {
        match steps.iter().any(|step| step.is_step()) {
            true => self.push(Borrowed::List(steps)),
            false => self.intern_list(steps),
        }
    }

    /// Removes all values, and keeps the memory.
    pub(crate) fn clear(&mut self) {
        self.stored.clear();
        self.first_lists.clear();
        self.slots.clear();
        self.step_names = Default::default();
    }

    /// Returns the id of `value` if the table contains it.
    pub fn find(&self, value: &Value) -> Option<ValueId> {
        let found = match value {
            Value::Nil => return Some(ValueId::NIL),
            Value::Int(number) => match u32::try_from(*number).ok().and_then(ValueId::small) {
                Some(id) => return Some(id),
                None => self.lookup(Borrowed::Int(*number)),
            },
            Value::Text(text) => self.lookup(Borrowed::Text(text)),
            Value::List(items) => {
                let items: Option<Vec<_>> = items.iter().map(|item| self.find(item)).collect();
                self.lookup(Borrowed::List(&items?))
            }
        };
        found.ok()
    }

    /// Returns the value with this id.
    ///
    /// # Panics
    /// If the id belongs to another table and does not exist in this one.
    pub fn get(&self, id: ValueId) -> Value {
        if id.is_nil() {
            return Value::Nil;
        }
        if let Some(number) = id.to_small() {
            return Value::Int(i64::from(number));
        }
        match self.stored.get(id.0) {
            Borrowed::Int(number) => Value::Int(number),
            Borrowed::Text(_) => self.stored.text(id.0).cloned().map_or(Value::Nil, Value::Text),
            Borrowed::List(items) => Value::List(items.iter().map(|it| self.get(*it)).collect()),
        }
    }

    /// Members of a list; `None` if the value is not a list.
    #[inline(always)]
    pub fn list(&self, id: ValueId) -> Option<&[ValueId]> {
        if id.is_stored() { self.stored.list(id.0) } else { None }
    }

    /// Members of a list as a shared pointer, which callers can keep without copying; `None` if the
    /// value is not a list.
    pub fn shared_list(&self, id: ValueId) -> Option<&Arc<[ValueId]>> {
        if id.is_stored() { self.stored.shared_list(id.0) } else { None }
    }

    /// Text with this id; `None` if the value is not text.
    #[inline]
    pub fn text(&self, id: ValueId) -> Option<&str> {
        self.shared_text(id).map(|text| &**text)
    }

    /// Text with this id as a shared pointer, which callers can keep without copying; `None` if the
    /// value is not text.
    #[inline]
    pub fn shared_text(&self, id: ValueId) -> Option<&Arc<str>> {
        if id.is_stored() { self.stored.text(id.0) } else { None }
    }

    /// Both members of a pair; `None` if the value is not a list of two.
    pub fn pair(&self, id: ValueId) -> Option<(ValueId, ValueId)> {
        match self.list(id)? {
            [first, second] => Some((*first, *second)),
            _ => None,
        }
    }

    /// Whether the value is a list that stands for other JSON; see [`Value::from_json`].
    pub fn is_marked(&self, id: ValueId) -> bool {
        self.list(id).and_then(|list| self.text(*list.first()?)).is_some_and(Value::is_mark)
    }

    /// Formats the value for a report.
    pub fn show(&self, id: ValueId) -> String {
        self.get(id).to_string()
    }

    /// Memory of the table in bytes.
    pub fn bytes(&self) -> usize {
        let first_lists = self.first_lists.capacity() * size_of::<ValueId>();
        self.stored.bytes() + first_lists + self.slots.bytes()
    }

    // Inlined, so that hashing and comparing are compiled for each kind of value.
    #[inline(always)]
    fn insert(&mut self, value: Borrowed<'_>) -> ValueId {
        let vacancy = match self.lookup(value) {
            Ok(id) => return id,
            Err(vacancy) => vacancy,
        };
        let id = self.push(value);
        match vacancy {
            Vacancy::FirstListOf(member) => self.first_lists[member] = id,
            Vacancy::Slot { hash } => self.slots.add(hash, id.0),
        }
        id
    }

    #[inline(always)]
    fn push(&mut self, value: Borrowed<'_>) -> ValueId {
        let id = ValueId(self.stored.len() as u32);
        assert!(id.0 < ValueId::STEP, "a history holds at most 2^30 distinct values");
        self.stored.push(value);
        self.first_lists.push(ValueId::NIL);
        id
    }

    /// Returns the id of the value, or the place for it.
    #[inline(always)]
    fn lookup(&self, value: Borrowed<'_>) -> Result<ValueId, Vacancy> {
        if let Some(member) = self.newest_member(value) {
            match self.first_lists[member] {
                ValueId::NIL => return Err(Vacancy::FirstListOf(member)),
                list if self.stored.is(list.0, value) => return Ok(list),
                _ => {}
            }
        }
        let hash = hash(value);
        for position in self.slots.positions(hash) {
            if self.stored.is(position, value) {
                return Ok(ValueId(position));
            }
        }
        Err(Vacancy::Slot { hash })
    }

    /// Position of the member that was stored last; `None` if the value has no stored member.
    #[inline(always)]
    fn newest_member(&self, value: Borrowed<'_>) -> Option<usize> {
        let Borrowed::List(members) = value else { return None };
        // Nil and small integers have the highest bit set.
        let newest = members.iter().map(|member| member.0.cast_signed()).max()?;
        usize::try_from(newest).ok().filter(|newest| *newest < self.stored.len())
    }
}

#[inline(always)]
fn hash(value: Borrowed<'_>) -> u32 {
    let state = FixedState::with_seed(0x7472_6962);
    let word = |high: ValueId, low: ValueId| u64::from(high.0) << 32 | u64::from(low.0);
    // The steps of transactions are most of all values.
    (match value {
        Borrowed::List(&[name, key, value]) => state.hash_one((word(key, value), name.0)),
        other => state.hash_one(other),
    }) as u32
}

/// Place for a value that is not in the table.
enum Vacancy {
    /// The entry of `first_lists` at this position.
    FirstListOf(usize),
    Slot {
        hash: u32,
    },
}

impl fmt::Debug for Values {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Values({} stored)", self.stored.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_values_have_equal_ids() {
        let mut values = Values::new();
        let samples = [
            Value::Nil,
            Value::Int(0),
            Value::Int(2_147_483_646),
            Value::Int(2_147_483_647),
            Value::Int(-1),
            Value::Int(i64::MIN),
            Value::text("x"),
            Value::pair(Value::Int(1), Value::Nil),
        ];
        let ids: Vec<_> = samples.iter().map(|value| values.intern(value)).collect();
        for number in 0..10_000 {
            values.intern(&Value::text(format!("filler {number}")));
        }
        for (sample, id) in samples.iter().zip(&ids) {
            assert_eq!(values.intern(sample), *id);
            assert_eq!(values.find(sample), Some(*id));
            assert_eq!(values.get(*id), *sample);
        }
        let distinct: std::collections::BTreeSet<_> = ids.iter().collect();
        assert_eq!(distinct.len(), samples.len());
        assert_eq!(values.find(&Value::text("never seen")), None);
    }

    #[test]
    fn lists_of_every_length_can_be_shared() {
        let mut values = Values::new();
        let members: Vec<ValueId> = (0..3_000).map(|number| values.intern_int(number)).collect();
        for length in 0..members.len() {
            let id = values.intern_list(&members[..length]);
            assert_eq!(values.list(id), Some(&members[..length]));
            let shared = values.shared_list(id).unwrap();
            assert_eq!(**shared, members[..length]);
            assert!(Arc::ptr_eq(shared, values.shared_list(id).unwrap()));
        }
        let text = values.intern_text("no list");
        assert_eq!(values.shared_list(text), None);
    }

    #[test]
    fn nested_lists_get_the_ids_of_a_plain_map() {
        let mut random = crate::Seed(1).random();
        let (mut values, mut expected) = (Values::new(), std::collections::BTreeMap::new());
        let mut ids = vec![ValueId::NIL, values.intern_int(1), values.intern_text("r")];
        for _ in 0..20_000 {
            // Members are among the first or the last ids, so that many lists repeat.
            let list: Vec<ValueId> = (0..random.below(4))
                .map(|_| match random.below(6) as usize {
                    at @ ..3 => ids[at],
                    back => ids[ids.len() + 2 - back],
                })
                .collect();
            let next = ValueId(expected.len() as u32 + 1);
            let id = values.intern_list(&list);
            assert_eq!(id, *expected.entry(list).or_insert(next));
            ids.extend((id == next).then_some(id));
        }
        assert!((5_000..15_000).contains(&expected.len()), "{}", expected.len());
        for (list, id) in expected {
            assert_eq!((values.intern_list(&list), values.list(id)), (id, Some(&list[..])));
        }
    }
}
