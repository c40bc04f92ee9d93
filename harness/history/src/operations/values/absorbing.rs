//! Adds the values of one table to another, so that threads can read parts of a file apart.

use super::store::Borrowed;
use super::{ValueId, Values, hash};

/// Number of values whose slots are fetched from memory together.
const BATCH_LENGTH: usize = 128;

/// For each value of one table, its id in another.
#[derive(Default)]
pub(crate) struct Renumbering {
    ids: Vec<ValueId>,
    /// Number of the plain steps that the other table had before.
    steps_before: u32,
}

impl Renumbering {
    /// New id of a value.
    #[inline(always)]
    pub(crate) fn of(&self, id: ValueId) -> ValueId {
        // Nil, small integers and plain steps lie beyond every table.
        let unlisted = ValueId(id.0 + if id.is_step() { self.steps_before } else { 0 });
        self.ids.get(id.0 as usize).copied().unwrap_or(unlisted)
    }
}

impl Values {
    /// Interns a value of another table.
    #[inline]
    pub(crate) fn copy_from(&mut self, other: &Values, id: ValueId) -> ValueId {
        if id.is_stored() { self.intern(&other.get(id)) } else { id }
    }

    /// Interns all values of `other`, in their order. So they get the ids that they would have
    /// got if they had been interned here at once. O(size of `other`).
    pub(crate) fn absorb(&mut self, other: &Values, ids: &mut Renumbering) {
        ids.ids.clear();
        ids.steps_before = self.stored.steps();
        let (count, mut members, mut hashes) = (other.stored.len() as u32, Vec::new(), Vec::new());
        for first in (0..count).step_by(BATCH_LENGTH) {
            let batch = first..count.min(first + BATCH_LENGTH as u32);
            // In a large table each lookup waits for memory, unless many wait at the same time.
            hashes.clear();
            for list in batch.clone().filter_map(|position| other.stored.list(position)) {
                match *list {
                    [name, key, value] if name.0 < first => {
                        hashes.push(hash(Borrowed::List(&[name, key, value].map(|it| ids.of(it)))));
                    }
                    [one, two] if !one.is_step() => {
                        hashes.push(hash(Borrowed::List(&[ids.of(one), ids.of(two)])))
                    }
                    _ => {}
                }
            }
            self.slots.fetch(&hashes);
            for position in batch {
                let id = match other.stored.get(position) {
                    Borrowed::List(&[one, two, three]) => {
                        self.add_steps(&[ids.of(one), ids.of(two), ids.of(three)])
                    }
                    Borrowed::List(list) => {
                        members.clear();
                        members.extend(list.iter().map(|member| ids.of(*member)));
                        self.add_steps(&members)
                    }
                    Borrowed::Text(text) => self.intern_text(text),
                    Borrowed::Int(number) => self.intern_int(number),
                };
                ids.ids.push(id);
            }
        }
        self.stored.extend_steps(&other.stored, |name| ids.of(name));
    }
}
