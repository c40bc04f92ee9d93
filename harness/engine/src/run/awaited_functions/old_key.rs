//! Change of an old key after the last heal.
//!
//! The load moves on to new keys, so it would miss that a system can no longer change what it
//! stored before a fault. When all other kinds work again, the clients therefore return to the
//! first key that the load has changed. They read it first, because a write would hide its loss.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, Operation};

use super::kind::{Kind, Outcomes, Part};
use crate::run::threads::is_change;
use crate::run::{Outstanding, Run};

/// The first key that the load has changed, and the operations that return to it.
#[derive(Default)]
pub(super) struct OldKey {
    /// That change, with the time of its invocation.
    first_change: Option<(Nanos, Operation)>,
    progress: Progress,
    /// Threads whose latest operation of the load returns to the key, with its invocation.
    visits: BTreeMap<u32, Nanos>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Progress {
    #[default]
    NotDue,
    Unread,
    Unchanged,
    Changed,
}

impl OldKey {
    fn is_visited_by(&self, it: &Outstanding) -> bool {
        self.visits.get(&it.thread) == Some(&it.invoked)
    }

    /// Whether this operation is a change that returns to the key.
    pub(super) fn is_changed_by(&self, it: &Outstanding) -> bool {
        self.is_visited_by(it) && is_change(&it.operation)
    }

    /// Notes an operation of this kind that ended `ok`.
    pub(super) fn note_success(&mut self, kind: Kind, done: &Outstanding) {
        if self.is_changed_by(done) {
            self.progress = Progress::Changed;
        } else if self.is_visited_by(done) && self.progress == Progress::Unread {
            self.progress = Progress::Unchanged;
        } else if kind.can_be_repeated() {
            self.first_change.get_or_insert_with(|| (done.invoked, done.operation.clone()));
        }
    }
}

impl Run {
    /// Adds the change of the old key to the awaited kinds, if other keys accept that change again.
    /// Returns whether it did so now.
    pub(super) fn add_old_key(&mut self, healed: Nanos) -> bool {
        let functions = &mut self.phases.functions;
        let Some((invoked, earlier)) = &functions.old_key.first_change else { return false };
        let whole = Kind::of(earlier, false);
        let is_due = functions.old_key.progress == Progress::NotDue
            && *invoked < healed
            && functions.kinds.get(&whole).is_some_and(|it| it.worked >= healed)
            && self.generator.read_again(earlier).is_some();
        if is_due {
            let mut outcomes = Outcomes::of_presumed_success();
            outcomes.last = functions.count;
            functions.kinds.insert(whole.with_part(Some(Part::OldKey)), outcomes);
            functions.old_key.progress = Progress::Unread;
        }
        is_due
    }

    /// Next operation of this thread on the old key. Every second one stays with the load, so that
    /// the run sees whether the other keys still work.
    pub(in crate::run) fn revisit(&mut self, now: Nanos, thread: u32) -> Option<Operation> {
        let old_key = &mut self.phases.functions.old_key;
        let is_due = matches!(old_key.progress, Progress::Unread | Progress::Unchanged);
        if old_key.visits.remove(&thread).is_some() || !is_due {
            return None;
        }
        let (_, earlier) = old_key.first_change.as_ref()?;
        let operation = match old_key.progress {
            Progress::Unread => self.generator.read_again(earlier),
            _ => self.generator.change_again(thread, earlier),
        };
        operation.inspect(|_| _ = old_key.visits.insert(thread, now))
    }
}
