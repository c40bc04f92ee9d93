//! Model of a fenced lock: every acquire returns a token greater than all earlier ones.

use tribunal_history::anomalies::{TOKEN_GIVEN_TWICE, TOKEN_WENT_BACK};
use tribunal_history::{Call, Values};

use super::holds::{self, Lock, LockInput};
use super::text::{answer, bad_result, no_function, number, show, title, truth};
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::lock_holds;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, Reductions, WhyNot};

/// A lock with one holder and a token for each hold: the *fence*, with which a resource can refuse
/// a client that no longer holds the lock (Kleppmann 2016, *How to do distributed locking*). Tokens
/// strictly increase.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FencedLock;

/// Output of an operation on a fenced lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FencedOutput {
    /// Token of a successful acquire.
    Token(i64),
    /// Result of a successful release.
    Done,
    /// The operation was refused: an acquire because the lock was held, a release because the
    /// client did not hold it.
    Refused,
}

/// Holder of the lock, and the last token.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct FencedState {
    /// Client that holds the lock.
    pub holder: Option<u32>,
    /// Last token. After an acquire of unknown outcome, this is the lowest token that it can have
    /// returned.
    pub token: Option<i64>,
}

impl Lock for FencedLock {
    fn limit(&self) -> u32 {
        1
    }

    fn is_refused(output: Option<&FencedOutput>) -> bool {
        output == Some(&FencedOutput::Refused)
    }
}

impl Model for FencedLock {
    type State = FencedState;
    type Input = LockInput;
    type Output = FencedOutput;

    fn init(&self) -> FencedState {
        FencedState::default()
    }

    fn step(
        &self,
        state: &FencedState,
        input: &LockInput,
        output: Option<&FencedOutput>,
    ) -> Result<FencedState, WhyNot> {
        let next = match (input, state.holder) {
            (LockInput::Acquire(holder), None) => match (output, state.token) {
                (Some(FencedOutput::Token(token)), last) if Some(*token) > last => {
                    Ok(FencedState { holder: Some(*holder), token: Some(*token) })
                }
                (Some(FencedOutput::Token(_)), _) => Err(WhyNot::TOKEN_TOO_LOW),
                // The token is unknown. The lowest possible token leaves the most tokens for later
                // acquires.
                (_, last) => {
                    let token = Some(last.map_or(i64::MIN, |last| last.saturating_add(1)));
                    Ok(FencedState { holder: Some(*holder), token })
                }
            },
            (LockInput::Acquire(_), Some(_)) => Err(WhyNot::TAKEN),
            (LockInput::Release(holder), Some(held)) if held == *holder => {
                Ok(FencedState { holder: None, ..*state })
            }
            (LockInput::Release(_), _) => Err(WhyNot::NOT_HOLDER),
        };
        match (next, output, input.is_acquire()) {
            (_, Some(FencedOutput::Done), true) | (_, Some(FencedOutput::Token(_)), false) => {
                Err(WhyNot::WRONG_KIND)
            }
            (Ok(_), Some(FencedOutput::Refused), _) => Err(WhyNot::REFUSED),
            (Err(_), None | Some(FencedOutput::Refused), _) => Ok(*state),
            (next, ..) => next,
        }
    }

    fn is_pure(&self, _input: &LockInput, output: Option<&FencedOutput>) -> bool {
        Self::is_refused(output)
    }

    fn algorithms(&self) -> Vec<Algorithm<FencedLock>> {
        vec![Algorithm {
            name: "holds in order of tokens",
            attempt: lock_holds::attempt_fenced_lock,
        }]
    }

    fn is_reduction(
        &self,
        conflict: &[Interval<FencedLock>],
        all: &[Interval<FencedLock>],
    ) -> bool {
        holds::is_reduction(self, conflict, all)
    }

    fn reductions(&self) -> Reductions<FencedLock> {
        holds::reductions()
    }
}

impl Notation for FencedLock {
    fn noun(&self) -> &'static str {
        "fenced lock"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<FencedLock>, Malformed> {
        let input = LockInput::of(call).ok_or_else(|| no_function(call, values, "fenced lock"))?;
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let output = match (truth(result, values), number(result, values)) {
            (Some(false), _) => FencedOutput::Refused,
            (_, Some(token)) if input.is_acquire() => FencedOutput::Token(token),
            _ if input.is_acquire() => {
                return Err(bad_result(call, values, "a token, a whole number", result));
            }
            _ => FencedOutput::Done,
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        match (self.decode(call, values), answer(call)) {
            (Ok((_, Some(FencedOutput::Refused))), _) => format!("{title}, refused"),
            (Ok((_, Some(FencedOutput::Token(_)))), Some(token)) => {
                format!("{title} → {}", show(token, values))
            }
            _ => title,
        }
    }

    fn describe_state(&self, state: &FencedState, _values: &Values) -> String {
        let held = match state.holder {
            None => "free".to_owned(),
            Some(holder) => format!("held by process {holder}"),
        };
        match state.token {
            None => held,
            // `step` counts from the lowest number while no acquire has told its token.
            Some(token) if token < i64::MIN / 2 => format!("{held}, last token unknown"),
            Some(token) => format!("{held}, last token {token}"),
        }
    }

    fn classes(&self) -> &'static [&'static str] {
        &[
            TOKEN_WENT_BACK,
            TOKEN_GIVEN_TWICE,
            "refused for nothing",
            "release without hold",
            "held too often",
            "two holders",
        ]
    }

    fn classify(
        &self,
        conflict: &[Interval<FencedLock>],
        _all: &[Interval<FencedLock>],
    ) -> Box<dyn Kind<FencedLock>> {
        Box::new(lock_holds::classify(conflict))
    }
}
