//! Clients that use a simulated object, with timeouts, crashes and late effects.

use std::collections::BTreeMap;

use tribunal_history::Random;

use super::cases::Case;
use super::datum::Datum;
use super::defects::Defect;
use super::history::{Op, Outcome, TICK};
use super::objects::{Call, Keys, State};

/// States of the past from which the object may answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lag {
    None,
    /// Those since the invocation.
    Invoked,
    /// Those with all changes that were acknowledged at the invocation.
    Acknowledged,
    /// Those since [`RECENT`] before the invocation.
    Recent,
    /// Those since the last one that the process saw.
    Session,
    /// The same for each key alone.
    SessionOfKey,
    Any,
}

/// 8 ms.
const RECENT: u64 = 8 * TICK;
/// A second.
const PAUSE: u64 = 1_000 * TICK;

/// Behaviour of the object in one history.
#[derive(Clone, Copy)]
pub(super) enum Conduct {
    Correct,
    /// Correct except for the defect's script.
    Planted(Defect),
    /// Loses, repeats and invents operations at random, so the right verdict is not known.
    Faulty,
}

pub(super) fn simulate(case: &Case, conduct: Conduct, random: &mut Random) -> Vec<Op> {
    let state = State::new(case);
    let mut run = Run {
        case,
        is_faulty: matches!(conduct, Conduct::Faulty),
        crashes: random.chance(1, 2),
        keys: if case.object.keys == Keys::None { 1 } else { random.between(1, 2) },
        processes: (0..random.between(2, 4)).collect(),
        past: vec![(0, state.clone())],
        copy: state,
        random,
        clock: 0,
        ops: Vec::new(),
        versions: Vec::new(),
        floors: BTreeMap::new(),
        acknowledged: 0,
        late: Vec::new(),
        names: 0,
        written_keys: 0,
    };
    let count = run.random.between(4, 24);
    let mut is_over = false;
    if let Conduct::Planted(defect) = conduct {
        let before = if defect.is_first() { 0 } else { run.random.below(count) };
        run.load(before);
        run.play(defect);
        is_over = defect.is_last();
        run.load(if is_over { 0 } else { count - before });
    } else {
        run.load(count);
    }
    if !is_over {
        run.close();
    }
    run.ops.into_iter().filter(|op| op.outcome != Outcome::Hidden).collect()
}

struct Run<'a> {
    case: &'a Case,
    random: &'a mut Random,
    is_faulty: bool,
    crashes: bool,
    keys: u64,
    /// Current process of each client.
    processes: Vec<u64>,
    clock: u64,
    ops: Vec<Op>,
    /// Every state of the object with its moment; the last one is current.
    past: Vec<(u64, State)>,
    /// Second object that has split off from the first, for defects.
    copy: State,
    /// For each operation, the oldest state that it may see; later, the state that it left.
    versions: Vec<usize>,
    /// Last state that a process saw of a key.
    floors: BTreeMap<(u64, i64), usize>,
    acknowledged: usize,
    /// Crashed operations that may still take effect.
    late: Vec<usize>,
    names: i64,
    written_keys: i64,
}

impl Run<'_> {
    fn state(&self) -> &State {
        &self.past[self.past.len() - 1].1
    }

    fn tick(&mut self) -> u64 {
        self.clock += TICK;
        self.clock
    }

    /// Runs `count` concurrent operations, until all have ended.
    fn load(&mut self, mut count: u64) {
        // The operation of each client, and whether the object has answered it.
        let mut open: Vec<Option<(usize, bool)>> = vec![None; self.processes.len()];
        while count > 0 || open.iter().any(Option::is_some) {
            self.let_late_effect_happen();
            let client = self.random.below(open.len() as u64) as usize;
            open[client] = match open[client] {
                None if count == 0 => None,
                None => {
                    count -= 1;
                    let request = *self.random.pick(self.case.object.requests).unwrap();
                    let key = self.random.below(self.keys) as i64;
                    Some((self.invoke(self.processes[client], key, request, &[]), false))
                }
                Some((at, answered)) if self.crashes && self.random.chance(1, 12) => {
                    self.late.extend((!answered && self.random.chance(2, 3)).then_some(at));
                    let outcome = *self.random.pick(&[Outcome::Info, Outcome::Open]).unwrap();
                    self.processes[client] += 10;
                    self.complete(at, Some(outcome));
                    None
                }
                Some((at, false)) if self.random.chance(1, 12) => {
                    self.complete(at, Some(Outcome::Fail));
                    None
                }
                Some((at, false)) => {
                    self.serve(at);
                    Some((at, true))
                }
                Some((at, true)) => {
                    self.complete(at, None);
                    None
                }
            };
        }
    }

    fn let_late_effect_happen(&mut self) {
        if !self.late.is_empty() && self.random.chance(1, 10) {
            let at = self.late.remove(self.random.below(self.late.len() as u64) as usize);
            self.apply(at, false);
        }
    }

    fn serve(&mut self, at: usize) {
        let fault = if self.is_faulty { self.random.below(32) } else { u64::MAX };
        let answer = if fault < 3 { self.apply_to_copy(at) } else { self.apply(at, false) };
        self.answer(at, answer);
        match fault {
            3 => self.ops[at].outcome = Outcome::Fail,
            4 => self.ops[at].outcome = Outcome::Hidden,
            5 => _ = self.apply(at, false),
            6..16 => self.copy = self.state().clone(),
            _ => {}
        }
    }

    /// After a pause, every client makes the object's final requests on every key.
    fn close(&mut self) {
        self.clock += PAUSE;
        for process in self.processes.clone() {
            for key in 0..=self.ops.iter().map(|op| op.key).max().unwrap_or(0) {
                for request in self.case.object.closing {
                    self.let_late_effect_happen();
                    let at = self.invoke(process, key, request, &[]);
                    let answer = self.apply(at, true);
                    self.answer(at, answer);
                    self.ops[at].is_final = true;
                    self.complete(at, None);
                }
            }
        }
    }

    /// Runs the steps of a defect, one after the other; `defects.txt` explains them.
    fn play(&mut self, defect: Defect) {
        let mut names: Vec<Datum> = (0..4).map(|_| self.new_name()).collect();
        names.sort();
        self.copy = self.state().clone();
        let mut open = Vec::new();
        for step in defect.steps() {
            let Some((marks, request)) = step.split_once(' ') else {
                match step {
                    "fork" => self.copy = self.state().clone(),
                    "wait" => self.clock += PAUSE,
                    _ => assert!(matches!(step, "start" | "end" | "unseen"), "step {step}"),
                }
                continue;
            };
            let (request, forged) = request.split_once(" => ").unwrap_or((request, ""));
            let process = marks.trim_start_matches(['~', '?', '!', '*', '&']).parse().unwrap_or(9);
            let (request, key) = request.strip_suffix(" @y").map_or((request, 0), |it| (it, 1));
            let at = self.invoke(400 + process, key, request, &names);
            let answer =
                if marks.contains('~') { self.apply_to_copy(at) } else { self.apply(at, true) };
            let forged = (!forged.is_empty()).then(|| self.datum(forged, key, &names));
            self.answer(at, forged.or(answer));
            let outcomes = [('?', Outcome::Hidden), ('!', Outcome::Fail), ('*', Outcome::Info)];
            let outcome = outcomes.into_iter().find(|(mark, _)| marks.contains(*mark));
            open.push((at, outcome.map(|(_, outcome)| outcome)));
            if !marks.contains('&') {
                open.drain(..).for_each(|(at, outcome)| self.complete(at, outcome));
            }
        }
    }

    fn invoke(&mut self, process: u64, key: i64, request: &'static str, names: &[Datum]) -> usize {
        let (function, argument) = request.split_once(' ').unwrap_or((request, "nil"));
        let (argument, begin) = (self.datum(argument, key, names), self.tick());
        let op =
            Op { process, node: process % 10, function, key, argument, begin, ..Op::default() };
        let floor = match self.case.lag {
            Lag::None | Lag::Any => 0,
            Lag::Invoked => self.past.len() - 1,
            Lag::Acknowledged => self.acknowledged,
            Lag::Recent => self.past.iter().rposition(|(at, _)| at + RECENT < begin).unwrap_or(0),
            Lag::Session | Lag::SessionOfKey => *self.floors.get(&self.session(&op)).unwrap_or(&0),
        };
        self.versions.push(floor);
        self.ops.push(op);
        self.ops.len() - 1
    }

    fn session(&self, op: &Op) -> (u64, i64) {
        (op.process, if self.case.lag == Lag::SessionOfKey { op.key } else { 0 })
    }

    /// Lets an operation take effect. An `exact` one sees the current state. `None` if the object
    /// refuses it.
    fn apply(&mut self, at: usize, is_exact: bool) -> Option<Datum> {
        let (op, newest) = (&self.ops[at], self.past.len() - 1);
        let seen = match is_exact || self.case.lag == Lag::None {
            true => newest,
            false => self.random.between(self.versions[at].min(newest) as u64, newest as u64) as _,
        };
        let mut state = self.past[if op.only_reads() { seen } else { newest }].1.clone();
        let mut call = Call { op, seen: &self.past[seen].1, is_exact, random: self.random };
        let answer = (self.case.object.apply)(&mut state, &mut call)?;
        // Without lag, even a read may change the state: a copy receives writes.
        let is_new = !op.only_reads() || self.case.lag == Lag::None;
        self.past.extend(is_new.then_some((self.clock, state)));
        self.versions[at] = if is_new { newest + 1 } else { seen };
        self.floors.insert(self.session(op), self.versions[at]);
        Some(answer)
    }

    fn apply_to_copy(&mut self, at: usize) -> Option<Datum> {
        let seen = &self.copy.clone();
        let mut call = Call { op: &self.ops[at], seen, is_exact: true, random: self.random };
        (self.case.object.apply)(&mut self.copy, &mut call)
    }

    fn answer(&mut self, at: usize, answer: Option<Datum>) {
        match answer {
            Some(answer) => self.ops[at].answer = answer,
            None => self.ops[at].outcome = Outcome::Fail,
        }
    }

    fn complete(&mut self, at: usize, outcome: Option<Outcome>) {
        let end = self.tick();
        let op = &mut self.ops[at];
        (op.end, op.outcome) = (end, outcome.unwrap_or(op.outcome));
        if op.outcome == Outcome::Ok && !op.only_reads() {
            self.acknowledged = self.acknowledged.max(self.versions[at]);
        }
    }

    /// A name that no operation has used. The names come in no order.
    fn new_name(&mut self) -> Datum {
        self.names += 1;
        Datum::Name(1 + (self.names - 1) * 37 % 211)
    }

    /// Value of a template. Capitals are drawn; small letters belong to a defect.
    fn datum(&mut self, template: &str, key: i64, names: &[Datum]) -> Datum {
        let place = |letters: &str, letter: &str| letters.find(letter).unwrap();
        let mut group = None;
        Datum::parse(template, &mut |letter| {
            let cell = self.state().cell(key, 0);
            Some(match letter {
                "a" | "b" | "c" | "d" => names[place("abcd", letter)].clone(),
                "x" | "y" | "z" => Datum::Key(place("xyz", letter) as i64),
                "w" => Datum::Word(self.case.object.write_step.to_owned()),
                "N" => self.new_name(),
                // One of three values that repeat.
                "S" => Datum::Name(900 + self.random.below(3) as i64),
                "T" => Datum::Text(format!("t{} ", self.random.below(1_000))),
                "K" => Datum::Key(self.random.below(3) as i64),
                "I" => Datum::Int(self.random.between(1, 3) as i64),
                "J" => Datum::Int(self.random.below(7) as i64 - 3),
                // The value and the number that the key has now, and an offset up to that number.
                "V" => cell.value.clone(),
                "R" => Datum::Int(cell.number),
                "O" => {
                    let next = cell.number as u64;
                    Datum::Int(self.random.between(0, next) as i64)
                }
                // A key that was never written, and the keys of a recent group of three.
                "U" => {
                    self.written_keys += 1;
                    Datum::Key(2 + self.written_keys)
                }
                "A" | "B" | "C" => {
                    let recent = (self.written_keys - self.random.below(3) as i64).max(0) / 3;
                    let group = *group.get_or_insert(1 + recent);
                    Datum::Key(3 * group + place("ABC", letter) as i64)
                }
                _ => return None,
            })
        })
    }
}
