//! Passes what nodes do to the faults that wait for it, and to the timeline.

use std::fmt::Write;
use std::sync::{Arc, OnceLock};

use tribunal_history::{
    Action, Function, Nanos, NodeId, NodeState, Note, Observation, Outcome, Phase, Role, Roles,
    Suspicion, shape,
};

use super::Run;
use super::line_shape::line_shape;
use super::timeline::Timeline;

/// State of a run's observations.
#[derive(Default)]
pub(super) struct Observing {
    /// Actions that a fault of the schedule waits for.
    pub(super) awaited: Vec<Action>,
    /// The timeline so far, and its place at the end of the run.
    timeline: Option<(Timeline, Arc<OnceLock<Timeline>>)>,
    /// Last known role of each node, with the term of a leader. Samples repeat them.
    roles: Vec<Option<(Role, u64)>>,
    /// Memory for the text and the shape of an observation.
    text: String,
    shape: String,
}

impl Observing {
    pub(super) fn keep_timeline(&mut self, place: Option<Arc<OnceLock<Timeline>>>) {
        self.timeline = place.map(|place| (Timeline::default(), place));
    }

    pub(super) fn close(&mut self) {
        if let Some((timeline, place)) = self.timeline.take() {
            // Keep the first timeline: `set` fails harmlessly when the run is repeated.
            let _ = place.set(timeline);
        }
    }
}

impl Run {
    /// Whether the timeline takes this action. A simulation has each message when it is received.
    fn keeps(&self, action: Action) -> bool {
        self.observing.timeline.is_some() && (action != Action::Sends || self.live.is_some())
    }

    pub(super) fn wants(&self, action: Action) -> bool {
        self.keeps(action) || self.observing.awaited.contains(&action)
    }

    /// Returns true if a fault has waited for this observation.
    pub(super) fn see(&mut self, now: Nanos, seen: &Observation<'_>) -> bool {
        if !self.wants(seen.action) {
            return false;
        }
        let is_kept = self.keeps(seen.action);
        let Observing { timeline, shape: words, awaited, .. } = &mut self.observing;
        match seen.action {
            Action::Prints
            | Action::Answers
            | Action::BeforeSync
            | Action::Syncs
            | Action::Renames
                if self.live.is_some() =>
            {
                line_shape(seen.what, words)
            }
            _ => shape(seen.what, words),
        }
        if let Some((timeline, _)) = timeline.as_mut().filter(|_| is_kept) {
            timeline.add(now, seen, words);
        }
        let load = self.phases.load_began.filter(|_| self.phases.current == Phase::Load);
        awaited.contains(&seen.action)
            && load.is_some_and(|load| self.faults.saw((now, load), seen, words))
    }

    pub(super) fn see_state(&mut self, now: Nanos, node: NodeId, state: NodeState) {
        match (state, self.observing.roles.get_mut(node.slot())) {
            (NodeState::Running, _) => {
                _ = self.see(now, &Observation::new(node, Action::Starts, ""))
            }
            (NodeState::Down, Some(role)) => *role = None,
            _ => {}
        }
    }

    pub(super) fn see_note(&mut self, now: Nanos, node: NodeId, note: &Note) {
        match note {
            Note::Role { role, term } => self.see_role(now, node, *role, *term),
            Note::Mark(mark) if self.wants(Action::Reaches) && Suspicion::read(note).is_none() => {
                self.see(now, &Observation::new(node, Action::Reaches, mark.name()));
            }
            _ => {}
        }
    }

    /// Takes the changes in a sample of the roles of unmodified programs.
    pub(super) fn see_roles(&mut self, now: Nanos, roles: &Roles) {
        if !self.faults.has_programs {
            return;
        }
        // The roles in a first sample may be older than the load.
        let is_news = !self.observing.roles.is_empty() || self.phases.load_began.is_none();
        self.observing.roles.resize(self.nodes.len(), None);
        for sample in &roles.nodes {
            let term = if sample.role == Some(Role::Leader) { sample.term } else { 0 };
            if let Some(role) = sample.role
                && let Some(known) = self.observing.roles.get_mut(sample.node.slot())
                && known.replace((role, term)) != Some((role, term))
                && is_news
            {
                self.see_role(now, sample.node, role, sample.term);
            }
        }
    }

    fn see_role(&mut self, now: Nanos, node: NodeId, role: Role, term: u64) {
        if self.wants(Action::Becomes) {
            let name = role.to_string();
            let mut seen = Observation::new(node, Action::Becomes, &name);
            seen.term = Some(term);
            self.see(now, &seen);
        }
    }

    pub(super) fn see_answer(&mut self, now: Nanos, node: NodeId, of: Function, outcome: &Outcome) {
        if !self.wants(Action::Answers) {
            return;
        }
        let mut text = std::mem::take(&mut self.observing.text);
        text.clear();
        let _ = match outcome {
            Outcome::Ok(_) => write!(text, "{of} ok"),
            Outcome::Fail(error) => write!(text, "{of} fail {}", error.as_str()),
            Outcome::Info(error) => write!(text, "{of} info {}", error.as_str()),
        };
        self.see(now, &Observation::new(node, Action::Answers, &text));
        self.observing.text = text;
    }
}
