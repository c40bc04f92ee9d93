//! Links: streams keep their order, traffic resumes after a heal, and held datagrams reach a
//! restarted node.

use std::collections::BTreeMap;

use tribunal_history::{
    At, CrashPoint, Direction, FaultFamily, FaultId, FaultRecord, Link, LinkHeal, Message,
    MessageFate, Nanos, NodeId, PacketFault, PartitionShape, PlannedFault, PlannedKind, Schedule,
    Targets,
};
use tribunal_sampling::sample;
use tribunal_sim::{
    Conditions, MessageLogOptions, NoWatch, SimOptions, Simulated, Transport, simulate,
};

use crate::rig::{Trial, assert_clean, prepare, run};

fn logged(trial: &Trial) -> (Simulated, Vec<Message>) {
    let (mut run, options) = prepare(trial);
    let message_log_options = Some(MessageLogOptions { until: Nanos::MAX, max_count: usize::MAX });
    let mut simulated =
        simulate(SimOptions { message_log_options, ..options }, &mut run, &mut NoWatch)
            .expect("a known core");
    let messages = simulated.record.messages.take().expect("notes").messages;
    (simulated, messages)
}

fn millis(millis: u64) -> Nanos {
    Nanos::from_millis(millis)
}

fn fault(id: u32, kind: PlannedKind, targets: Targets, (at, lasts): (u64, u64)) -> PlannedFault {
    let family = tribunal_nemesis::family_of(&kind);
    let (at, lasts) = (At::Time(millis(at)), Some(millis(lasts)));
    PlannedFault { id: FaultId(id), family, kind, targets, at, lasts }
}

fn scheduled(seed: u64, faults: Vec<PlannedFault>) -> Trial {
    Trial { schedule: Some(Schedule::new(faults)), ..Trial::new(seed) }
}

fn node(number: u16) -> Targets {
    Targets::Nodes(vec![NodeId(number)])
}

/// Asserts that messages between each pair of nodes arrived in the order in which they were sent.
fn assert_in_order(trial: &Trial, messages: &[Message]) {
    let mut last: BTreeMap<_, (Nanos, &Message)> = BTreeMap::new();
    let mut looked_at = 0;
    for message in messages {
        let (Some(from), Some(to), Some(ended)) = (message.from, message.to, message.ended) else {
            continue;
        };
        if message.fate != MessageFate::Came {
            continue;
        }
        looked_at += 1;
        if let Some((before, other)) = last.insert((from, to), (ended, message)) {
            assert!(before <= ended, "{trial:?}\n{message:?}\novertook\n{other:?}");
        }
    }
    assert!(looked_at > 1_000, "{looked_at} messages came");
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_streams_keep_their_order_under_every_fault() {
    for nemesis in ["partition", "pause", "clog", "packet:delay", "packet:bandwidth", "packet:loss"]
    {
        for seed in 0..sample(4) {
            let trial = Trial { nemesis, rate: 500, ..Trial::new(seed) };
            let (_, messages) = logged(&trial);
            assert_in_order(&trial, &messages);
        }
    }
    let partition_and_pause = Trial { nemesis: "partition,pause,packet", ..Trial::new(9) };
    let (_, messages) = logged(&partition_and_pause);
    assert_in_order(&partition_and_pause, &messages);
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_healed_bandwidth_limit_has_no_later_effect() {
    let narrow = PacketFault { bandwidth: 1_000, ..PacketFault::CLEAR };
    for transport in [Transport::Stream, Transport::Datagram] {
        let kind = PlannedKind::Packet { direction: None, fault: narrow };
        let faults = vec![fault(1, kind, Targets::All, (1_000, 4_000))];
        let conditions = Conditions::LOCAL.with_transport(transport);
        let trial = Trial { rate: 2_000, conditions, ..scheduled(25, faults) };
        let (simulated, messages) = logged(&trial);
        assert_eq!(simulated.problem, None);
        let healed = simulated.record.faults[0].healed.expect("it was healed");
        let late = messages.iter().filter(|it| {
            let ended = it.ended.unwrap_or(Nanos::MAX);
            it.fate == MessageFate::Came && it.sent > healed && ended > it.sent + millis(10)
        });
        assert_eq!(late.count(), 0, "{transport:?}");
        // During the bandwidth limit, messages waited.
        let waited = messages.iter().filter(|it| {
            let narrow = it.sent > millis(1_000) && it.sent < healed;
            narrow && it.ended.is_some_and(|ended| ended > it.sent + millis(300))
        });
        let waited = waited.count();
        assert!(waited > 100, "{transport:?}: {waited}");
    }
    for seed in [25, 37] {
        let trial =
            Trial { nemesis: "packet:bandwidth", rate: 2_000, secs: 20, ..Trial::new(seed) };
        assert_clean(&trial, &run(&trial));
    }
}

#[test]
fn held_datagrams_reach_a_restarted_node() {
    let shape = PartitionShape::OneWay(Direction::Inbound);
    let cut = PlannedKind::Partition { shape, at_heal: LinkHeal::Deliver };
    let held = |faults: Vec<PlannedFault>| {
        let conditions = Conditions::LOCAL.with_transport(Transport::Datagram);
        let (_, messages) = logged(&Trial { conditions, ..scheduled(3, faults) });
        let early = messages.into_iter().filter(|it| {
            it.to == Some(NodeId(3))
                && it.from.is_some()
                && (millis(600)..millis(2_500)).contains(&it.sent)
        });
        let (came, lost): (Vec<_>, Vec<_>) = early.partition(|it| it.fate == MessageFate::Came);
        (came.len(), lost.len())
    };
    let cut = fault(1, cut, node(3), (500, 5_500));
    let kill = fault(2, PlannedKind::Kill, node(3), (3_000, 1_000));
    let (came, lost) = held(vec![cut.clone()]);
    assert!(came > 30 && lost == 0, "{came} {lost}");
    let with_kill = held(vec![cut, kill]);
    assert_eq!(with_kill, (came, lost));
}

fn healing(simulated: &Simulated) -> Vec<(FaultFamily, String)> {
    let words = |it: &FaultRecord| it.healing.as_ref().map_or(String::new(), |it| it.text().into());
    simulated.record.faults.iter().map(|it| (it.planned.family, words(it))).collect()
}

#[test]
fn only_the_crash_that_occurred_is_reported() {
    let at = |point, count| PlannedKind::CrashAt { point, count };
    let faults = vec![
        fault(1, at(CrashPoint::Write, 1_000_000), node(1), (1_000, 4_000)),
        fault(2, at(CrashPoint::Sync, 20), node(1), (1_100, 4_000)),
    ];
    let (simulated, _) = logged(&scheduled(3, faults));
    let words: Vec<_> = healing(&simulated).into_iter().map(|(_, words)| words).collect();
    assert!(words[0].contains("no node reached the planned operation"), "{words:?}");
    assert!(words[1].contains("crashed at the planned operation: n1"), "{words:?}");
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_power_cut_clears_the_page_cache_of_a_killed_node() {
    // The kill leaves unsynced bytes only in some runs.
    let texts = (0..sample(20)).flat_map(|seed| {
        let faults = vec![
            fault(1, PlannedKind::Kill, node(1), (1_000, 3_000)),
            fault(2, PlannedKind::Power, node(1), (2_000, 3_000)),
        ];
        let trial = Trial { rate: 500, ..scheduled(seed, faults) };
        let outcome = run(&trial);
        assert_no_violation(&trial, &outcome.simulated);
        outcome.simulated.record.faults
    });
    let texts: Vec<String> = texts.filter_map(|it| Some(it.injection?.text().to_owned())).collect();
    let lost = |words: &&String| {
        words.contains("was down already, ") && !words.contains("already, 0 bytes")
    };
    assert!(texts.iter().any(|words| lost(&words)), "{texts:#?}");
}

fn assert_no_violation(trial: &Trial, simulated: &Simulated) {
    assert_eq!((&simulated.problem, &simulated.violation), (&None, &None), "{trial:?}");
}

#[test]
fn uneven_links_have_different_delays() {
    let conditions = Conditions { is_uneven: true, ..Conditions::LOCAL };
    let trial = Trial { conditions, nemesis: "partition", ..Trial::new(4) };
    let (_, messages) = logged(&trial);
    let mut fastest: BTreeMap<Link, Nanos> = BTreeMap::new();
    for message in messages.iter().filter(|it| it.fate == MessageFate::Came) {
        if let (Some(from), Some(to), Some(ended)) = (message.from, message.to, message.ended) {
            let took = ended - message.sent;
            fastest
                .entry(Link::between(from, to))
                .and_modify(|it| *it = (*it).min(took))
                .or_insert(took);
        }
    }
    let far = fastest.values().filter(|took| **took >= millis(5)).count();
    assert!(fastest.len() == 20 && (3..18).contains(&far), "{fastest:?}");
    assert_eq!(run(&trial).simulated.trace, run(&trial).simulated.trace);
    assert_clean(&trial, &run(&trial));
}

#[test]
fn a_reset_also_happens_under_another_cut() {
    let cut = |at_heal| PlannedKind::Partition { shape: PartitionShape::One, at_heal };
    let faults = vec![
        fault(1, cut(LinkHeal::Reset), node(1), (1_000, 1_000)),
        fault(2, cut(LinkHeal::Deliver), node(1), (1_500, 1_500)),
    ];
    let (simulated, messages) = logged(&scheduled(1, faults));
    let first = &simulated.record.faults[0];
    let (from, to) = (first.installed.unwrap(), first.healed.unwrap() - millis(10));
    let is_held = |it: &&Message| {
        it.from.is_some() && it.to == Some(NodeId(1)) && (from..to).contains(&it.sent)
    };
    let fates: Vec<MessageFate> = messages.iter().filter(is_held).map(|it| it.fate).collect();
    assert!(!fates.is_empty() && !fates.contains(&MessageFate::Came), "{fates:?}");
}
