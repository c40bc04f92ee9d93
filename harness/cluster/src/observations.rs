//! Queue for the things that live nodes are seen to do. No node ever waits for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tribunal_history::{Action, NodeId, Observation};

/// Largest number of observations that wait for the driver. Further ones are counted and dropped.
const WAITING_MAX: usize = 4_096;
/// Largest length of an observation's text in bytes.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// Label of a new connection through a proxy.
pub const CONNECTION: &str = "connection";
/// Label of the first bytes that a proxy passes after a silence.
pub const DATA: &str = "data";
/// Time without bytes after which the next ones are reported.
pub const SILENCE: Duration = Duration::from_millis(500);

/// An [`Observation`] that owns its text.
#[derive(Serialize, Deserialize)]
pub struct Seen {
    node: NodeId,
    action: Action,
    what: String,
    peer: Option<NodeId>,
}

impl Seen {
    /// The observation.
    pub fn observation(&self) -> Observation<'_> {
        let mut observation = Observation::new(self.node, self.action, &self.what);
        observation.peer = self.peer;
        observation
    }
}

/// Sending side of the queue.
#[derive(Clone)]
pub struct Observations {
    wanted: Vec<Action>,
    queue: mpsc::Sender<Seen>,
    dropped: Arc<AtomicU64>,
}

impl Observations {
    /// Creates a queue for the actions that `wants` accepts.
    pub fn queue(wants: &dyn Fn(Action) -> bool) -> (Observations, mpsc::Receiver<Seen>) {
        use Action::{BeforeSync, Prints, Reaches, Renames, Sends, Syncs};
        let mut wanted = vec![Sends, BeforeSync, Syncs, Renames, Prints, Reaches];
        wanted.retain(|action| wants(*action));
        let (queue, receiver) = mpsc::channel(WAITING_MAX);
        (Observations { wanted, queue, dropped: Arc::default() }, receiver)
    }

    /// Queues an observation that another process has made.
    pub fn pass_on(&self, seen: &Seen) {
        self.add(seen.node, seen.action, seen.what.as_bytes(), seen.peer);
    }

    /// Number of observations that found the queue full.
    pub fn dropped(&self) -> u64 {
        self.dropped.load(Ordering::Relaxed)
    }

    /// Whether the queue takes this action.
    pub fn wants(&self, action: Action) -> bool {
        self.wanted.contains(&action)
    }

    /// Whether the queue takes an action that only a disk shows.
    pub(crate) fn wants_files(&self) -> bool {
        self.wanted.iter().any(|it| it.is_of_files())
    }

    /// Queues an observation, if its action is wanted.
    pub fn add(&self, node: NodeId, action: Action, what: &[u8], peer: Option<NodeId>) {
        if !self.wants(action) {
            return;
        }
        let Ok(place) = self.queue.try_reserve() else {
            self.dropped.fetch_add(1, Ordering::Relaxed);
            return;
        };
        let what = String::from_utf8_lossy(&what[..what.len().min(TEXT_BYTES_MAX)]).into_owned();
        place.send(Seen { node, action, what, peer });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_queue_takes_only_wanted_actions_and_is_bounded() {
        let (observations, mut queue) = Observations::queue(&|it| it == Action::Prints);
        observations.add(NodeId(1), Action::Syncs, b"wal", None);
        observations.add(NodeId(1), Action::Prints, &vec![b'x'; 2 * TEXT_BYTES_MAX], None);
        (0..WAITING_MAX).for_each(|_| observations.add(NodeId(1), Action::Prints, b"up", None));
        assert_eq!((queue.len(), observations.dropped()), (WAITING_MAX, 1));
        assert_eq!(queue.try_recv().unwrap().what.len(), TEXT_BYTES_MAX);
    }
}
