//! Storage of the values of a table, by position. Only texts and long lists have allocations of
//! their own, because a long history has tens of millions of short lists.

use std::sync::{Arc, OnceLock};

use super::ValueId;

/// Longest list whose members are in its entry.
const SHORT_MAX: usize = 3;
/// Longest list whose members are in the common array.
const MEDIUM_MAX: usize = 64;
/// Number of positions whose shared copies are allocated together.
const PAGE_LENGTH: usize = 1 << 10;

/// Number of bits of the hashes of recent steps. Their table stays in the processor's cache.
const RECENT_BITS: u32 = 13;

/// Borrowed form of a stored value, so that a lookup does not allocate.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Borrowed<'a> {
    Int(i64),
    Text(&'a str),
    List(&'a [ValueId]),
}

/// Entry of a value, in 16 bytes.
#[derive(Clone, Copy)]
enum Entry {
    Int(i64),
    Text(u32),
    Short { length: u8, members: [ValueId; SHORT_MAX] },
    Medium { length: u8, start: usize },
    Long(u32),
}

type Page = Box<[OnceLock<Arc<[ValueId]>>]>;

/// Values in the order in which they were added.
#[derive(Clone, Default)]
pub(super) struct Store {
    entries: Vec<Entry>,
    texts: Vec<Arc<str>>,
    /// Members of all medium lists.
    members: Vec<ValueId>,
    long_lists: Vec<Arc<[ValueId]>>,
    /// Copies of the short and medium lists that a caller wanted to share.
    shared: Vec<OnceLock<Page>>,
    /// Plain steps. Their positions have the bit [`ValueId::STEP`].
    steps: Vec<[ValueId; 3]>,
    /// For each hash, the position of a plain step that may have it.
    recent_steps: Vec<u32>,
    /// As `shared`, for the plain steps.
    shared_steps: Vec<OnceLock<Page>>,
}

impl Store {
    #[inline]
    pub(super) const fn len(&self) -> usize {
        self.entries.len()
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.texts.clear();
        self.members.clear();
        self.long_lists.clear();
        self.shared.clear();
        self.steps.clear();
        self.shared_steps.clear();
    }

    /// Adds a plain step, unless an equal one was added recently. A completion repeats the writes
    /// of its invocation.
    #[inline(always)]
    pub(super) fn push_step(&mut self, step: [ValueId; 3]) -> ValueId {
        let position = self.steps.len();
        self.steps.push(step);
        if position.is_multiple_of(PAGE_LENGTH) || self.recent_steps.is_empty() {
            self.recent_steps.resize(1 << RECENT_BITS, 0);
            self.fit_to_steps();
        }
        let mixed = (step[1].0 ^ step[2].0.rotate_left(16)).wrapping_mul(0x9e37_79b9);
        let recent = &mut self.recent_steps[(mixed >> (32 - RECENT_BITS)) as usize];
        // Half of all steps repeat, so a branch would often be mispredicted.
        let is_repeated =
            (*recent < position as u32) & (self.steps[position.min(*recent as usize)] == step);
        *recent = std::hint::select_unpredictable(is_repeated, *recent, position as u32);
        self.steps.truncate(position + usize::from(!is_repeated));
        ValueId(ValueId::STEP | *recent)
    }

    /// Adds a plain step.
    #[inline(always)]
    pub(super) fn push_new_step(&mut self, step: [ValueId; 3]) -> ValueId {
        let position = self.steps.len();
        self.steps.push(step);
        if position.is_multiple_of(PAGE_LENGTH) {
            self.fit_to_steps();
        }
        ValueId(ValueId::STEP | position as u32)
    }

    /// Adds the plain steps of another table, with other ids of their names.
    pub(super) fn extend_steps(&mut self, other: &Store, name: impl Fn(ValueId) -> ValueId) {
        self.steps.extend(other.steps.iter().map(|&[it, key, value]| [name(it), key, value]));
        self.fit_to_steps();
    }

    /// Number of plain steps.
    pub(super) const fn steps(&self) -> u32 {
        self.steps.len() as u32
    }

    #[cold]
    fn fit_to_steps(&mut self) {
        assert!(self.steps.len() <= ValueId::STEP as usize, "a history holds at most 2^30 steps");
        self.shared_steps.resize_with(self.steps.len().div_ceil(PAGE_LENGTH), OnceLock::new);
    }

    #[inline(always)]
    fn step(&self, position: u32) -> Option<&[ValueId; 3]> {
        self.steps.get(position.wrapping_sub(ValueId::STEP) as usize)
    }

    #[inline(always)]
    pub(super) fn push(&mut self, value: Borrowed<'_>) {
        if self.entries.len().is_multiple_of(PAGE_LENGTH) {
            self.shared.push(OnceLock::new());
        }
        let entry = match value {
            Borrowed::List(&[one, two, three]) => {
                Entry::Short { length: 3, members: [one, two, three] }
            }
            other => self.entry_of(other),
        };
        self.entries.push(entry);
    }

    fn entry_of(&mut self, value: Borrowed<'_>) -> Entry {
        match value {
            Borrowed::Int(number) => Entry::Int(number),
            Borrowed::Text(text) => {
                self.texts.push(text.into());
                Entry::Text(self.texts.len() as u32 - 1)
            }
            Borrowed::List(list) if list.len() <= SHORT_MAX => {
                let member = |at: usize| list.get(at).copied().unwrap_or(ValueId::NIL);
                Entry::Short { length: list.len() as u8, members: std::array::from_fn(member) }
            }
            Borrowed::List(list) if list.len() <= MEDIUM_MAX => {
                let start = self.members.len();
                self.members.extend_from_slice(list);
                Entry::Medium { length: list.len() as u8, start }
            }
            Borrowed::List(list) => {
                self.long_lists.push(list.into());
                Entry::Long(self.long_lists.len() as u32 - 1)
            }
        }
    }

    #[inline(always)]
    pub(super) fn get(&self, position: u32) -> Borrowed<'_> {
        if let Some(step) = self.step(position) {
            return Borrowed::List(step);
        }
        match &self.entries[position as usize] {
            Entry::Short { length, members } => Borrowed::List(&members[..usize::from(*length)]),
            Entry::Medium { length, start } => {
                Borrowed::List(&self.members[*start..][..usize::from(*length)])
            }
            Entry::Long(number) => Borrowed::List(&self.long_lists[*number as usize]),
            Entry::Text(number) => Borrowed::Text(&self.texts[*number as usize]),
            Entry::Int(number) => Borrowed::Int(*number),
        }
    }

    /// Whether this is the value at the position.
    #[inline(always)]
    pub(super) fn is(&self, position: u32, value: Borrowed<'_>) -> bool {
        match (&self.entries[position as usize], value) {
            (Entry::Short { length: 3, members }, Borrowed::List(&[one, two, three])) => {
                *members == [one, two, three]
            }
            _ => self.get(position) == value,
        }
    }

    #[inline(always)]
    pub(super) fn list(&self, position: u32) -> Option<&[ValueId]> {
        if let Some(step) = self.step(position) {
            return Some(step);
        }
        match &self.entries[position as usize] {
            Entry::Short { length, members } => members.get(..usize::from(*length)),
            Entry::Medium { length, start } => {
                self.members.get(*start..start + usize::from(*length))
            }
            Entry::Long(number) => Some(&self.long_lists[*number as usize]),
            Entry::Int(_) | Entry::Text(_) => None,
        }
    }

    #[inline]
    pub(super) fn text(&self, position: u32) -> Option<&Arc<str>> {
        if self.step(position).is_some() {
            return None;
        }
        let Entry::Text(number) = self.entries[position as usize] else { return None };
        Some(&self.texts[number as usize])
    }

    pub(super) fn shared_list(&self, position: u32) -> Option<&Arc<[ValueId]>> {
        if let Some(Entry::Long(number)) = self.entries.get(position as usize) {
            return Some(&self.long_lists[*number as usize]);
        }
        let pages = if self.step(position).is_some() { &self.shared_steps } else { &self.shared };
        let at = (position & !ValueId::STEP) as usize;
        let list = self.list(position)?;
        let empty_page = || vec![OnceLock::new(); PAGE_LENGTH].into();
        let page = pages[at / PAGE_LENGTH].get_or_init(empty_page);
        Some(page[at % PAGE_LENGTH].get_or_init(|| list.into()))
    }

    /// Memory in bytes, without shared copies.
    pub(super) fn bytes(&self) -> usize {
        let texts = self.texts.iter().map(|text| size_of_val(text) + text.len());
        let lists = self.long_lists.iter().map(|it| size_of_val(it) + size_of_val::<[_]>(it));
        texts.chain(lists).sum::<usize>()
            + self.entries.capacity() * size_of::<Entry>()
            + self.steps.capacity() * size_of::<[ValueId; 3]>()
            + self.members.capacity() * size_of::<ValueId>()
    }
}
