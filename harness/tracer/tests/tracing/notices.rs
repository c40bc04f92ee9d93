//! Notices to the file system, which the tests see by tracing the tracer.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::os::unix::process::CommandExt;
use std::sync::mpsc;

use libc::{SYS_fadvise64, SYS_mmap, SYS_msync, SYS_sync_file_range};
use nix::sys::ptrace;
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;

use crate::node::{Node, Process, SYNCS, status};

/// Sends each notice of a tracer's last thread before its lookup, until the tracer ends.
fn watch(tracer: &str, notices: &mpsc::Sender<String>) {
    let task = fs::read_dir(format!("/proc/{tracer}/task")).unwrap().last().unwrap().unwrap();
    let id = Pid::from_raw(task.file_name().to_str().unwrap().parse().unwrap());
    let memory = File::open(task.path().join("mem")).unwrap();
    ptrace::seize(id, ptrace::Options::empty()).and_then(|()| ptrace::interrupt(id)).unwrap();
    notices.send("ready".into()).unwrap();
    while waitpid(id, Some(WaitPidFlag::__WALL)).is_ok() {
        let Ok(registers) = ptrace::getregs(id) else { continue };
        let path = match (registers.orig_rax as i64, -(registers.rax as i64) as i32) {
            (libc::SYS_lstat, libc::ENOSYS) => registers.rdi,
            (libc::SYS_newfstatat, libc::ENOSYS) => registers.rsi,
            _ => 0,
        };
        let mut bytes = [0; 128];
        let _ = memory.read_at(&mut bytes, path);
        if let Some(words) = String::from_utf8_lossy(&bytes).strip_prefix(".tribunal-sync ") {
            notices.send(words.split('\0').next().unwrap().into()).unwrap();
        }
        let _ = ptrace::syscall(id, None);
    }
}

#[test]
fn ranges_are_announced_before_their_calls_return() {
    let Some(node) = Node::new(SYNCS) else { return };
    let mut launcher = node.launcher();
    launcher.args(["sh", "-c", "exec \"$@\" 9<>file", "sh"]);
    // The tracer then stays our descendant, which Yama lets us trace.
    // SAFETY: the closure makes one system call.
    unsafe { launcher.pre_exec(|| Ok(nix::sys::prctl::set_child_subreaper(true)?)) };
    let mut process = Process::start(launcher);
    let (id, inode) = (process.pid(), node.folder.path().join("file").metadata().unwrap().ino());
    let (sender, notices) = mpsc::channel();
    std::thread::spawn(move || watch(&status(id, "TracerPid:"), &sender));
    notices.recv().unwrap();
    let at = process.ask(&format!("call {SYS_mmap} 0 12288 3 1 9 4096")) + 4096;
    // Btrfs and OverlayFS show another device for mappings, and the tracer then names no range.
    let device = node.folder.path().metadata().unwrap().dev();
    let file = format!(" {:02x}:{:02x} {inode} ", libc::major(device), libc::minor(device));
    let is_known = fs::read_to_string(format!("/proc/{id}/maps")).unwrap().contains(&file);
    let range = if is_known { format!("range {id} {inode} 8192 12288, ") } else { String::new() };
    for (call, arguments, expected) in [
        (SYS_sync_file_range, "9 5000 1 2", format!("sent {inode} 4096 8192")),
        (SYS_sync_file_range, "9 0 0 5", String::new()),
        (SYS_sync_file_range, "9 -1 0 2", String::new()),
        (SYS_sync_file_range, "999 0 0 2", String::new()),
        (SYS_fadvise64, "9 0 0 4", format!("sent {inode} 0 {}", i64::MAX)),
        (SYS_fadvise64, "9 0 0 3", String::new()),
        (SYS_msync, &format!("{at} 1 4"), format!("{range}whole {id}")),
        (SYS_msync, &format!("{at} 8193 4"), format!("whole {id}")),
        (SYS_msync, &format!("{at} 1 1"), String::new()),
    ] {
        process.ask(&format!("call {call} {arguments}"));
        assert_eq!(Vec::from_iter(notices.try_iter()).join(", "), expected, "{call} {arguments}");
    }
    assert_eq!(node.control.gaps(), []);
}
