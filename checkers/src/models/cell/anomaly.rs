//! Anomaly classes of conflicts on a cell.
//!
//! Each class has a condition under which no order is legal, whatever else happened on the key. The
//! condition is checked against *all* operations of the key, not only against the conflict. A
//! conflict that meets none of the conditions is `not linearizable`.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::anomalies::{
    DUPLICATE_APPEND, LOST_WRITE, NOT_LINEARIZABLE, STALE_READ, VALUE_FROM_NOWHERE,
};

use super::tokens::{Tokens, is_made_of};
use super::{Cell, CellInput, Datum};
use crate::linearizability::engine::{Answer, search};
use crate::linearizability::interval::{Interval, NEVER};
use crate::linearizability::operations::Typed;
use crate::{Budget, Model};

/// Maximum size of a conflict that is classified. Larger ones remain only if the budget for
/// shrinking ran out.
const CONFLICT_MAX: usize = 64;
/// Maximum number of states in a search for an order of the conflict.
const STATES_MAX: u64 = 20_000;

type Operation = Interval<Cell>;

/// Class of a conflict, with the operations that prove it as indices into the conflict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Anomaly {
    /// `reader` saw a value that no operation begun before its end can have written. `late` writes
    /// the value, but began after `reader` had ended.
    Nowhere { reader: usize, late: Option<usize> },
    /// Both operations found and replaced the same value, but the cell had this value during a
    /// single period.
    LostUpdate { first: usize, second: usize },
    /// `reader` shows the text of `append` more than once.
    DuplicateAppend { append: usize, reader: usize },
    /// `reader` saw a value that `newer` had replaced: every write of this value had ended before
    /// `newer` began, and `newer` ended before `reader` began. `source` is one of these writes, and
    /// their number; `None` if the conflict contains none, as for the initial value. `lost` is true
    /// if no operation saw the value of `newer`, at least two later operations saw older values,
    /// and one of these is the last operation that saw any value.
    Overwritten { reader: usize, newer: usize, source: Option<(usize, usize)>, lost: bool },
    /// `reader` lacks the text of `append`, which had ended before `reader` began, and no operation
    /// between them can have replaced the text. `lost` is true if at least two operations saw the
    /// cell after `append` had ended, no operation ever showed the text, and none can have replaced
    /// it.
    MissingAppend { reader: usize, append: usize, lost: bool },
    /// `reader` saw a text that begins with the text of `source`, which no other put writes, or a
    /// text from before the first put if `source` is `None`. `newer`, another put, began after
    /// `source` had ended, and ended before `reader` began.
    Superseded { reader: usize, newer: usize, source: Option<usize> },
    /// `earlier` saw a token that `reader` lacks, although `reader` began after `earlier` had
    /// ended. Both texts begin with the text of `source`, which no other put writes, or are from
    /// before the first put.
    Shrunk { reader: usize, earlier: usize, source: Option<usize>, token: String },
    /// Two values, each of which the cell had during a single period, contradict each other.
    /// `one.0` saw or wrote the first value, and ended before `one.1`, which saw or wrote the
    /// second, began. `other.0` saw or wrote the second value, and ended before `other.1`, which
    /// saw or wrote the first, began.
    BackInTime { one: (usize, usize), other: (usize, usize), values: (Datum, Datum) },
    /// `reader` saw a value that the cell had only before the one that `earlier` saw, although it
    /// began after `earlier` had ended. That value is the initial one, or a chain of cas leads from
    /// it to the other. No write of the later value need have ended.
    Reverted { reader: usize, earlier: usize },
    /// `reader` saw a value that the cell had during a single period, and that `newer` had replaced
    /// before `reader` began. `witness` saw the value too, and is `newer` or ended before it began.
    /// The write of the value need not have ended.
    Replaced { reader: usize, newer: usize, witness: usize },
    /// The conflict has no legal order, but has one if the operations that change nothing may take
    /// effect before they began. So each of them saw a state that the cell can have had.
    Late,
    /// No condition above holds.
    Other,
}

impl Anomaly {
    /// Name of the class in findings.
    pub(crate) const fn class(&self) -> &'static str {
        match self {
            Anomaly::Nowhere { .. } => VALUE_FROM_NOWHERE,
            Anomaly::LostUpdate { .. } => "lost update",
            Anomaly::DuplicateAppend { .. } => DUPLICATE_APPEND,
            Anomaly::Overwritten { lost: true, .. } | Anomaly::MissingAppend { lost: true, .. } => {
                LOST_WRITE
            }
            Anomaly::Overwritten { .. }
            | Anomaly::MissingAppend { .. }
            | Anomaly::Superseded { .. }
            | Anomaly::Shrunk { .. }
            | Anomaly::BackInTime { .. }
            | Anomaly::Reverted { .. }
            | Anomaly::Replaced { .. }
            | Anomaly::Late => STALE_READ,
            Anomaly::Other => NOT_LINEARIZABLE,
        }
    }

    /// Verb phrase of the headline, which follows the name of the key.
    pub(crate) const fn headline(&self) -> &'static str {
        match self {
            Anomaly::Nowhere { .. } => "returned a value that no operation wrote",
            Anomaly::LostUpdate { .. } => "lost an update",
            Anomaly::DuplicateAppend { .. } => "shows one append more than once",
            Anomaly::Overwritten { lost: true, .. } | Anomaly::MissingAppend { lost: true, .. } => {
                "lost an acknowledged write"
            }
            Anomaly::Overwritten { .. }
            | Anomaly::MissingAppend { .. }
            | Anomaly::Superseded { .. }
            | Anomaly::Shrunk { .. }
            | Anomaly::BackInTime { .. }
            | Anomaly::Reverted { .. }
            | Anomaly::Replaced { .. }
            | Anomaly::Late => "showed an older state",
            Anomaly::Other => "has no legal order",
        }
    }
}

/// Classifies a conflict, given all operations of its key that did not fail. Returns the first
/// class, in the order of [`Anomaly`]'s variants, whose condition is true, and [`Anomaly::Other`]
/// for a conflict of more than [`CONFLICT_MAX`] operations. O(conflict² + conflict · operations),
/// and for text O(conflict · length · operations), with two searches of [`STATES_MAX`] states.
pub(crate) fn classify(conflict: &[Operation], all: &[Operation]) -> Anomaly {
    if conflict.len() > CONFLICT_MAX {
        return Anomaly::Other;
    }
    let end = conflict.iter().map(|operation| operation.end).filter(|end| *end != NEVER).max();
    let past: Vec<Operation> =
        all.iter().filter(|operation| Some(operation.begin) < end).cloned().collect();
    let has_appends = has_appends(&past);
    let tokens = if has_appends { Tokens::of(&past) } else { None };
    let (past_writers, all_writers) = (writers(&past), writers(all));
    let end = end.unwrap_or(0);
    let key = ClassifiedKey {
        conflict,
        past: &past,
        end,
        all,
        has_appends,
        tokens,
        past_writers,
        all_writers,
    };
    key.nowhere()
        .or_else(|| key.lost_update())
        .or_else(|| key.duplicate_append())
        .or_else(|| key.overwritten())
        .or_else(|| key.missing_append())
        .or_else(|| key.superseded())
        .or_else(|| key.shrunk())
        .or_else(|| key.back_in_time())
        .or_else(|| key.reverted())
        .or_else(|| key.replaced())
        .or_else(|| is_only_late(conflict).then_some(Anomaly::Late))
        .unwrap_or(Anomaly::Other)
}

/// See [`Anomaly::Late`].
fn is_only_late(conflict: &[Operation]) -> bool {
    let (cell, budget) = (Cell::kv(), Budget { states: STATES_MAX, ..Budget::DEFAULT });
    let answer = |operations: &[Operation]| search(&Typed::new(&cell, operations), &budget).answer;
    let mut earlier = conflict.to_vec();
    for read in earlier.iter_mut().filter(|it| cell.is_pure(&it.input, it.output.as_ref())) {
        read.begin = 0;
    }
    earlier.sort_by_key(|it| it.begin);
    matches!(answer(&earlier), Answer::Legal(_))
        && matches!(answer(conflict), Answer::Impossible(_))
}

/// Finds completed operations that saw a value which no operation begun before their end can have
/// written, and returns the one that ended first. Always `None` on a key with appends. O(n log n).
pub(crate) fn first_from_nowhere(all: &[Operation]) -> Option<usize> {
    if has_appends(all) {
        return None;
    }
    let mut earliest = BTreeMap::new();
    for operation in all {
        if let Some(value) = operation.value_written() {
            let begin = earliest.entry(value).or_insert(operation.begin);
            *begin = operation.begin.min(*begin);
        }
    }
    let from_nowhere = |operation: &Operation| {
        operation.observes().is_some_and(|seen| {
            *seen != Datum::NIL && earliest.get(&seen).is_none_or(|begin| *begin > operation.end)
        })
    };
    (0..all.len()).filter(|index| from_nowhere(&all[*index])).min_by_key(|index| all[*index].end)
}

fn has_appends(all: &[Operation]) -> bool {
    all.iter().any(|operation| matches!(operation.input, CellInput::Append(_)))
}

/// Number of the operations that write one value, their first beginning and their last end.
#[derive(Clone, Copy, Default)]
struct Writers {
    count: usize,
    first_begin: u64,
    last_end: u64,
}

impl Writers {
    /// Whether one of the operations began before `moment`.
    const fn is_any_before(self, moment: u64) -> bool {
        self.count > 0 && self.first_begin < moment
    }
}

type ByValue<'a> = HashMap<&'a Datum, Writers, FixedState>;

/// Groups the writes by value. O(n).
fn writers(operations: &[Operation]) -> ByValue<'_> {
    let mut writers = HashMap::with_hasher(FixedState::with_seed(0x7772_6974));
    for operation in operations {
        let Some(value) = operation.value_written() else { continue };
        let known: &mut Writers = writers.entry(value).or_default();
        let first = if known.count == 0 { u64::MAX } else { known.first_begin };
        known.first_begin = operation.begin.min(first);
        known.last_end = operation.end.max(known.last_end);
        known.count += 1;
    }
    writers
}

/// Conflict to classify, with the facts that the conditions check.
struct ClassifiedKey<'a> {
    conflict: &'a [Operation],
    /// Operations that began before the conflict ended. Later ones cannot affect its results.
    past: &'a [Operation],
    /// Last end of a completed operation in the conflict.
    end: u64,
    all: &'a [Operation],
    has_appends: bool,
    /// Tokens of the key, if it has appends and its texts split into tokens in one way only.
    tokens: Option<Tokens<'a>>,
    /// Writes of each value among `past`.
    past_writers: ByValue<'a>,
    /// Writes of each value among `all`.
    all_writers: ByValue<'a>,
}

impl<'a> ClassifiedKey<'a> {
    /// Completed operations of the conflict that saw a value, with the value, in descending order
    /// of their ends.
    fn observers(&self) -> Vec<(usize, &'a Datum)> {
        let mut observers: Vec<(usize, &Datum)> = self
            .conflict
            .iter()
            .enumerate()
            .filter_map(|(index, operation)| Some((index, operation.observes()?)))
            .collect();
        observers.sort_by_key(|(index, _)| std::cmp::Reverse(self.conflict[*index].end));
        observers
    }

    /// Writes of this value among `past`. On a key without appends, only these can have produced
    /// it.
    fn writers(&self, value: &Datum) -> Writers {
        self.past_writers.get(value).copied().unwrap_or_default()
    }

    fn is_past(&self, operation: &Operation) -> bool {
        operation.begin < self.end
    }

    /// Whether the cell can have this value during a single period only.
    fn is_unique(&self, value: &'a Datum) -> bool {
        !self.has_appends && self.writers(value).count == usize::from(*value != Datum::NIL)
    }

    fn nowhere(&self) -> Option<Anomaly> {
        self.observers().into_iter().find_map(|(reader, seen)| {
            let end = self.conflict[reader].end;
            let explained = match seen {
                seen if *seen == Datum::NIL => true,
                Datum::Text(text) if self.has_appends => {
                    is_made_of(text, self.past.iter().filter(|o| o.begin < end))
                }
                seen => self.writers(seen).is_any_before(end),
            };
            let late = || {
                self.conflict
                    .iter()
                    .position(|writer| writer.value_written() == Some(seen) && writer.begin > end)
            };
            (!explained).then(|| Anomaly::Nowhere { reader, late: late() })
        })
    }

    fn lost_update(&self) -> Option<Anomaly> {
        let updates: Vec<(usize, &Datum)> = self
            .observers()
            .into_iter()
            .filter(|(index, _)| self.conflict[*index].value_written().is_some())
            .collect();
        updates.iter().find_map(|(second, seen)| {
            let (first, _) = updates.iter().find(|(one, other)| one != second && other == seen)?;
            let (first, second) = (*first.min(second), *first.max(second));
            self.is_unique(seen).then_some(Anomaly::LostUpdate { first, second })
        })
    }

    /// The text of a cell is one written text (or none) followed by appended texts, each append at
    /// most once. So a text that only one operation appends, and that cannot arise in any other
    /// way, occurs at most once.
    fn duplicate_append(&self) -> Option<Anomaly> {
        let tokens = self.tokens.as_ref()?;
        self.observers().into_iter().find_map(|(reader, seen)| {
            let Datum::Text(text) = seen else { return None };
            self.conflict.iter().enumerate().find_map(|(append, operation)| {
                let CellInput::Append(tail) = &operation.input else { return None };
                let twice = self.is_past(operation)
                    && tokens.is_written_once(tail)
                    && tokens.count(text, tail) > 1;
                twice.then_some(Anomaly::DuplicateAppend { append, reader })
            })
        })
    }

    fn overwritten(&self) -> Option<Anomaly> {
        if self.has_appends {
            return None;
        }
        self.observers().into_iter().find_map(|(reader, seen)| {
            let source_end = self.writers(seen).last_end;
            let newer = self.conflict.iter().position(|newer| {
                newer.value_written().is_some_and(|value| value != seen)
                    && source_end < newer.begin
                    && newer.precedes(&self.conflict[reader])
            })?;
            let mut sources = self.conflict.iter().enumerate();
            let source = sources.find(|(_, o)| o.value_written() == Some(seen));
            let source = source.map(|(source, _)| (source, self.writers(seen).count));
            let lost = self.is_lost(newer);
            Some(Anomaly::Overwritten { reader, newer, source, lost })
        })
    }

    /// Whether no operation saw the value of `newer`, at least two operations that began after
    /// `newer` had ended saw older values, and the last observer to begin is one of them.
    fn is_lost(&self, newer: usize) -> bool {
        let newer = &self.conflict[newer];
        let Some(value) = newer.value_written() else { return false };
        let older = |operation: &&Operation| {
            operation.observes().is_some_and(|seen| {
                let writers = self.all_writers.get(seen).copied().unwrap_or_default();
                writers.last_end < newer.begin && newer.precedes(operation)
            })
        };
        let observers = || self.all.iter().filter(|operation| operation.observes().is_some());
        observers().all(|operation| operation.observes() != Some(value))
            && observers().filter(older).count() > 1
            && observers().max_by_key(|operation| operation.begin).is_some_and(|last| older(&last))
    }

    fn missing_append(&self) -> Option<Anomaly> {
        let tokens = self.tokens.as_ref()?;
        let shows = |operation: &Operation, tail: &str| match operation.observes() {
            Some(Datum::Text(text)) => text.contains(tail),
            Some(Datum::Value(_)) | None => false,
        };
        self.observers().into_iter().find_map(|(reader, _)| {
            let at = &self.conflict[reader];
            let append = self.conflict.iter().position(|operation| {
                let CellInput::Append(tail) = &operation.input else { return false };
                let kept = self.past.iter().all(|other| {
                    other.value_written().is_none()
                        || other.precedes(operation)
                        || at.precedes(other)
                });
                operation.precedes(at) && tokens.is_written_once(tail) && !shows(at, tail) && kept
            })?;
            let CellInput::Append(tail) = &self.conflict[append].input else { return None };
            let after = || {
                let newer = &self.conflict[append];
                self.all.iter().filter(|o| o.observes().is_some() && newer.precedes(o))
            };
            let lost = after().count() > 1
                && self.all.iter().all(|operation| !shows(operation, tail))
                && self.all.iter().all(|other| {
                    other.value_written().is_none() || other.precedes(&self.conflict[append])
                });
            Some(Anomaly::MissingAppend { reader, append, lost })
        })
    }

    /// First token of the text that a reader saw, and the index of the only put that writes this
    /// token. If no put writes it, the text is from before the first put, and the token is returned
    /// empty. `None` if the reader saw neither text nor nil, or if the token has several possible
    /// writers.
    fn root<'t>(&self, seen: &'t Datum) -> Option<(&'t str, Option<usize>)> {
        let tokens = self.tokens.as_ref()?;
        let first = match seen {
            Datum::Text(text) => tokens.first(text)?,
            seen if *seen == Datum::NIL => "",
            Datum::Value(_) => return None,
        };
        let puts = |operation: &Operation| match operation.value_written() {
            Some(Datum::Text(text)) => **text == *first,
            Some(Datum::Value(_)) | None => false,
        };
        match self.conflict.iter().position(puts) {
            Some(source) if tokens.is_written_once(first) => Some((first, Some(source))),
            None if !self.past.iter().any(puts) => Some(("", None)),
            _ => None,
        }
    }

    /// Whether the key has appends, and every value written is text.
    fn is_textual(&self) -> bool {
        let textual = |value: &Datum| matches!(value, Datum::Text(_));
        self.has_appends && self.past.iter().filter_map(Operation::value_written).all(textual)
    }

    fn superseded(&self) -> Option<Anomaly> {
        if !self.is_textual() {
            return None;
        }
        self.observers().into_iter().find_map(|(reader, seen)| {
            let (_, source) = self.root(seen)?;
            let end = source.map_or(0, |source| self.conflict[source].end);
            let newer = self.conflict.iter().position(|newer| {
                newer.value_written().is_some()
                    && end < newer.begin
                    && newer.precedes(&self.conflict[reader])
            })?;
            Some(Anomaly::Superseded { reader, newer, source })
        })
    }

    /// Text only grows between two puts, and before the first put.
    fn shrunk(&self) -> Option<Anomaly> {
        let tokens = self.tokens.as_ref().filter(|_| self.is_textual())?;
        let observers = self.observers();
        observers.iter().find_map(|(reader, seen)| {
            let root = self.root(seen)?;
            observers.iter().find_map(|(earlier, more)| {
                let Datum::Text(text) = more else { return None };
                let before = self.conflict[*earlier].precedes(&self.conflict[*reader]);
                if !before || self.root(more)? != root {
                    return None;
                }
                let shows = |token: &str| match seen {
                    Datum::Text(text) => tokens.count(text, token) > 0,
                    Datum::Value(_) => false,
                };
                let token = tokens.pieces(text).find(|token| !shows(token))?.to_owned();
                let (reader, earlier) = (*reader, *earlier);
                Some(Anomaly::Shrunk { reader, earlier, source: root.1, token })
            })
        })
    }

    /// Finds two values u and v, each of which the cell had during a single period. All operations
    /// that saw or wrote a value take effect in its period or start it. So if such an operation of
    /// u ended before one of v began, the period of u comes first. The other direction is then a
    /// contradiction.
    fn back_in_time(&self) -> Option<Anomaly> {
        let seen = |value: &Datum| self.conflict.iter().any(|o| o.observes() == Some(value));
        // A crashed write took effect if an operation of the conflict saw its value. Values that
        // other writes produce too are excluded below by `is_unique`.
        let touched = |operation: &'a Operation| {
            let happened =
                |value: &&Datum| !operation.is_pending() || self.is_past(operation) && seen(value);
            let written = operation.value_written().filter(happened);
            written.into_iter().chain(operation.observes())
        };
        let mut edges: Vec<(&Datum, &Datum, (usize, usize))> = Vec::new();
        for (one, earlier) in self.conflict.iter().enumerate() {
            for (other, later) in self.conflict.iter().enumerate() {
                if !earlier.precedes(later) {
                    continue;
                }
                for u in touched(earlier) {
                    for v in touched(later).filter(|v| *v != u) {
                        edges.push((u, v, (one, other)));
                    }
                }
            }
        }
        edges.iter().find_map(|(u, v, one)| {
            let (.., other) = edges.iter().find(|(from, to, _)| from == v && to == u)?;
            let unique = self.is_unique(u) && self.is_unique(v);
            let values = ((*u).clone(), (*v).clone());
            unique.then_some(Anomaly::BackInTime { one: *one, other: *other, values })
        })
    }

    fn reverted(&self) -> Option<Anomaly> {
        let observers = self.observers();
        observers.iter().find_map(|&(reader, old)| {
            let (earlier, _) = observers.iter().find(|&&(earlier, new)| {
                self.conflict[earlier].precedes(&self.conflict[reader]) && self.is_older(old, new)
            })?;
            Some(Anomaly::Reverted { reader, earlier: *earlier })
        })
    }

    fn replaced(&self) -> Option<Anomaly> {
        let (observers, conflict) = (self.observers(), self.conflict);
        observers.iter().filter(|(_, old)| self.is_unique(old)).find_map(|&(reader, old)| {
            observers.iter().filter(|(_, seen)| *seen == old).find_map(|&(witness, _)| {
                let newer = (0..conflict.len()).find(|&newer| {
                    conflict[newer].value_written().is_some_and(|value| value != old)
                        && (newer == witness || conflict[witness].precedes(&conflict[newer]))
                        && conflict[newer].precedes(&conflict[reader])
                })?;
                Some(Anomaly::Replaced { reader, newer, witness })
            })
        })
    }

    /// Whether the cell has `old` only before `new`, whenever the writes take effect.
    fn is_older(&self, old: &'a Datum, new: &'a Datum) -> bool {
        let replaced = |value: &&'a Datum| {
            let cas = self.conflict.iter().find(|it| it.value_written() == Some(*value))?;
            let CellInput::Cas(expected, _) = &cas.input else { return None };
            (self.is_past(cas) && self.is_unique(value)).then_some(expected)
        };
        let mut chain = std::iter::successors(Some(new), replaced).take(CONFLICT_MAX);
        old != new && self.is_unique(old) && (*old == Datum::NIL || chain.any(|it| it == old))
    }
}
