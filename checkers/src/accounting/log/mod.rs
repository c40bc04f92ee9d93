//! The checker `log`: a partitioned log keeps each message at one offset, and delivers it.

mod aborts;
mod class;
mod commit_order;
mod committed_offsets;
mod contents;
mod group;
mod overdue;
mod replay;
mod retention;
mod senders;
mod slots;
mod steps;
#[cfg(test)]
mod tests;
mod text;
mod walk;

use tribunal_history::anomalies::LOST_WRITE;
use tribunal_history::properties::LOG;
use tribunal_history::{DetailKind, Finding, Nanos, Record, Verdict};

use self::class::{Class, Classes, Tallies};
use self::committed_offsets::{judge_committed, unlisted_commits};
use self::contents::{Contents, Facts};
use self::group::{Group, judge_group};
use self::overdue::overdue;
use self::replay::{Evidence, replay};
use self::senders::{Best, Senders};
use self::slots::Slots;
use self::steps::{NONE, Steps};
use self::text::violation;
use self::walk::{may_resume, walk};
use crate::accounting::key_calls::{KeyCalls, is_ok};
use crate::accounting::key_result::{Figures, KeyResult};
use crate::accounting::key_totals::{Account, check};
use crate::accounting::listed::listed;
use crate::accounting::unknown_reason::UnknownReason;
use crate::count::plural;
use crate::{Budget, Checker};

/// Checks a log of partitions such as Kafka. Each partition is a list of messages at ascending
/// offsets, which may have gaps.
///
/// Operations: `send` of a value to the partition that is its key, which returns the offset or
/// `[offset value]`; `poll` of a partition (its key) from an offset or from the start, which
/// returns `[[offset value] …]`; `poll` of all partitions from the positions of its process, which
/// returns `[[partition [[offset value] …]] …]`; and Jepsen's operations `txn`, `assign`,
/// `subscribe`, `crash` and `debug-topic-partitions`. `commit` stores offsets and `committed` lists
/// them; no message may lie between the highest commit and a listed offset.
///
/// A history is valid if there is a log such that:
///
/// 1. it holds each message of the operations that committed once, at the offset that was reported.
///    These are all that ended `ok`, and any of unknown outcome;
/// 2. the messages of a process ascend in each partition;
/// 3. each poll returns consecutive messages, from the place at which it had to begin;
/// 4. each operation commits while it runs, and after those whose messages it polled;
/// 5. a consumer group passes no message that it did not get or commit;
/// 6. every message was polled by an operation that did not fail.
///
/// A poll may be stale or short. So the verdict is unknown if only the last rule fails, for
/// messages that no poll had to return. Separate code replays the log before the verdict is valid.
/// `docs/checkers/log.md` has the anomalies.
///
/// O(n log n) in messages sent and polled, with a search within the budget if sends without known
/// offsets repeat a value; memory proportional to the messages. Source: Jepsen's `tests/kafka`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Log {
    subscribed: bool,
    /// [`Rules::is_of_run`].
    is_of_run: bool,
    /// [`Rules::resumes`]; `None` if the user did not say.
    resumes: Option<bool>,
    /// Classes that count as violations; `None` for all.
    wanted: Option<Classes>,
    /// Time from which the nodes had to serve everything, if only that is judged.
    awaited_since: Option<Nanos>,
}

/// Rules for the place at which a poll begins.
#[derive(Clone, Copy)]
struct Rules {
    /// Whether all processes are in consumer groups.
    subscribed: bool,
    /// Whether the clients are those of a run. They leave the group by `assign`, and must poll the
    /// messages of a failed transaction again.
    is_of_run: bool,
    /// Whether a poll with a key and no offset begins at the position of its process.
    resumes: bool,
}

impl Rules {
    /// Whether a process counts as a member of a group without a `subscribe`.
    const fn presumes_group(self, is_assigned: bool) -> bool {
        self.subscribed && !(self.is_of_run && is_assigned)
    }
}

impl Log {
    /// Checker which expects that a poll of all partitions continues from the last positions of its
    /// process, unless an operation such as `subscribe` moves them.
    pub const fn new() -> Log {
        Log {
            subscribed: false,
            is_of_run: false,
            resumes: None,
            wanted: None,
            awaited_since: None,
        }
    }

    /// Checker for processes that all belong to consumer groups, which may move their positions at
    /// any time. A poll of one partition still begins where it asks to.
    pub const fn subscribed() -> Log {
        Log { subscribed: true, ..Log::new() }
    }

    /// Checker for the clients of a run, which are in a group unless they have left it by `assign`.
    pub(crate) const fn of_run() -> Log {
        Log { is_of_run: true, ..Log::subscribed() }
    }

    /// Loss of a message or a commit that the nodes had to serve from `since` on, and for which a
    /// run has asked each of them in vain. `None` also if the history itself shows a lost write.
    #[doc(hidden)]
    pub fn overdue(record: &Record, since: Nanos) -> Option<Finding> {
        let checker = Log { awaited_since: Some(since), ..Log::subscribed().only(&[LOST_WRITE]) };
        let mut findings = checker.check(record, &Budget::DEFAULT).into_iter();
        findings.find(|finding| finding.verdict == Verdict::Invalid)
    }

    /// The checker for these anomalies alone.
    pub(super) fn only(self, anomalies: &[&str]) -> Log {
        Log { wanted: Some(Classes::named(anomalies)), ..self }
    }

    /// Sets whether a poll with a key and no offset continues from the position of its process,
    /// instead of the start.
    pub(crate) const fn resuming(self, resumes: Option<bool>) -> Log {
        Log { resumes, ..self }
    }
}

impl Checker for Log {
    fn name(&self) -> &'static str {
        Log::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn check_for(
        &self,
        wanted: &[&str],
        record: &Record,
        budget: &Budget<'_>,
    ) -> Option<Vec<Finding>> {
        Some(check(&self.only(wanted), record, budget))
    }

    fn anomalies(&self) -> Vec<&'static str> {
        Class::VIOLATIONS.to_vec()
    }
}

impl Account for Log {
    const NAME: &'static str = LOG;
    const OBJECT: &'static str = "the log";
    const PER_KEY: bool = false;

    fn claim(&self) -> &'static str {
        "every partition keeps each message once and in order, and no poll skips a message"
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let amended = aborts::as_failures(key_calls);
        let key_calls =
            KeyCalls { calls: amended.as_deref().unwrap_or(key_calls.calls), ..key_calls };
        let Log { subscribed, is_of_run, .. } = *self;
        let rules = Rules { subscribed, is_of_run, resumes: self.resumes == Some(true) };
        let steps = Steps::read(key_calls, rules)?;
        let result = judge_steps(&steps, self)?;
        if result.verdict != Verdict::Invalid || self.resumes.is_some() || !may_resume(&steps) {
            return Ok(result);
        }
        drop(steps);
        let resumed =
            judge_steps(&Steps::read(key_calls, Rules { resumes: true, ..rules })?, self)?;
        if resumed.verdict == Verdict::Invalid {
            return Ok(result);
        }
        let reason = "polls without an offset skip messages if they read from the start (--option \
                      resume=false), but not if each goes on where its process stopped (--option \
                      resume=true)";
        Ok(KeyResult::unknown(reason, result.figures).with(Vec::new(), result.bytes))
    }
}

fn judge_steps(steps: &Steps<'_>, checker: &Log) -> Result<KeyResult, UnknownReason> {
    let Log { wanted, awaited_since, .. } = *checker;
    let mut tallies = Tallies::default();
    let mut slots = Slots::of(steps, &mut tallies);
    let walk = walk(steps, &slots, &mut tallies);
    slots.listed_calls = judge_committed(steps, &slots, &mut tallies);
    let group = judge_group(steps, &slots, &mut tallies);
    let facts = Facts { steps, slots: &slots, walk: &walk };
    let best = Senders::of(facts, &mut tallies).best(facts, &tallies);
    let (Best::Certain(contents) | Best::OneOfAll(contents) | Best::Undecided(contents)) = &best;
    let (figures, mut lines) = (figures(facts, contents), details(facts, contents, &group));
    if matches!(best, Best::OneOfAll(_)) {
        let line = "values repeat; each other way to match polled messages with sends fails too";
        lines.insert(0, line.to_owned());
    }
    let awaited = awaited_since.map(|since| match contents.tallies.count(Class::LostWrite) {
        0 => overdue(steps, contents, since),
        _ => Tallies::default(),
    });
    let tallies = awaited.as_ref().unwrap_or(&contents.tallies);
    let shown = wanted.map_or(tallies.gravest(), |it| tallies.gravest_of(it));
    let result = if let Some(example) = shown {
        let count = tallies.count(example.class);
        KeyResult::invalid(violation(steps, example, count), figures)
    } else if matches!(best, Best::Undecided(_)) {
        let reason = "values repeat, and the budget ended before their sends were found";
        KeyResult::unknown(reason, figures)
    } else if steps.polled.is_empty() {
        let any = steps.key_calls.calls.iter().any(is_ok);
        KeyResult::unknown(if any { "nothing was polled" } else { "nothing ended ok" }, figures)
    } else if wanted.is_some() {
        KeyResult::valid(figures)
    } else if !contents.unseen.is_empty() {
        let reason = format!(
            "no poll shows {}, which may be late or lost; end the history with polls of each \
             whole partition",
            plural(contents.unseen.len() as u64, "committed message")
        );
        KeyResult::unknown(reason, figures)
    } else if let count @ 1.. = slots.undelivered(steps) {
        let reason = format!(
            "only operations that failed polled {}; end the history with polls of each whole \
             partition",
            plural(count, "committed message")
        );
        KeyResult::unknown(reason, figures)
    } else if let Some(reason) = doubt_about(&group, steps) {
        KeyResult::unknown(reason, figures)
    } else {
        replay(steps, &evidence(&slots, contents)).map_err(UnknownReason::Defect)?;
        KeyResult::valid(figures)
    };
    Ok(result.with(lines, steps.bytes()))
}

/// Reason why the history does not show that the group works.
fn doubt_about(group: &Group, steps: &Steps<'_>) -> Option<String> {
    if group.is_silent {
        return Some("no poll of the consumer group returned a message".to_owned());
    }
    let (partition, commit) = group.exists.then(|| unlisted_commits(steps))?.pop_first()?;
    Some(format!(
        "the last `committed` of partition {} lacks the commit that was acknowledged at event {}, \
         which may be late or forgotten",
        steps.key_calls.show(steps.partitions.id(partition as usize)),
        steps.call(commit).completed
    ))
}

fn evidence(slots: &Slots, contents: &Contents) -> Evidence {
    let offsets = slots.all.iter().map(|slot| slot.offset);
    let log: Vec<_> = offsets.zip(contents.senders.iter().copied()).collect();
    Evidence { log, seen: slots.of_polled.clone(), order: contents.order.clone() }
}

fn figures(Facts { steps, slots, .. }: Facts<'_>, contents: &Contents) -> Figures {
    let acknowledged = steps.sends.iter().filter(|send| is_ok(steps.call(send.call))).count();
    let partitions = slots.all.chunk_by(|one, other| one.partition == other.partition).count();
    let counts = [
        ("partitions", partitions),
        ("sends", steps.sends.len()),
        ("acknowledged", acknowledged),
        ("polled", slots.all.iter().filter(|slot| slot.poll != NONE).count()),
        ("unseen at the end", contents.unseen.len()),
    ];
    let counts = counts.into_iter().map(|(name, count)| (name, count as u64));
    let committed = steps.committed.len() as u64;
    let committed = (committed > 0).then_some(("offsets committed or listed", committed));
    counts.chain(committed).chain(contents.tallies.figures()).collect::<Vec<_>>()
}

fn details(
    Facts { steps, walk, .. }: Facts<'_>,
    contents: &Contents,
    group: &Group,
) -> Vec<String> {
    let partition = |number: u32| steps.key_calls.show(steps.partitions.id(number as usize));
    let unseen = contents.unseen.iter().map(|send| {
        let send = &steps.sends[*send as usize];
        format!("{} in partition {}", steps.key_calls.show(send.value), partition(send.partition))
    });
    let unseen = listed("unseen at the end", unseen, contents.unseen.len() as u64);
    let lag = walk.worst_lag.as_ref().map(|lag| {
        let (poll, partition) = (steps.call(lag.call), partition(lag.partition));
        let (millis, process, event) = (lag.time.as_millis(), poll.process, poll.completed);
        format!(
            "worst real-time lag: {millis} ms, of process {process} in partition {partition}, \
             event {event}"
        )
    });
    let has_transactions = steps.sends.windows(2).any(|two| two[0].call == two[1].call);
    let unreached = format!("{} that the group did not reach", plural(group.unreached, "message"));
    let removed =
        format!("{} that retention removed before a poll", plural(contents.removed, "message"));
    let not_judged = [
        (contents.removed > 0, removed.as_str()),
        (!steps.log_starts.is_empty(), "whether consumers skipped messages before their removal"),
        (true, "how fresh and how long polls are, and the order of sends of different processes"),
        (has_transactions, "whether transactions interleave their messages (G0)"),
        (walk.has_group, "how often a consumer group delivers a message"),
        (group.unreached > 0, unreached.as_str()),
    ];
    let not_judged =
        not_judged.into_iter().filter(|(applies, _)| *applies && !contents.is_invalid());
    let not_judged = not_judged.map(|(_, what)| DetailKind::NotJudged.line(what));
    let untried = aborts::never_succeeded(steps).filter(|_| !contents.is_invalid());
    let untried = untried.map(|what| DetailKind::NotJudged.line(what));
    unseen.into_iter().chain(lag).chain(untried).chain(not_judged).collect()
}
