//! Benchmark of strict serializability:
//! `cargo bench -p tribunal-checkers -F benchmarks --bench transactions`.
//!
//! The histories are in memory, so the times cover only the checks. The peer judges the whole
//! database as one linearizable object, which is the same property. Numbers as arguments replace
//! the sizes, and the name of a level replaces the level.

mod serial;

use std::time::{Duration, Instant};

use todc_utils::linearizability::WGLChecker;
use todc_utils::linearizability::history::{Action, History};
use todc_utils::specifications::Specification;
use tribunal_checkers::{Budget, Checker, Isolation, IsolationLevel, Verdict};
use tribunal_history::{Record, Seed};

use serial::Step;

const SIZES: [u64; 6] = [10, 20, 10_000, 100_000, 1_000_000, 10_000_000];
/// Largest history for the peer, whose search has no limit and needs exponential time.
const PEER_TRANSACTIONS_MAX: u64 = 20;
const SAMPLES: usize = 5;

/// All keys as one object. Lists are registers whose writes keep the earlier values.
struct Database<const HAS_LISTS: bool>;

impl<const HAS_LISTS: bool> Specification for Database<HAS_LISTS> {
    /// Digest of each key's content, so that states are cheap to copy.
    type State = Vec<u64>;
    type Operation = Vec<Step>;

    fn init() -> Vec<u64> {
        Vec::new()
    }

    fn apply(steps: &Vec<Step>, state: &Vec<u64>) -> (bool, Vec<u64>) {
        let with =
            |digest: u64, value: &i64| digest.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ *value as u64;
        let mut state = state.clone();
        let is_legal = steps.iter().all(|step| match step {
            Step::Read(key, seen) => {
                state.get(*key).copied().unwrap_or(0) == seen.iter().fold(0, with)
            }
            Step::Write(key, value) => {
                state.resize(state.len().max(key + 1), 0);
                state[*key] = with(if HAS_LISTS { state[*key] } else { 0 }, value);
                true
            }
        });
        (is_legal, state)
    }
}

fn main() {
    let given: Vec<u64> = std::env::args().filter_map(|it| it.parse().ok()).collect();
    let measures = std::env::args().any(|argument| argument == "--bench");
    let sizes =
        if given.is_empty() { &SIZES[..if measures { SIZES.len() } else { 1 }] } else { &given };
    let level = std::env::args().find_map(|argument| IsolationLevel::named(&argument));
    let level = level.unwrap_or(IsolationLevel::STRICT_SERIALIZABLE);
    println!("| Model | Transactions | Time | Per second | Bytes per step | todc-utils | Ratio |");
    for size in sizes {
        measure::<true>(*size, level);
        measure::<false>(*size, level);
    }
}

fn measure<const HAS_LISTS: bool>(count: u64, level: IsolationLevel) {
    let (mut record, mut actions, mut steps) = (Record::default(), Vec::new(), 0);
    serial::generate((count, HAS_LISTS), &mut Seed(1).random(), |client, is_completion, it| {
        serial::record(&mut record.history, HAS_LISTS, (client, is_completion, it));
        steps += if is_completion { it.len() as u64 } else { 0 };
        if count <= PEER_TRANSACTIONS_MAX && level == IsolationLevel::STRICT_SERIALIZABLE {
            let action = if is_completion { Action::Response } else { Action::Call };
            actions.push((client, action(it.to_vec())));
        }
    });
    let (name, checker) = match HAS_LISTS {
        true => ("list-append", Isolation::list_append(level)),
        false => ("rw-register", Isolation::rw_register(level)),
    };
    let (budget, mut bytes) = (Budget { bytes: 1 << 40, ..Budget::DEFAULT }, 0);
    let own = median(|| {
        let finding = checker.check(&record, &budget).remove(0);
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.summary);
        bytes = finding.cost.bytes;
    });
    let peer = (!actions.is_empty()).then(|| {
        let mut copies = vec![History::from_actions(actions); SAMPLES];
        let peer = median(|| {
            assert!(copies.pop().is_some_and(WGLChecker::<Database<HAS_LISTS>>::is_linearizable))
        });
        format!("{peer:.2?} | {:.1}", peer.div_duration_f64(own))
    });
    let rate = count as f64 / own.as_secs_f64();
    let peer = peer.unwrap_or("|".to_owned());
    println!("| {name} | {count} | {own:.2?} | {rate:.0} | {} | {peer} |", bytes / steps.max(1));
}

fn median(mut work: impl FnMut()) -> Duration {
    let mut times = [(); SAMPLES].map(|()| {
        let began = Instant::now();
        work();
        began.elapsed()
    });
    times.sort_unstable();
    times[SAMPLES / 2]
}
