//! Texts of the violations that the checker `log` reports.

use super::class::{Case, Class, Dependency, Example, Sighting};
use super::steps::Steps;
use crate::accounting::key_calls::is_ok;
use crate::accounting::key_result::KeyViolation;
use crate::accounting::proof::Proof;
use crate::count::with_thousands;

/// Maximum number of dependencies that a proof lists.
const CHAIN_MAX: usize = 20;

/// Short description of a case, and the lines of its proof.
type Described = (String, Vec<String>);

/// Violation for a class with `count` cases, proved by one of them.
pub(super) fn violation(steps: &Steps<'_>, example: &Example, count: u64) -> KeyViolation {
    let key_calls = steps.key_calls;
    let others = calls_of(steps, &example.case).into_iter().map(|call| call as usize);
    let proof = Proof::new(key_calls, example.culprit as usize, others);
    let (fact, argument) = Speaker { steps, proof: &proof, example }.describe();
    let partition = key_calls.show(steps.partitions.id(example.partition as usize));
    let times = match count {
        1 => String::new(),
        more => format!(", one of {}", with_thousands(more)),
    };
    let name = example.class.name();
    let article = match example.class {
        Class::InconsistentOffsets | Class::Cycle | Class::RealTimeCycle => "",
        _ if name.starts_with(['a', 'i']) => "an ",
        _ => "a ",
    };
    let culprit = steps.call(example.culprit);
    KeyViolation {
        anomaly: name,
        subject: format!("partition {partition}"),
        headline: format!("has {article}{name} in partition {partition}{times}: {fact}"),
        at: culprit.completed_at.or(Some(culprit.invoked_at)),
        witness: proof.witness(fact, argument),
    }
}

/// Calls that the proof of a case names.
fn calls_of(steps: &Steps<'_>, case: &Case) -> Vec<u32> {
    match case {
        Case::Passed { send, .. } | Case::NoRoom { send, .. } | Case::Unserved { send } => {
            vec![steps.sends[*send as usize].call]
        }
        Case::Clash(first, _) => vec![first.call],
        Case::Unsent { call, .. } => call.iter().copied().collect::<Vec<_>>(),
        Case::Chain(chain) => {
            chain.iter().take(CHAIN_MAX).chain(chain.last()).map(|it| it.writer).collect::<Vec<_>>()
        }
        Case::Step { before: call, .. } | Case::Unlisted { commit: call } => vec![*call],
        Case::Asked { .. } => Vec::new(),
        Case::Undelivered { skipped, .. } => vec![skipped.call],
        Case::Ahead { commit, skipped, .. } => {
            commit.iter().map(|(_, call)| *call).chain([skipped.call]).collect::<Vec<_>>()
        }
    }
}

struct Speaker<'a> {
    steps: &'a Steps<'a>,
    proof: &'a Proof<'a>,
    example: &'a Example,
}

impl Speaker<'_> {
    fn name(&self, call: u32) -> String {
        self.proof.name(call as usize)
    }

    fn describe(&self) -> Described {
        let z = self.name(self.example.culprit);
        match &self.example.case {
            Case::Passed { send, offset, span } => {
                let (value, how, committed) = self.committed(*send);
                let passed = match span.from {
                    i64::MIN => format!("{z} polled up to offset {}, which is no lower", span.to),
                    from => format!("{z} polled from offset {from} up to offset {}", span.to),
                };
                let (held, missing) = (format!("{value} is at offset {offset}"), "no poll shows");
                (
                    format!("{value} was {how} at offset {offset}, and {missing} it there"),
                    vec![
                        format!("{committed}: {held}"),
                        passed,
                        format!("{missing} {value} there"),
                    ],
                )
            }
            Case::NoRoom { send, later } => {
                let (value, how, committed) = self.committed(*send);
                let (next, offset) = (self.steps.key_calls.show(later.value), later.offset);
                (
                    format!("{value} was {how} before offset {offset}, and no poll shows it"),
                    vec![
                        format!("{committed}: {value} is in the log"),
                        format!(
                            "its process sent {next} later, in {z}, and that is at offset {offset}"
                        ),
                        format!(
                            "every offset that {value} can have is taken, or was polled without it"
                        ),
                    ],
                )
            }
            Case::Unserved { send } => {
                let (value, _, committed) = self.committed(*send);
                (
                    format!("{value} was acknowledged, and no node serves it after the recovery"),
                    vec![
                        format!("{committed}: {value} is in the log"),
                        format!("{z} looked for {value} at the end of the log, and got nothing"),
                        "every node answered so until the recovery limit".to_owned(),
                    ],
                )
            }
            Case::Unlisted { commit } => (
                "a commit was acknowledged, and no node lists it after the recovery".to_owned(),
                vec![
                    format!("{} was acknowledged, and no commit replaced it", self.name(*commit)),
                    format!("{z} lacks that commit"),
                    "every node answered so until the recovery limit".to_owned(),
                ],
            ),
            Case::Clash(first, second) => self.clash(first, second),
            Case::Unsent { value, call } => self.unsent(self.steps.key_calls.show(*value), *call),
            Case::Chain(chain) => self.chain(chain),
            Case::Step { before, from, to } => self.step(*before, *from, *to),
            Case::Ahead { offset, commit, skipped } => self.ahead(*offset, *commit, skipped),
            Case::Undelivered { skipped, to } => self.undelivered(skipped, *to),
            Case::Asked { from, to } => {
                let from = from.map_or("the start".to_owned(), |from| format!("offset {from}"));
                let (end, rule) = match self.example.class {
                    Class::PollSkip => {
                        (", and skipped a message", "there is a message before that")
                    }
                    _ => ("", "a poll returns no offset below the one that it asks for"),
                };
                (
                    format!("a poll from {from} began at offset {to}{end}"),
                    vec![
                        format!("{z} polls from {from}"),
                        format!("it returned offset {to} first"),
                        rule.to_owned(),
                    ],
                )
            }
        }
    }

    /// Value of a committed send, the word for its state, and the reason why it committed.
    fn committed(&self, send: u32) -> (String, &'static str, String) {
        let send = &self.steps.sends[send as usize];
        let (value, a) = (self.steps.key_calls.show(send.value), self.name(send.call));
        let has_commit =
            super::aborts::has_step(self.steps.key_calls, self.steps.call(send.call), "commit");
        match self.steps.is_acknowledged(send) {
            true => (value, "acknowledged", format!("{a} was acknowledged")),
            false if has_commit => (
                value,
                "committed",
                format!("{a} committed, as its offsets or a message of it show"),
            ),
            false => {
                (value, "committed", format!("{a} committed, as a poll shows a message of it"))
            }
        }
    }

    fn ahead(&self, offset: i64, commit: Option<(i64, u32)>, skipped: &Sighting) -> Described {
        let (a, z) = (self.name(skipped.call), self.name(self.example.culprit));
        let highest = match commit {
            Some((at, call)) => format!("{} commits offset {at}, and no higher", self.name(call)),
            None => "no".to_owned(),
        };
        (
            format!("offset {offset} is listed as committed, but no client had committed it"),
            vec![
                format!("{highest} commit began before {z} ended"),
                format!("{a} shows a message at offset {}", skipped.offset),
                format!("{z} lists offset {offset}, from which a consumer skips that message"),
            ],
        )
    }

    fn undelivered(&self, skipped: &Sighting, to: i64) -> Described {
        let (a, z) = (self.name(skipped.call), self.name(self.example.culprit));
        let (value, offset) = (self.steps.key_calls.show(skipped.value), skipped.offset);
        (
            format!("the group went on to offset {to}, and never got {value} at offset {offset}"),
            vec![
                format!("{a} shows {value} at offset {offset}"),
                format!("{z} polled offset {to} for the group, before any commit covered {value}"),
                format!("no member polled {value}, and no unanswered poll can have taken it"),
            ],
        )
    }

    fn clash(&self, first: &Sighting, second: &Sighting) -> Described {
        let (a, z) = (self.name(first.call), self.name(second.call));
        let [one, other] = [first, second].map(|it| self.steps.key_calls.show(it.value));
        let (from, to) = (first.offset, second.offset);
        let shows = format!("{a} shows {one} at offset {from}");
        match self.example.class {
            Class::LostWrite => (
                format!("two sends of {one} got offset {from}"),
                vec![
                    shows,
                    format!("{z} put another {one} there"),
                    "an offset holds one message".to_owned(),
                ],
            ),
            Class::Duplicate => (
                format!("{one} is at offsets {from} and {to}"),
                vec![
                    shows,
                    format!("{z} shows it at offset {to}"),
                    "so the log holds it more often than it was sent".to_owned(),
                ],
            ),
            _ => (
                match [(first, second), (second, first)]
                    .into_iter()
                    .find(|it| self.is_replaced(*it))
                {
                    Some((lost, _)) => format!(
                        "offset {from} holds {one} and {other}, and {} is a lost write: it was \
                         acknowledged, and no later poll shows it",
                        self.steps.key_calls.show(lost.value)
                    ),
                    None => format!("offset {from} holds {one} and {other}"),
                },
                vec![
                    "an offset holds one value".to_owned(),
                    shows,
                    format!("{z} shows {other} there"),
                ],
            ),
        }
    }

    /// Whether `old` was acknowledged, and a poll shows `new` in its place after the last call that
    /// shows it anywhere in the partition. O(n).
    fn is_replaced(&self, (old, new): (&Sighting, &Sighting)) -> bool {
        let (steps, partition) = (self.steps, self.example.partition);
        let batches = steps.batches().filter(|(_, batch)| batch.partition == partition);
        let polled: Vec<_> = batches.flat_map(|it| &steps.polled[it.1.messages.clone()]).collect();
        let sends =
            steps.sends.iter().filter(|it| (it.partition, it.value) == (partition, old.value));
        let acknowledged = sends.map(|it| steps.call(it.call)).filter(|it| is_ok(it));
        let Some(acknowledged) = acknowledged.map(|it| it.completed).max() else { return false };
        let shown = polled.iter().filter(|it| it.value == old.value);
        let last = shown.map(|it| steps.ended[it.call as usize]).fold(acknowledged, u32::max);
        let mut replacing =
            polled.iter().filter(|it| (it.offset, it.value) == (new.offset, new.value));
        replacing.any(|it| steps.call(it.call).invoked > last)
    }

    fn unsent(&self, value: String, sender: Option<u32>) -> Described {
        let (a, z) = (sender.map(|call| self.name(call)), self.name(self.example.culprit));
        let mut argument = vec![format!("{z} polled {value}")];
        if let (Class::AbortedRead, Some(a)) = (self.example.class, &a) {
            argument
                .insert(0, format!("{a} sends {value}, but failed, as did every other send of it"));
            return (format!("{value} was polled, and its send failed"), argument);
        }
        argument.extend(a.map(|a| format!("{a} began after {z} had ended")));
        argument.push(format!("no operation can have sent {value} before {z} ended"));
        (format!("{value} was polled, and no operation had sent it"), argument)
    }

    fn chain(&self, chain: &[Dependency]) -> Described {
        let z = self.name(self.example.culprit);
        let last = chain.last().map_or_else(String::new, |it| self.name(it.writer));
        let mut argument = vec!["a poll shows only messages that have committed".to_owned()];
        argument.extend(chain.iter().take(CHAIN_MAX).map(|it| {
            let (reader, writer) = (self.name(it.reader), self.name(it.writer));
            format!("{reader} polled {}, which {writer} sent", self.steps.key_calls.show(it.value))
        }));
        if chain.len() > CHAIN_MAX {
            argument.push(format!("{} more such polls lead to {last}", chain.len() - CHAIN_MAX));
        }
        let fact = match self.example.class {
            Class::PrecommittedRead => "a transaction polled its own message before it committed",
            Class::Cycle => "transactions polled each other's messages in a cycle",
            _ => "a polled message depends on a transaction that began after the poll",
        };
        argument.push(match self.example.class {
            Class::RealTimeCycle => {
                format!("so {last} committed before {z} ended, but it began later")
            }
            _ => format!("so {z} committed before itself"),
        });
        (fact.to_owned(), argument)
    }

    /// Violation in which a process went from one offset to another.
    fn step(&self, before: u32, from: i64, to: i64) -> Described {
        let (a, z) = (self.name(before), self.name(self.example.culprit));
        let class = self.example.class;
        let sends = matches!(class, Class::InternalNonmonotonicSend | Class::NonmonotonicSend);
        let verb = if sends { "sent to" } else { "polled" };
        let went = match a == z {
            true => format!("{z} {verb} offset {from} first, and offset {to} next"),
            false => {
                format!("{a} {verb} offset {from}, and {z} of the same process offset {to} next")
            }
        };
        let (end, rule) = match (to <= from, sends) {
            (true, true) => ("", "a later send of a process gets a higher offset"),
            (true, false) => ("", "a later poll of a process returns a higher offset"),
            (false, _) => (
                ", and the messages between them were skipped",
                "there is a message between the two offsets, and a poll must not skip it",
            ),
        };
        (format!("offset {to} came after offset {from}{end}"), vec![rule.to_owned(), went])
    }
}
