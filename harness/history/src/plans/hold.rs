//! Holds: one thread of a virtual run waits at a call or a function, while the others go on.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{Nanos, NodeId};

/// Order to keep one thread waiting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Fields", into = "Fields")]
pub struct Hold {
    /// Time from which arrivals at the place are counted.
    pub at: Nanos,
    /// Moment at which `at` is 0.
    pub from: HoldOrigin,
    /// Node whose threads are counted; `None` for those of all nodes.
    pub node: Option<NodeId>,
    /// Place at which the thread waits.
    pub place: HoldPlace,
    /// Number of the arrival whose thread is held, from 1.
    pub nth: u32,
    /// Length of the wait.
    pub duration: Nanos,
}

/// Moment from which the time of a hold is measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldOrigin {
    /// Beginning of the history.
    #[default]
    History,
    /// Start of the load, which differs between seeds.
    Load,
}

/// Place at which a thread can be held.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HoldPlace {
    /// One side of a system call.
    Call(HeldCall, HoldSide),
    /// Entry of the functions with this name in a native program.
    Function(String),
}

/// Kind of system call at which a thread can be held.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HeldCall {
    /// Write to a file in the node's data directory.
    Write,
    /// `fsync`, `fdatasync` or one of their relatives.
    Sync,
    /// Write to a socket of TCP or UDP.
    Send,
}

/// Side of a system call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum HoldSide {
    /// The call has had no effect yet.
    Before,
    /// The call has had its effect, but has not returned.
    After,
}

/// A hold as files have it.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields {
    at: Nanos,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    from: Option<HoldOrigin>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    node: Option<NodeId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call: Option<HeldCall>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    function: Option<String>,
    nth: u32,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    side: Option<HoldSide>,
    duration: Nanos,
}

impl TryFrom<Fields> for Hold {
    type Error = &'static str;

    fn try_from(fields: Fields) -> Result<Hold, Self::Error> {
        let Fields { at, from, node, call, function, nth, side, duration } = fields;
        let place = match (call, side, function) {
            (Some(call), Some(side), None) => HoldPlace::Call(call, side),
            (None, None, Some(name)) => HoldPlace::Function(name),
            _ => return Err("a hold needs either `call` and `side`, or `function`"),
        };
        Ok(Hold { at, from: from.unwrap_or_default(), node, place, nth, duration })
    }
}

impl From<Hold> for Fields {
    fn from(Hold { at, from, node, place, nth, duration }: Hold) -> Fields {
        let (call, side, function) = match place {
            HoldPlace::Call(call, side) => (Some(call), Some(side), None),
            HoldPlace::Function(name) => (None, None, Some(name)),
        };
        let from = Some(from).filter(|it| *it != HoldOrigin::History);
        Fields { at, from, node, call, function, nth, side, duration }
    }
}

impl Hold {
    /// Longest hold.
    pub const DURATION_MAX: Nanos = Nanos::from_secs(60);
    /// Longest time that a busy machine may take from a thread. More than that is a pause.
    pub const BRIEF_MAX: Nanos = Nanos::from_millis(10);
    /// Time over which holds are added up.
    pub const WINDOW: Nanos = Nanos::from_secs(1);
    /// Largest sum of the brief holds of one second that is no pause.
    pub const BRIEF_SUM_MAX: Nanos = Nanos::from_millis(100);
    /// Largest `nth` at a function. Each counted entry costs real time, but no virtual time.
    pub const ENTRIES_MAX: u32 = 10_000;
    /// Length of the longest name of a function, in bytes.
    pub const NAME_MAX: usize = 500;

    /// Its time in the history of a run whose load begins then.
    pub fn time(&self, load_began: Nanos) -> Nanos {
        match self.from {
            HoldOrigin::History => self.at,
            HoldOrigin::Load => Nanos(load_began.0.saturating_add(self.at.0)),
        }
    }

    /// Name of the function at which it waits, if it waits at one.
    pub fn function(&self) -> Option<&str> {
        match &self.place {
            HoldPlace::Call(..) => None,
            HoldPlace::Function(name) => Some(name),
        }
    }

    /// Whether a hold can have this name of a function.
    pub fn can_name(function: &str) -> bool {
        (1..=Hold::NAME_MAX).contains(&function.len()) && !function.contains(char::is_control)
    }

    /// Reason why a world with this number of nodes cannot follow.
    pub(super) fn flaw(&self, nodes: u16) -> Option<String> {
        Some(match (self.node, self.function()) {
            (Some(node), _) if !(1..=nodes).contains(&node.0) => {
                format!("names {node}, but the last node is n{nodes}")
            }
            _ if self.nth == 0 => "has nth 0, but the first call is 1".to_owned(),
            (_, Some(_)) if self.nth > Hold::ENTRIES_MAX => {
                format!("has an nth above {}; give it a later time instead", Hold::ENTRIES_MAX)
            }
            (_, Some(name)) if !Hold::can_name(name) => {
                format!("needs a function's name of 1 to {} bytes, on one line", Hold::NAME_MAX)
            }
            // It only tries whether the program notices a probe.
            (_, Some(_)) if self.duration == Nanos::ZERO => return None,
            _ if self.duration == Nanos::ZERO || self.duration > Hold::DURATION_MAX => {
                format!("needs a duration above 0 and at most {}", Hold::DURATION_MAX)
            }
            _ => return None,
        })
    }
}

impl fmt::Display for HoldPlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HoldPlace::Call(call, side) => write!(f, "{side} a {call}"),
            HoldPlace::Function(name) => write!(f, "at the entry of {name}"),
        }
    }
}

impl fmt::Display for HeldCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            HeldCall::Write => "write",
            HeldCall::Sync => "sync",
            HeldCall::Send => "send",
        })
    }
}

impl fmt::Display for HoldSide {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            HoldSide::Before => "before",
            HoldSide::After => "after",
        })
    }
}
