//! Table that stores each distinct value of a history once, under a small number.

use std::fmt;
use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::fast::FixedState;
use serde::{Deserialize, Serialize};

use crate::Value;
use crate::value_slots::ValueSlots;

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

    /// Returns the id of a small integer, which is the same in every table; `None` if the integer
    /// is too large.
    pub const fn small(number: u32) -> Option<ValueId> {
        if number < Self::INLINE - 1 { Some(ValueId(Self::INLINE | number)) } else { None }
    }

    /// Returns true for the id of nil.
    pub const fn is_nil(self) -> bool {
        self.0 == Self::NIL.0
    }

    const fn inline(self) -> Option<u32> {
        if self.0 & Self::INLINE != 0 && !self.is_nil() {
            Some(self.0 & !Self::INLINE)
        } else {
            None
        }
    }
}

impl fmt::Debug for ValueId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.is_nil(), self.inline()) {
            (true, _) => f.write_str("nil"),
            (_, Some(number)) => write!(f, "{number}"),
            _ => write!(f, "#{}", self.0),
        }
    }
}

#[derive(Clone, Debug)]
enum Stored {
    Int(i64),
    Text(Arc<str>),
    List(Arc<[ValueId]>),
}

/// Borrowed form of a stored value, so that a lookup does not allocate.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum BorrowedValue<'a> {
    Int(i64),
    Text(&'a str),
    List(&'a [ValueId]),
}

impl Stored {
    fn as_borrowed(&self) -> BorrowedValue<'_> {
        match self {
            Stored::Int(number) => BorrowedValue::Int(*number),
            Stored::Text(text) => BorrowedValue::Text(text),
            Stored::List(items) => BorrowedValue::List(items),
        }
    }
}

impl BorrowedValue<'_> {
    fn to_stored(self) -> Stored {
        match self {
            BorrowedValue::Int(number) => Stored::Int(number),
            BorrowedValue::Text(text) => Stored::Text(text.into()),
            BorrowedValue::List(items) => Stored::List(items.into()),
        }
    }
}

/// The values of one history, by id. Entries are never removed. Lookup and interning are O(size of
/// value).
#[derive(Clone, Default)]
pub struct Values {
    stored: Vec<Stored>,
    /// For each stored value, the first list that has it as its newest member; nil if there is
    /// none. Nested lists are mostly found here, in memory that was just used.
    first_lists: Vec<ValueId>,
    /// Positions of all other values.
    slots: ValueSlots,
}

impl Values {
    /// Creates an empty table.
    pub fn new() -> Values {
        Values::default()
    }

    /// Returns the id of `value` and adds the value if it is new.
    ///
    /// # Panics
    /// If the table contains 2³¹ values.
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
    /// If the table contains 2³¹ values.
    #[inline]
    pub fn intern_int(&mut self, number: i64) -> ValueId {
        let small = u32::try_from(number).ok().and_then(ValueId::small);
        small.unwrap_or_else(|| self.intern_large(number))
    }

    #[inline(never)]
    fn intern_large(&mut self, number: i64) -> ValueId {
        self.insert(BorrowedValue::Int(number))
    }

    /// Returns the id of the list with these members and adds it if it is new.
    pub fn intern_list(&mut self, items: &[ValueId]) -> ValueId {
        self.insert(BorrowedValue::List(items))
    }

    /// Returns the id of this text and adds it if it is new.
    pub fn intern_text(&mut self, text: &str) -> ValueId {
        self.insert(BorrowedValue::Text(text))
    }

    /// Returns the id of `value` if the table contains it.
    pub fn find(&self, value: &Value) -> Option<ValueId> {
        let found = match value {
            Value::Nil => return Some(ValueId::NIL),
            Value::Int(number) => match u32::try_from(*number).ok().and_then(ValueId::small) {
                Some(id) => return Some(id),
                None => self.lookup(BorrowedValue::Int(*number)),
            },
            Value::Text(text) => self.lookup(BorrowedValue::Text(text)),
            Value::List(items) => {
                let items: Option<Vec<_>> = items.iter().map(|item| self.find(item)).collect();
                self.lookup(BorrowedValue::List(&items?))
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
        if let Some(number) = id.inline() {
            return Value::Int(i64::from(number));
        }
        match &self.stored[id.0 as usize] {
            Stored::Int(number) => Value::Int(*number),
            Stored::Text(text) => Value::Text(text.clone()),
            Stored::List(items) => Value::List(items.iter().map(|item| self.get(*item)).collect()),
        }
    }

    /// Members of a list; `None` if the value is not a list.
    pub fn list(&self, id: ValueId) -> Option<&[ValueId]> {
        self.shared_list(id).map(|list| &**list)
    }

    /// Members of a list as a shared pointer, which callers can keep without copying; `None` if the
    /// value is not a list.
    pub fn shared_list(&self, id: ValueId) -> Option<&Arc<[ValueId]>> {
        if id.is_nil() || id.inline().is_some() {
            return None;
        }
        match &self.stored[id.0 as usize] {
            Stored::List(items) => Some(items),
            Stored::Int(_) | Stored::Text(_) => None,
        }
    }

    /// Text with this id; `None` if the value is not text.
    pub fn text(&self, id: ValueId) -> Option<&str> {
        self.shared_text(id).map(|text| &**text)
    }

    /// Text with this id as a shared pointer, which callers can keep without copying; `None` if the
    /// value is not text.
    pub fn shared_text(&self, id: ValueId) -> Option<&Arc<str>> {
        if id.is_nil() || id.inline().is_some() {
            return None;
        }
        match &self.stored[id.0 as usize] {
            Stored::Text(text) => Some(text),
            Stored::Int(_) | Stored::List(_) => None,
        }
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
        let heap: usize = self
            .stored
            .iter()
            .map(|value| match value {
                Stored::Int(_) => 0,
                Stored::Text(text) => text.len(),
                Stored::List(items) => size_of_val::<[ValueId]>(items),
            })
            .sum();
        let first_lists = self.first_lists.capacity() * size_of::<ValueId>();
        heap + self.stored.capacity() * size_of::<Stored>() + first_lists + self.slots.bytes()
    }

    // Inlined, so that hashing and comparing are compiled for each kind of value.
    #[inline(always)]
    fn insert(&mut self, value: BorrowedValue<'_>) -> ValueId {
        self.lookup(value).unwrap_or_else(|vacancy| {
            let id = ValueId(self.stored.len() as u32);
            assert!(id.0 < ValueId::INLINE, "a history holds at most 2^31 distinct values");
            match vacancy {
                Vacancy::FirstListOf(member) => self.first_lists[member] = id,
                Vacancy::Slot { hash } => self.slots.add(hash, id.0),
            }
            self.stored.push(value.to_stored());
            self.first_lists.push(ValueId::NIL);
            id
        })
    }

    /// Returns the id of the value, or the place for it.
    #[inline(always)]
    fn lookup(&self, value: BorrowedValue<'_>) -> Result<ValueId, Vacancy> {
        let is_wanted = |position: u32| self.stored[position as usize].as_borrowed() == value;
        if let Some(member) = self.newest_member(value) {
            match self.first_lists[member] {
                ValueId::NIL => return Err(Vacancy::FirstListOf(member)),
                list if is_wanted(list.0) => return Ok(list),
                _ => {}
            }
        }
        let hash = FixedState::with_seed(0x7472_6962).hash_one(value) as u32;
        self.slots.find(hash, is_wanted).map(ValueId).ok_or(Vacancy::Slot { hash })
    }

    /// Position of the member that was stored last; `None` if the value has no stored member.
    #[inline(always)]
    fn newest_member(&self, value: BorrowedValue<'_>) -> Option<usize> {
        let BorrowedValue::List(members) = value else { return None };
        // Nil and small integers have the highest bit set.
        let newest = members.iter().map(|member| member.0.cast_signed()).max()?;
        usize::try_from(newest).ok().filter(|newest| *newest < self.stored.len())
    }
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
