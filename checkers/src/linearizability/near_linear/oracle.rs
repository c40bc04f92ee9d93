//! Test support: an oracle that tries every order, and random histories on which each algorithm is
//! compared with the oracle.

use tribunal_history::{Random, Seed};
use tribunal_sampling::sample;

use crate::linearizability::decide::decide;
use crate::linearizability::interval::moment;
use crate::oracle_report::report_counts;
use crate::{
    Attempt, Budget, Confirmation, Decision, Engine, Interval, Model, NEVER, Ruling, confirm,
    decide_with, is_linearization,
};

/// A simulated store that sometimes gives wrong answers.
pub(crate) trait Store {
    /// Specification of the store.
    type Model: Model;

    fn model(&self) -> &Self::Model;

    /// Random input for the next operation; `number` is the position of the operation, from 0.
    fn random_input(&self, random: &mut Random, state: &State<Self>, number: u64) -> Input<Self>;

    /// Answer of the store in a state.
    fn answer(&self, random: &mut Random, state: &State<Self>, input: &Input<Self>)
    -> Output<Self>;

    /// May change answers of a finished history.
    fn corrupt_answers(&self, _random: &mut Random, _history: &mut [Interval<Self::Model>]) {}
}

type State<S> = <<S as Store>::Model as Model>::State;
type Input<S> = <<S as Store>::Model as Model>::Input;
type Output<S> = <<S as Store>::Model as Model>::Output;

/// Size of a random history, and the frequency of its faults.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub operations: u64,
    pub clients: usize,
    /// About one in `crash_every` operations crashes.
    pub crash_every: u64,
    /// One in `lie_every` operations is lost, applied twice, or answered from an old state; none if
    /// 0.
    pub lie_every: u64,
}

/// An open operation, and its answer once it took effect.
struct Open<M: Model> {
    index: usize,
    answer: Option<M::Output>,
}

/// A random history. Each completed operation takes effect at one moment between its beginning and
/// its end, a crashed one at any later moment or never. Sometimes the store is wrong.
pub(crate) fn history<S: Store>(
    store: &S,
    random: &mut Random,
    shape: Shape,
) -> Vec<Interval<S::Model>> {
    let mut operations: Vec<Interval<S::Model>> = Vec::new();
    let mut states = vec![store.model().init()];
    let mut open: Vec<Option<Open<S::Model>>> = (0..shape.clients).map(|_| None).collect();
    let mut crashed: Vec<usize> = Vec::new();
    let mut events = 0;
    while (operations.len() as u64) < shape.operations || open.iter().any(Option::is_some) {
        if !crashed.is_empty() && random.chance(1, 5) {
            let late = crashed.swap_remove(random.below(crashed.len() as u64) as usize);
            apply(store, random, &mut states, &operations[late].input, u64::MAX);
        }
        let client = random.below(shape.clients as u64) as usize;
        match open[client].take() {
            None if (operations.len() as u64) < shape.operations => {
                let index = operations.len();
                let state = states.last().expect("invariant: there is a first state");
                let input = store.random_input(random, state, index as u64);
                let begin = moment(events);
                let end = NEVER;
                operations.push(Interval { input, output: None, begin, end, call: index });
                events += 1;
                open[client] = Some(Open { index, answer: None });
            }
            None => {}
            Some(Open { index, .. }) if random.chance(1, 2 * shape.crash_every) => {
                crashed.push(index);
            }
            Some(Open { index, answer: None }) => {
                let input = &operations[index].input;
                let answer = apply(store, random, &mut states, input, shape.lie_every);
                open[client] = Some(Open { index, answer: Some(answer) });
            }
            Some(Open { index, answer }) => {
                operations[index].output = answer;
                operations[index].end = moment(events);
                events += 1;
            }
        }
    }
    store.corrupt_answers(random, &mut operations);
    operations
}

fn apply<S: Store>(
    store: &S,
    random: &mut Random,
    states: &mut Vec<State<S>>,
    input: &Input<S>,
    lie_every: u64,
) -> Output<S> {
    let lies = lie_every > 0 && random.chance(1, lie_every);
    let past = states[random.below(states.len() as u64) as usize].clone();
    let last = states.last().expect("invariant: there is a first state").clone();
    let kind = if lies { random.below(4) } else { 9 };
    let met = if kind < 2 { past } else { last.clone() };
    let answer = store.answer(random, &met, input);
    let step = |state: &State<S>| store.model().step(state, input, None).unwrap_or(state.clone());
    states.push(match kind {
        // The operation was applied to an old state, and the store continues from there.
        0 => step(&met),
        // The operation was answered from an old state and had no effect.
        1 => last,
        // The operation was acknowledged but lost.
        2 => last,
        // The operation was applied twice.
        3 => step(&step(&last)),
        _ => step(&last),
    });
    answer
}

/// Whether a legal order exists; tries every order.
pub(crate) fn has_order<M: Model>(model: &M, operations: &[Interval<M>]) -> bool {
    fn from<M: Model>(
        model: &M,
        operations: &[Interval<M>],
        state: &M::State,
        placed: u32,
    ) -> bool {
        let left = || (0..operations.len()).filter(|index| placed & (1 << index) == 0);
        let first_end = left().map(|index| operations[index].end).min().unwrap_or(NEVER);
        first_end == NEVER
            || left().filter(|index| operations[*index].begin <= first_end).any(|index| {
                let Interval { input, output, .. } = &operations[index];
                model
                    .step(state, input, output.as_ref())
                    .is_ok_and(|next| from(model, operations, &next, placed | 1 << index))
            })
    }
    assert!(operations.len() <= 32);
    from(model, operations, &model.init(), 0)
}

/// An algorithm to be compared with the oracle.
pub(crate) type Judge<M> = fn(&M, &[Interval<M>]) -> Attempt<M>;

/// Results of comparing an algorithm with the oracle on many histories.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Counts {
    pub histories: u64,
    /// Number of histories to which the algorithm applied.
    pub applied: u64,
    /// Number of these histories without a legal order.
    pub impossible: u64,
    /// Number of operations in the largest conflict.
    pub largest: usize,
}

impl Counts {
    /// Prints the results.
    pub(crate) fn report(&self, name: &str) {
        report_counts(name, self.histories, self.applied - self.impossible, self.impossible);
    }

    /// Checks that the test was useful: the algorithm applied to at least `applied` percent of the
    /// histories, and between 10 and 90 percent of these had a legal order. Returns the size of the
    /// largest conflict.
    pub(crate) fn assert_useful(&self, applied: u64) -> usize {
        assert!(self.applied * 100 >= self.histories * applied, "{self:?}");
        assert!(self.impossible * 10 > self.applied, "{self:?}");
        assert!(self.impossible * 10 < self.applied * 9, "{self:?}");
        self.largest
    }
}

/// Judges one history with the algorithm and with the oracle, and checks the order or the conflict
/// that the algorithm returns.
pub(crate) fn compare<M: Model>(
    model: &M,
    attempt: Judge<M>,
    operations: &[Interval<M>],
    counts: &mut Counts,
) where
    Interval<M>: std::fmt::Debug,
{
    let show = || {
        operations
            .iter()
            .map(|operation| {
                format!(
                    "{operation:?}
"
                )
            })
            .collect::<String>()
    };
    counts.histories += 1;
    match attempt(model, operations) {
        Attempt::Legal(order) => {
            assert!(is_linearization(model, operations, &order), "{order:?} of\n{}", show());
            assert!(has_order(model, operations), "\n{}", show());
            counts.applied += 1;
        }
        Attempt::Impossible(conflict) => {
            assert!(!has_order(model, operations), "{conflict:#?} of\n{}", show());
            assert!(model.is_reduction(&conflict, operations), "{conflict:#?} of\n{}", show());
            let confirmed = confirm(model, &conflict);
            assert_eq!(confirmed, Confirmation::Confirmed, "{conflict:#?} of\n{}", show());
            counts.applied += 1;
            counts.impossible += 1;
            counts.largest = conflict.len().max(counts.largest);
        }
        Attempt::Undecided | Attempt::Inapplicable(_) => {}
    }
}

/// Checks that [`decide`], the search alone and the oracle agree on a history; returns whether it
/// has a legal order.
fn compare_decisions<M: Model>(model: &M, operations: &[Interval<M>]) -> bool
where
    Interval<M>: std::fmt::Debug,
{
    let has_order = has_order(model, operations);
    let together = decide(model, operations, &Budget::DEFAULT);
    let searched = decide_with(model, operations, &Budget::DEFAULT, Engine::JustInTime);
    for Decision { ruling, decided_by, .. } in [together, searched] {
        let is_legal = match ruling {
            Ruling::Legal(_) => true,
            Ruling::Impossible(_) => false,
            Ruling::Unknown(doubt) => panic!("{decided_by}: {doubt:?} of {operations:#?}"),
        };
        assert_eq!(is_legal, has_order, "{decided_by} of {operations:#?}");
    }
    has_order
}

/// Compares the algorithm, and [`decide`], with the oracle on `count` random histories of 2 to
/// `shape.operations` operations.
pub(crate) fn compare_many<S: Store>(
    name: &str,
    store: &S,
    attempt: Judge<S::Model>,
    (count, shape): (u64, Shape),
) -> Counts
where
    Interval<S::Model>: std::fmt::Debug,
{
    let mut counts = Counts::default();
    let mut legal = 0;
    for number in 0..count {
        let mut random = Seed(1).child_at(name, number).random();
        let operations = random.between(2, shape.operations);
        let history = history(store, &mut random, Shape { operations, ..shape });
        compare(store.model(), attempt, &history, &mut counts);
        legal += u64::from(compare_decisions(store.model(), &history));
    }
    counts.report(&format!("{name}, the algorithm alone"));
    report_counts(&format!("{name}, all together"), count, legal, count - legal);
    counts
}

/// Selects a random part of a history.
pub(crate) type Part<'a, M> = &'a dyn Fn(&mut Random, &[Interval<M>]) -> Vec<Interval<M>>;

/// Checks `is_reduction` on random parts of histories with a legal order: every accepted part has a
/// legal order too, and some rejected parts have none.
pub(crate) fn parts_keep_an_order<S: Store>(
    name: &str,
    store: &S,
    shape: Shape,
    part: Part<'_, S::Model>,
) where
    Interval<S::Model>: std::fmt::Debug,
{
    let shape = Shape { lie_every: 0, ..shape };
    let (mut accepted, mut refused) = (0, 0);
    for number in 0..sample(6_000) {
        let mut random = Seed(3).child_at(name, number).random();
        let history = history(store, &mut random, shape);
        if !has_order(store.model(), &history) {
            continue;
        }
        let conflict = part(&mut random, &history);
        if store.model().is_reduction(&conflict, &history) {
            assert!(has_order(store.model(), &conflict), "{conflict:#?} of {history:#?}");
            accepted += 1;
        } else {
            refused += u32::from(!has_order(store.model(), &conflict));
        }
    }
    assert!(accepted > sample(600) && refused > sample(60), "{accepted}, {refused}");
}

/// Judges every history of `count` operations of these kinds, with every possible order of
/// beginnings and ends.
pub(crate) fn every_history<M: Model>(
    kinds: &[(M::Input, Option<M::Output>)],
    count: usize,
    judge: &mut dyn FnMut(&[Interval<M>]),
) {
    for order in &orders(count) {
        for number in 0..kinds.len().pow(count as u32) {
            let history: Vec<Interval<M>> = (0..count)
                .map(|call| {
                    let kind = number / kinds.len().pow(call as u32) % kinds.len();
                    let (input, output) = kinds[kind].clone();
                    let end = if output.is_some() { order[call].1 } else { NEVER };
                    Interval { input, output, begin: order[call].0, end, call }
                })
                .collect();
            judge(&history);
        }
    }
}

/// Every way in which `count` operations, numbered by beginning, can overlap.
fn orders(count: usize) -> Vec<Vec<(u64, u64)>> {
    let mut orders = vec![Vec::new()];
    for moment in 1..=2 * count as u64 {
        orders = orders
            .into_iter()
            .flat_map(|order: Vec<(u64, u64)>| {
                let begun = (order.len() < count).then(|| {
                    let mut next = order.clone();
                    next.push((moment, 0));
                    next
                });
                let open: Vec<usize> =
                    (0..order.len()).filter(|index| order[*index].1 == 0).collect();
                let ended = open.into_iter().map(move |index| {
                    let mut next = order.clone();
                    next[index].1 = moment;
                    next
                });
                begun.into_iter().chain(ended)
            })
            .collect();
    }
    orders
}
