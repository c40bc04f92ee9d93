//! Violations after the loss of a machine.

use tribunal_history::{ExitRecord, Finding, Verdict};

use super::excuse::{Excuse, ExcuseCause, Incident, ViolationClass};
use super::sorted::make_unknown;

/// Makes each violation *unknown* that did not certainly happen before a machine was lost. The load
/// goes on until the loss is noticed, under a fault that no record and no claim knows.
pub fn doubt_after_loss(findings: &mut [Finding], exits: &[ExitRecord]) {
    let lost = exits.iter().filter(|exit| exit.is_loss());
    let Some(lost) = lost.min_by_key(|exit| exit.time) else { return };
    let excuse = Excuse::lasting(ExcuseCause::Loss, lost.time, ViolationClass::ALL);
    for finding in findings {
        let incident = Incident::by(ViolationClass::of(None, finding), finding.at);
        if finding.verdict == Verdict::Invalid && excuse.explains(&incident) {
            make_unknown(finding, &format!("the loss of {}", lost.node));
        }
    }
}

#[cfg(test)]
mod tests {
    use tribunal_cluster::launching::Loss;
    use tribunal_history::{Cost, Nanos, NodeId};

    use super::*;

    #[test]
    fn the_first_loss_replaces_its_consequences() {
        let mut summary = crate::RunSummary {
            phases: Vec::new(),
            gates: Vec::new(),
            health: Vec::new(),
            exits: Vec::new(),
            counts: Default::default(),
            effective: Default::default(),
            unserved: vec![NodeId(2)],
            interrupted: false,
            harness_error: Some("n1 is not ready".into()),
        };
        let loss = |node, time| Loss { node: NodeId(node), time: Nanos(time), text: "gone".into() };
        summary.blame(&[loss(2, 9), loss(3, 5)]);
        assert_eq!(summary.harness_error.as_deref(), Some("n3: gone; also lost: n2"));
        assert!(summary.unserved.is_empty());
        assert!(summary.exits[1].status.starts_with(Loss::STATUS));
    }

    #[test]
    fn only_violations_before_a_loss_count() {
        let violation = |at: Option<u64>| Finding {
            checker: "linearizable".into(),
            verdict: Verdict::Invalid,
            anomaly: "stale read".into(),
            subject: String::new(),
            summary: String::new(),
            details: Vec::new(),
            at: at.map(Nanos),
            witness: None,
            misfit: None,
            cost: Cost::default(),
        };
        let verdicts = |status: &str| {
            let mut findings = [Some(4), Some(6), None].map(violation);
            let (node, time, status) = (NodeId(2), Nanos(5), status.into());
            doubt_after_loss(&mut findings, &[ExitRecord { node, time, asked: false, status }]);
            findings.map(|finding| finding.verdict)
        };
        assert_eq!(verdicts(Loss::STATUS), [Verdict::Invalid, Verdict::Unknown, Verdict::Unknown]);
        assert_eq!(verdicts("exit status 1"), [Verdict::Invalid; 3]);
    }
}
