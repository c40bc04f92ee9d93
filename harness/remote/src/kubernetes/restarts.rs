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
    /// Latest counter of the kubelet, by the id of the pod.
    counters: BTreeMap<String, u64>,
    /// Number of restarts that are known to follow a SIGKILL.
    after_sigkill: u64,
    without_status: u64,
}

fn counter(pod: &Pod, container: &str) -> u64 {
    pod.status(container)["restartCount"].as_u64().unwrap_or(0)
}

impl Restarts {
    /// Begins to count with this state of the pod.
    pub(super) fn since(pod: &Pod, container: &str) -> Restarts {
        let counters = BTreeMap::from([(pod.uid().to_owned(), counter(pod, container))]);
        Restarts { counters, ..Restarts::default() }
    }

    /// Counts the new restarts of a pod. Returns the exit status if the latest followed a crash.
    pub(super) fn note(&mut self, pod: &Pod, container: &str) -> Option<i32> {
        let known = self.counters.entry(pod.uid().to_owned()).or_default();
        let more = counter(pod, container).checked_sub(*known).filter(|it| *it > 0)?;
        *known += more;
        let status = pod.previous_exit(container);
        self.count += more;
        self.without_status += more - u64::from(status.is_some());
        self.after_sigkill += u64::from(status == Some(KILLED));
        pod.crash(container)
    }

    /// Whether a restart has no known exit status, and no kill is left to explain it.
    pub(super) fn may_hide_crash(&self) -> bool {
        self.without_status > self.kills.saturating_sub(self.after_sigkill)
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

    /// A pod that had restarted five times before the run, and then showed these states.
    fn after(kills: u64, states: &[(u64, Value)]) -> Restarts {
        let mut restarts = Restarts { kills, ..Restarts::since(&pod("a", 5, exit(1)), "db") };
        for (count, end) in states {
            restarts.note(&pod("a", *count, end.clone()), "db");
        }
        restarts
    }

    #[test]
    fn a_crash_counts_once_and_only_during_the_run() {
        let mut restarts = after(0, &[]);
        let states = [("a", 5), ("a", 6), ("a", 6), ("b", 0), ("b", 1), ("a", 6)];
        let crashes = states.map(|(uid, count)| restarts.note(&pod(uid, count, exit(2)), "db"));
        assert_eq!(crashes, [None, Some(2), None, None, Some(2), None]);
        assert_eq!((restarts.count, restarts.may_hide_crash()), (2, false));
    }

    #[test]
    fn a_restart_without_an_exit_status_may_hide_a_crash() {
        let invented = json!({"exitCode": 137, "reason": "ContainerStatusUnknown"});
        for state in [(6, Value::Null), (6, invented), (7, exit(0))] {
            assert!(after(0, std::slice::from_ref(&state)).may_hide_crash(), "{state:?}");
        }
    }

    #[test]
    fn each_kill_explains_one_restart() {
        assert!(!after(1, &[(6, Value::Null)]).may_hide_crash());
        assert!(!after(2, &[(7, exit(137))]).may_hide_crash());
        assert!(after(1, &[(6, exit(137)), (7, Value::Null)]).may_hide_crash());
    }
}
