//! Rules for a load of test commands, which last seconds and may exclude each other.

use tribunal_cluster::Command;
use tribunal_history::{Function, Nanos, NodeId, Phase};

use super::{Outstanding, Run};

impl Run {
    /// Deadline of a command for which the run waits after the last heal. A check must not see the
    /// work of a command that still runs.
    pub(super) fn awaited_command(&self) -> Option<Nanos> {
        let waits = self.faults.has_test_commands
            && match self.phases.current {
                Phase::Heal => self.faults.all_done(),
                phase => phase == Phase::Recovery,
            };
        self.threads.next_deadline().filter(|_| waits)
    }

    /// Whether drawn faults wait for the end of the first command. Until the system has served, a
    /// run would not wait for its recovery from them. A command that runs once must meet the
    /// faults, so they wait only for its start.
    pub(super) fn awaits_first_command(&self) -> bool {
        let has_ended = self.counts.ok + self.counts.info > 0;
        let is_running = self.threads.next_deadline().is_some();
        self.faults.has_test_commands && !has_ended && (self.generator.can_probe() || !is_running)
    }

    /// Commands that have had an answer, but in no run that began after the last fault.
    pub(super) fn silent_commands(&self) -> Vec<Function> {
        let faults = self.faults.entries().iter().map(|entry| &entry.record);
        let heals = faults.filter_map(|it| it.begun.and(it.healed.or(self.phases.healed_at)));
        let healed = heals.max().filter(|_| self.generator.can_probe());
        let silent = self.phases.answered_commands.iter().filter(|it| Some(*it.1) < healed);
        silent.map(|it| *it.0).collect()
    }

    /// Runs the probe against one of these nodes. They take turns, so that a silent one does not
    /// keep the others from being asked. When all have answered, the silent commands take turns.
    pub(super) fn probe_by_command(
        &mut self,
        now: Nanos,
        nodes: &[NodeId],
        out: &mut Vec<Command>,
    ) {
        let turn = self.counts.info as usize % nodes.len().max(1);
        if let Some(thread) = nodes.get(turn).and_then(|node| self.threads.free_on(*node)) {
            let (mut probe, silent) = (self.generator.probe(), self.silent_commands());
            if !silent.is_empty() && self.silent_nodes().next().is_none() {
                probe.function = silent[self.counts.info as usize / nodes.len() % silent.len()];
            }
            self.threads.invoke(now, thread, probe, out);
        }
    }

    /// Counts a command that got its answer.
    pub(super) fn command_answered(&mut self, now: Nanos, done: &Outstanding) {
        let latest = self.phases.answered_commands.entry(done.operation.function).or_default();
        *latest = done.invoked.max(*latest);
        if self.phases.healed_at.is_some_and(|healed| done.invoked >= healed) {
            // The length of a test is no time that the system needed to recover.
            self.phases.deadline = self.phases.deadline + now.since(done.invoked);
        } else {
            self.gates.succeeded(done.operation.function);
        }
    }
}
