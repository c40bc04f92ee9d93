//! A correct log with random clients: stale and short polls, gaps, transactions, consumer groups,
//! and operations that fail or crash.

use std::collections::BTreeMap;

use tribunal_history::{EventKind, Random};

use super::operation::{Asked, Batch, Op, PARTITIONS, Step};

/// Process that polls each partition from its start at the end.
pub(crate) const LAST_READER: u32 = 1_000;

/// Parameters of a run.
#[derive(Clone, Copy, Default)]
pub(crate) struct Setup {
    pub(crate) operations: u32,
    pub(crate) repeats_values: bool,
    /// Whether to use only what `log-linearizable` allows.
    pub(crate) is_linearizable: bool,
}

#[derive(Default)]
struct Client {
    process: u32,
    is_in_group: bool,
    /// Next message in each partition.
    positions: BTreeMap<usize, usize>,
    /// Operation under way, and whether the log has executed it.
    doing: Option<(Op, bool)>,
}

struct Server<'a> {
    random: &'a mut Random,
    setup: Setup,
    logs: [Vec<(i64, i64)>; PARTITIONS],
    /// Number of messages in each partition that consumers have got.
    consumed: [usize; PARTITIONS],
    values: i64,
}

/// Operations of a run, in the order of their invocations. The last ones read all partitions.
pub(crate) fn simulate(random: &mut Random, setup: Setup) -> Vec<Op> {
    let count = 1 + random.below(3) as u32;
    let mut server =
        Server { random, setup, logs: Default::default(), consumed: [0; PARTITIONS], values: 100 };
    let mut clients: Vec<_> =
        (0..count).map(|process| Client { process, ..Client::default() }).collect();
    let (mut ops, mut late, mut now, mut begun) = (Vec::new(), Vec::<Op>::new(), 0, 0);
    while begun < setup.operations || clients.iter().any(|client| client.doing.is_some()) {
        now += 1;
        if let Some(mut op) = late.pop_if(|_| server.random.chance(1, 6)) {
            server.append(&mut op);
        }
        let client = &mut clients[server.random.below(count.into()) as usize];
        match client.doing.take() {
            None if begun < setup.operations => {
                begun += 1;
                client.doing = Some((server.draw(client.process, now), false));
            }
            None => {}
            Some((mut op, false)) => {
                server.execute(&mut op, client, &mut late);
                client.doing = Some((op, true));
            }
            Some((op, true)) => {
                if op.outcome == EventKind::Info {
                    *client = Client { process: client.process + count, ..Client::default() };
                }
                ops.push(Op { ended: now, ..op });
            }
        }
    }
    ops.sort_by_key(|op| op.invoked);
    for (partition, log) in server.logs.into_iter().enumerate() {
        let asked = Some(Asked { partition, from: None, most: None });
        push(
            &mut ops,
            LAST_READER,
            vec![Step::Poll { asked, answer: Some(vec![(partition, log)]) }],
        );
    }
    ops
}

/// Adds an operation that ends `ok` after all others have ended.
pub(crate) fn push(ops: &mut Vec<Op>, process: u32, steps: Vec<Step>) {
    let invoked = ops.iter().map(|op| op.ended + 1).max().unwrap_or(0);
    ops.push(Op { process, invoked, ended: invoked + 1, outcome: EventKind::Ok, steps, form: 0 });
}

impl Server<'_> {
    fn below(&mut self, limit: usize) -> usize {
        self.random.below(limit as u64) as usize
    }

    /// True once in `times` for a log that need not be linearizable.
    fn sometimes(&mut self, times: u64) -> bool {
        !self.setup.is_linearizable && self.random.chance(1, times)
    }

    fn send(&mut self) -> Step {
        self.values += 1;
        let value =
            if self.setup.repeats_values { 100 + self.below(2) as i64 } else { self.values };
        Step::Send { partition: self.below(PARTITIONS), value, offset: None }
    }

    fn draw(&mut self, process: u32, invoked: u32) -> Op {
        let poll = || Step::Poll { asked: None, answer: None };
        let steps = match self.below(if self.setup.is_linearizable { 6 } else { 16 }) {
            0..4 => vec![self.send()],
            4..6 => {
                let partition = self.below(PARTITIONS);
                let from = self.below(self.logs[partition].len() + 2) as i64;
                let from = self.random.chance(2, 3).then_some(from);
                let most = from.and(Some(self.below(6) as i64)).filter(|most| *most < 3);
                vec![Step::Poll { asked: Some(Asked { partition, from, most }), answer: None }]
            }
            6..10 => vec![poll()],
            10..14 => (0..2 + self.below(2))
                .map(|_| if self.random.chance(3, 5) { self.send() } else { poll() })
                .collect(),
            14 => vec![Step::Assign((0..PARTITIONS).filter(|_| self.sometimes(2)).collect())],
            _ => vec![if self.sometimes(2) { Step::Subscribe } else { Step::Crash }],
        };
        let outcome = match self.below(10) {
            0 => EventKind::Fail,
            1 | 2 => EventKind::Info,
            _ => EventKind::Ok,
        };
        let form = if self.setup.is_linearizable { 0 } else { self.random.below(8) };
        Op { process, invoked, ended: 0, outcome, steps, form }
    }

    /// Appends the messages of an operation, and notes their offsets in it.
    fn append(&mut self, op: &mut Op) {
        for step in &mut op.steps {
            if let Step::Send { partition, value, offset } = step {
                let next = self.logs[*partition].last().map_or(0, |last| last.0 + 1);
                let next = next + i64::from(self.sometimes(4));
                self.logs[*partition].push((next, *value));
                *offset = Some(next);
            }
        }
    }

    fn execute(&mut self, op: &mut Op, client: &mut Client, late: &mut Vec<Op>) {
        let is_ok = op.outcome == EventKind::Ok;
        let is_reported = is_ok || self.sometimes(2);
        let (before, consumed) = (client.positions.clone(), self.consumed);
        if client.is_in_group {
            client.positions.clear();
        }
        for step in &mut op.steps {
            match step {
                Step::Poll { asked: Some(asked), answer } => {
                    *answer = is_ok.then_some(vec![self.read(*asked)]);
                }
                Step::Poll { answer, .. } => *answer = is_reported.then_some(self.consume(client)),
                Step::Send { .. } => {}
                _ if op.outcome == EventKind::Fail => {}
                Step::Assign(kept) => {
                    client.positions.retain(|partition, _| kept.contains(partition));
                    client.is_in_group = false;
                }
                Step::Subscribe => client.is_in_group = true,
                Step::Crash => client.positions.clear(),
            }
        }
        match (op.outcome, self.below(3)) {
            (EventKind::Fail, _) => (client.positions, self.consumed) = (before, consumed),
            (EventKind::Info, 0) => late.push(op.clone()),
            (EventKind::Info, 1) => {}
            _ => self.append(op),
        }
        for step in &mut op.steps {
            if let Step::Send { offset, .. } = step
                && (!is_reported || self.sometimes(5))
            {
                *offset = None;
            }
        }
    }

    fn read(&mut self, Asked { partition, from, most }: Asked) -> Batch {
        let most = if self.sometimes(2) { self.below(3) } else { 1_000 }
            .min(most.unwrap_or(1_000) as usize);
        let messages = self.logs[partition].iter().filter(|message| Some(message.0) >= from);
        (partition, messages.take(most).copied().collect())
    }

    /// Next messages of a consumer. Without a position, it goes on where some consumer has been.
    fn consume(&mut self, client: &mut Client) -> Vec<Batch> {
        let mut batches = Vec::new();
        for partition in 0..PARTITIONS {
            let (anywhere, most) = (self.below(self.consumed[partition] + 1), self.below(3));
            let next = client.positions.get(&partition).copied().unwrap_or(anywhere);
            let messages: Vec<_> =
                self.logs[partition].iter().skip(next).take(most).copied().collect();
            if !messages.is_empty() {
                client.positions.insert(partition, next + messages.len());
                self.consumed[partition] = self.consumed[partition].max(next + messages.len());
            }
            if !messages.is_empty() || self.sometimes(2) {
                batches.push((partition, messages));
            }
        }
        batches
    }
}
