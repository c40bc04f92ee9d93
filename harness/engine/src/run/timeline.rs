//! Observations of a run in order of time, from which a hunt learns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tribunal_history::{Action, Digest, LogPosition, Nanos, NodeId, Observation};

/// Largest number of kinds in a timeline. Observations of further kinds are left out.
const KINDS_MAX: usize = 2_000;
/// Largest number of kinds of lines or files that begin with the same words. Further ones are
/// reduced to these words, because they probably differ in random names.
const VARIANTS_MAX: usize = 24;
/// Largest number of these words.
const STEM_WORDS: usize = 6;
/// Largest number of moments in a timeline.
const MOMENTS_MAX: usize = 500_000;
/// Largest number of moments of one kind, so that frequent ones leave room for the others.
const OF_KIND_MAX: u32 = 50_000;

type CrashStates = OnceLock<Vec<BTreeSet<String>>>;

/// Observations of a run.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Timeline {
    /// Kinds of observations, in order of their first moments.
    pub kinds: Vec<MomentKind>,
    /// The observations.
    pub moments: Vec<Moment>,
    /// For each node, the kinds of state that power cuts left on its disk. The live driver adds
    /// them after the run.
    #[doc(hidden)]
    #[serde(serialize_with = "write_states", deserialize_with = "read_states")]
    pub crash_states: CrashStates,
    positions: BTreeMap<u64, usize>,
}

/// Observations with the same action and shape.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MomentKind {
    /// The action.
    pub action: Action,
    /// Shape of the text.
    pub shape: String,
    /// Digest of both.
    pub digest: Digest,
    /// Number of its moments.
    pub count: u32,
}

/// An [`Observation`] with its time.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Moment {
    /// Time since the run began.
    pub time: Nanos,
    /// Position in [`Timeline::kinds`].
    pub kind: usize,
    /// See [`Observation::node`].
    pub node: NodeId,
    /// See [`Observation::peer`].
    pub peer: Option<NodeId>,
    /// See [`Observation::term`].
    pub term: Option<u64>,
    /// See [`Observation::log`].
    pub log: Option<LogPosition>,
}

impl Timeline {
    /// Beginning of a new shape, if too many kinds have it.
    fn crowded_stem<'a>(&self, action: Action, shape: &'a str) -> Option<&'a str> {
        if matches!(action, Action::Sends | Action::Receives | Action::Reaches) {
            return None;
        }
        let stem = stem_of(shape)?;
        let is_variant = |it: &&MomentKind| it.action == action && stem_of(&it.shape) == Some(stem);
        (self.kinds.iter().filter(is_variant).count() >= VARIANTS_MAX).then_some(stem)
    }

    /// Appends an observation whose text has this shape.
    pub fn add(&mut self, time: Nanos, seen: &Observation<'_>, shape: &str) {
        let Observation { node, action, peer, term, log, .. } = *seen;
        let digest = Digest::of(shape.as_bytes()).with(action as u64);
        let kind = match self.positions.get(&digest.0) {
            Some(kind) => *kind,
            None if self.kinds.len() == KINDS_MAX => return,
            None => {
                if let Some(stem) = self.crowded_stem(action, shape) {
                    return self.add(time, seen, stem);
                }
                self.positions.insert(digest.0, self.kinds.len());
                self.kinds.push(MomentKind { action, shape: shape.to_owned(), digest, count: 0 });
                self.kinds.len() - 1
            }
        };
        if self.moments.len() < MOMENTS_MAX && self.kinds[kind].count < OF_KIND_MAX {
            self.kinds[kind].count += 1;
            self.moments.push(Moment { time, kind, node, peer, term, log });
        }
    }
}

fn write_states<S: Serializer>(states: &CrashStates, output: S) -> Result<S::Ok, S::Error> {
    states.get().serialize(output)
}

fn read_states<'de, D: Deserializer<'de>>(input: D) -> Result<CrashStates, D::Error> {
    Ok(Option::<Vec<_>>::deserialize(input)?.map(OnceLock::from).unwrap_or_default())
}

/// First words of a shape, never with its last.
fn stem_of(shape: &str) -> Option<&str> {
    shape.match_indices(' ').take(STEM_WORDS).last().map(|(end, _)| &shape[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timeline(action: Action, count: usize, shape: &dyn Fn(usize) -> String) -> Timeline {
        let (mut timeline, seen) = (Timeline::default(), Observation::new(NodeId(1), action, ""));
        (0..count).for_each(|number| timeline.add(Nanos::ZERO, &seen, &shape(number)));
        timeline
    }

    #[test]
    fn kinds_and_moments_are_bounded() {
        let with =
            |count, kinds: usize| timeline(Action::Sends, count, &|it| (it % kinds).to_string());
        assert_eq!(with(3_000, 3_000).kinds.len(), KINDS_MAX);
        assert_eq!(with(60_000, 1).moments.len(), OF_KIND_MAX as usize);
        assert_eq!(with(510_000, 11).moments.len(), MOMENTS_MAX);
    }

    #[test]
    fn lines_with_random_names_become_one_kind() {
        let Timeline { kinds, moments, .. } =
            timeline(Action::Prints, 100, &|it| format!("made file {it}"));
        assert_eq!((kinds.len(), moments.len()), (VARIANTS_MAX + 1, 100));
        assert_eq!(kinds[VARIANTS_MAX].shape, "made file");
    }
}
