//! File times, and files outside the data directory.

use tribunal_tracer::Clock;

use crate::node::{ALL, HOUR, Node, Process, SYNCS, now, until};

/// Runs a script in the node's folder, while the data directory is on another file system.
fn run_elsewhere(node: &Node, script: &str) {
    let mut launcher = node.launcher();
    launcher.current_dir("/proc").args(["sh", "-ec", &format!("cd \"$0\"; {script}")]);
    assert!(launcher.arg(node.folder.path()).status().unwrap().success());
}

/// Names of the files elsewhere, with `+s` if synced and `+r` if read by a later start.
fn listed(node: &Node) -> Vec<String> {
    let files = node.control.files_elsewhere().into_iter().map(|it| {
        let synced = if it.is_synced { "+s" } else { "" };
        let read = if it.is_read_by_later_start { "+r" } else { "" };
        format!("{}{synced}{read}", it.path.rsplit('/').next().unwrap())
    });
    files.collect()
}

#[test]
fn a_file_time_is_a_reading_of_the_wall_clock() {
    let Some(node) = Node::new(ALL) else { return };
    node.control.jump(Clock::Wall, -HOUR);
    let (before, time, after) = (now(0), node.control.file_time_ns(), now(0));
    assert!((before..=after).contains(&(time + HOUR)));
    assert_eq!(node.control.readings(Clock::Wall), 1);
}

#[test]
fn data_elsewhere_differs_from_logs_and_scratch_files() {
    let Some(node) = Node::new(ALL) else { return };
    let always = "echo >>log; echo >scratch; : <scratch; echo >>a.pid; : <a.pid >/dev/null";
    run_elsewhere(&node, &format!("{always}; echo >db; sync db; echo >new; mv new state"));
    run_elsewhere(&node, ": <>db");
    assert_eq!(listed(&node), ["db+s", "log", "new", "scratch"]);
    node.control.end_start();
    run_elsewhere(&node, &format!("{always}; read x <>db; : <state"));
    assert_eq!(listed(&node), ["db+s+r", "log", "scratch", "state+r"]);
}

#[test]
fn files_in_the_data_directory_are_not_listed() {
    let Some(node) = Node::new(SYNCS) else { return };
    assert!(node.launcher().args(["sh", "-c", "echo >db; sync db"]).status().unwrap().success());
    assert_eq!(node.control.files_elsewhere(), []);
}

#[test]
fn the_first_and_the_latest_of_many_files_are_listed() {
    let Some(node) = Node::new(SYNCS) else { return };
    run_elsewhere(&node, "for name in $(seq 100 399); do : >$name; done");
    let expected: Vec<_> = (100..228).chain(272..400).map(|it| it.to_string()).collect();
    assert_eq!(listed(&node), expected);
}

#[test]
fn only_a_read_of_old_content_counts() {
    let Some(node) = Node::new(SYNCS) else { return };
    run_elsewhere(&node, "for name in emptied opened shown wal; do echo >$name; done");
    node.control.end_start();
    let emptied = "exec 3<>emptied; truncate -s0 emptied; echo >&3; read x <emptied";
    run_elsewhere(&node, &format!("touch wal; : <wal; : <>opened; grep -q '' shown; {emptied}"));
    assert_eq!(listed(&node), ["emptied", "opened", "shown+r", "wal+r"]);
}

#[test]
fn a_read_counts_also_after_an_append() {
    let Some(node) = Node::new(SYNCS) else { return };
    run_elsewhere(&node, "for name in 1 2 3; do echo >$name; done");
    node.control.end_start();
    let mut launcher = node.launcher();
    launcher
        .current_dir("/proc")
        .args(["sh", "-c", "cd \"$0\"; exec \"$@\""])
        .arg(node.folder.path());
    let mut process = Process::start(launcher);
    let [log, mapped, wal] = [1, 2, 3].map(|name| process.ask(&format!("append {name}")));
    let memory = process.ask(&format!("call {} 0 1 3 2 {mapped}", libc::SYS_mmap));
    for (call, fd) in [(libc::SYS_write, log), (libc::SYS_pread64, log), (libc::SYS_read, wal)] {
        assert_eq!(process.ask(&format!("call {call} {fd} {memory} 1")), 1);
    }
    until(|| listed(&node) == ["1+r", "2+r", "3+r"]);
}

#[test]
fn the_sync_of_a_removed_file_does_not_count() {
    let Some(node) = Node::new(SYNCS) else { return };
    let synced = "for name in linked moved probe; do echo >$name; sync $name; done";
    run_elsewhere(&node, &format!("{synced}; ln linked a; mv moved b; rm linked probe"));
    assert_eq!(listed(&node), ["linked+s", "moved+s", "probe"]);
}

#[test]
fn removed_files_displace_no_data() {
    let Some(node) = Node::new(SYNCS) else { return };
    let many = |start| format!("for n in $(seq 140); do : >{start}$n; rm {start}$n; done");
    run_elsewhere(&node, &format!("{}; echo >wal; {}", many("a"), many("b")));
    assert!(listed(&node).contains(&"wal".into()));
}
