//! Readings and deadlines.

use std::process::Command;
use std::time::Duration;

use tribunal_tracer::Clock::{Monotonic, Wall};

use crate::node::{ALL, HOUR, Node, SECOND, may_copy_descriptors, now, skip, until};

/// Kinds of waits, with a clock id.
const WAITS: [&str; 10] = [
    "sleep 0", "sleep 1", "sleep 7", "sleep 11", "futex 0", "futex 1", "pi 0", "waitv 0",
    "waitv 1", "queue 0",
];
const TIMERFDS: [&str; 4] = ["timerfd 0", "timerfd 1", "timerfd 7", "periodic 1"];
const SHORT: i64 = SECOND / 100;

#[test]
fn every_way_of_reading_shows_a_jump() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.jump(Wall, -HOUR);
    let mut process = node.start();
    node.control.jump(Monotonic, 2 * HOUR);
    node.control.jump(Monotonic, -HOUR);
    let mut check = |command: &str, id, offset: i64| {
        let (before, time, after) = (now(id), process.ask(command), now(id));
        assert!((before - SECOND..after + SECOND).contains(&(time - offset)), "{command}");
    };
    for way in ["now", "&now", "direct"] {
        [0, 5, 11].into_iter().for_each(|id| check(&format!("{way} {id}"), id, -HOUR));
        [1, 4, 6, 7].into_iter().for_each(|id| check(&format!("{way} {id}"), id, 2 * HOUR));
    }
    check("time", 0, -HOUR);
    check("day", 0, -HOUR);
    assert!(process.ask("now 2") < 60 * SECOND, "processor time stays true");
    assert!(node.control.readings(Wall) >= 11 && node.control.readings(Monotonic) >= 12);
    assert_eq!(node.control.gaps(), []);
}

#[test]
fn readings_agree_with_the_offset_under_drift() {
    let Some(node) = Node::new(ALL) else { return };
    let (mut process, control) = (node.start(), &node.control);
    control.set_rate(Wall, -500_000);
    control.set_rate(Monotonic, 9_000_000);
    until(|| control.offset_ns(Wall) < -5 * SHORT);
    for clock in [Wall, Monotonic] {
        let id = clock as i64;
        let (start, first) = (now(id), control.offset_ns(clock));
        let time = process.ask(&format!("now {id}"));
        let (last, end) = (control.offset_ns(clock), now(id));
        assert!((start + first.min(last)..end + first.max(last)).contains(&time), "{clock:?}");
    }
}

#[test]
fn a_strobe_alternates_and_ends_waits() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin(&format!("futex 0 {HOUR}"));
    node.control.set_strobe(Some((2 * HOUR, Duration::from_millis(7))));
    process.answer();
    for hours in [2, 0, 2] {
        until(|| (process.ask("now 0") - now(0) + HOUR / 2) / HOUR == hours);
    }
    assert_eq!(node.control.offset_ns(Wall), 0);
}

#[test]
fn the_monotonic_clock_never_steps_back() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    let reader = std::thread::spawn(move || process.ask(&format!("steps-back {}", 30 * SHORT)));
    while !reader.is_finished() {
        node.control.set_rate(Monotonic, 100_000_000);
        node.control.set_rate(Monotonic, -999_999);
    }
    assert_eq!(reader.join().unwrap(), 0);
}

#[test]
fn waits_end_at_their_deadlines_by_the_false_clock() {
    let Some(node) = Node::new(ALL) else { return };
    for (jump, rate) in [(HOUR, 0), (-2 * HOUR, -500_000)] {
        node.jump_both(jump);
        node.control.set_rate(Wall, rate);
        node.control.set_rate(Monotonic, rate);
        let mut process = node.start();
        for wait in [&WAITS[..], &["timer 0", "timer 1", "relative 1"], &TIMERFDS].concat() {
            assert!(process.ask(&format!("{wait} {SHORT}")) >= 0, "{wait} ended early");
        }
    }
    assert!(node.control.translated() >= 33);
    assert_eq!(node.control.gaps(), []);
}

#[test]
fn waits_in_progress_follow_jumps() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    for wait in WAITS.iter().chain(TIMERFDS.iter().filter(|_| may_copy_descriptors())) {
        process.begin(&format!("{wait} {}", 2 * HOUR));
        let before = node.control.translated();
        node.jump_both(HOUR);
        until(|| node.control.translated() > before);
        node.jump_both(HOUR);
        assert!(process.answer() >= 0, "{wait} ended early");
    }
    assert_eq!(node.control.gaps(), []);
}

#[test]
fn a_timeout_during_a_jump_back_is_repeated() {
    use nix::sys::signal::{Signal, kill};
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    let tracer = crate::node::status(process.pid(), "TracerPid:").parse().unwrap();
    process.begin(&format!("futex 0 {}", 2 * SECOND));
    kill(nix::unistd::Pid::from_raw(tracer), Signal::SIGSTOP).unwrap();
    until(|| crate::node::status(process.pid(), "State:").starts_with('t'));
    node.control.jump(Wall, -HOUR);
    kill(nix::unistd::Pid::from_raw(tracer), Signal::SIGCONT).unwrap();
    until(|| node.control.translated() > 0);
    node.control.jump(Wall, HOUR);
    assert!(process.answer() >= 0);
}

#[test]
fn a_posix_timer_that_misses_a_jump_is_a_gap() {
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin(&format!("timer 0 {HOUR}"));
    assert_eq!(node.control.gaps(), []);
    node.control.jump(Wall, HOUR);
    until(|| node.has_gap("timer_settime"));
}

#[test]
fn setting_a_clock_is_refused() {
    let Some(node) = Node::new(ALL) else { return };
    // The clock does not exist and the time is null, so the kernel would answer EINVAL.
    let result = node.start().ask(&format!("call {} 99 0", libc::SYS_clock_settime));
    assert_eq!(result, -i64::from(libc::EPERM));
    assert!(node.has_gap("set the clock"));
}

#[test]
fn a_closed_process_is_translated_or_a_gap() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.jump(Wall, -HOUR);
    let mut process = node.start();
    process.ask(&format!("call {} {} 0", libc::SYS_prctl, libc::PR_SET_DUMPABLE));
    let is_early = process.ask(&format!("sleep 0 {SHORT}")) < 0;
    assert!(!is_early || node.has_gap("not dumpable"));
}

#[test]
fn go_takes_the_stub_for_the_vdso() {
    let Some(node) = Node::new(ALL) else { return };
    if Command::new("go").arg("version").output().is_err() {
        return skip("go is not installed");
    }
    assert!(node.launcher().args(["go", "version"]).output().unwrap().status.success());
    assert!(node.control.readings(Monotonic) > 0);
}
