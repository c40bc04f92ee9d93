//! Exits that the kubelet has caused because a probe failed.

use serde_json::Value;

use super::pod::text;

/// Exit of a container with a liveness or startup probe.
pub(super) struct ProbedExit {
    pub(super) status: i64,
    /// Start and end of the process. Times of the kubelet are in UTC and in one format, so their
    /// texts can be compared.
    pub(super) lifetime: [String; 2],
}

/// Status of the first exit for which the events `Killing` of its container have no stop.
///
/// The kubelet merges equal events into one, with a count and the first and the last time. So an
/// event explains as many exits as it counts, among the processes that ran between these times.
pub(super) fn unexplained_status(exits: &[ProbedExit], events: &[Value]) -> Option<i64> {
    let mut stops: Vec<u64> = events.iter().map(|it| it["count"].as_u64().unwrap_or(1)).collect();
    let unexplained = exits.iter().find(|exit| {
        let [started, ended] = &exit.lifetime;
        let explains = |(event, left): &(&Value, &mut u64)| {
            **left > 0
                && text(event, "/firstTimestamp") <= &**ended
                && text(event, "/lastTimestamp") >= &**started
        };
        events.iter().zip(&mut stops).find(explains).map(|(_, left)| *left -= 1).is_none()
    });
    unexplained.map(|exit| exit.status)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Result for processes that ran for ten seconds each, one after the other, and ended with
    /// their number. One event counts stops at these seconds.
    fn unexplained(processes: i64, stops: &[i64]) -> Option<i64> {
        let time = |second: i64| format!("2020-01-01T00:00:{second:02}Z");
        let exit =
            |status| ProbedExit { status, lifetime: [1, 9].map(|it| time(10 * status + it)) };
        let exits: Vec<_> = (0..processes).map(exit).collect();
        let event = stops.first().zip(stops.last()).map(|(first, last)| {
            json!({"count": stops.len(), "firstTimestamp": time(*first),
                "lastTimestamp": time(*last)})
        });
        unexplained_status(&exits, event.as_slice())
    }

    #[test]
    fn each_stop_explains_the_exit_of_its_process() {
        assert_eq!(unexplained(1, &[9]), None);
        assert_eq!(unexplained(3, &[8, 18, 28]), None);
    }

    #[test]
    fn a_stop_explains_no_earlier_or_later_exit() {
        assert_eq!(unexplained(1, &[]), Some(0));
        assert_eq!(unexplained(2, &[18]), Some(0));
        assert_eq!(unexplained(2, &[8]), Some(1));
        assert!(unexplained(3, &[8, 28]).is_some());
    }
}
