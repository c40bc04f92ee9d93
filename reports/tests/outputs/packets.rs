//! Packet faults in the table of faults and in the strips.

use tribunal_history::{
    Direction, Fault, FaultFamily, FaultKind, Injection, Link, LinkFault, Nanos, NodeId,
    PacketFault, PlannedKind, Record, Targets, Trial,
};
use tribunal_reports::render_html;

use crate::synthetic;

/// A valid run whose first and fifth faults are packet faults instead of partitions.
fn run() -> (Trial, Record) {
    let (trial, mut record) = synthetic::valid(20, 200);
    let slow = PacketFault {
        delay: Nanos::from_millis(50),
        jitter: Nanos::from_millis(10),
        bandwidth: 64_000,
        ..PacketFault::CLEAR
    };
    let lossy = PacketFault { loss_ppm: 125_000, ..PacketFault::CLEAR };
    let pairs = |wanted: fn(NodeId, NodeId) -> bool| -> Vec<Link> {
        let from = NodeId::all(trial.plan.nodes);
        let all = from.flat_map(|from| NodeId::all(trial.plan.nodes).map(move |to| (from, to)));
        all.filter(|(from, to)| from != to && wanted(*from, *to))
            .map(|(from, to)| Link::between(from, to))
            .collect()
    };
    let faults = [
        (0, slow, None, Targets::All, pairs(|_, _| true)),
        (4, lossy, Some(Direction::Inbound), Targets::Leader, pairs(|_, to| to == NodeId(4))),
    ];
    for (position, fault, direction, targets, links) in faults {
        let fault_record = &mut record.faults[position];
        fault_record.planned.family = FaultFamily::Packet;
        fault_record.planned.kind = PlannedKind::Packet { direction, fault };
        fault_record.planned.targets = targets;
        let (id, kind) = (fault_record.planned.id, FaultKind::Link(LinkFault::Packet(fault)));
        let count = links.len();
        fault_record.resolved = Some(Fault { id, kind, links, nodes: Vec::new() });
        fault_record.injection = Some(Injection::Installed(format!("{count} links")));
        let evidence = "1240 chunks delayed, 52.0 ms on average, 61.0 ms at most";
        fault_record.healing = Some(Injection::Installed(evidence.into()));
    }
    // The lossy link carried no messages.
    record.faults[4].effective = Some(false);
    (trial, record)
}

/// Part of the page from one text up to the next.
fn between<'a>(page: &'a str, from: &str, to: &str) -> &'a str {
    let start = page.find(from).expect("the beginning");
    &page[start..start + page[start..].find(to).expect("the end")]
}

#[test]
fn the_fault_table_shows_strength_targets_and_evidence() {
    let (trial, record) = run();
    let page = render_html(&trial, &record);
    let table = between(&page, "<section id=\"faults\">", "</section>");
    let rows: Vec<&str> = table.lines().filter(|line| line.contains("<small>")).collect();
    insta::assert_snapshot!("packet_faults", [rows[0], rows[4]].join("\n"));
}

#[test]
fn the_strips_have_a_row_and_a_pattern_for_packet_faults() {
    let (trial, record) = run();
    let page = render_html(&trial, &record);
    assert!(page.contains("class=\"fault hatch-packet\""));
    assert!(page.contains("packet #1: delay 50.0 ms ± 10.0 ms, 64 kB/s on every link between"));
    assert!(page.contains("packet #5: 12.5 % loss, inbound on links to n4"));
    assert!(page.contains("hatch-packet)"), "the style knows it");
}
