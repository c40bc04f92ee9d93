//! Model of a semaphore: acquire and release permits.

use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::{Call, Function, Values};

use super::text::{answer, bad_argument, last_end, no_function, number, show, title, truth};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::certificate::is_plain_reduction;
use crate::linearizability::near_linear::semaphore_sweep;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, Speaker, WhyNot};

/// A number of permits that clients take and give back. A client can give back permits that another
/// one took.
///
/// With one permit it is a lock without owner. Clients cannot give back more permits than are
/// taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Semaphore {
    permits: u32,
}

/// Input of a semaphore operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SemaphoreInput {
    /// Takes this number of permits at once.
    Acquire(u32),
    /// Gives this number of permits back at once.
    Release(u32),
}

/// Output of a semaphore operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum SemaphoreOutput {
    /// The operation succeeded.
    Done,
    /// The operation was refused: an acquire because fewer permits were left, a release because
    /// fewer were taken.
    Refused,
}

impl Semaphore {
    /// Returns a semaphore with this number of permits.
    pub const fn new(permits: u32) -> Semaphore {
        Semaphore { permits }
    }

    /// Number of permits.
    pub const fn permits(&self) -> u32 {
        self.permits
    }
}

/// Reasons why a semaphore operation is not legal.
impl WhyNot {
    /// An acquire asks for more permits than are free.
    const TOO_FEW: WhyNot = WhyNot("takes more permits than are left");
    /// A release returns more permits than clients have taken.
    const NOT_TAKEN: WhyNot = WhyNot("gives back more permits than are taken");
}

impl Model for Semaphore {
    /// Number of permits taken.
    type State = u32;
    type Input = SemaphoreInput;
    type Output = SemaphoreOutput;

    fn init(&self) -> u32 {
        0
    }

    fn step(
        &self,
        state: &u32,
        input: &SemaphoreInput,
        output: Option<&SemaphoreOutput>,
    ) -> Result<u32, WhyNot> {
        let next = match input {
            SemaphoreInput::Acquire(count) => {
                let taken = state.checked_add(*count).filter(|taken| *taken <= self.permits);
                taken.ok_or(WhyNot::TOO_FEW)
            }
            SemaphoreInput::Release(count) => state.checked_sub(*count).ok_or(WhyNot::NOT_TAKEN),
        };
        match (next, output) {
            (Ok(next), None | Some(SemaphoreOutput::Done)) => Ok(next),
            (Err(why), Some(SemaphoreOutput::Done)) => Err(why),
            (Err(_), None | Some(SemaphoreOutput::Refused)) => Ok(*state),
            (Ok(_), Some(SemaphoreOutput::Refused)) => Err(WhyNot("was refused without reason")),
        }
    }

    fn is_pure(&self, input: &SemaphoreInput, output: Option<&SemaphoreOutput>) -> bool {
        let (SemaphoreInput::Acquire(count) | SemaphoreInput::Release(count)) = input;
        *count == 0 || output == Some(&SemaphoreOutput::Refused)
    }

    fn is_finite(&self, _input: &SemaphoreInput) -> bool {
        self.permits <= 1_024
    }

    fn algorithms(&self) -> Vec<Algorithm<Semaphore>> {
        vec![Algorithm { name: "permits as late as can be", attempt: semaphore_sweep::attempt }]
    }

    fn is_reduction(&self, conflict: &[Interval<Semaphore>], all: &[Interval<Semaphore>]) -> bool {
        let Some(sums) = Sums::at_end_of(conflict, all) else { return false };
        sums.contradict(self.permits) || is_plain_reduction(self, conflict, all)
    }
}

/// Permits that had been taken and given back when a conflict ended: the certain and the greatest
/// possible numbers.
#[derive(Clone, Copy, Debug, Default)]
struct Sums {
    /// Taken by acquires that had ended.
    taken: u128,
    /// Taken by acquires that had begun.
    taken_most: u128,
    /// Given back by releases that had ended.
    given: u128,
    /// Given back by releases that had begun.
    given_most: u128,
}

impl Sums {
    /// Sums over the operations of `all`, at the last end in the conflict. `None` if the conflict
    /// contains an operation twice, or one that is not in `all`. O(n log conflict).
    fn at_end_of(conflict: &[Interval<Semaphore>], all: &[Interval<Semaphore>]) -> Option<Sums> {
        let until = last_end(conflict);
        let mut calls: Vec<(usize, &Interval<Semaphore>)> =
            conflict.iter().map(|operation| (operation.call, operation)).collect();
        calls.sort_by_key(|(call, _)| *call);
        let once = calls.windows(2).all(|pair| pair[0].0 < pair[1].0);
        let mut sums = Sums::default();
        let mut known = 0;
        for operation in all {
            if let Ok(place) = calls.binary_search_by_key(&operation.call, |(call, _)| *call) {
                known += usize::from(calls[place].1.is_weaker_form_of(operation));
            }
            if operation.output == Some(SemaphoreOutput::Refused) || operation.begin > until {
                continue;
            }
            let ended = operation.end <= until;
            let (surely, most, count) = match operation.input {
                SemaphoreInput::Acquire(count) => (&mut sums.taken, &mut sums.taken_most, count),
                SemaphoreInput::Release(count) => (&mut sums.given, &mut sums.given_most, count),
            };
            *surely += if ended { u128::from(count) } else { 0 };
            *most += u128::from(count);
        }
        (once && known == conflict.len()).then_some(sums)
    }

    /// Whether more permits must be taken than exist, or more were given back than can have been
    /// taken.
    ///
    /// When the conflict ends, every operation that had ended has taken effect in every legal
    /// order, and no operation that had not begun has. So the number of permits taken is between
    /// `taken − given_most` and `taken_most − given`.
    const fn contradict(&self, permits: u32) -> bool {
        self.taken > self.given_most + permits as u128 || self.given > self.taken_most
    }
}

impl Notation for Semaphore {
    fn noun(&self) -> &'static str {
        "semaphore"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Semaphore>, Malformed> {
        let count = if call.argument.is_nil() {
            Some(1)
        } else {
            number(call.argument, values).and_then(|count| u32::try_from(count).ok())
        };
        let count = || {
            count.ok_or_else(|| bad_argument(call, values, "a number of permits, or nothing for 1"))
        };
        let input = match call.function {
            Function::Acquire => SemaphoreInput::Acquire(count()?),
            Function::Release => SemaphoreInput::Release(count()?),
            _ => return Err(no_function(call, values, "semaphore")),
        };
        let output = answer(call).map(|result| match truth(result, values) {
            Some(false) => SemaphoreOutput::Refused,
            _ => SemaphoreOutput::Done,
        });
        Ok((input, output))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let mut text = title(call, values);
        if !call.argument.is_nil() {
            text = format!("{text} {}", show(call.argument, values));
        }
        match self.decode(call, values) {
            Ok((_, Some(SemaphoreOutput::Refused))) => format!("{text}, refused"),
            _ => text,
        }
    }

    fn describe_state(&self, state: &u32, _values: &Values) -> String {
        format!("{state} of {} taken", self.permits)
    }

    fn classes(&self) -> &'static [&'static str] {
        &["release without hold", "too many permits"]
    }

    fn classify(
        &self,
        conflict: &[Interval<Semaphore>],
        all: &[Interval<Semaphore>],
    ) -> Box<dyn Kind<Semaphore>> {
        Box::new(PermitAnomaly {
            sums: Sums::at_end_of(conflict, all).unwrap_or_default(),
            total: self.permits,
        })
    }
}

/// Anomaly class of a conflict, with an argument if the sums of permits contradict each other.
struct PermitAnomaly {
    sums: Sums,
    total: u32,
}

impl Kind<Semaphore> for PermitAnomaly {
    fn class(&self) -> &'static str {
        match (self.sums.contradict(self.total), self.sums.given > self.sums.taken_most) {
            (false, _) => NOT_LINEARIZABLE,
            (true, true) => "release without hold",
            (true, false) => "too many permits",
        }
    }

    fn headline(&self) -> &'static str {
        match (self.sums.contradict(self.total), self.sums.given > self.sums.taken_most) {
            (false, _) => "has no legal order",
            (true, true) => "got back more permits than it had given",
            (true, false) => "gave more permits than it has",
        }
    }

    fn argument(&self, speaker: &Speaker<'_, Semaphore>) -> Option<Vec<String>> {
        if !self.sums.contradict(self.total) {
            return None;
        }
        let conflict = speaker.core();
        let last = (0..conflict.len())
            .filter(|at| !conflict[*at].is_pending())
            .max_by_key(|at| conflict[*at].end)?;
        let name = speaker.name(last)?;
        let Sums { taken, taken_most, given, given_most } = self.sums;
        Some(if given > taken_most {
            vec![
                format!("when {name} ended, releases of {given} permits had ended;"),
                format!("but only acquires of {taken_most} had begun: a contradiction"),
            ]
        } else {
            vec![
                format!("when {name} ended, acquires of {taken} permits had ended;"),
                format!(
                    "but only releases of {given_most} had begun, and {} are there:",
                    self.total
                ),
                format!("{} were taken at once: a contradiction", taken - given_most),
            ]
        })
    }
}
