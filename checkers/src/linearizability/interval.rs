//! An operation with its interval: the moments between which the operation takes effect.

use std::fmt;

use crate::Model;

/// Value of [`Interval::end`] for an operation that may take effect at any later time, or never.
pub const NEVER: u64 = u64::MAX;

/// Moment of the event at this position in the history. Events have odd moments, so that the normal
/// form can put the end of a crashed operation just before an event.
pub(crate) const fn moment(position: u32) -> u64 {
    position as u64 * 2 + 1
}

/// Operation of a history, with the interval between its invocation and its completion.
///
/// Moments are not times: they number the events in the order in which one recorder saw them. If
/// neither of two operations ended before the other began, either may come first. Operations
/// overlap if the `end` of one equals the `begin` of the other.
pub struct Interval<M: Model> {
    /// Request of the operation.
    pub input: M::Input,
    /// Answer of the operation; `None` if it is unknown.
    pub output: Option<M::Output>,
    /// Moment of the invocation.
    pub begin: u64,
    /// Moment by which the operation has taken effect; [`NEVER`] if it may never take effect.
    pub end: u64,
    /// Position among the calls of the history; unique.
    pub call: usize,
}

impl<M: Model> Interval<M> {
    /// Whether the operation may never take effect.
    pub const fn is_pending(&self) -> bool {
        self.end == NEVER
    }

    /// Whether the operation ended before `other` began, so that it must come first in every order.
    pub const fn precedes(&self, other: &Interval<M>) -> bool {
        self.end < other.begin
    }

    /// Input and output, as the hints of a [`Model`] take them.
    pub(crate) const fn input_output(&self) -> (&M::Input, Option<&M::Output>) {
        (&self.input, self.output.as_ref())
    }

    /// Makes the end and the output unknown.
    ///
    /// Every legal order of a history stays legal when operations are weakened. So a history that
    /// has no order after weakening had none before.
    pub fn weaken(&mut self) {
        self.output = None;
        self.end = NEVER;
    }

    /// Whether this operation equals `other`, or `other` with unknown end and output.
    pub fn is_weaker_form_of(&self, other: &Interval<M>) -> bool {
        let same = self.begin == other.begin && self.input == other.input;
        let weakened = self.is_pending() && self.output.is_none();
        same && self.call == other.call
            && (weakened || self.end == other.end && self.output == other.output)
    }
}

impl<M: Model> Clone for Interval<M> {
    fn clone(&self) -> Self {
        Interval {
            input: self.input.clone(),
            output: self.output.clone(),
            begin: self.begin,
            end: self.end,
            call: self.call,
        }
    }
}

impl<M: Model> fmt::Debug for Interval<M>
where
    M::Input: fmt::Debug,
    M::Output: fmt::Debug,
{
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = if self.is_pending() { "∞".to_owned() } else { self.end.to_string() };
        write!(f, "#{} {}..{end} {:?}", self.call, self.begin, self.input)?;
        write!(f, " → {:?}", self.output)
    }
}
