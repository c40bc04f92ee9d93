//! Models of a mutex and of a reentrant mutex: acquire, release.

use tribunal_history::{Call, Values};

use super::holds::{self, Lock, LockInput, LockOutput};
use super::text::{answer, no_function, title, truth};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::lock_holds;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, WhyNot};

/// A lock with one holder, free at first.
///
/// The holder of a *reentrant* mutex can acquire it again, up to a limit. The lock is free after as
/// many releases as acquires. Only the holder can release it. For a lock that any client can
/// release, see [`crate::Semaphore`] with one permit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mutex {
    name: &'static str,
    limit: u32,
}

/// Holder of a lock, and the number of its holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Held {
    /// Client that holds the lock.
    pub holder: u32,
    /// Number of acquires that the client has not released yet.
    pub times: u32,
}

impl Mutex {
    /// Returns a lock that can be held once.
    pub const fn new() -> Mutex {
        Mutex { name: "mutex", limit: 1 }
    }

    /// Returns a lock that its holder can hold `limit` times at once. With limit 0 no client can
    /// hold it.
    pub const fn reentrant(limit: u32) -> Mutex {
        Mutex { name: "reentrant mutex", limit }
    }

    /// Maximum number of times that the holder can hold the lock at once.
    pub const fn limit(&self) -> u32 {
        self.limit
    }
}

impl Default for Mutex {
    fn default() -> Self {
        Mutex::new()
    }
}

impl Lock for Mutex {
    fn limit(&self) -> u32 {
        self.limit
    }

    fn is_refused(output: Option<&LockOutput>) -> bool {
        output == Some(&LockOutput::Refused)
    }
}

impl Model for Mutex {
    type State = Option<Held>;
    type Input = LockInput;
    type Output = LockOutput;

    fn init(&self) -> Option<Held> {
        None
    }

    fn step(
        &self,
        state: &Option<Held>,
        input: &LockInput,
        output: Option<&LockOutput>,
    ) -> Result<Option<Held>, WhyNot> {
        let next = match (input, *state) {
            (LockInput::Acquire(holder), None) if self.limit > 0 => {
                Ok(Some(Held { holder: *holder, times: 1 }))
            }
            (LockInput::Acquire(holder), Some(held)) if held.holder == *holder => {
                match held.times < self.limit {
                    true => Ok(Some(Held { times: held.times + 1, ..held })),
                    false => Err(WhyNot::AT_LIMIT),
                }
            }
            (LockInput::Acquire(_), _) => Err(WhyNot::TAKEN),
            (LockInput::Release(holder), Some(held)) if held.holder == *holder => {
                Ok((held.times > 1).then(|| Held { times: held.times - 1, ..held }))
            }
            (LockInput::Release(_), _) => Err(WhyNot::NOT_HOLDER),
        };
        match (next, output) {
            (Ok(next), None | Some(LockOutput::Done)) => Ok(next),
            (Err(why), Some(LockOutput::Done)) => Err(why),
            // An operation of unknown outcome that is not legal here counts as refused.
            (Err(_), None | Some(LockOutput::Refused)) => Ok(*state),
            (Ok(_), Some(LockOutput::Refused)) => Err(WhyNot::REFUSED),
        }
    }

    fn is_pure(&self, _input: &LockInput, output: Option<&LockOutput>) -> bool {
        Self::is_refused(output)
    }

    /// There are finitely many clients, each with at most `limit` holds. A high limit gives too
    /// many states to count as finite.
    fn is_finite(&self, _input: &LockInput) -> bool {
        self.limit <= 64
    }

    fn algorithms(&self) -> Vec<Algorithm<Mutex>> {
        vec![Algorithm { name: "blocks of holds", attempt: lock_holds::attempt_mutex }]
    }

    fn is_reduction(&self, conflict: &[Interval<Mutex>], all: &[Interval<Mutex>]) -> bool {
        holds::is_reduction(self, conflict, all)
    }

    fn reductions(&self) -> Reductions<Mutex> {
        holds::reductions()
    }
}

impl Notation for Mutex {
    fn noun(&self) -> &'static str {
        self.name
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<Mutex>, Malformed> {
        let input = LockInput::of(call).ok_or_else(|| no_function(call, values, self.name))?;
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let output = match truth(result, values) {
            Some(false) => LockOutput::Refused,
            _ => LockOutput::Done,
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        match self.decode(call, values) {
            Ok((_, Some(LockOutput::Refused))) => format!("{title}, refused"),
            _ => title,
        }
    }

    fn describe_state(&self, state: &Option<Held>, _values: &Values) -> String {
        match state {
            None => "free".to_owned(),
            Some(held) if self.limit == 1 => format!("held by process {}", held.holder),
            Some(held) => {
                let times = if held.times == 1 { "once" } else { "times" };
                match held.times {
                    1 => format!("held by process {} {times}", held.holder),
                    count => format!("held by process {} {count} {times}", held.holder),
                }
            }
        }
    }

    fn classes(&self) -> &'static [&'static str] {
        &["refused for nothing", "release without hold", "held too often", "two holders"]
    }

    fn classify(
        &self,
        conflict: &[Interval<Mutex>],
        _all: &[Interval<Mutex>],
    ) -> Box<dyn Kind<Mutex>> {
        Box::new(holds::classify::<Mutex>(conflict))
    }
}
