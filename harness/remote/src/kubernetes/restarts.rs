//! Restarts of the system's container, and what is known of their causes.
//!
//! Kubernetes shows only the exit status before the latest restart. It loses even that if its
//! garbage collector removes the dead container while the next one starts.

use std::collections::BTreeMap;

use super::pod::Pod;
use super::probes::ProbedExit;

/// Exit status of a container that got SIGKILL.
const KILLED: i64 = 128 + libc::SIGKILL as i64;

/// Restarts during a run, in the pod of one node and in its replacements.
#[derive(Default)]
pub(super) struct Restarts {
    /// Number of restarts.
    pub(super) count: u64,
    /// Number of those that kills explain.
    pub(super) killed: u64,
    /// Exit status of a crash of the current incarnation.
    pub(super) crash: Option<i32>,
    /// Whether that crash came before the launch of the incarnation, around a kill or a deletion.
    pub(super) is_crash_earlier: bool,
    /// Whether a kill or a deletion has ended the current incarnation.
    is_ended_by_fault: bool,
    /// Cause of the first restart of which the run has not learnt in time.
    doubt: Option<Doubt>,
    /// Exits that a failed probe may have caused, until the run has asked the cluster.
    pub(super) maybe_probed: Vec<ProbedExit>,
    /// By the id of the pod.
    pods: BTreeMap<String, Seen>,
}

#[derive(Default)]
struct Seen {
    /// Number of the container's exits, with those before the run.
    exits: u64,
    /// Number of kills whose restart has not shown yet.
    open_kills: u64,
}

/// Reason for which a restart keeps a run from being *valid*.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Doubt {
    /// A crash with this exit status, which showed only at the end of the run.
    Crash(i32),
    /// SIGKILL or SIGTERM, with this exit status, which neither a kill nor a probe explains.
    Signal(i64),
    /// An exit with this status in a container with a probe, of whose failure no event tells.
    NoFailedProbe(i64),
    /// The exit status is lost, and no kill explains the restart.
    NoStatus,
    /// The cluster did not show the pod when the run had to look at it.
    NotShown,
}

impl Restarts {
    /// Begins to count with this state of the pod.
    pub(super) fn since(pod: &Pod, container: &str) -> Restarts {
        let exits = pod.exits(container).last().map_or(0, |it| it.number);
        let seen = Seen { exits, open_kills: 0 };
        Restarts { pods: BTreeMap::from([(pod.uid().to_owned(), seen)]), ..Restarts::default() }
    }

    /// Notes a kill in the pod with this id. It explains one later restart of that pod.
    pub(super) fn note_kill(&mut self, uid: &str) {
        self.is_ended_by_fault = true;
        self.pods.entry(uid.to_owned()).or_default().open_kills += 1;
    }

    pub(super) const fn note_deletion(&mut self) {
        self.is_ended_by_fault = true;
    }

    /// Whether a fault or a crash has ended the current incarnation.
    pub(super) const fn is_down(&self) -> bool {
        self.is_ended_by_fault || self.crash.is_some()
    }

    /// Begins a new incarnation. If a fault ended the last one, nothing has reported a crash that
    /// has shown since, so the new one ends with it.
    pub(super) fn note_launch(&mut self) {
        let is_unreported = std::mem::take(&mut self.is_ended_by_fault);
        self.crash = self.crash.filter(|_| is_unreported);
        self.is_crash_earlier = self.crash.is_some();
    }

    /// Notes a reason against *valid*, unless there is an earlier one.
    pub(super) fn note_doubt(&mut self, doubt: Doubt) {
        self.doubt = self.doubt.or(Some(doubt));
    }

    /// Counts the new restarts of a pod, with one that the kubelet still delays.
    pub(super) fn note(&mut self, pod: &Pod, container: &str) {
        let seen = self.pods.entry(pod.uid().to_owned()).or_default();
        for exit in pod.exits(container) {
            let more = exit.number.saturating_sub(seen.exits);
            if more == 0 {
                continue;
            }
            let without_status = more - u64::from(exit.status.is_some());
            let maybe_killed = without_status + u64::from(exit.status == Some(KILLED));
            let killed = maybe_killed.min(seen.open_kills);
            (seen.exits, seen.open_kills) = (exit.number, seen.open_kills - killed);
            (self.count, self.killed) = (self.count + more, self.killed + killed);
            if without_status > 0 && killed < maybe_killed {
                self.doubt = self.doubt.or(Some(Doubt::NoStatus));
            }
            let is_killed = exit.status == Some(KILLED) && killed == maybe_killed;
            let crash = pod.crash(container, exit);
            self.crash = self.crash.or(crash);
            match exit.status.filter(|_| !is_killed && crash.is_none()) {
                Some(status) if pod.is_probed(container) => {
                    let lifetime = exit.lifetime.map(str::to_owned);
                    self.maybe_probed.push(ProbedExit { status, lifetime });
                }
                status => self.doubt = self.doubt.or(status.map(Doubt::Signal)),
            }
        }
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

    /// States of pod `a` from its sixth exit until the restart, as the kubelet shows them.
    fn until_restart(code: i32) -> [Pod; 4] {
        let end = |id, code| json!({"terminated": {"containerID": id, "exitCode": code}});
        [
            (5, "old", end("old", code), end("older", 1)),
            (5, "old", json!({"waiting": {"reason": "CrashLoopBackOff"}}), end("old", code)),
            (6, "new", json!({"waiting": {}}), end("old", code)),
            (6, "new", json!({"running": {}}), end("old", code)),
        ]
        .map(|(restarts, id, state, last)| {
            let status = json!({"name": "db", "restartCount": restarts, "containerID": id,
                "state": state, "lastState": last});
            Pod(json!({"metadata": {"uid": "a"}, "status": {"containerStatuses": [status]}}))
        })
    }

    #[test]
    fn a_crash_counts_once_without_a_wait_for_its_restart() {
        let states = until_restart(134);
        for first in 0..states.len() {
            let mut restarts = after(0, &[]);
            restarts.note(&states[first], "db");
            assert_eq!(restarts.crash, Some(134), "{first}");
            restarts.note_launch();
            states[first..].iter().for_each(|pod| restarts.note(pod, "db"));
            assert_eq!((restarts.count, restarts.doubt()), (1, None), "{first}");
        }
    }

    #[test]
    fn only_a_signal_of_a_defect_is_a_crash_in_a_deleted_pod() {
        let doubts = [1, 137, 143, 139].map(|code| {
            let (mut restarts, [mut pod, ..]) = (after(0, &[]), until_restart(code));
            pod.0["metadata"]["deletionTimestamp"] = json!("2020-01-01T00:00:00Z");
            restarts.note_deletion();
            restarts.note(&pod, "db");
            restarts.note_launch();
            (restarts.count, restarts.doubt())
        });
        assert_eq!(doubts, [(0, None), (0, None), (0, None), (1, Some(Doubt::Crash(139)))]);
    }

    #[test]
    fn a_restart_without_an_exit_status_may_hide_a_crash() {
        let invented = json!({"exitCode": 137, "reason": "ContainerStatusUnknown"});
        let lost = json!({"exitCode": 255, "reason": "Unknown"});
        for state in [(6, Value::Null), (6, invented), (6, lost), (7, exit(143))] {
            let doubt = after(0, std::slice::from_ref(&state)).doubt();
            assert_eq!(doubt, Some(Doubt::NoStatus), "{state:?}");
        }
    }

    #[test]
    fn a_lost_container_does_not_inherit_an_older_crash() {
        let (mut restarts, mut pod) = (after(1, &[]), pod("a", 6, exit(1)));
        let invented = json!({"exitCode": 137, "reason": "ContainerStatusUnknown"});
        pod.0["status"]["containerStatuses"][0]["state"] = json!({"terminated": invented});
        restarts.note(&pod, "db");
        assert_eq!((restarts.count, restarts.doubt()), (1, None));
    }

    #[test]
    fn each_kill_explains_one_restart() {
        assert_eq!(after(1, &[(6, Value::Null)]).doubt(), None);
        let twice = after(2, &[(7, exit(137))]);
        assert_eq!((twice.killed, twice.doubt()), (2, None));
        assert_eq!(after(1, &[(6, exit(137)), (7, Value::Null)]).doubt(), Some(Doubt::NoStatus));
    }

    #[test]
    fn a_kill_explains_no_earlier_restart_and_no_other_pod() {
        let mut earlier = after(0, &[(6, Value::Null)]);
        earlier.note_kill("a");
        let mut replaced = after(1, &[]);
        replaced.note(&pod("b", 1, Value::Null), "db");
        assert_eq!([earlier.doubt(), replaced.doubt()], [Some(Doubt::NoStatus); 2]);
        assert_eq!([earlier.killed, replaced.killed], [0, 0]);
    }

    #[test]
    fn a_crash_that_shows_during_a_fault_is_not_forgotten() {
        let mut deleted = after(0, &[(6, exit(134))]);
        deleted.note_deletion();
        for mut restarts in [after(1, &[(6, exit(134))]), deleted] {
            restarts.note_launch();
            assert_eq!((restarts.crash, restarts.is_crash_earlier), (Some(134), true));
            restarts.note_launch();
            assert_eq!((restarts.crash, restarts.doubt()), (None, None));
        }
    }

    #[test]
    fn a_signal_from_outside_needs_a_kill_or_a_probe() {
        let doubt = |kills, code| after(kills, &[(6, exit(code))]).doubt();
        assert_eq!([doubt(0, 137), doubt(1, 143)], [137, 143].map(|it| Some(Doubt::Signal(it))));
        assert_eq!(doubt(1, 137), None);
        let (mut restarts, mut probed) = (after(0, &[]), pod("a", 6, exit(137)));
        probed.0["spec"] = json!({"containers": [{"name": "db", "livenessProbe": {}}]});
        restarts.note(&probed, "db");
        probed.0["status"] = pod("a", 7, exit(143)).0["status"].take();
        restarts.note(&probed, "db");
        let statuses: Vec<_> = restarts.maybe_probed.iter().map(|it| it.status).collect();
        assert_eq!((restarts.doubt(), statuses), (None, vec![137, 143]));
    }
}
