//! Random runs of a whole cluster: messages are lost, repeated and reordered, and nodes lose power.

use std::collections::BTreeMap;

use tribunal_history::{BugSet, Function, Nanos, NodeId, Operation, Random, Seed, Value};

use crate::paxos::core::RETRY;
use crate::paxos::{INFO, Message, Paxos, Record};
use crate::{
    ClientId, Config, Core, DurabilityGate, Effect, Effects, Event, EventContext, Recovered,
    Request, RequestBody, Response, WriteId, WriteOp,
};

const KEYS: u64 = 3;
const STEPS: u64 = 1_500;

struct Node {
    core: Paxos,
    out: Effects<Paxos>,
    gate: DurabilityGate<Paxos>,
    unsynced: Vec<(WriteId, Vec<WriteOp<Record>>)>,
    disk: Recovered<Record>,
    has_timer: bool,
}

impl Node {
    fn start(config: &Config, me: NodeId, disk: Recovered<Record>) -> Node {
        Node {
            core: Paxos::recover(config, me, disk.clone()).unwrap(),
            out: Effects::new(),
            gate: DurabilityGate::new(),
            unsynced: Vec::new(),
            disk,
            has_timer: false,
        }
    }
}

/// Request of a client: its key, whether a decision of the key was known when it started, and the
/// proposed value; `None` for a read.
type Call = (Value, bool, Option<Value>);

struct Cluster {
    config: Config,
    nodes: Vec<Node>,
    random: Random,
    now: Nanos,
    in_flight: Vec<(NodeId, NodeId, Message)>,
    calls: Vec<Call>,
    decisions: BTreeMap<Value, Value>,
    answers: u64,
    violation: Option<String>,
}

impl Cluster {
    fn new(seed: u64, nodes: u16, bug: Option<&str>) -> Cluster {
        let mut config = Config::new(NodeId::all(nodes).collect());
        config.bugs = BugSet::new(bug, INFO.bugs).unwrap();
        config.compact_entries = 20;
        let start = |node| Node::start(&config, node, Recovered::default());
        Cluster {
            nodes: config.nodes.iter().copied().map(start).collect(),
            config,
            random: Seed(seed).random(),
            now: Nanos::ZERO,
            in_flight: Vec::new(),
            calls: Vec::new(),
            decisions: BTreeMap::new(),
            answers: 0,
            violation: None,
        }
    }

    fn event(&mut self, slot: usize, event: Event<Message>) {
        let entropy = self.random.bits();
        let at = EventContext { monotonic: self.now, wall: self.now, entropy };
        let node = &mut self.nodes[slot];
        node.core.handle(at, event, &mut node.out);
        let mut ready = Vec::new();
        node.gate.admit(std::mem::take(&mut node.out.effects), &mut ready);
        self.execute(slot, ready);
    }

    fn execute(&mut self, slot: usize, ready: Vec<Effect<Paxos>>) {
        let me = self.config.nodes[slot];
        for effect in ready {
            match effect {
                Effect::Write { id, ops } => self.nodes[slot].unsynced.push((id, ops)),
                Effect::Send { to, message, .. } => self.in_flight.push((me, to, message)),
                Effect::Reply { request, response, .. } => self.answered(request, response),
                Effect::Timer { at, .. } => self.nodes[slot].has_timer = at.is_some(),
            }
        }
    }

    /// Compares an answer with the decisions that clients know.
    fn answered(&mut self, request: u64, response: Response) {
        let (key, was_decided, proposed) = self.calls[request as usize].clone();
        let decision = match (response, proposed) {
            (Response::Done(None), Some(own)) => own,
            (Response::Done(Some(seen)), Some(_)) => seen.as_pair().unwrap().0.clone(),
            (Response::Done(Some(Value::Nil)), None) => {
                if was_decided {
                    self.violation = Some(format!("a read lost the decision of key {key}"));
                }
                return;
            }
            (Response::Done(Some(seen)), None) => seen,
            _ => return,
        };
        self.answers += 1;
        let known = self.decisions.entry(key.clone()).or_insert_with(|| decision.clone());
        if *known != decision {
            self.violation = Some(format!("key {key} has the decisions {known} and {decision}"));
        }
    }

    fn sync(&mut self, slot: usize) {
        let node = &mut self.nodes[slot];
        if node.unsynced.is_empty() {
            return;
        }
        let (id, ops) = node.unsynced.remove(0);
        for op in ops {
            match op {
                WriteOp::Record(record) => node.disk.records.push(record),
                WriteOp::Checkpoint { snapshot, tail } => {
                    node.disk =
                        Recovered { snapshot: Some(snapshot), records: tail, repaired: false };
                }
            }
        }
        let mut ready = Vec::new();
        node.gate.durable(id, &mut ready);
        self.execute(slot, ready);
        self.event(slot, Event::Durable(id));
    }

    fn request(&mut self, slot: usize) {
        let key = Value::Int(self.random.below(KEYS) as i64);
        let number = self.calls.len() as u64;
        let own = Value::Int(number as i64);
        let reads = self.random.chance(1, 3);
        let was_decided = self.decisions.contains_key(&key);
        self.calls.push((key.clone(), was_decided, (!reads).then(|| own.clone())));
        let body = match reads {
            true => RequestBody::Read(Operation::new(Function::Read, key, Value::Nil)),
            false => RequestBody::Command {
                session: number,
                sequence: 1,
                operation: Operation::new(Function::Cas, key, Value::pair(Value::Nil, own)),
            },
        };
        let request = Request { id: number, group: 0, body };
        self.event(slot, Event::Request { client: ClientId(1), request });
    }

    /// Executes one random step. Deliveries and syncs are frequent, so decisions are made.
    fn step(&mut self) {
        let slot = self.random.below(self.nodes.len() as u64) as usize;
        match self.random.below(100) {
            0..60 if !self.in_flight.is_empty() => {
                let place = self.random.below(self.in_flight.len() as u64) as usize;
                let (from, to, message) = match self.random.chance(1, 10) {
                    true => self.in_flight[place].clone(),
                    false => self.in_flight.swap_remove(place),
                };
                if !self.random.chance(1, 5) {
                    self.event(to.slot(), Event::Message { from, message });
                }
            }
            60..88 => self.sync(slot),
            88..92 if self.nodes[slot].has_timer => {
                self.now = self.now + Nanos::from_millis(self.random.below(300));
                self.nodes[slot].has_timer = false;
                self.event(slot, Event::Timer(RETRY));
            }
            92..98 => self.request(slot),
            98 => {
                let (me, disk) = (self.config.nodes[slot], self.nodes[slot].disk.clone());
                self.nodes[slot] = Node::start(&self.config, me, disk);
                self.event(slot, Event::Started);
            }
            _ => {}
        }
    }

    /// Returns the first violation, and the number of answers with a decision.
    fn run(mut self) -> (Option<String>, u64) {
        for _ in 0..STEPS {
            self.step();
            if self.violation.is_some() {
                break;
            }
        }
        (self.violation, self.answers)
    }
}

#[test]
fn correct_nodes_decide_one_value_for_each_key() {
    let mut answers = 0;
    for seed in 0..600 {
        let nodes = [3, 5, 4, 1][seed as usize % 4];
        let (violation, answered) = Cluster::new(seed, nodes, None).run();
        assert_eq!(violation, None, "seed {seed}, {nodes} nodes");
        answers += answered;
    }
    assert!(answers > 6_000, "{answers}");
}

#[test]
fn random_runs_find_the_planted_bugs_of_the_protocol() {
    // A forgotten promise needs a rare order of events, which the walks of `explore` find.
    let is_likely = |name: &str| name.starts_with("paxos.") && name != "paxos.no_persist_promise";
    for bug in INFO.bugs.iter().filter(|bug| is_likely(bug.name)) {
        let find = |seed: &u64| Cluster::new(*seed, 3, Some(bug.name)).run().0.is_some();
        let found = (0..2_000).find(find);
        println!("{}: seed {found:?}", bug.name);
        assert!(found.is_some(), "{}", bug.name);
    }
}
