//! The checker `linearizable`: every key must behave like one atomic copy.

mod key_model;
mod verdicts;

use std::collections::HashMap;
use std::sync::OnceLock;

use foldhash::fast::FixedState;
use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Call, Completion, Finding, Record, TimeBase, ValueId, Values, Verdict};

use crate::linearizability::decide::{Decided, Doubt, Found, Proof};
use crate::linearizability::online::keys::Keys;
use crate::models::cell::Cell;
use crate::start::{Begins, Start};
use crate::weaker::ladder::{Subject, judge_all_models};
use crate::{Budget, Checker, Confirmation, Engine, Monitor, Notation};
use key_model::{Core, KeyModel};
use verdicts::{KeyJudgement, KeyVerdict, Verdicts};

/// Maximum number of keys that are judged at a time. Each gets an equal share of the budget's
/// bytes.
const SHARES_MAX: usize = 8;

/// Largest number of operations of a bad key for which weaker consistency models are tried.
const LADDER_OPERATIONS_MAX: usize = 200_000;

/// Number of states for each weaker consistency model, besides as many as the verdict took and two
/// for each operation.
const LADDER_STATES: u64 = 100;

/// Largest number of states for each weaker consistency model.
const LADDER_STATES_MAX: u64 = 200_000;

/// Number of states of a key in the first round, besides two for each of its operations.
const FIRST_ROUND_STATES: u64 = 250;

/// Factors of these states in the rounds before the last, which has the whole budget. The early
/// rounds are close, because most violations need few states. The later ones are far apart, because
/// each round repeats the work of those before.
const ROUND_FACTORS: [u64; 5] = [1, 3, 9, 100, 2_000];

/// Number of states of all keys in a round from which they are judged on several threads. Starting
/// the threads takes as long as a smaller round.
const PARALLEL_STATES_MIN: u64 = 20_000;

/// The same number after the first round. The keys that are left use most of their states.
const LATER_PARALLEL_STATES_MIN: u64 = 5_000;

/// Judges whether every key behaves like one atomic copy (Herlihy and Wing 1990).
///
/// Keys are judged independently of each other, on up to eight threads; those that need a long
/// search only as long as no key is in violation. The finding describes the key with the earliest
/// violation that was proven, with its counterexample. Separate code confirms each
/// verdict. For *valid*, it replays a legal order. For *invalid*, it tries every order of the
/// operations in the counterexample; if there are too many, the finding says so.
///
/// Cost: near-linear if one of the model's algorithms applies. Otherwise exponential in the number
/// of operations open at a time in the worst case, limited by the budget. See
/// `docs/checkers/linearizability.md`.
#[derive(Clone, Copy, Debug)]
pub struct Linearizable<N = Cell> {
    model: N,
    /// Search that judges instead of the model's algorithms, for comparison.
    engine: Option<Engine>,
}

impl Linearizable<Cell> {
    /// Judges keys as registers: read, write, cas.
    pub const fn register() -> Linearizable<Cell> {
        Linearizable::new(Cell::register())
    }

    /// Judges keys as those of a map: get, put, delete, append, cas, and also read and write.
    pub const fn kv() -> Linearizable<Cell> {
        Linearizable::new(Cell::kv())
    }
}

impl<N: Notation> Linearizable<N> {
    /// Judges keys as objects of this model.
    pub const fn new(model: N) -> Linearizable<N> {
        Linearizable { model, engine: None }
    }

    /// The same checker, but with one search only and without the model's algorithms. For
    /// comparison.
    pub const fn judged_by(mut self, engine: Engine) -> Linearizable<N> {
        self.engine = Some(engine);
        self
    }
}

/// Calls `act` once with each position in `sizes`, the largest size first. Uses at most
/// [`SHARES_MAX`] threads, because each thread judges a key and may use one share of the bytes.
fn in_parallel(sizes: Vec<usize>, act: &(dyn Fn(usize) + Sync)) {
    let mut places: Vec<usize> = (0..sizes.len()).collect();
    places.sort_by_key(|place| std::cmp::Reverse(sizes[*place]));
    let each = || share_out(&places, act);
    if rayon_core::current_num_threads() <= SHARES_MAX {
        return each();
    }
    match rayon_core::ThreadPoolBuilder::new().num_threads(SHARES_MAX).build() {
        Ok(pool) => pool.install(each),
        // If no thread pool can be created, use the existing one.
        Err(_) => each(),
    }
}

/// Halves `places` until single ones are left. Idle threads of the current pool take halves.
fn share_out(places: &[usize], act: &(dyn Fn(usize) + Sync)) {
    match places {
        [] => {}
        [place] => act(*place),
        _ => {
            let (first, second) = places.split_at(places.len() / 2);
            rayon_core::join(|| share_out(first, act), || share_out(second, act));
        }
    }
}

impl<N: Notation> Checker for Linearizable<N> {
    fn name(&self) -> &'static str {
        LINEARIZABLE
    }

    fn anomalies(&self) -> Vec<&'static str> {
        [self.model.classes(), &[NOT_LINEARIZABLE]].concat()
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        self.check_from(record, &Start::NOTHING, budget)
    }

    fn verdict(&self, record: &Record, budget: &Budget<'_>) -> Verdict {
        self.verdict_from(record, &Start::NOTHING, budget)
    }

    fn monitor(&self) -> Option<Box<dyn Monitor>> {
        Some(Box::new(Keys::new(self.model.clone())))
    }
}

impl<N: Notation> Begins for Linearizable<N> {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        vec![finding(&self.model, self.engine, record, start, budget, true)]
    }

    fn verdict_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Verdict {
        finding(&self.model, self.engine, record, start, budget, false).verdict
    }
}

/// Finding about all keys; with a counterexample if `explains` is true.
fn finding(
    model: &dyn KeyModel,
    engine: Option<Engine>,
    record: &Record,
    start: &Start,
    budget: &Budget<'_>,
    explains: bool,
) -> Finding {
    let calls = record.history.calls();
    let keys = by_key(&calls, record.history.values());
    let (calls, keys) = with_start(calls, keys, start);
    let bytes = budget.bytes / keys.len().clamp(1, SHARES_MAX) as u64;
    let budget = &Budget { bytes, ..*budget };
    let values = record.history.values();
    let clock = record.history.clock();
    let judge = Judge { model, engine, calls: &calls, values, clock, start, budget };
    let (judged, grounds) = judge.keys(keys);
    let steps = start.steps.len();
    let describe = |call: usize| model.describe(&calls[call], values);
    let verdicts = Verdicts::new(&describe, values, budget, judged, steps);
    let mut finding = verdicts.finding(LINEARIZABLE);
    // A failed certificate shows a defect of the checker, so the finding gets no
    // counterexample.
    if explains && !finding.is_defect() {
        let proven =
            verdicts.keys().zip(&grounds).filter_map(|(key, it)| Some((key, it.as_ref()?)));
        if let Some((bad, ground)) = proven.min_by_key(|(_, it)| model.end_of(&calls, it)) {
            judge.explain(bad, ground, &verdicts, &mut finding);
        }
    }
    finding
}

/// Proof that a key is in violation.
type Ground = (Proof, Core);

struct Judge<'a> {
    model: &'a dyn KeyModel,
    engine: Option<Engine>,
    calls: &'a [Call],
    values: &'a Values,
    clock: TimeBase,
    start: &'a Start,
    budget: &'a Budget<'a>,
}

impl Judge<'_> {
    /// Judges the keys in rounds with growing numbers of states, until all are decided or one is in
    /// violation. So a hard key does not delay a verdict that an easy one gives. The result does
    /// not depend on the threads. Returns a proof for each key that is in violation.
    fn keys(&self, keys: Vec<(ValueId, Vec<usize>)>) -> (Vec<KeyVerdict>, Vec<Option<Ground>>) {
        let postponed = |(key, _): &(ValueId, _)| KeyVerdict {
            judgement: KeyJudgement::Postponed,
            ..KeyVerdict::new(*key)
        };
        let mut verdicts: Vec<_> = keys.iter().map(postponed).collect();
        let mut grounds: Vec<_> = keys.iter().map(|_| None).collect();
        for factor in ROUND_FACTORS.into_iter().chain([u64::MAX]) {
            let is_open =
                |place: &usize| matches!(verdicts[*place].judgement, KeyJudgement::Postponed);
            let open: Vec<usize> = (0..keys.len()).filter(is_open).collect();
            let sizes: Vec<usize> = open.iter().map(|place| keys[*place].1.len()).collect();
            let states = round_states(&sizes, factor, self.budget.states);
            let judged: Vec<OnceLock<_>> = open.iter().map(|_| OnceLock::new()).collect();
            let judge = |at: usize| {
                let (key, members) = &keys[open[at]];
                let budget = Budget { states: states[at], ..*self.budget };
                judged[at].get_or_init(|| self.key(*key, members, &budget)).1.is_some()
            };
            let total = states.iter().fold(0, |sum, states| states.saturating_add(sum));
            let least = if factor > 1 { LATER_PARALLEL_STATES_MIN } else { PARALLEL_STATES_MIN };
            if open.len() > 1 && total >= least {
                in_parallel(sizes, &|at| _ = judge(at));
            } else {
                // The first round visits every key, so that easy keys are always judged.
                for at in 0..open.len() {
                    if judge(at) && factor > 1 {
                        break;
                    }
                }
            }
            for ((place, states), judged) in open.into_iter().zip(states).zip(judged) {
                let Some((mut verdict, ground)) = judged.into_inner() else { continue };
                verdict.cost.states += verdicts[place].cost.states;
                if states < self.budget.states && verdict.lacks_states() {
                    verdict.judgement = KeyJudgement::Postponed;
                }
                (verdicts[place], grounds[place]) = (verdict, ground);
            }
            if grounds.iter().any(Option::is_some) {
                break;
            }
        }
        for (verdict, (_, members)) in verdicts.iter_mut().zip(keys) {
            verdict.members = members;
        }
        (verdicts, grounds)
    }

    fn key(
        &self,
        key: ValueId,
        members: &[usize],
        budget: &Budget<'_>,
    ) -> (KeyVerdict, Option<Ground>) {
        let mut verdict = KeyVerdict::new(key);
        let (decided, core) = match self.model.decide(self, members, budget) {
            Ok(decided) => decided,
            Err(malformed) => {
                verdict.judgement = KeyJudgement::Malformed(malformed);
                return (verdict, None);
            }
        };
        let Decided { found, decided_by, obstacles, applied, cost } = decided;
        let has_effect = |call: &usize| self.calls[*call].completion != Completion::Fail;
        let call_at = |position: usize| members.iter().copied().filter(has_effect).nth(position);
        let mut impossible = None;
        verdict.judgement = match found {
            Found::Legal(_) => KeyJudgement::Valid,
            Found::Impossible(proof) => {
                impossible = Some((proof, core));
                KeyJudgement::Impossible
            }
            Found::Unknown(Doubt::Certificate(by)) => KeyJudgement::Defect(by),
            Found::Unknown(Doubt::Exhausted(what, blocked)) => {
                let reached =
                    blocked.and_then(|blocked| self.calls[call_at(blocked)?].completed_at);
                let reached = reached.map(|at| self.clock.instant(at));
                KeyJudgement::Exhausted(what, reached)
            }
        };
        verdict.cost = cost;
        verdict.decided_by = decided_by;
        for (name, obstacle) in obstacles {
            let example = obstacle.example.and_then(call_at);
            verdict.obstacles.push((name, obstacle.why, example));
        }
        verdict.applied = applied;
        (verdict, impossible)
    }

    /// Adds the counterexample of a bad key to the finding.
    fn explain(
        &self,
        bad: &KeyVerdict,
        ground: &Ground,
        verdicts: &Verdicts<'_>,
        finding: &mut Finding,
    ) {
        let Ok(explained) = self.model.counterexample(self, bad, ground) else { return };
        let Some(explained) = explained else {
            *finding = verdicts.defect(bad, "the search");
            return;
        };
        let caveats = caveats(explained.witness.core, explained.is_minimal, explained.confirmation);
        finding.at = explained.at;
        finding.subject = verdicts.name(bad);
        finding.witness = Some(explained.witness);
        finding.anomaly = explained.class.to_owned();
        finding.summary = verdicts.invalid_summary(bad, explained.headline);
        finding.cost.states += explained.states;
        finding.details.splice(0..0, [caveats, explained.notes].concat());
        finding.details.extend(self.ladder(bad, verdicts));
    }

    /// Line about the strongest consistency model that a bad key satisfies; `None` if the key has
    /// too many operations, or others than reads and writes.
    fn ladder(&self, bad: &KeyVerdict, verdicts: &Verdicts<'_>) -> Option<String> {
        if bad.members.len() > LADDER_OPERATIONS_MAX || self.model.is_own() {
            return None;
        }
        let members = &bad.members[self.start.steps.len()..];
        let calls: Vec<Call> = members.iter().map(|index| self.calls[*index]).collect();
        let states = LADDER_STATES + bad.cost.states + 2 * calls.len() as u64;
        let budget = Budget { states: states.min(LADDER_STATES_MAX), ..*self.budget };
        let subject = Subject { calls: &calls, values: self.values, first: self.start.value };
        let ladder = judge_all_models(subject, &budget, Some(Verdict::Invalid)).ok()?;
        Some(format!("{}: {}", verdicts.name(bad), ladder.describe()))
    }
}

/// Number of states of each key, given by its size, in the round with this factor. A single key
/// delays no other, so it gets all of `most`.
fn round_states(sizes: &[usize], factor: u64, most: u64) -> Vec<u64> {
    let states = |size: &usize| (FIRST_ROUND_STATES + 2 * *size as u64).saturating_mul(factor);
    sizes.iter().map(|size| if sizes.len() == 1 { most } else { states(size).min(most) }).collect()
}

/// Lines that say whether the counterexample may not be the smallest, and whether it is
/// unconfirmed.
fn caveats(operations: u64, is_minimal: bool, confirmation: Confirmation) -> Vec<String> {
    let small = "the counterexample may not be the smallest: the budget for shrinking ended";
    let unconfirmed = format!(
        "the counterexample has {operations} operations, too many to try every order; it rests on \
         the search alone"
    );
    let mut lines = Vec::new();
    lines.extend((!is_minimal).then(|| small.to_owned()));
    lines.extend((confirmation == Confirmation::TooLarge).then_some(unconfirmed));
    lines
}

/// Inserts the calls that create the initial state before the other calls, with a copy for each
/// key.
fn with_start(
    calls: Vec<Call>,
    mut keys: Vec<(ValueId, Vec<usize>)>,
    start: &Start,
) -> (Vec<Call>, Vec<(ValueId, Vec<usize>)>) {
    let steps = start.steps.len();
    if steps == 0 {
        return (calls, keys);
    }
    let count = steps * keys.len();
    let mut all = Vec::with_capacity(count + calls.len());
    for (number, (key, members)) in keys.iter_mut().enumerate() {
        all.extend(start.calls(*key));
        members.iter_mut().for_each(|member| *member += count);
        members.splice(0..0, steps * number..steps * (number + 1));
    }
    all.extend(calls.into_iter().map(|call| start.after_steps(call)));
    (all, keys)
}

/// Groups the calls by key; the keys are in the order of their values.
fn by_key(calls: &[Call], values: &Values) -> Vec<(ValueId, Vec<usize>)> {
    let mut keys: HashMap<ValueId, usize, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x6b65_7973));
    let mut groups: Vec<(ValueId, Vec<usize>)> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        let group = *keys.entry(call.key).or_insert_with(|| {
            groups.push((call.key, Vec::new()));
            groups.len() - 1
        });
        groups[group].1.push(index);
    }
    groups.sort_by_cached_key(|(key, _)| values.get(*key));
    groups
}
