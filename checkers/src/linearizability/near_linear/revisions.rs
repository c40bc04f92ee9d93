//! Versioned registers as objects that number their changes: the write that makes revision r is
//! number r - 1.

use tribunal_history::ValueId;

use super::forced_order::Inversion;
use super::numbered::{Changes, Effect, Failure, Numbered};
use crate::Interval;
use crate::linearizability::algorithm::Obstacle;
use crate::models::versioned::{Versioned, VersionedInput, VersionedOutput};

type Operation = Interval<Versioned>;

impl Numbered for Versioned {
    const REPORTS_TWO_VALUES: bool = false;

    const AMBIGUOUS: &'static str = "the revisions of crashed operations are ambiguous";

    fn too_few_changes(count: usize, length: u64) -> String {
        format!("{count} operations write, but an answer has revision {length}")
    }

    fn is_absurd(operation: &Operation) -> bool {
        operation.is_never_legal()
    }

    fn effect(operation: &Operation) -> Effect {
        match (operation.new_value(), operation.revision_before()) {
            (Some(value), revision) => Effect::Change(value, revision),
            (None, Some(revision)) => Effect::Read(revision, revision),
            (None, None) => Effect::Nothing,
        }
    }

    fn required_change(operation: &Operation) -> Option<u64> {
        operation.revision_before()?.checked_sub(1)
    }

    fn shown_changes(operation: &Operation) -> impl Iterator<Item = (u64, ValueId)> {
        let seen = operation.version().filter(|_| operation.input == VersionedInput::Read);
        seen.and_then(|seen| Some((seen.revision.checked_sub(1)?, seen.value))).into_iter()
    }

    /// A cas can only have made the revision after the one that it expects.
    fn only_change(crashed: &Operation) -> Option<u32> {
        match crashed.input {
            // A revision that does not fit in 32 bits is greater than all gaps.
            VersionedInput::Cas(expected, _) => Some(u32::try_from(expected).unwrap_or(u32::MAX)),
            VersionedInput::Read | VersionedInput::Write(_) => None,
        }
    }

    fn inversion(
        changes: &Changes<Versioned>,
        Inversion { earlier, later }: Inversion,
    ) -> Failure<Versioned> {
        let both = [earlier, later];
        let shown = both.iter().flat_map(|at| Versioned::shown_changes(&changes.operations[*at]));
        let kept: Vec<u64> = shown.map(|(number, _)| number).collect();
        match changes.conflict(&both, &kept) {
            Failure::Doubt(_) => {
                let why = "too many crashed operations write the same value";
                Failure::Doubt(Obstacle::new(why, Some(earlier)))
            }
            conflict @ Failure::Conflict(_) => conflict,
        }
    }

    /// A cas that was not refused becomes a write, and revisions become lower bounds, because the
    /// conflict may leave out earlier writes.
    fn reduced_form(operation: &Operation, _kept: &[u64], _made: Option<u64>) -> Operation {
        let mut operation = operation.clone();
        if let (VersionedInput::Cas(_, value), true) =
            (operation.input, operation.new_value().is_some())
        {
            operation.input = VersionedInput::Write(value);
        }
        operation.output = match operation.output {
            Some(VersionedOutput::At(version)) if version.revision > 0 => {
                Some(VersionedOutput::Since(version))
            }
            Some(VersionedOutput::Refused(revision)) if revision > 0 => {
                Some(VersionedOutput::RefusedSince(revision))
            }
            output => output,
        };
        operation
    }
}

#[cfg(test)]
mod tests;
