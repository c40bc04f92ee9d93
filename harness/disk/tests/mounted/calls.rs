//! Calls that programs make in their data directory.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::mpsc;
use std::time::Duration;

use tribunal_disk::DiskOptions;
use tribunal_history::Action;

use crate::rig::{Rig, errno, need, shell};

#[test]
fn synchronous_writes_survive_a_cut() {
    let Some(rig) = Rig::new() else { return };
    rig.run("for way in dsync sync direct,dsync; do dd if=/dev/zero of=$way bs=2M count=1 oflag=$way; done");
    rig.run("printf lost >> sync");
    assert_eq!(rig.restart(true)[0].bytes, 4);
    assert_eq!(rig.run("cat * | wc -c"), (6 << 20).to_string());
    let totals = rig.disk.totals();
    assert_eq!((totals.syncs, totals.bytes_written), (3, (6 << 20) + 4));
}

#[test]
fn mapped_pages_survive_a_kill_and_after_msync_a_cut() {
    for (is_power_cut, expected) in [(false, "ABc"), (true, "Abc")] {
        let Some(rig) = Rig::new() else { return };
        let Some(_) = need("python3", shell(&rig.at.0, "python3 -V")) else { return };
        rig.run(
            "printf abc > f; python3 -c 'import mmap, os; m = mmap.mmap(os.open(\"f\", 2), 3); \
             m[0] = 65; m.flush(); m[1] = 66; os.kill(os.getpid(), 9)' || true",
        );
        rig.restart(is_power_cut);
        assert_eq!(rig.run("cat f"), expected);
    }
}

#[test]
fn extended_attributes_survive_a_restart() {
    let Some(rig) = Rig::new() else { return };
    let Some(_) = need("python3", shell(&rig.at.0, "python3 -V")) else { return };
    let python = |code| rig.run(&format!("python3 -c \"from os import *; {code}\""));
    python(
        "setxattr('.', 'user.a', b'1'); setxattr('.', 'user.b', b''); removexattr('.', 'user.b')",
    );
    rig.restart(true);
    assert_eq!(python("print(listxattr('.'), getxattr('.', 'user.a'))"), "['user.a'] b'1'");
}

#[test]
fn owners_modes_times_and_links_survive_a_restart() {
    let Some(rig) = Rig::new() else { return };
    let other = |script| {
        shell(&rig.at.0, &format!("setpriv --reuid 7 --regid 8 --clear-groups sh -ec '{script}'"))
    };
    assert!(other("touch f").unwrap_err().contains("denied"));
    rig.run("chown 7 .; chmod 700 .");
    other("mkdir -m 750 d; echo x > d/f; ln d/f g; chmod 400 g; ln -s d/f s; touch -d @5 g")
        .unwrap();
    rig.restart(false);
    let found = other("stat -c %u:%g:%a:%h . d d/f; stat -c %Y g; cat s").unwrap();
    assert_eq!(found, "7:0:700:3\n7:8:750:2\n7:8:400:2\n5\nx");
    assert!(other("echo y > g").unwrap_err().contains("denied"));
}

#[test]
fn only_a_listener_to_all_is_told_that_a_sync_begins() {
    let Some(rig) = Rig::new() else { return };
    let (file, (sender, told)) = (File::create(rig.path("f")).unwrap(), mpsc::channel());
    let listener = move |action, _: &str| sender.send(action).unwrap();
    rig.disk.listen(listener.clone());
    file.sync_all().unwrap();
    rig.disk.listen_to_all(listener);
    file.sync_all().unwrap();
    let actions = [(); 3].map(|()| told.recv_timeout(Duration::from_secs(10)).unwrap());
    assert_eq!(actions, [Action::Syncs, Action::BeforeSync, Action::Syncs]);
}

#[test]
fn locks_sockets_and_fifos_work() {
    let Some(rig) = Rig::new() else { return };
    let lock = File::create(rig.path("lock")).unwrap();
    lock.lock().unwrap();
    assert!(File::open(rig.path("lock")).unwrap().try_lock().is_err());
    let _listener = UnixListener::bind(rig.path("socket")).unwrap();
    UnixStream::connect(rig.path("socket")).unwrap();
    rig.run("mkfifo fifo");
    rig.restart(false);
    assert_eq!(rig.run("test -S socket; echo x > fifo & cat fifo"), "x");
    assert_eq!(rig.disk.gaps(), []);
}

#[test]
fn open_files_without_a_name_work() {
    let Some(rig) = Rig::new() else { return };
    let mut files = vec![File::create_new(rig.path("f")).unwrap()];
    let unnamed =
        File::options().read(true).write(true).custom_flags(libc::O_TMPFILE).open(&rig.at.0);
    files.extend(need("O_TMPFILE, which needs Linux 6.1", unnamed));
    // More files than the server keeps open, and more names than one reply holds.
    let script = "rm f; seq -f %0200g 300 | xargs truncate -s 1; sync .; ls -A | wc -l";
    assert_eq!(rig.run(script), "300");
    for file in files {
        let mut found = [1; 2];
        file.write_all_at(b"x", 1).unwrap();
        file.read_exact_at(&mut found, 0).unwrap();
        assert_eq!(&found, b"\0x");
    }
}

#[test]
#[cfg(target_env = "gnu")]
fn rename_flags_work() {
    use nix::fcntl::{RenameFlags, renameat2};
    let Some(rig) = Rig::new() else { return };
    rig.run("printf 1 > a; printf 2 > b");
    let root = File::open(&rig.at.0).unwrap();
    renameat2(&root, "a", &root, "b", RenameFlags::RENAME_NOREPLACE).unwrap_err();
    renameat2(&root, "a", &root, "b", RenameFlags::RENAME_EXCHANGE).unwrap();
    renameat2(&root, "a", &root, "c", RenameFlags::RENAME_NOREPLACE).unwrap();
    rig.restart(false);
    assert_eq!(rig.run("cat *"), "12");
}

#[test]
fn fallocate_grows_files_and_punches_holes() {
    let Some(rig) = Rig::new() else { return };
    rig.run("printf abc > f; fallocate -l 5 f; fallocate -n -l 9 f; fallocate -p -o 1 -l 1 f");
    rig.restart(false);
    assert_eq!(fs::read(rig.path("f")).unwrap(), b"a\0c\0\0");
}

#[test]
fn endless_writing_is_a_fatal_gap_and_probing_is_not() {
    let options = DiskOptions { bytes_max: 1 << 20, ..DiskOptions::default() };
    let Some(rig) = Rig::with(options) else { return };
    assert_eq!(errno(File::create(rig.path(".tribunal-inodes"))), libc::EPERM);
    assert_eq!(errno(fs::write(rig.path("f"), vec![1; 3 << 20])), libc::ENOSPC);
    let gaps = rig.disk.gaps();
    assert!(!gaps[0].is_fatal && gaps[1].is_fatal && gaps[1].what.contains("disk-mb"), "{gaps:?}");
    assert_eq!(rig.disk.errors(), 0);
}

#[test]
fn a_synchronous_write_covers_only_its_own_pages() {
    let Some(rig) = Rig::new() else { return };
    rig.run("printf %8192s > f; sync f; printf lost | dd of=f conv=notrunc");
    rig.run("printf kept | dd of=f bs=4096 seek=1 conv=notrunc oflag=dsync");
    rig.restart(true);
    assert_eq!(rig.run("cat f"), "kept");
}

#[test]
fn files_get_their_times_from_the_clock_of_the_node() {
    let Some(rig) = Rig::new() else { return };
    for (seconds, script, expected) in [
        (90, "mkdir d; echo a > d/f", "90:90 90:90"),
        (80, "chmod 644 d/f", "90:90 90:80"),
        (70, "chown 7 d/f", "90:90 90:70"),
        (60, "echo b >> d/f", "90:90 60:60"),
        (50, "ln d/f d/g", "50:50 60:50"),
        (40, "touch d/f", "50:50 40:40"),
    ] {
        rig.disk.use_clock(move || seconds * 1_000_000_000);
        assert_eq!(rig.run(&format!("{script}; sync d/f; echo $(stat -c %Y:%Z d d/f)")), expected);
        rig.restart(true);
    }
}

#[test]
fn sizes_and_direct_transfers_have_the_limits_of_ext4() {
    let Some(rig) = Rig::new() else { return };
    rig.run("printf %4096s > f");
    let mut direct = File::options();
    let file =
        direct.read(true).write(true).custom_flags(libc::O_DIRECT).open(rig.path("f")).unwrap();
    assert_eq!(errno(file.write_at(&[1; 512], 1)), libc::EINVAL);
    assert_eq!(errno(file.read_at(&mut [1; 100], 0)), libc::EINVAL);
    assert_eq!(errno(file.write_at(&[1; 512], 512)), 0);
    assert_eq!(errno(file.write_at(&[1; 512], 1 << 44)), libc::EFBIG);
    assert_eq!(errno(file.set_len(1 << 44)), libc::EFBIG);
    assert_eq!(rig.disk.gaps(), []);
}

#[test]
fn seeking_finds_data_and_holes() {
    use nix::unistd::{Whence, lseek};
    let Some(rig) = Rig::new() else { return };
    let file = File::create(rig.path("f")).unwrap();
    file.write_all_at(b"x", 4 << 20).unwrap();
    assert_eq!(lseek(&file, 0, Whence::SeekHole), Ok(0));
    assert_eq!(lseek(&file, 0, Whence::SeekData), Ok(4 << 20));
    assert_eq!(lseek(&file, 5 << 20, Whence::SeekData), Err(nix::errno::Errno::ENXIO));
}

#[test]
fn listings_are_not_sorted_and_keep_their_order() {
    let Some(rig) = Rig::new() else { return };
    let listed = rig.run("touch $(seq 10 30); sync .; ls -U");
    assert_ne!(listed, rig.run("ls"));
    rig.restart(true);
    assert_eq!(listed, rig.run("ls -U"));
}

#[test]
fn the_longest_path_of_a_call_survives_kills_and_cuts() {
    let Some(rig) = Rig::new() else { return };
    let path = format!("{}/", "d".repeat(88)).repeat(46);
    rig.run(&format!("mkdir -p {path}; printf a > {path}f; sync {path}f"));
    rig.restart(false);
    rig.restart(true);
    assert_eq!((rig.run(&format!("cat {path}f")).as_str(), rig.disk.gaps()), ("a", Vec::new()));
}

#[test]
fn a_device_file_is_only_a_name() {
    let Some(rig) = Rig::new() else { return };
    rig.run("mknod null c 1 3; sync .");
    rig.restart(true);
    assert_eq!(rig.run("test -c null; test -f ../backing/null; stat -c %t:%T null"), "1:3");
    assert_eq!(errno(File::open(rig.path("null"))), libc::EACCES);
}

#[test]
fn a_rename_over_a_file_covers_mapped_pages() {
    let Some(rig) = Rig::new() else { return };
    let Some(_) = need("python3", shell(&rig.at.0, "python3 -V")) else { return };
    rig.run(
        "printf old > f; sync f; truncate -s 3 t; python3 -c \"import mmap, os; \
         m = mmap.mmap(os.open('t', 2), 3); m[:] = b'new'; os.rename('t', 'f'); \
         os.fsync(os.open('.', 0))\"",
    );
    rig.restart(true);
    assert_eq!(rig.run("cat f"), "new");
}
