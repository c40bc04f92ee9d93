use tribunal_history::{NodeId, Seed, Value};

use super::crdt::Update;
use super::replica::Replica;
use super::swim::{Output, Swim};
use super::*;

const KEY: Value = Value::Int(0);

fn replica(name: u64) -> Replica {
    let mut replica = Replica::new(&Config::new(Vec::new()));
    replica.name = Some(name);
    replica
}

fn change(replica: &mut Replica, update: Update) {
    let delta = replica.next_delta(KEY, update);
    replica.merge(&delta);
}

fn pull(to: &mut Replica, from: &Replica) {
    from.deltas_for(&to.versions, usize::MAX).iter().for_each(|delta| to.merge(delta));
}

fn values(replica: &Replica) -> [Value; 3] {
    let objects = &replica.objects;
    [objects.count(&KEY), objects.elements(&KEY), objects.register(&KEY)]
}

#[test]
fn copies_converge_after_late_repeated_and_partial_deltas() {
    for seed in 0..200 {
        let (mut random, mut all) = (Seed(seed).random(), [1, 2, 3].map(replica));
        let (mut sum, mut sent) = (0, Vec::new());
        for _ in 0..60 {
            let (one, other) = (random.below(3) as usize, random.below(3) as usize);
            let number = random.below(5) as i64 - 2;
            let (objects, value) = (&all[one].objects, Value::Int(number));
            let update = match random.below(4) {
                0 => Update::Add(value),
                1 => Update::Remove(value.clone(), objects.additions(&KEY, &value)),
                2 => Update::Write(Nanos(random.below(3)), value),
                _ => {
                    sum += number;
                    Update::Count(objects.own_sum(&KEY, one as u64 + 1) + number)
                }
            };
            change(&mut all[one], update);
            sent.extend(all[one].deltas_for(&all[other].versions, 2));
            random.pick(&sent).into_iter().for_each(|delta| all[other].merge(delta));
        }
        for (to, from) in [(0, 1), (0, 2), (1, 0), (2, 0)] {
            let from = all[from].clone();
            pull(&mut all[to], &from);
        }
        assert_eq!(values(&all[0])[0], Value::Int(sum), "seed {seed}");
        assert!(all.iter().all(|it| values(it) == values(&all[0])), "seed {seed}");
    }
}

#[test]
fn an_addition_wins_over_a_removal_that_has_not_seen_it() {
    let (mut one, mut other, element) = (replica(1), replica(2), Value::Int(7));
    change(&mut one, Update::Add(element.clone()));
    pull(&mut other, &one);
    let remove = |replica: &mut Replica| {
        let seen = replica.objects.additions(&KEY, &element);
        change(replica, Update::Remove(element.clone(), seen));
    };
    remove(&mut other);
    change(&mut one, Update::Add(element.clone()));
    pull(&mut other, &one);
    assert_eq!(values(&other)[1].to_string(), "[7]");
    remove(&mut other);
    pull(&mut one, &other);
    assert_eq!(values(&one)[1].to_string(), "[]");
}

#[test]
fn the_later_time_stamp_wins_even_if_its_write_was_earlier() {
    let (mut fast, mut right) = (replica(1), replica(2));
    change(&mut fast, Update::Write(Nanos::from_secs(3), Value::Int(1)));
    pull(&mut right, &fast);
    change(&mut right, Update::Write(Nanos::from_secs(2), Value::Int(2)));
    assert_eq!(values(&right)[2], Value::Int(1));
}

/// Runs periods in which messages arrive at once unless `is_cut`. Returns each node's member count.
fn periods(all: &mut [Swim], count: u32, is_cut: impl Fn(u16, u16) -> bool) -> Vec<usize> {
    let mut random = Seed(1).random();
    for step in 0..count as usize * all.len() * 2 {
        let (slot, mut out) = (step / 2 % all.len(), Output::default());
        match step % 2 {
            0 => drop(all[slot].next_period(&mut random, &mut out)),
            _ => all[slot].ask_helpers(&mut random, &mut out),
        }
        let mut sent: Vec<_> =
            out.probes.drain(..).map(|it| (NodeId(slot as u16 + 1), it)).collect();
        while let Some((from, (to, probe))) = sent.pop() {
            if !is_cut(from.0, to.0) {
                let news = all[from.slot()].news.clone();
                all[to.slot()].on_probe(from, probe, &news, &mut out);
                sent.extend(out.probes.drain(..).map(|it| (to, it)));
            }
        }
    }
    all.iter().map(|swim| swim.members().count()).collect()
}

fn cluster() -> Vec<Swim> {
    let config = Config::new(NodeId::all(5).collect());
    config.nodes.iter().map(|node| Swim::new(&config, *node)).collect()
}

#[test]
fn one_cut_link_makes_nobody_suspected() {
    let mut all = cluster();
    assert_eq!(periods(&mut all, 30, |from, to| from + to == 3), [5; 5]);
    assert!(all[0].news.values().all(|(incarnation, _)| *incarnation == 0));
}

#[test]
fn the_sides_of_a_partition_drop_each_other_and_meet_again() {
    let mut all = cluster();
    assert_eq!(periods(&mut all, 15, |from, to| (from <= 2) != (to <= 2)), [2, 2, 3, 3, 3]);
    assert_eq!(periods(&mut all, 15, |_, _| false), [5; 5]);
}
