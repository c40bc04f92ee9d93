//! Findings of the simulator itself: violated invariants, and missing progress.

use tribunal_engine::RunSummary;
use tribunal_history::anomalies::PROGRESS;
use tribunal_history::properties::INVARIANTS;
use tribunal_history::{Cost, Finding, Nanos, NodeEvent, NodeId, Note, Record, Verdict};
use tribunal_nodes::Config;
use tribunal_sim::{Conditions, Violation};

use crate::one_run::plan::{PreparedTest, progress_bound};

/// Finding for a violated invariant.
pub(super) fn finding(violation: &Violation) -> Finding {
    let Violation { invariant, node, time, event, text } = violation;
    Finding {
        checker: INVARIANTS.to_owned(),
        verdict: Verdict::Invalid,
        anomaly: invariant.as_str().to_owned(),
        subject: node.to_string(),
        summary: format!("{} is violated at {time}: {text}", invariant.as_str()),
        details: vec![format!("seen on {node} after event {event} of the simulation")],
        at: Some(*time),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    }
}

/// Finding for the invariant *progress*, which can be checked only at the end: without faults, all
/// nodes must serve requests within [`progress_bound`]. If the recovery limit of the run was
/// shorter, there is no finding, and the gate for recovery reports the nodes. The same holds on a
/// network that stalls for longer than the election timeout, where no leader needs to last, or
/// than the timeout of a transaction's coordinator.
pub(super) fn progress(
    prepared: &PreparedTest,
    summary: &RunSummary,
    ended: Nanos,
    record: &Record,
) -> Option<Finding> {
    if summary.unserved.is_empty() {
        return None;
    }
    let (waited, config) = (prepared.plan.recovery_limit, prepared.config()?);
    let network = Conditions::read(&prepared.plan.options).ok()?;
    let has_coordinators = prepared.system.option("timeout-ms").is_some();
    let other = if has_coordinators { round_trip_limit(&config) } else { config.commit.timeout };
    let timeout = config.election_min.min(other);
    if waited < progress_bound(&config) || network.stalls_longer_than(timeout) {
        return None;
    }
    let nodes: Vec<_> = summary.unserved.iter().map(ToString::to_string).collect();
    let events = &record.node_events;
    let details = summary.unserved.iter().map(|node| last_state(*node, events));
    Some(Finding {
        checker: INVARIANTS.to_owned(),
        verdict: Verdict::Invalid,
        anomaly: PROGRESS.to_owned(),
        subject: nodes.join(", "),
        summary: format!(
            "{PROGRESS} is violated: for {waited} after the last heal no operation on {} ended ok",
            nodes.join(", ")
        ),
        details: details.collect(),
        at: Some(ended),
        misfit: None,
        witness: None,
        cost: Cost::default(),
    })
}

/// Longest round trip with which a coordinator gets its votes in time. Its first tick may come at
/// once, and a replicated shard needs a second round trip for its vote.
fn round_trip_limit(config: &Config) -> Nanos {
    let (commit, trips) = (&config.commit, 1 + u64::from(config.commit.is_replicated));
    Nanos((commit.timeout.0 - commit.timeout.0 / u64::from(commit.ticks.max(1))) / trips)
}

/// Last known state and role of a node.
fn last_state(node: NodeId, events: &[NodeEvent]) -> String {
    let state = events.iter().rev().find_map(|event| match event {
        NodeEvent::State { node: whose, state, time, .. } if *whose == node => {
            Some(format!("{state} since {time}"))
        }
        _ => None,
    });
    let role = events.iter().rev().find_map(|event| match event {
        NodeEvent::Note { node: whose, note: Note::Role { role, term }, time }
            if *whose == node =>
        {
            Some(format!("{role} in term {term} since {time}"))
        }
        _ => None,
    });
    let known: Vec<_> = state.into_iter().chain(role).collect();
    match known.is_empty() {
        true => format!("{node}: no state is known"),
        false => format!("{node}: {}", known.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU32;

    use super::*;
    use crate::one_run::context::Context;
    use crate::one_run::plan::prepare;
    use crate::one_run::plan::run_options;
    use crate::one_run::run::sim::simulate_in_memory;
    use crate::one_run::settings::Settings;

    fn progress_finding(limit: &str, options: &[&str]) -> Vec<String> {
        let store = tempfile::tempdir().unwrap();
        let settings = Settings {
            cluster: Some("sim".into()),
            seed: Some(1),
            time_limit: Some("2s".into()),
            recovery_limit: Some(limit.into()),
            options: options.iter().map(|option| (*option).to_owned()).collect(),
            nemesis: Some("none".into()),
            ..Settings::default()
        };
        let prepared = prepare(&settings, &Context::new(store.path())).unwrap();
        let options = run_options(&prepared, true);
        let (mut run_output, details) =
            simulate_in_memory(&prepared, options, None, &AtomicU32::new(0));
        // The cluster recovered, so pretend that one node did not.
        assert_eq!(run_output.summary.unserved, []);
        run_output.summary.unserved = vec![NodeId(2)];
        let finding = progress(&prepared, &run_output.summary, details.lasted, &run_output.record);
        finding.map(|it| [vec![it.summary], it.details].concat()).unwrap_or_default()
    }

    #[test]
    fn a_node_that_does_not_recover_in_time_is_a_finding() {
        let texts = progress_finding("30s", &["election-ms=500"]);
        assert!(
            texts[0].starts_with("progress is violated: for 30.0 s after the last heal"),
            "{texts:?}"
        );
        assert!(texts[1].starts_with("n2: running since"), "{texts:?}");
        assert_eq!(progress_finding("5s", &["election-ms=500"]), [""; 0]);
    }

    #[test]
    fn a_network_that_stalls_excuses_missing_progress() {
        let is_finding = |network: [&str; 3]| {
            !progress_finding("30s", &[&["heartbeat-ms=20"], &network[..]].concat()).is_empty()
        };
        assert!(!is_finding(["election-ms=100", "loss-ppm=1000", "transport=stream"]));
        assert!(is_finding(["election-ms=500", "loss-ppm=1000", "transport=stream"]));
        assert!(is_finding(["election-ms=100", "loss-ppm=0", "transport=stream"]));
        assert!(is_finding(["election-ms=100", "loss-ppm=1000", "transport=datagram"]));
        assert!(!is_finding(["election-ms=40", "delay=jitter", "transport=datagram"]));
        assert!(!is_finding(["election-ms=200", "loss-ppm=300000", "transport=datagram"]));
        assert!(is_finding(["election-ms=200", "delay=uneven", "transport=stream"]));
    }
}
