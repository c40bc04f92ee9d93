//! Oracle for logs: it tries every set of committed operations, every offset for each of their
//! messages and every order of commits against the definition in `docs/checkers/log.md`.

use tribunal_history::{EventKind, Verdict};

use super::operation::{Op, PARTITIONS, Step};

/// Settings of the model, and marks of the history.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Rules {
    pub(crate) subscribed: bool,
    pub(crate) resume: bool,
    /// Whether each `assign` seeks to the beginning.
    pub(crate) rewinds: bool,
    /// Operation during which the group moved a partition, and this partition.
    pub(crate) rebalance: Option<(usize, usize)>,
}

#[derive(Clone, Copy)]
struct Message {
    op: usize,
    partition: usize,
    value: i64,
    offset: i64,
}

/// Answer of a poll for one partition.
struct Read<'a> {
    op: usize,
    partition: usize,
    messages: &'a [(i64, i64)],
    /// Offset from which it must return the messages; `None` if it is free to choose.
    from: Option<i64>,
    /// Whether it goes on from a position, and whether that is the group's.
    consumes: bool,
    is_of_group: bool,
}

struct Oracle<'a> {
    ops: &'a [Op],
    reads: Vec<Read<'a>>,
    /// Invocations of the polls that may have consumed messages unnoticed.
    blind: Vec<u32>,
    /// Highest offset in the history.
    top: i64,
}

/// Verdict on operations in the order of their invocations. Offsets are not negative.
pub(crate) fn verdict(ops: &[Op], rules: Rules) -> Verdict {
    let mut oracle = Oracle { ops, reads: reads(ops, rules), blind: Vec::new(), top: 0 };
    for (op, step) in ops.iter().flat_map(|op| op.steps.iter().map(move |step| (op, step))) {
        match step {
            Step::Poll { asked, answer: None } if op.outcome == EventKind::Info => {
                let moves = asked.is_none_or(|asked| rules.resume && asked.from.is_none());
                oracle.blind.extend(moves.then_some(op.invoked));
            }
            Step::Send { offset, .. } => oracle.top = oracle.top.max(offset.unwrap_or(0)),
            _ => {}
        }
    }
    let polled = oracle.reads.iter().flat_map(|read| read.messages).map(|it| it.0).max();
    oracle.top = oracle.top.max(polled.unwrap_or(0));
    let crashed: Vec<usize> =
        (0..ops.len()).filter(|op| ops[*op].outcome == EventKind::Info).collect();
    let best = (0..1_u32 << crashed.len()).map(|subset| {
        let commits = |op: &usize| match crashed.iter().position(|it| it == op) {
            Some(bit) => (subset >> bit) & 1 == 1,
            None => ops[*op].outcome == EventKind::Ok,
        };
        let steps = (0..ops.len())
            .filter(commits)
            .flat_map(|op| ops[op].steps.iter().map(move |it| (op, it)));
        let sends: Vec<_> = steps.filter(|(_, step)| matches!(step, Step::Send { .. })).collect();
        oracle.place(&sends, &mut Vec::new())
    });
    if (0..PARTITIONS).any(|partition| !oracle.delivers(partition, &mut Vec::new())) {
        return Verdict::Invalid;
    }
    let is_tested = polled.is_some() && !has_silent_group(ops, rules);
    best.min().unwrap().max(if is_tested { Verdict::Valid } else { Verdict::Unknown })
}

/// Whether members of the group polled, and got no message.
pub(crate) fn has_silent_group(ops: &[Op], rules: Rules) -> bool {
    let mut answered = ops.to_vec();
    for step in answered.iter_mut().flat_map(|op| &mut op.steps) {
        if let Step::Poll { answer, .. } = step {
            answer.get_or_insert_default().push((0, Vec::new()));
        }
    }
    let polls = reads(&answered, rules).into_iter().filter(|read| read.is_of_group);
    polls.map(|read| read.messages.len()).max() == Some(0)
}

/// All reads. The position of a process is found by looking back through its steps.
fn reads(ops: &[Op], rules: Rules) -> Vec<Read<'_>> {
    let steps: Vec<(usize, &Step)> = ops
        .iter()
        .enumerate()
        .flat_map(|(at, op)| op.steps.iter().map(move |it| (at, it)))
        .collect();
    let mut reads = Vec::new();
    for (at, (op, step)) in steps.iter().copied().enumerate() {
        let Step::Poll { asked, answer: Some(answer) } = step else { continue };
        let earlier = (0..at).rev().filter(|other| {
            let other = steps[*other].0;
            let counts = other == op || ops[other].outcome != EventKind::Fail;
            ops[other].process == ops[op].process && counts
        });
        let is_in_group = |at: usize| {
            let mut before = earlier.clone().filter(|it| *it < at).map(|it| steps[it].1);
            let joined = before.find(|it| matches!(it, Step::Subscribe | Step::Assign(_)));
            rules.subscribed || matches!(joined, Some(Step::Subscribe))
        };
        for (partition, messages) in answer {
            let is_moved = |since: usize| {
                rules.rebalance.is_some_and(|(during, moved)| {
                    (ops[during].process, moved) == (ops[op].process, *partition)
                        && (since..=op).contains(&during)
                })
            };
            let mut own = earlier.clone().filter(|it| {
                let leaves_group = matches!(steps[*it].1, Step::Assign(_)) && !rules.subscribed;
                (steps[*it].0 == op || leaves_group || !is_in_group(*it)) && !is_moved(steps[*it].0)
            });
            let position = own.find_map(|it| position_after(steps[it].1, *partition, rules));
            let from = match asked.map(|asked| asked.from) {
                Some(Some(from)) => Some(from),
                Some(None) if !rules.resume => Some(0),
                _ => position.flatten(),
            };
            let consumes = asked.is_none_or(|asked| rules.resume && asked.from.is_none());
            let is_of_group = asked.is_none() && is_in_group(at);
            reads.push(Read { op, partition: *partition, messages, from, consumes, is_of_group });
        }
    }
    reads
}

/// Position that a step leaves, `Some(None)` for none; `None` if the step does not change it.
fn position_after(step: &Step, partition: usize, rules: Rules) -> Option<Option<i64>> {
    match step {
        Step::Subscribe | Step::Crash => Some(None),
        Step::Assign(kept) if !kept.contains(&partition) => Some(None),
        Step::Assign(_) if rules.rewinds => Some(Some(0)),
        Step::Poll { asked, answer: Some(answer) } => {
            let (_, messages) = answer.iter().find(|batch| batch.0 == partition)?;
            if asked.is_some() && !rules.resume {
                return Some(None);
            }
            messages.last().map(|last| last.0 + 1).or(asked.and_then(|it| it.from)).map(Some)
        }
        _ => None,
    }
}

impl Oracle<'_> {
    /// Whether the group got every polled message that it passed, if the first blind polls took
    /// effect at `times`, and the others at any.
    fn delivers(&self, partition: usize, times: &mut Vec<u32>) -> bool {
        if let Some(invoked) = self.blind.get(times.len()) {
            return self.ops.iter().filter(|op| op.ended > *invoked).any(|op| {
                times.push(op.ended);
                let delivers = self.delivers(partition, times);
                times.pop();
                delivers
            });
        }
        let reads = || self.reads.iter().filter(|read| read.partition == partition);
        let shown = || reads().flat_map(|read| read.messages.iter().map(move |it| (read, *it)));
        let is_taken = |message: (i64, i64), end: u32| {
            let sends = |step: &Step| match *step {
                Step::Send { partition: to, value, .. } => (to, value) == (partition, message.1),
                _ => false,
            };
            let sender = self
                .ops
                .iter()
                .find(|op| op.outcome != EventKind::Fail && op.steps.iter().any(sends));
            let passes = shown().filter(|(read, it)| read.is_of_group && it.0 > message.0);
            let sent = passes
                .map(|(read, _)| self.ops[read.op].ended)
                .chain(sender.map(|op| op.invoked))
                .min();
            times.iter().any(|time| sent <= Some(*time) && *time <= end)
                || shown().any(|(read, it)| {
                    it == message
                        && (read.is_of_group || read.consumes && self.ops[read.op].invoked < end)
                })
        };
        shown().filter(|(read, _)| read.is_of_group).all(|(read, last)| {
            shown().all(|(_, it)| it.0 >= last.0 || is_taken(it, self.ops[read.op].ended))
        })
    }

    /// Best verdict of all logs that have the messages of `log` and those of `sends`.
    fn place(&self, sends: &[(usize, &Step)], log: &mut Vec<Message>) -> Verdict {
        let Some((op, Step::Send { partition, value, offset })) = sends.first().copied() else {
            return self.judge(log);
        };
        let (partition, value) = (*partition, *value);
        // Above all known offsets only the order matters, so the next free one stands for all.
        let fresh = log.iter().map(|it| it.offset).fold(self.top, i64::max) + 1;
        let mut best = Verdict::Invalid;
        for offset in offset.map_or(0..=fresh, |offset| offset..=offset) {
            let is_own = |other: &Message| self.ops[other.op].process == self.ops[op].process;
            let mut others = log.iter().filter(|other| other.partition == partition);
            let mut polled =
                self.reads.iter().filter(|it| it.partition == partition).flat_map(|it| it.messages);
            if others.any(|other| other.offset == offset || is_own(other) && other.offset > offset)
                || polled.any(|other| other.0 == offset && other.1 != value)
            {
                continue;
            }
            log.push(Message { op, partition, value, offset });
            best = best.min(self.place(&sends[1..], log));
            log.pop();
        }
        best
    }

    fn judge(&self, log: &[Message]) -> Verdict {
        let returns = |read: &Read<'_>, message: &Message| {
            read.partition == message.partition
                && read.messages.iter().any(|it| it.0 == message.offset)
        };
        let is_polled = |message: &Message| self.reads.iter().any(|read| returns(read, message));
        for read in self.reads.iter().filter(|read| !read.messages.is_empty()) {
            let from = read.from.unwrap_or(read.messages[0].0);
            let partition = || log.iter().filter(|it| it.partition == read.partition);
            let mut next: Vec<_> = partition()
                .filter(|it| it.offset >= from)
                .map(|it| (it.offset, it.value))
                .collect();
            next.sort_unstable();
            let is_excused = self.blind.iter().any(|invoked| *invoked < self.ops[read.op].ended);
            let is_passed = partition().any(|it| it.offset < from && !is_polled(it));
            if !next.starts_with(read.messages) || read.from.is_none() && is_passed && !is_excused {
                return Verdict::Invalid;
            }
        }
        let pairs = self.reads.iter().flat_map(|read| log.iter().map(move |it| (read, it)));
        let before: Vec<_> = pairs
            .filter(|(read, it)| returns(read, it))
            .map(|(read, it)| (it.op, read.op))
            .collect();
        let kept = || self.reads.iter().filter(|it| self.ops[it.op].outcome != EventKind::Fail);
        if !self.commit(&before, &mut Vec::new()) {
            Verdict::Invalid
        } else if log.iter().all(|message| kept().any(|read| returns(read, message))) {
            Verdict::Valid
        } else {
            Verdict::Unknown
        }
    }

    /// Whether the operations that are not in `done` can commit in an order that agrees with real
    /// time and with the pairs of `before`. A crashed operation without answers has no end.
    fn commit(&self, before: &[(usize, usize)], done: &mut Vec<usize>) -> bool {
        let left: Vec<usize> = (0..self.ops.len()).filter(|op| !done.contains(op)).collect();
        let has_end = |op: usize| {
            self.ops[op].outcome != EventKind::Info || self.reads.iter().any(|read| read.op == op)
        };
        let is_ready = |op: &&usize| {
            left.iter().all(|other| {
                let is_earlier = has_end(*other) && self.ops[*other].ended < self.ops[**op].invoked;
                !is_earlier && !before.contains(&(*other, **op))
            })
        };
        left.is_empty()
            || left.iter().filter(is_ready).any(|op| {
                done.push(*op);
                let is_possible = self.commit(before, done);
                done.pop();
                is_possible
            })
    }
}
