//! Model of a versioned register: every write raises the revision by one, and returns it.

mod reduction;
mod text;

use tribunal_history::anomalies::{STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Function, ValueId, Values};

use super::text::{answer, bad_argument, bad_result, no_function, number, show, title};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::numbered;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, WhyNot};

/// A register that contains nil at revision 0 at first. Each write makes the next revision.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Versioned;

/// Value and revision of a versioned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Version {
    /// Value of the register.
    pub value: ValueId,
    /// Number of writes so far.
    pub revision: u64,
}

/// Input of an operation on a versioned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VersionedInput {
    /// Reads value and revision.
    Read,
    /// Writes this value.
    Write(ValueId),
    /// Writes this value if the register is at this revision.
    Cas(u64, ValueId),
}

/// Output of an operation on a versioned register.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum VersionedOutput {
    /// Value and revision after the operation.
    At(Version),
    /// Revision of the register, which is not the one that the cas expected.
    Refused(u64),
    /// Value and revision after the operation, in a counterexample that leaves out earlier writes.
    /// The model then accepts any lower revision before the operation.
    Since(Version),
    /// Revision that a refused cas saw, in a counterexample that leaves out earlier writes.
    RefusedSince(u64),
}

impl Version {
    /// Initial value and revision.
    pub const FIRST: Version = Version { value: ValueId::NIL, revision: 0 };
}

impl WhyNot {
    /// The revision of the register does not allow the operation.
    const OTHER_REVISION: WhyNot = WhyNot("needs another revision");
}

impl Interval<Versioned> {
    /// Value that the operation wrote, or may have written if its outcome is unknown.
    pub(crate) const fn new_value(&self) -> Option<ValueId> {
        match (&self.input, &self.output) {
            (VersionedInput::Read, _) => None,
            (
                VersionedInput::Cas(..),
                Some(VersionedOutput::Refused(_) | VersionedOutput::RefusedSince(_)),
            ) => None,
            (VersionedInput::Write(value) | VersionedInput::Cas(_, value), _) => Some(*value),
        }
    }

    /// Value and revision after the operation; `None` if the output does not contain both.
    pub(crate) const fn version(&self) -> Option<Version> {
        match self.output {
            Some(VersionedOutput::At(version) | VersionedOutput::Since(version)) => Some(version),
            _ => None,
        }
    }

    /// Revision after the operation; `None` if the output does not contain it.
    pub(crate) fn revision(&self) -> Option<u64> {
        match self.output? {
            VersionedOutput::At(version) | VersionedOutput::Since(version) => {
                Some(version.revision)
            }
            VersionedOutput::Refused(revision) | VersionedOutput::RefusedSince(revision) => {
                Some(revision)
            }
        }
    }

    /// Revision that the operation found; `None` if the output does not show it.
    pub(crate) fn revision_before(&self) -> Option<u64> {
        let revision = self.revision()?;
        if self.new_value().is_some() { revision.checked_sub(1) } else { Some(revision) }
    }

    /// Whether no state allows the output.
    pub(crate) fn is_never_legal(&self) -> bool {
        match (&self.input, &self.output) {
            (_, None) => false,
            (VersionedInput::Read, Some(VersionedOutput::At(version))) => {
                version.revision == 0 && *version != Version::FIRST
            }
            (VersionedInput::Write(value), Some(VersionedOutput::At(version))) => {
                *value != version.value || version.revision == 0
            }
            (VersionedInput::Cas(expected, value), Some(VersionedOutput::At(version))) => {
                *value != version.value || expected.checked_add(1) != Some(version.revision)
            }
            (VersionedInput::Cas(expected, _), Some(VersionedOutput::Refused(revision))) => {
                expected == revision
            }
            (_, Some(VersionedOutput::Refused(_))) => true,
            (_, Some(VersionedOutput::Since(_) | VersionedOutput::RefusedSince(_))) => false,
        }
    }
}

impl Model for Versioned {
    type State = Version;
    type Input = VersionedInput;
    type Output = VersionedOutput;

    fn init(&self) -> Version {
        Version::FIRST
    }

    fn step(
        &self,
        state: &Version,
        input: &VersionedInput,
        output: Option<&VersionedOutput>,
    ) -> Result<Version, WhyNot> {
        use VersionedOutput::{At, Refused, RefusedSince, Since};
        let Version { revision, .. } = *state;
        let next = |value: ValueId| Version { value, revision: revision.saturating_add(1) };
        let allow = |allowed: bool, next: Version| {
            if allowed { Ok(next) } else { Err(WhyNot::OTHER_REVISION) }
        };
        match (input, output) {
            (VersionedInput::Read, None) => Ok(*state),
            (VersionedInput::Read, Some(At(seen))) if seen == state => Ok(*state),
            (VersionedInput::Read, Some(Since(seen))) if seen.value == state.value => {
                allow((1..=seen.revision).contains(&revision), *seen)
            }
            (VersionedInput::Read, Some(_)) => Err(WhyNot::OBSERVED),
            (VersionedInput::Write(value), None) => Ok(next(*value)),
            (VersionedInput::Write(value), Some(At(made))) => allow(*made == next(*value), *made),
            (VersionedInput::Cas(expected, value), None) => {
                Ok(if *expected == revision { next(*value) } else { *state })
            }
            (VersionedInput::Cas(expected, value), Some(At(made))) => {
                allow(*expected == revision && *made == next(*value), *made)
            }
            (VersionedInput::Cas(expected, _), Some(Refused(seen))) => {
                allow(*seen == revision && expected != seen, *state)
            }
            (VersionedInput::Cas(expected, _), Some(RefusedSince(seen))) => {
                let after = Version { revision: *seen, ..*state };
                allow(revision <= *seen && expected != seen, after)
            }
            (VersionedInput::Write(value) | VersionedInput::Cas(_, value), Some(Since(made))) => {
                allow(revision < made.revision && *value == made.value, *made)
            }
            (VersionedInput::Write(_), Some(Refused(_) | RefusedSince(_))) => {
                Err(WhyNot::WRONG_KIND)
            }
        }
    }

    fn is_pure(&self, input: &VersionedInput, output: Option<&VersionedOutput>) -> bool {
        match (input, output) {
            (VersionedInput::Read, output) => !matches!(output, Some(VersionedOutput::Since(_))),
            (VersionedInput::Cas(..), output) => {
                matches!(output, Some(VersionedOutput::Refused(_)))
            }
            (VersionedInput::Write(_), _) => false,
        }
    }

    fn algorithms(&self) -> Vec<Algorithm<Versioned>> {
        vec![Algorithm { name: "order of revisions", attempt: numbered::attempt }]
    }

    fn is_reduction(&self, conflict: &[Interval<Versioned>], all: &[Interval<Versioned>]) -> bool {
        reduction::is_impossible_alone(conflict, all)
            || reduction::is_unmade(conflict, all)
            || reduction::omits_revisions(conflict, all)
            || crate::linearizability::certificate::is_plain_reduction(self, conflict, all)
    }
}

/// Revision with this id; `None` if the value is not a revision.
fn revision(id: ValueId, values: &Values) -> Option<u64> {
    u64::try_from(number(id, values)?).ok()
}

/// Reads a pair `[value revision]`.
fn version(id: ValueId, values: &Values) -> Option<Version> {
    let (value, at) = values.pair(id)?;
    Some(Version { value, revision: revision(at, values)? })
}

impl Notation for Versioned {
    fn noun(&self) -> &'static str {
        "versioned register"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Versioned>, Malformed> {
        let input = match call.function {
            Function::Read | Function::Get => VersionedInput::Read,
            Function::Write | Function::Put => VersionedInput::Write(call.argument),
            Function::Cas => {
                let pair = values.pair(call.argument);
                let pair = pair.and_then(|(at, new)| Some((revision(at, values)?, new)));
                let wanted = "a pair [expected-revision new]";
                let (at, new) = pair.ok_or_else(|| bad_argument(call, values, wanted))?;
                VersionedInput::Cas(at, new)
            }
            _ => return Err(no_function(call, values, self.noun())),
        };
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let (output, wanted) = match input {
            VersionedInput::Read if result.is_nil() => {
                (Some(VersionedOutput::At(Version::FIRST)), "")
            }
            VersionedInput::Read | VersionedInput::Write(_) => {
                (version(result, values).map(VersionedOutput::At), "a pair [value revision]")
            }
            VersionedInput::Cas(..) => {
                let refused = || revision(result, values).map(VersionedOutput::Refused);
                let done = version(result, values).map(VersionedOutput::At);
                let wanted = "a pair [value revision], or the revision that was there";
                (done.or_else(refused), wanted)
            }
        };
        let output = output.ok_or_else(|| bad_result(call, values, wanted, result))?;
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        let Ok((input, output)) = self.decode(call, values) else {
            return format!("{title} {}", show(call.argument, values));
        };
        let asked = match input {
            VersionedInput::Read => title,
            VersionedInput::Write(value) => format!("{title} ← {}", show(value, values)),
            VersionedInput::Cas(at, value) => {
                format!("{title} at revision {at} ← {}", show(value, values))
            }
        };
        match (input, output) {
            (_, None) => asked,
            (VersionedInput::Read, Some(VersionedOutput::At(seen))) => {
                format!("{asked} → {}", self.describe_state(&seen, values))
            }
            (_, Some(VersionedOutput::At(made))) => {
                format!("{asked}, made revision {}", made.revision)
            }
            (_, Some(output)) => match output {
                VersionedOutput::Refused(seen) => format!("{asked}, refused, saw revision {seen}"),
                _ => asked,
            },
        }
    }

    fn describe_state(&self, state: &Version, values: &Values) -> String {
        if state.revision == 0 {
            return "nil".to_owned();
        }
        format!("{} at revision {}", show(state.value, values), state.revision)
    }

    fn explain(
        &self,
        _why: WhyNot,
        state: &Version,
        (input, output): (&VersionedInput, Option<&VersionedOutput>),
        values: &Values,
    ) -> String {
        let holds = self.describe_state(state, values);
        let before = |revision: u64| match revision {
            0 => "a revision before 0".to_owned(),
            revision => format!("revision {}", revision - 1),
        };
        let needs = match (input, output) {
            (
                VersionedInput::Read,
                Some(VersionedOutput::At(seen) | VersionedOutput::Since(seen)),
            ) => self.describe_state(seen, values),
            (_, Some(VersionedOutput::At(made))) => before(made.revision),
            (_, Some(VersionedOutput::Since(made))) => {
                format!("a revision before {}", made.revision)
            }
            (_, Some(VersionedOutput::Refused(seen))) => format!("revision {seen}"),
            (_, Some(VersionedOutput::RefusedSince(seen))) => {
                format!("no revision after {seen}")
            }
            (_, None) => "something else".to_owned(),
        };
        format!("needs {needs}, but the state is {holds}")
    }

    fn classes(&self) -> &'static [&'static str] {
        &["lost update", "two values", STALE_READ, VALUE_FROM_NOWHERE, "missing revision"]
    }

    fn classify(
        &self,
        conflict: &[Interval<Versioned>],
        _all: &[Interval<Versioned>],
    ) -> Box<dyn Kind<Versioned>> {
        Box::new(text::classify(conflict))
    }
}
