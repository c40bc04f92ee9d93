//! Types of the arguments and results of system calls.

/// Meaning of an argument or a result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Type {
    Int,
    Long,
    Hex,
    Mode,
    Fd,
    Path,
    OpenFlags,
    Signal,
    FutexOperation,
    /// Position in a list of names.
    Named(&'static [&'static str]),
    Timespec,
    /// Socket address, whose length follows.
    Address,
    /// Bytes that the program gives.
    Given(Shape),
    /// Bytes that it gets.
    Got(Shape),
    /// Array of `pollfd`, whose length follows.
    Polls,
    /// Array of `epoll_event` that the program gets.
    Events,
}

/// Way in which a call names its bytes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Flat,
    Vector,
    Message,
}

use Shape::{Flat, Message, Vector};
use Type::{
    Address, Events, Fd, FutexOperation, Given, Got, Hex, Int, Long, Mode, Named, OpenFlags, Path,
    Polls, Signal, Timespec,
};

const WHENCE: Type = Named(&["SEEK_SET", "SEEK_CUR", "SEEK_END", "SEEK_DATA", "SEEK_HOLE"]);
const CHANGE: Type = Named(&["0", "EPOLL_CTL_ADD", "EPOLL_CTL_DEL", "EPOLL_CTL_MOD"]);
const COMMAND: Type = Named(&[
    "F_DUPFD", "F_GETFD", "F_SETFD", "F_GETFL", "F_SETFL", "F_GETLK", "F_SETLK", "F_SETLKW",
]);

macro_rules! signatures {
    ($($($call:ident)+ ($($argument:expr),*) -> $result:expr;)+) => {
        &[$((&[$(libc::$call),+], &[$($argument),*], $result),)+]
    };
}

const SIGNATURES: &[(&[i64], &[Type], Type)] = signatures! {
    SYS_read (Fd, Got(Flat), Long) -> Long;
    SYS_write (Fd, Given(Flat), Long) -> Long;
    SYS_pread64 (Fd, Got(Flat), Long, Long) -> Long;
    SYS_pwrite64 (Fd, Given(Flat), Long, Long) -> Long;
    SYS_readv (Fd, Got(Vector), Int) -> Long;
    SYS_writev (Fd, Given(Vector), Int) -> Long;
    SYS_preadv SYS_preadv2 (Fd, Got(Vector), Int, Long) -> Long;
    SYS_pwritev SYS_pwritev2 (Fd, Given(Vector), Int, Long) -> Long;
    SYS_recvfrom (Fd, Got(Flat), Long, Hex) -> Long;
    SYS_sendto (Fd, Given(Flat), Long, Hex, Address) -> Long;
    SYS_recvmsg (Fd, Got(Message), Hex) -> Long;
    SYS_sendmsg (Fd, Given(Message), Hex) -> Long;
    SYS_sendmmsg SYS_recvmmsg SYS_getdents64 (Fd, Hex, Int) -> Long;
    SYS_sendfile (Fd, Fd, Hex, Long) -> Long;
    SYS_copy_file_range (Fd, Hex, Fd, Hex, Long) -> Long;

    SYS_open (Path, OpenFlags, Mode) -> Fd;
    SYS_openat (Fd, Path, OpenFlags, Mode) -> Fd;
    SYS_openat2 (Fd, Path, Hex) -> Fd;
    SYS_creat (Path, Mode) -> Fd;
    SYS_close SYS_fsync SYS_fdatasync SYS_syncfs SYS_fchdir (Fd) -> Long;
    SYS_dup (Fd) -> Fd;
    SYS_dup2 SYS_dup3 (Fd, Int) -> Fd;
    SYS_lseek (Fd, Long, WHENCE) -> Long;
    SYS_ftruncate (Fd, Long) -> Long;
    SYS_truncate (Path, Long) -> Long;
    SYS_fallocate (Fd, Hex, Long, Long) -> Long;
    SYS_sync_file_range SYS_fadvise64 (Fd, Long, Long, Hex) -> Long;
    SYS_fcntl (Fd, COMMAND, Hex) -> Long;
    SYS_fstat SYS_fstatfs SYS_flock (Fd, Hex) -> Long;
    SYS_fchmod (Fd, Mode) -> Long;
    SYS_stat SYS_lstat SYS_statfs SYS_execve (Path, Hex) -> Long;
    SYS_newfstatat SYS_statx SYS_utimensat SYS_execveat (Fd, Path, Hex, Hex) -> Long;
    SYS_unlink SYS_rmdir SYS_chdir (Path) -> Long;
    SYS_unlinkat (Fd, Path, Hex) -> Long;
    SYS_mkdir SYS_chmod SYS_access (Path, Mode) -> Long;
    SYS_mkdirat SYS_fchmodat SYS_faccessat SYS_faccessat2 (Fd, Path, Mode) -> Long;
    SYS_rename SYS_link SYS_symlink (Path, Path) -> Long;
    SYS_renameat (Fd, Path, Fd, Path) -> Long;
    SYS_renameat2 SYS_linkat (Fd, Path, Fd, Path, Hex) -> Long;
    SYS_symlinkat (Path, Fd, Path) -> Long;
    SYS_readlink (Path, Got(Flat), Long) -> Long;
    SYS_readlinkat (Fd, Path, Got(Flat), Long) -> Long;

    SYS_socket (Int, Hex, Int) -> Fd;
    SYS_bind SYS_connect (Fd, Address) -> Long;
    SYS_listen SYS_shutdown (Fd, Int) -> Long;
    SYS_accept SYS_accept4 (Fd, Hex, Hex) -> Fd;
    SYS_getsockname SYS_getpeername SYS_ioctl SYS_timerfd_settime (Fd, Hex, Hex) -> Long;
    SYS_setsockopt SYS_getsockopt (Fd, Int, Int, Hex) -> Long;
    SYS_poll (Polls, Int, Int) -> Long;
    SYS_ppoll (Polls, Int, Timespec) -> Long;
    SYS_epoll_create SYS_epoll_create1 (Hex) -> Fd;
    SYS_epoll_ctl (Fd, CHANGE, Fd, Hex) -> Long;
    SYS_epoll_wait SYS_epoll_pwait (Fd, Events, Int, Int) -> Long;
    SYS_epoll_pwait2 (Fd, Events, Int, Timespec) -> Long;

    SYS_futex (Hex, FutexOperation, Int) -> Long;
    SYS_nanosleep (Timespec) -> Long;
    SYS_clock_nanosleep (Int, Hex, Timespec) -> Long;
    SYS_mmap (Hex, Long, Hex, Hex, Fd, Long) -> Hex;
    SYS_mremap (Hex, Long, Long, Hex) -> Hex;
    SYS_brk (Hex) -> Hex;
    SYS_munmap SYS_set_robust_list (Hex, Long) -> Long;
    SYS_mprotect SYS_madvise SYS_msync SYS_getrandom (Hex, Long, Hex) -> Long;
    SYS_kill SYS_tkill (Int, Signal) -> Long;
    SYS_tgkill (Int, Int, Signal) -> Long;
    SYS_rt_sigaction (Signal, Hex, Hex) -> Long;
    SYS_wait4 SYS_rt_sigprocmask (Int, Hex, Hex) -> Long;
    SYS_clock_gettime SYS_getrusage (Int, Hex) -> Long;
    SYS_exit SYS_exit_group (Int) -> Long;
    SYS_sync SYS_sched_yield SYS_getpid SYS_gettid SYS_getppid SYS_getuid SYS_geteuid SYS_getgid
        SYS_getegid SYS_fork SYS_vfork SYS_pause SYS_setsid SYS_rt_sigreturn () -> Long;
};

/// Types of the arguments that are shown, and of the result.
pub(super) fn signature(number: i64) -> (&'static [Type], Type) {
    let row = SIGNATURES.iter().find(|row| row.0.contains(&number));
    row.map_or((&[Hex; 3][..], Long), |row| (row.1, row.2))
}
