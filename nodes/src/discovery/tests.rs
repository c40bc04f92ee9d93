use tribunal_history::{Function, NodeId, Operation, Value};

use super::balancer::{Balancer, Policy};
use super::catalog::{EVENTS_MAX, Instance, Report};
use super::watch::Watch;
use super::*;
use crate::{Refusal, RequestBody};

/// Instance on the node with the same number.
fn instance(number: u16, weight: u32) -> Instance {
    Instance { id: number.into(), node: NodeId(number), weight }
}

fn balancer(me: u16, weights: &[u32]) -> Balancer {
    let mut balancer = Balancer::new(NodeId(me));
    balancer.list((1..).zip(weights).map(|(node, weight)| instance(node, *weight)).collect());
    balancer
}

/// Instances that are chosen for the keys 0, 1, ….
fn choices(balancer: &mut Balancer, policy: Policy, count: i64) -> Vec<u64> {
    let choose = |key| balancer.choose(policy, &Value::Int(key), Nanos::ZERO).unwrap().id;
    (0..count).map(choose).collect()
}

#[test]
fn round_robin_takes_turns_and_begins_elsewhere_on_each_node() {
    let turns = |me| choices(&mut balancer(me, &[1, 5, 1]), Policy::RoundRobin, 5);
    assert_eq!([turns(1), turns(3)], [[2, 3, 1, 2, 3], [1, 2, 3, 1, 2]]);
    assert_eq!(balancer(1, &[]).choose(Policy::RoundRobin, &Value::Nil, Nanos::ZERO), None);
}

#[test]
fn each_weighted_cycle_has_the_weights_without_bursts() {
    let chosen = choices(&mut balancer(1, &[3, 1, 2]), Policy::Weighted, 60);
    for cycle in chosen.chunks(6) {
        assert_eq!([1, 2, 3].map(|id| cycle.iter().filter(|it| **it == id).count()), [3, 1, 2]);
    }
    assert!(chosen.windows(3).all(|it| it[0] != it[1] || it[1] != it[2]), "{chosen:?}");
}

#[test]
fn the_fastest_is_chosen_and_a_slow_one_is_tried_again() {
    let mut balancer = balancer(1, &[1, 1]);
    balancer.measured(1, Nanos::from_millis(200), Nanos::ZERO);
    let mut choose_at = |millis| {
        let now = Nanos::from_millis(millis);
        balancer.measured(2, Nanos::from_millis(10), now);
        balancer.choose(Policy::LeastResponseTime, &Value::Nil, now).unwrap().id
    };
    assert_eq!([0, 2_000, 2_500].map(&mut choose_at), [2, 2, 1]);
}

#[test]
fn hashing_moves_only_the_keys_of_a_lost_instance() {
    let owners = |weights| choices(&mut balancer(1, weights), Policy::ConsistentHashing, 1_000);
    let (before, after) = (owners(&[1, 1, 1, 1]), owners(&[1, 1, 1]));
    assert!(before.iter().zip(&after).all(|(old, new)| old == new || *old == 4));
    assert!((180..320).contains(&before.iter().filter(|id| **id == 4).count()));
}

fn catalog_with(instance: Instance) -> Catalog {
    let mut catalog = Catalog::new(&Config::new(Vec::new()));
    catalog.apply(1, &Operation::new(Function::Add, Value::Nil, instance.to_value())).unwrap();
    catalog
}

fn events(catalog: &Catalog, after: i64) -> Result<String, Refusal> {
    let poll = Operation::new(Function::Poll, Value::Nil, Value::Int(after));
    catalog.read(&poll).map(|result| result.unwrap().to_string())
}

#[test]
fn only_changes_of_health_are_events() {
    let mut catalog = catalog_with(instance(1, 1));
    catalog.report(2, Report::Alive(instance(1, 1)));
    catalog.report(3, Report::Silent { id: 1, version: 1 });
    assert_eq!(events(&catalog, 1).unwrap(), "[1 []]", "it was renewed after version 1");
    catalog.report(4, Report::Silent { id: 1, version: 2 });
    catalog.report(5, Report::Alive(instance(1, 1)));
    catalog.apply(6, &Operation::new(Function::Remove, Value::Nil, Value::Int(1))).unwrap();
    catalog.report(7, Report::Alive(instance(1, 1)));
    let all = r#"[4 [[2 "failing" [1 1 1]] [3 "passing" [1 1 1]] [4 "deregistered" [1 1 1]]]]"#;
    assert_eq!(events(&catalog, 1).unwrap(), all);
    assert_eq!([5, -1].map(|after| events(&catalog, after)), [const { Err(Refusal::Rejected) }; 2]);
}

#[test]
fn a_watch_that_fell_behind_reads_the_whole_list() {
    let (mut catalog, mut watch) = (catalog_with(instance(1, 1)), Watch::default());
    let mut ask = |catalog: &Catalog, second| {
        let now = Nanos::from_secs(second);
        let Some((id, RequestBody::Read(read))) = watch.request(now) else { panic!("no request") };
        watch.on_answer(id, &catalog.read(&read).into());
        (watch.listed.values().map(|it| it.id).collect::<Vec<_>>(), watch.is_current(now))
    };
    assert_eq!(ask(&catalog, 1), (vec![1], true));
    let register = |catalog: &mut Catalog, id| {
        let value = Instance { id, ..instance(2, 1) }.to_value();
        catalog.apply(id, &Operation::new(Function::Add, Value::Nil, value)).unwrap();
    };
    register(&mut catalog, 2);
    assert_eq!(ask(&catalog, 2), (vec![1, 2], true));
    (3..=EVENTS_MAX as u64).for_each(|id| register(&mut catalog, id));
    assert_eq!(ask(&catalog, 3), (vec![1, 2], false));
    assert_eq!(ask(&catalog, 4), (vec![1, EVENTS_MAX as u64], true));
}
