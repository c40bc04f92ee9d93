//! Everything that a run recorded.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{FaultRecord, History, Messages, Nanos, NodeId, Note, TestFile};

/// Data of a run for the checkers.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// Operations of the clients.
    pub history: History,
    /// Faults of the nemesis.
    pub faults: Vec<FaultRecord>,
    /// State changes and notes of the nodes, in order.
    pub node_events: Vec<NodeEvent>,
    /// Lines of node logs that report panics or fatal errors.
    pub log_matches: Vec<LogMatch>,
    /// Messages before a violation, for simulated runs.
    pub messages: Option<Messages>,
}

impl Record {
    /// Inputs of the run besides its plan. They go with the history, if that is moved or replaced.
    pub const fn test(&self) -> &TestFile {
        &self.history.test
    }

    /// Sets [`Record::test`].
    pub fn set_test(&mut self, test: TestFile) {
        self.history.test = test;
    }

    /// The record as it was just before this time: operations and faults that ended later are open.
    /// Lines of logs have no time, so it has none.
    #[doc(hidden)]
    pub fn before(&self, end: Nanos) -> Record {
        let earlier = |time: Option<Nanos>| time.filter(|time| *time < end);
        let mut prefix = Record { history: self.history.before(end), ..Record::default() };
        for fault in self.faults.iter().filter(|fault| earlier(fault.begun).is_some()) {
            let (healed, first_ok) = (earlier(fault.healed), earlier(fault.first_ok));
            prefix.faults.push(FaultRecord { healed, first_ok, ..fault.clone() });
        }
        for event in &self.node_events {
            let (NodeEvent::State { time, .. } | NodeEvent::Note { time, .. }) = event;
            if *time < end {
                prefix.node_events.push(event.clone());
            }
        }
        prefix
    }
}

/// State of a node, as the controller sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeState {
    /// Started, but not ready yet.
    Starting,
    /// Ready for clients.
    Running,
    /// Paused by SIGSTOP or the cgroup freezer.
    Paused,
    /// Not running.
    Down,
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NodeState::Starting => "starting",
            NodeState::Running => "running",
            NodeState::Paused => "paused",
            NodeState::Down => "down",
        })
    }
}

/// An event of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeEvent {
    /// The node changed its state.
    State {
        /// Time of the change.
        time: Nanos,
        /// The node.
        node: NodeId,
        /// The new state.
        state: NodeState,
        /// True if the harness caused the change. Any other change is a finding.
        asked: bool,
        /// Details, such as an exit status.
        detail: String,
    },
    /// The node reported a note.
    Note {
        /// Time at which the controller received the note.
        time: Nanos,
        /// The node.
        node: NodeId,
        /// The note.
        note: Note,
    },
}

/// A line of a node's log that reports a panic or a fatal error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogMatch {
    /// Node that wrote the log.
    pub node: NodeId,
    /// Path of the log, relative to the run's folder.
    pub file: String,
    /// Number of the line, from 1.
    pub line: u64,
    /// Text of the line, truncated to 500 characters.
    pub text: String,
}
