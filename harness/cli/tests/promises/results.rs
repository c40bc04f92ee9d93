//! Facts that releases stored as names and texts are read, and written again in the same way.

use tribunal_history::{GateKind, Trial};

use crate::release::RELEASES;

#[test]
fn results_of_every_release_survive_a_round_trip() {
    for release in RELEASES {
        for (run, ..) in release.runs() {
            let file = std::fs::read(release.file(&format!("store/runs/{run}/run.json"))).unwrap();
            let stored: Trial = serde_json::from_slice(&file).unwrap();
            let mut written = stored.clone();
            for row in written.gates.iter_mut().chain(&mut written.health) {
                row.name = row.kind().to_string();
            }
            assert!(stored.gates.iter().any(|gate| gate.kind() == GateKind::Successes), "{run}");
            assert_eq!(stored.shrink_summary().is_some(), run == release.shrunk, "{run}");
            if let Some(summary) = stored.shrink_summary() {
                assert_eq!(summary.original, release.stale);
                let first = stored.settings.iter().position(|it| it.name == "shrunk by").unwrap();
                written.settings.truncate(first);
                written.set_shrunk(summary, Vec::new());
            }
            assert_eq!(written, stored);
        }
    }
}
