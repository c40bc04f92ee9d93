//! Speed of the simulator: simulated seconds per second of wall time, for five Raft nodes under
//! many kinds of faults, including invariants and checkers. For comparison, turmoil transports the
//! same number of messages.

#[allow(dead_code, reason = "the tests use the other parts")]
#[path = "../tests/simulations/rig/mod.rs"]
mod rig;

mod peer;

use std::time::{Duration, Instant};

use peer::{Carrier, Pace, send_messages};
use rig::{Outcome, Trial, run};
use tribunal_history::Verdict;

/// Operations per second.
const RATES: [u64; 2] = [25, 500];

/// Real clock; only a benchmark uses it.
#[expect(clippy::disallowed_methods, reason = "a benchmark measures the machine's time")]
fn now() -> Instant {
    Instant::now()
}

fn main() {
    // `cargo test` runs a benchmark once, only to check that it works.
    let secs = if std::env::args().any(|arg| arg == "--bench") { 60 } else { 5 };
    println!(
        "| operations per second | simulated | wall | times real | events | ns per event | messages per second |"
    );
    println!("|---:|---:|---:|---:|---:|---:|---:|");
    let mut messages = 0;
    let mut own_rate = 0.0;
    for rate in RATES {
        let nemesis = "partition,kill,pause,clock,power,disk";
        let trial = Trial { rate, secs, nemesis, ..Trial::new(1) };
        let began = now();
        let Outcome { simulated, summary, verdict, findings } = run(&trial);
        let wall = began.elapsed().as_secs_f64();
        assert_eq!(simulated.problem, None);
        assert_eq!(simulated.violation, None);
        assert_eq!(verdict, Verdict::Valid, "{findings:?}");
        let ended = simulated.ended.as_secs_f64();
        println!(
            "| {rate} | {ended:.1} s | {wall:.3} s | {:.0} | {} | {:.0} | {:.0} |",
            ended / wall,
            simulated.events,
            wall * 1e9 / simulated.events as f64,
            simulated.messages as f64 / wall,
        );
        eprintln!("{verdict}, {} operations ok", summary.counts.ok);
        (messages, own_rate) = (simulated.messages, simulated.messages as f64 / wall);
    }
    compare_with_turmoil(messages, own_rate, secs);
}

/// Sends the same number of messages through turmoil: once in about the same simulated time, once
/// as fast as possible.
fn compare_with_turmoil(messages: u64, own_rate: f64, secs: u64) {
    println!("\n| turmoil | messages | simulated | wall | messages per second | ratio |");
    println!("|---|---:|---:|---:|---:|---:|");
    println!("| (the simulator) | {messages} | | | {own_rate:.0} | |");
    // One round has 20 messages: each of the five hosts sends to the four others.
    let every = Duration::from_secs(secs).mul_f64(20.0 / messages.max(1) as f64);
    let dense = Pace { every: Duration::from_millis(1), burst: 16 };
    let same = Pace { every, burst: 1 };
    for (name, carrier, pace) in [
        ("TCP, same pace", Carrier::Tcp, same),
        ("TCP, as fast as possible", Carrier::Tcp, dense),
        ("UDP, same pace", Carrier::Udp, same),
        ("UDP, as fast as possible", Carrier::Udp, dense),
    ] {
        let began = now();
        let (arrived, simulated) = send_messages(messages, carrier, pace);
        let wall = began.elapsed().as_secs_f64();
        let rate = arrived as f64 / wall;
        let simulated = simulated.as_secs_f64();
        println!(
            "| {name} | {arrived} | {simulated:.1} s | {wall:.3} s | {rate:.0} | {:.1} |",
            own_rate / rate
        );
    }
}
