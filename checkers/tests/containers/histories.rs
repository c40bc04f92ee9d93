//! Random histories of containers that mostly behave correctly, and changes that make them wrong.

use tribunal_history::Random;

use crate::containers::object::{Answer, Ask, Plain, Rule};

/// Parameters of a random history.
#[derive(Clone, Copy)]
pub(crate) struct Shape {
    pub(crate) operations: u64,
    pub(crate) clients: u64,
    /// Whether each value is put in only once.
    pub(crate) unique: bool,
    /// One in `peek_every` operations is a peek; 0 for none.
    pub(crate) peek_every: u64,
    /// One in `drain_every` operations is a drain; 0 for none.
    pub(crate) drain_every: u64,
    /// One in `crash_every` operations crashes; 0 for none.
    pub(crate) crash_every: u64,
    /// Whether takes crash as well.
    pub(crate) takes_crash: bool,
    /// In one of `effect_every` steps of the generator, a crashed operation takes effect.
    pub(crate) effect_every: u64,
    /// Whether answers *empty* are kept. Otherwise these operations fail, and are left out.
    pub(crate) empties: bool,
    /// Maximum number of changes to the history.
    pub(crate) mutations: u64,
    /// Approximate number of puts in ten operations.
    pub(crate) puts_of_ten: u64,
}

impl Shape {
    pub(crate) const SMALL: Shape = Shape {
        operations: 9,
        clients: 4,
        unique: true,
        peek_every: 0,
        drain_every: 0,
        crash_every: 8,
        takes_crash: false,
        effect_every: 6,
        empties: true,
        mutations: 2,
        puts_of_ten: 5,
    };
}

struct Client {
    /// Current operation with its beginning, and its answer once it has taken effect.
    doing: Option<(Ask, u64, Option<Answer>)>,
}

/// Crashed operation that may still take effect.
struct Crashed(Ask);

/// History of a random container, sorted by beginnings. Each operation takes effect at one moment
/// between its beginning and its end. Some changes follow, which may make the history illegal.
pub(crate) fn random_history(random: &mut Random, rule: Rule, shape: Shape) -> Vec<Plain> {
    let mut history = generate(random, rule, shape);
    for _ in 0..random.below(shape.mutations + 1) {
        mutate(random, &mut history);
    }
    history.sort_by_key(|operation| operation.begin);
    history
}

fn generate(random: &mut Random, rule: Rule, shape: Shape) -> Vec<Plain> {
    let mut clients: Vec<Client> = (0..shape.clients).map(|_| Client { doing: None }).collect();
    let mut names: Vec<i64> = (1..=shape.operations as i64).collect();
    random.shuffle(&mut names);
    let (mut state, mut crashed): (Vec<i64>, Vec<Crashed>) = (Vec::new(), Vec::new());
    let (mut history, mut time, mut started) = (Vec::new(), 0, 0);
    let mut effect = |random: &mut Random, ask: &Ask| {
        let mut outcomes = rule.outcomes(&state, ask);
        let (next, answer) = outcomes.swap_remove(random.below(outcomes.len() as u64) as usize);
        state = next;
        answer
    };
    while started < shape.operations || clients.iter().any(|client| client.doing.is_some()) {
        time += 2;
        if !crashed.is_empty() && random.chance(1, shape.effect_every) {
            let Crashed(ask) = crashed.swap_remove(random.below(crashed.len() as u64) as usize);
            effect(random, &ask);
        }
        let client = &mut clients[random.below(shape.clients) as usize];
        match client.doing.take() {
            None if started < shape.operations => {
                let ask = draw(random, shape, &names, started);
                client.doing = Some((ask, time + 1, None));
                started += 1;
            }
            None => {}
            Some((ask, begin, None)) => {
                let may_crash = shape.takes_crash || matches!(ask, Ask::Put(_) | Ask::Peek);
                if shape.crash_every > 0 && may_crash && random.chance(1, shape.crash_every) {
                    let end = u64::MAX;
                    history.push(Plain { ask: ask.clone(), answer: None, begin, end });
                    crashed.push(Crashed(ask));
                } else {
                    let answer = effect(random, &ask);
                    client.doing = Some((ask, begin, Some(answer)));
                }
            }
            Some((ask, begin, answer)) => {
                let failed = matches!(answer, Some(Answer::Got(None))) && !shape.empties;
                if !failed {
                    history.push(Plain { ask, answer, begin, end: time + 1 });
                }
            }
        }
    }
    history
}

fn draw(random: &mut Random, shape: Shape, names: &[i64], number: u64) -> Ask {
    if shape.peek_every > 0 && random.chance(1, shape.peek_every) {
        return Ask::Peek;
    }
    if shape.drain_every > 0 && random.chance(1, shape.drain_every) {
        return Ask::Drain;
    }
    if random.chance(shape.puts_of_ten, 10) {
        return Ask::Put(if shape.unique {
            names[number as usize]
        } else {
            random.between(1, 2) as i64
        });
    }
    Ask::Take
}

/// Changes an answer or an operation in one of the ways in which containers fail.
fn mutate(random: &mut Random, history: &mut Vec<Plain>) {
    let answered: Vec<usize> = (0..history.len())
        .filter(|index| matches!(history[*index].answer, Some(Answer::Got(_))))
        .collect();
    let puts: Vec<i64> = history
        .iter()
        .filter_map(|operation| match operation.ask {
            Ask::Put(value) => Some(value),
            _ => None,
        })
        .collect();
    let (one, other) = (random.pick(&answered).copied(), random.pick(&answered).copied());
    match (random.below(10), one, other) {
        // Exchange two answers.
        (0..4, Some(one), Some(other)) => {
            let answer = history[one].answer.clone();
            history[one].answer = std::mem::replace(&mut history[other].answer, answer);
        }
        // Replace an answer by another value, or by one that was never put in.
        (4 | 5, Some(one), _) => {
            let value = if random.chance(1, 6) { Some(99) } else { random.pick(&puts).copied() };
            history[one].answer = Some(Answer::Got(value));
        }
        // Replace an answer by *empty*.
        (6, Some(one), _) => history[one].answer = Some(Answer::Got(None)),
        // Remove an operation that has an answer.
        (7, Some(one), _) => drop(history.remove(one)),
        // End an operation right after its beginning.
        (8, Some(one), _) => {
            let operation = &mut history[one];
            operation.end = operation.begin + 1;
        }
        // Begin an operation right before its end.
        _ if !history.is_empty() => {
            let index = random.below(history.len() as u64) as usize;
            let operation = &mut history[index];
            if operation.end != u64::MAX {
                operation.begin = operation.end - 1;
            }
        }
        _ => {}
    }
}
