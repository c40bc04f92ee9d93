//! Restarts of the system's container, and what is known of their causes.
//!
//! Kubernetes shows only the exit status before the latest restart. It loses even that if its
//! garbage collector removes the dead container while the next one starts.

use std::collections::BTreeMap;

use super::pod::Pod;

/// Exit status of a container that got SIGKILL.
const KILLED: i64 = 128 + libc::SIGKILL as i64;

/// Restarts during a run, in the pod of one node and in its replacements.
#[derive(Default)]
pub(super) struct Restarts {
    /// Number of restarts.
    pub(super) count: u64,
    /// Number of kills that faults have sent.
    pub(super) kills: u64,
    /// Exit status of a crash of the current incarnation.
    pub(super) crash: Option<i32>,
    /// Whether a kill or a deletion has ended the current incarnation.
    is_ended_by_fault: bool,
    /// Cause of the first restart of which the run has not learnt in time.
    doubt: Option<Doubt>,
    /// By the id of the pod.
    pods: BTreeMap<String, Seen>,
}

#[derive(Default)]
struct Seen {
    /// Latest counter of the kubelet.
    counter: u64,
    /// Number of kills whose restart has not shown yet.
    open_kills: u64,
}

/// Reason for which a restart keeps a run from being *valid*.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Doubt {
    /// A crash with this exit status, which the history does not have.
    Crash(i32),
    /// The exit status is lost, and no kill explains the restart.
    NoStatus,
}

fn counter(pod: &Pod, container: &str) -> u64 {
    pod.status(container)["restartCount"].as_u64().unwrap_or(0)
}

impl Restarts {
    /// Begins to count with this state of the pod.
    pub(super) fn since(pod: &Pod, container: &str) -> Restarts {
        let seen = Seen { counter: counter(pod, container), open_kills: 0 };
        Restarts { pods: BTreeMap::from([(pod.uid().to_owned(), seen)]), ..Restarts::default() }
    }

    /// Notes a kill in the pod with this id. It explains one later restart of that pod.
    pub(super) fn note_kill(&mut self, uid: &str) {
        self.kills += 1;
        self.is_ended_by_fault = true;
        self.pods.entry(uid.to_owned()).or_default().open_kills += 1;
    }

    pub(super) const fn note_deletion(&mut self) {
        self.is_ended_by_fault = true;
    }

    /// Begins a new incarnation. If a fault ended the last one, nothing has reported its crash.
    pub(super) fn note_launch(&mut self) {
        let is_unreported = std::mem::take(&mut self.is_ended_by_fault);
        let unreported = self.crash.take().filter(|_| is_unreported);
        self.doubt = self.doubt.or(unreported.map(Doubt::Crash));
    }

    /// Counts the new restarts of a pod.
    pub(super) fn note(&mut self, pod: &Pod, container: &str) {
        let seen = self.pods.entry(pod.uid().to_owned()).or_default();
        let more = counter(pod, container).saturating_sub(seen.counter);
        if more == 0 {
            return;
        }
        seen.counter += more;
        self.count += more;
        let status = pod.previous_exit(container);
        let without_status = more - u64::from(status.is_some());
        let kills = seen.open_kills.saturating_sub(u64::from(status == Some(KILLED)));
        seen.open_kills = kills.saturating_sub(without_status);
        self.doubt = self.doubt.or((without_status > kills).then_some(Doubt::NoStatus));
        self.crash = self.crash.or(pod.crash(container));
    }

    /// Reason against *valid* at the end of the run.
    pub(super) fn doubt(&self) -> Option<Doubt> {
        self.crash.map(Doubt::Crash).or(self.doubt)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn pod(uid: &str, restarts: u64, end: Value) -> Pod {
        let last = json!({"terminated": end});
        let status = json!({"name": "db", "restartCount": restarts, "lastState": last});
        Pod(json!({"metadata": {"uid": uid}, "status": {"containerStatuses": [status]}}))
    }

    fn exit(code: i32) -> Value {
        json!({"exitCode": code})
    }

    /// Pod `a`, which had restarted five times before the run, got kills, and showed these states.
    fn after(kills: u64, states: &[(u64, Value)]) -> Restarts {
        let mut restarts = Restarts::since(&pod("a", 5, exit(1)), "db");
        (0..kills).for_each(|_| restarts.note_kill("a"));
        for (count, end) in states {
            restarts.note(&pod("a", *count, end.clone()), "db");
        }
        restarts
    }

    #[test]
    fn a_crash_counts_once_and_only_during_the_run() {
        let mut restarts = after(0, &[]);
        let states = [("a", 5), ("a", 6), ("a", 6), ("b", 0), ("b", 1), ("a", 6)];
        let crashes = states.map(|(uid, count)| {
            restarts.note_launch();
            restarts.note(&pod(uid, count, exit(2)), "db");
            restarts.crash
        });
        assert_eq!(crashes, [None, Some(2), None, None, Some(2), None]);
        assert_eq!((restarts.count, restarts.doubt()), (2, None));
    }

    #[test]
    fn a_restart_without_an_exit_status_may_hide_a_crash() {
        let invented = json!({"exitCode": 137, "reason": "ContainerStatusUnknown"});
        for state in [(6, Value::Null), (6, invented), (7, exit(0))] {
            let doubt = after(0, std::slice::from_ref(&state)).doubt();
            assert_eq!(doubt, Some(Doubt::NoStatus), "{state:?}");
        }
    }

    #[test]
    fn each_kill_explains_one_restart() {
        assert_eq!(after(1, &[(6, Value::Null)]).doubt(), None);
        assert_eq!(after(2, &[(7, exit(137))]).doubt(), None);
        assert_eq!(after(1, &[(6, exit(137)), (7, Value::Null)]).doubt(), Some(Doubt::NoStatus));
    }

    #[test]
    fn a_kill_explains_no_earlier_restart_and_no_other_pod() {
        let mut earlier = after(0, &[(6, Value::Null)]);
        earlier.note_kill("a");
        let mut replaced = after(1, &[]);
        replaced.note(&pod("b", 1, Value::Null), "db");
        assert_eq!([earlier.doubt(), replaced.doubt()], [Some(Doubt::NoStatus); 2]);
    }

    #[test]
    fn a_crash_that_shows_during_a_fault_is_not_forgotten() {
        let mut deleted = after(0, &[(6, exit(134))]);
        deleted.note_deletion();
        for mut restarts in [after(1, &[(6, exit(134))]), deleted] {
            restarts.note_launch();
            assert_eq!((restarts.crash, restarts.doubt()), (None, Some(Doubt::Crash(134))));
        }
    }
}
