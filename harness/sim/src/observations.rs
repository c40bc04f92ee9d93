//! Tells the interpreter about messages and syncs, if it asks for them.

use tribunal_cluster::{DriverEvent, Interpreter};
use tribunal_history::{Action, LogPosition, NodeId, Observation};

use crate::world::World;

/// Actions that the interpreter asks for. Labels of messages take time.
#[derive(Clone, Copy)]
pub(crate) struct Wanted {
    pub(crate) sends: bool,
    pub(crate) receives: bool,
    pub(crate) syncs: bool,
}

impl Wanted {
    pub(crate) fn by(interpreter: &dyn Interpreter) -> Wanted {
        Wanted {
            sends: interpreter.observes(Action::Sends),
            receives: interpreter.observes(Action::Receives),
            syncs: interpreter.observes(Action::Syncs),
        }
    }
}

impl World<'_> {
    /// Reports an action of a node that runs, with the label and the term of its message.
    #[cold]
    pub(crate) fn observe(
        &mut self,
        node: NodeId,
        action: Action,
        peer: Option<NodeId>,
        (label, term): (String, Option<u64>),
    ) {
        let Some(running) = &self.nodes[node.slot()].running else { return };
        let mut seen = Observation::new(node, action, &label);
        (seen.peer, seen.term) = (peer, term);
        seen.log = running.core.as_log().map(|log| {
            let mut position = LogPosition::default();
            (position.last, position.committed) = (log.last_index(), log.committed());
            position
        });
        if self.interpreter.observe(self.now, &seen) {
            self.report(DriverEvent::Woke);
        }
    }
}
