//! Single programs in a virtual world: time, chance, and programs that misbehave.

use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};

use tribunal_world::{Ending, GapKind};

use crate::support::{Ended, has_program, program};
use crate::virtual_world::has_worlds;

const CHANCE: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/tests/black_box/virtual_world/chance.py");

/// Output of a program, and the report about its world.
pub(crate) fn inside(args: &[&str]) -> Option<(String, Ending)> {
    (has_worlds() && has_program("python3")).then(|| {
        let ended = Ended::of(Command::new(program()).arg("inside").args(args));
        let ending = serde_json::from_str(ended.stderr.lines().last().unwrap());
        (ended.stdout, ending.expect(&ended.stderr))
    })
}

pub(crate) fn python(code: &str) -> Option<(String, Ending)> {
    inside(&["python3", "-Sc", code])
}

#[test]
fn time_jumps_over_a_wait() {
    let Some((output, _)) = inside(&["sh", "-c", "sleep 1800; date -u +%FT%R"]) else { return };
    assert_eq!(output, "2030-01-01T00:30\n");
}

#[test]
fn the_random_device_of_cpp_follows_the_seed() {
    // The argument of the constructor is a `std::string`: an address and a length.
    let code = "import ctypes as c
library, device = c.CDLL('libstdc++.so.6'), c.create_string_buffer(8192)
name = c.c_char_p(b'default')
string = (c.c_size_t * 4)(c.cast(name, c.c_void_p).value, 7)
init = '_ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE'
library[init](device, string)
print([library['_ZNSt13random_device9_M_getvalEv'](device) for _ in range(3)])";
    let runs = ["1", "1", "2"].map(|seed| inside(&["--seed", seed, "python3", "-Sc", code]));
    let [Some(first), Some(again), Some(other)] = runs else { return };
    assert_eq!((first.1.status, &first.1.gaps[..]), (Some(0), &[][..]));
    assert_eq!(first.0, again.0);
    assert_ne!(first.0, other.0);
}

#[test]
fn every_source_of_chance_follows_the_seed() {
    let runs = ["1", "1", "2"].map(|seed| inside(&["--seed", seed, "python3", "-S", CHANCE]));
    let [Some(first), Some(again), Some(other)] = runs else { return };
    assert_eq!(first.1.status, Some(0));
    assert_eq!((&first.0, first.1.digest), (&again.0, again.1.digest));
    for (one, other) in first.0.lines().zip(other.0.lines()) {
        assert!(!one.starts_with("seeded") || one != other, "{one}");
    }
}

#[test]
fn a_stuck_world_says_who_waits() {
    let Some((_, ending)) = python("import signal; signal.pause()") else { return };
    let failure = ending.failure.unwrap();
    assert!(failure.contains("stuck") && failure.ends_with("waits in pause"), "{failure}");
}

#[test]
fn refused_and_unlisted_calls_fail_and_are_named() {
    let code = "import ctypes; print([ctypes.CDLL(None).syscall(n, 0) for n in (425, 101, 1000)])";
    let Some((output, ending)) = python(code) else { return };
    assert_eq!(output, "[-1, -1, -1]\n");
    let named: Vec<_> = ending.gaps.into_iter().map(|it| it.what).collect();
    let calls = ["io_uring_setup", "ptrace", "number 1000"];
    assert_eq!(named, calls.map(|it| format!("the system call {it}")));
}

#[test]
fn a_gap_is_named_in_words() {
    let code = "import socket as s
option = lambda: s.socket().getsockopt(6, 36)
for ask in (lambda: s.socket(proto=262), lambda: s.socket(17), option):
    try: ask()
    except OSError: pass";
    let Some((_, ending)) = python(code) else { return };
    let named: Vec<_> = ending.gaps.into_iter().map(|it| it.what).collect();
    assert_eq!(named, ["MPTCP", "a socket of the family AF_PACKET", "the socket option TCP_INQ"]);
}

#[test]
fn a_failure_after_a_refusal_is_in_doubt() {
    let code = "import ctypes; assert ctypes.CDLL(None).syscall(425, 0) >= 0";
    let Some((_, ending)) = python(code) else { return };
    let kinds: Vec<_> = ending.gaps.iter().map(|it| it.kind).collect();
    assert_eq!(kinds, [GapKind::Refused, GapKind::Inexact]);
}

#[test]
fn a_file_ages_from_its_last_change() {
    let script = "cd $(mktemp -d); :>a; :>b; mkdir c; sleep 60; touch b; mkdir c; sleep 60
        for name in a b c; do date -ur $name +%M; done";
    let Some((output, _)) = inside(&["sh", "-c", script]) else { return };
    assert_eq!(output, "00\n01\n00\n");
}

#[test]
fn a_copy_keeps_the_time_of_a_file_that_was_just_written() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let written = file.as_file().metadata().unwrap().modified().unwrap() - Duration::from_secs(30);
    file.as_file().set_modified(written).unwrap();
    let (script, path) =
        ("cd $(mktemp -d); cp -p $0 a; date -r a +%s", file.path().to_str().unwrap());
    let Some((output, _)) = inside(&["sh", "-c", script, path]) else { return };
    assert_eq!(output.trim(), written.duration_since(UNIX_EPOCH).unwrap().as_secs().to_string());
}

#[test]
fn time_passes_in_a_loop_that_polls_a_file() {
    let script = "cd $(mktemp -d); (sleep 0.01; :>a) & until test -r a; do :; done";
    let Some((_, ending)) = inside(&["sh", "-c", script]) else { return };
    assert_eq!((ending.status, ending.gaps), (Some(0), Vec::new()));
}

#[test]
fn a_loop_that_counts_in_memory_is_no_spin() {
    // The machine code is `lock dec dword [rdi]`, a jump back unless that is 0, and `ret`.
    let code = "import ctypes as c, mmap, time
m = mmap.mmap(-1, 4096, prot=7); m.write(bytes.fromhex('f0ff0f75fbc3'))
count = c.CFUNCTYPE(None, c.c_void_p)(c.addressof(c.c_char.from_buffer(m)))
began = time.monotonic(); count(c.byref(c.c_int(40_000_000))); print(time.monotonic() - began)";
    let Some((output, _)) = python(code) else { return };
    assert!(output.trim().parse::<f64>().unwrap() < 0.001, "{output}");
}

#[test]
fn forks_beyond_the_limit_fail_and_are_named() {
    let code = "import os\nfor _ in range(600): os.fork() or os._exit(0)\nprint('all')";
    let Some((output, ending)) = python(code) else { return };
    assert_eq!((output.as_str(), ending.failure), ("", None));
    let gap = &ending.gaps[0];
    assert_eq!((gap.kind, gap.what.as_str()), (GapKind::Inexact, "more than 512 processes"));
}
