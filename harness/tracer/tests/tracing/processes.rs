//! Starts, signals, ends and refusals.

use std::fs;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::process::Command;

use nix::sys::signal::{SigSet, Signal, kill};
use nix::unistd::Pid;
use tribunal_tracer::{Clock, FAILURE_EXIT, Needs, TRACER_NAME, probe};

use crate::node::{ALL, HOUR, Node, Process, SECOND};
use crate::node::{may_copy_descriptors, now, skip, status, test_program, until};

fn refusal(command: &mut Command) -> String {
    let output = command.output().unwrap();
    assert_eq!(output.status.code(), Some(FAILURE_EXIT));
    String::from_utf8(output.stderr).unwrap()
}

#[test]
fn a_script_keeps_its_exit_code_and_passes_the_clock_on() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.jump(Clock::Wall, 2 * HOUR);
    let output = node.launcher().args(["sh", "-c", "env -i date +%s & exit 7"]).output().unwrap();
    assert_eq!(output.status.code(), Some(7));
    let seconds: i64 = String::from_utf8(output.stdout).unwrap().trim().parse().unwrap();
    assert!(seconds * SECOND > now(0) + HOUR);
}

#[test]
fn an_exec_by_a_second_thread_keeps_the_clock() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.jump(Clock::Wall, 2 * HOUR);
    let mut process = node.start();
    process.tell("&exec");
    until(|| status(process.pid(), "Name:") == "exe");
    assert!(process.ask("now 0") > now(0) + HOUR);
}

#[test]
fn a_program_that_cannot_open_the_file_gets_the_clock() {
    let Some(node) = Node::new(ALL) else { return };
    if !may_copy_descriptors() {
        return skip("pidfd_getfd is not allowed");
    }
    node.control.jump(Clock::Wall, 2 * HOUR);
    let open = |it: &Process| fs::read_dir(format!("/proc/{}/fd", it.pid())).unwrap().count();
    let (usual, mut launcher) = (open(&node.start()), node.launcher());
    launcher.args(["sh", "-c", "rm control; exec \"$@\"", "sh"]);
    let mut process = Process::start(launcher);
    assert!(process.ask("now 0") > now(0) + HOUR);
    assert_eq!(open(&process), usual);
}

#[test]
fn a_pause_lasts_through_jumps_and_holds() {
    use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin(&format!("futex 1 {HOUR}"));
    process.signal(Signal::SIGSTOP);
    let (pid, flags) =
        (Pid::from_raw(process.pid()), WaitPidFlag::WUNTRACED | WaitPidFlag::WNOHANG);
    until(|| waitpid(pid, Some(flags)) == Ok(WaitStatus::Stopped(pid, Signal::SIGSTOP)));
    node.jump_both(HOUR);
    node.control.hold_send(1);
    node.start().ask(&format!("sleep 1 {}", SECOND / 20));
    node.jump_both(HOUR);
    process.signal(Signal::SIGCONT);
    assert!(process.answer() >= HOUR, "it read the clock during the pause");
}

#[test]
fn an_ignored_signal_causes_no_eintr() {
    // The process inherits the mask, and `perf record` blocks this signal.
    SigSet::from(Signal::SIGWINCH).thread_unblock().unwrap();
    let Some(node) = Node::new(ALL) else { return };
    let mut process = node.start();
    process.begin("await-input -1");
    process.signal(Signal::SIGWINCH);
    until(|| status(process.pid(), "ShdPnd:").bytes().all(|it| it == b'0'));
    assert_eq!(process.ask("now 0"), 1, "the result of epoll_wait");
}

#[test]
fn tracer_and_program_end_together() {
    let Some(node) = Node::new(ALL) else { return };
    for signal in [Signal::SIGTERM, Signal::SIGKILL] {
        let mut process = node.start();
        let tracer = status(process.pid(), "TracerPid:").parse().unwrap();
        assert_eq!(status(tracer, "Name:"), TRACER_NAME);
        kill(Pid::from_raw(tracer), signal).unwrap();
        if signal == Signal::SIGTERM {
            process.ask("direct 0");
            process.signal(signal);
        }
        until(|| process.child.try_wait().unwrap().is_some());
        assert_eq!(process.child.wait().unwrap().signal(), Some(signal as i32));
        until(|| matches!(status(tracer, "State:").chars().next(), None | Some('Z')));
    }
}

#[test]
fn a_program_that_adopts_orphans_sees_no_tracer() {
    let Some(node) = Node::new(ALL) else { return };
    let mut launcher = node.launcher();
    // SAFETY: the closure makes one system call.
    unsafe { launcher.pre_exec(|| Ok(nix::sys::prctl::set_child_subreaper(true)?)) };
    let result = Process::start(launcher).ask(&format!("call {} -1", libc::SYS_wait4));
    assert_eq!(result, -i64::from(libc::ECHILD));
}

#[test]
fn a_run_without_needs_is_not_traced() {
    let Some(node) = Node::new(Needs::default()) else { return };
    assert_eq!(status(node.start().pid(), "TracerPid:"), "0");
}

#[test]
fn refusals_name_their_causes() {
    let Some(node) = Node::new(ALL) else { return };
    assert!(refusal(node.launcher().arg("./missing")).contains("cannot start ./missing"));
    let mut traced = node.launcher();
    traced.arg(test_program());
    assert!(probe(traced).unwrap_err().what.contains("already traced"));
    assert!(probe(Command::new("false")).unwrap_err().what.contains("trial"));
}

#[test]
fn a_damaged_file_does_not_harm_the_controller() {
    let Some(node) = Node::new(ALL) else { return };
    for content in [&[0xff; 4096][..], &[0x80; 100], &[]] {
        fs::write(node.folder.path().join("control"), content).unwrap();
        node.control.gaps();
        node.control.jump(Clock::Wall, i64::MAX);
        node.control.set_rate(Clock::Monotonic, i32::MIN);
        node.control.hold_send(u32::MAX);
        assert!(node.control.offset_ns(Clock::Wall) > 0 && !node.control.is_send_held());
        assert!(refusal(node.launcher().arg("true")).contains("damaged"));
    }
}
