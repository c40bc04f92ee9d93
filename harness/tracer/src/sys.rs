//! All unsafe code of the crate: the kernel calls that `nix` lacks or marks as unsafe, and the
//! bytes of the stub. Nothing here decides anything.

use std::ffi::CStr;
use std::fs::File;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::sync::atomic::AtomicU64;

use libc::{c_long, syscall};
use nix::errno::Errno;
use nix::unistd::Pid;
use nix::{NixPath, Result};

/// Size of a [`Mapping`] in bytes.
pub(crate) const PAGE: usize = 4096;
const NONE: c_long = 0;

/// Shared mapping of the first page of a file.
#[derive(Debug)]
pub struct Mapping(usize);

impl Mapping {
    /// Maps the page for reading and writing.
    pub fn new(file: &File) -> Result<Self> {
        let (access, fd) = (libc::PROT_READ | libc::PROT_WRITE, file.as_raw_fd());
        // SAFETY: the kernel chooses an unused address.
        let at = unsafe { libc::mmap(std::ptr::null_mut(), PAGE, access, libc::MAP_SHARED, fd, 0) };
        Errno::result(at).map(|at| Self(at as usize))
    }

    /// Words of the page. An access raises SIGBUS if the file was truncated.
    pub fn words(&self) -> &[AtomicU64; PAGE / 8] {
        // SAFETY: the page is aligned and lives as long as `self`; atomics allow other writers.
        unsafe { &*(self.0 as *const _) }
    }

    /// Adds 1 to the first 32 bits and wakes their waiters, in one step and without SIGBUS.
    pub(crate) fn increment_and_wake(&self) {
        let add = libc::FUTEX_OP(libc::FUTEX_OP_ADD, 1, libc::FUTEX_OP_CMP_EQ, 0);
        // SAFETY: the kernel changes only our page, atomically.
        unsafe {
            syscall(libc::SYS_futex, self.0, libc::FUTEX_WAKE_OP, i32::MAX, NONE, self.0, add)
        };
    }

    /// Waits while the first 32 bits equal `value`. May return early.
    pub(crate) fn wait(&self, value: u32) {
        // SAFETY: the kernel only reads our page.
        unsafe { syscall(libc::SYS_futex, self.0, libc::FUTEX_WAIT, value, NONE) };
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        // SAFETY: no reference to the page outlives `self`.
        unsafe { libc::munmap(self.0 as *mut _, PAGE) };
    }
}

/// Forks a process that has one thread. Returns `None` in the child. The parent's `wait` does not
/// see a hidden child.
pub(crate) fn fork(is_hidden: bool) -> Result<Option<Pid>> {
    // SAFETY: the caller has checked that no other thread exists. The child gets its own memory.
    let pid = unsafe {
        if is_hidden {
            syscall(libc::SYS_clone, NONE, NONE, NONE, NONE, NONE) as i32
        } else {
            libc::fork()
        }
    };
    Errno::result(pid).map(|pid| (pid != 0).then_some(Pid::from_raw(pid)))
}

/// Ends a forked process without flushing the buffers of its parent.
pub(crate) fn exit() -> ! {
    // SAFETY: there is no precondition.
    unsafe { libc::_exit(0) }
}

/// Undoes an inherited `SIG_IGN`, under which the kernel does not signal stops of tracees.
pub(crate) fn reset_child_signal() {
    // SAFETY: no handler is installed.
    unsafe { libc::signal(libc::SIGCHLD, libc::SIG_DFL) };
}

/// Lets `tracer` attach under Yama's `ptrace_scope` 1. Does nothing without Yama.
pub(crate) fn allow_tracer(tracer: i32) {
    // SAFETY: the arguments are numbers.
    unsafe { libc::prctl(libc::PR_SET_PTRACER, c_long::from(tracer), NONE, NONE, NONE) };
}

/// Installs a seccomp filter, without the slow mitigations that older kernels add to one.
pub fn install_filter(code: &mut [libc::sock_filter]) -> Result<()> {
    let program = libc::sock_fprog { len: code.len() as u16, filter: code.as_mut_ptr() };
    let (mode, flags) = (libc::SECCOMP_SET_MODE_FILTER, libc::SECCOMP_FILTER_FLAG_SPEC_ALLOW);
    // SAFETY: the kernel only reads `program` and `code`.
    Errno::result(unsafe { syscall(libc::SYS_seccomp, mode, flags, &raw const program) }).map(drop)
}

/// Takes the next wait status of any tracee, if there is one. `nix` rejects real-time signals.
pub(crate) fn next_status() -> Result<Option<(Pid, i32)>> {
    let mut status = 0;
    // SAFETY: the kernel writes only `status`.
    let pid = unsafe { libc::waitpid(-1, &raw mut status, libc::__WALL | libc::WNOHANG) };
    Errno::result(pid).map(|pid| (pid != 0).then_some((Pid::from_raw(pid), status)))
}

/// Way to end a stop of a tracee.
#[derive(Clone, Copy)]
pub(crate) enum Resume {
    Run = libc::PTRACE_CONT as isize,
    ToNextCall = libc::PTRACE_SYSCALL as isize,
    StayPaused = libc::PTRACE_LISTEN as isize,
}

/// Ends a stop, and delivers `signal` unless it is 0. Does nothing if the thread was killed.
pub(crate) fn resume(thread: Pid, how: Resume, signal: i32) {
    let (thread, signal) = (c_long::from(thread.as_raw()), c_long::from(signal));
    // SAFETY: these requests take no pointers.
    unsafe { syscall(libc::SYS_ptrace, how as c_long, thread, NONE, signal) };
}

/// Duplicates a descriptor of another process.
pub(crate) fn copy_descriptor(process: Pid, fd: RawFd) -> Result<OwnedFd> {
    // SAFETY: the arguments are numbers, and each call returns a new descriptor.
    let open = |call, first: i32, second: i32| unsafe {
        Errno::result(syscall(call, first, second, NONE))
            .map(|fd| OwnedFd::from_raw_fd(fd as RawFd))
    };
    let process = open(libc::SYS_pidfd_open, process.as_raw(), 0)?;
    open(libc::SYS_pidfd_getfd, process.as_raw_fd(), fd)
}

/// Arms a timerfd with an `itimerspec`.
pub(crate) fn arm_timer(timer: &OwnedFd, flags: i32, new: [u64; 4]) -> Result<()> {
    let fd = timer.as_raw_fd();
    // SAFETY: the kernel only reads `new`, which is as large as an `itimerspec`.
    let result = unsafe { syscall(libc::SYS_timerfd_settime, fd, flags, &raw const new, NONE) };
    Errno::result(result).map(drop)
}

/// Sets the number of unread expiries of a timerfd, and wakes its readers.
pub(crate) fn set_ticks(timer: &OwnedFd, ticks: i64) -> Result<()> {
    const SET_TICKS: c_long = 0x4008_5400;
    // SAFETY: the kernel only reads `ticks`.
    let result =
        unsafe { syscall(libc::SYS_ioctl, timer.as_raw_fd(), SET_TICKS, &raw const ticks) };
    Errno::result(result).map(drop)
}

/// Creates a queue of inotify that never blocks, and sends this process SIGCHLD for each event.
pub(crate) fn file_events() -> Result<File> {
    const SET_SIGNAL: i32 = 10;
    // SAFETY: the arguments are numbers, and the descriptor is new.
    unsafe {
        let fd = Errno::result(libc::inotify_init1(libc::IN_CLOEXEC))?;
        let file = File::from_raw_fd(fd);
        Errno::result(libc::fcntl(fd, libc::F_SETOWN, libc::getpid()))?;
        Errno::result(libc::fcntl(fd, SET_SIGNAL, libc::SIGCHLD))?;
        Errno::result(libc::fcntl(fd, libc::F_SETFL, libc::O_ASYNC | libc::O_NONBLOCK))?;
        Ok(file)
    }
}

/// Adds a file to a queue of [`file_events`]. Returns the number of the watch.
pub(crate) fn watch(events: &File, path: &str, mask: u32) -> Result<i32> {
    // SAFETY: the path ends with 0.
    let add = |it: &CStr| unsafe { libc::inotify_add_watch(events.as_raw_fd(), it.as_ptr(), mask) };
    Errno::result(path.with_nix_path(add)?)
}

/// Writes the dirty pages of a file to its file system, and waits for them. This is no sync.
pub(crate) fn write_back(file: &File) -> Result<()> {
    let flags = libc::SYNC_FILE_RANGE_WAIT_BEFORE
        | libc::SYNC_FILE_RANGE_WRITE
        | libc::SYNC_FILE_RANGE_WAIT_AFTER;
    // SAFETY: the arguments are numbers.
    Errno::result(unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, flags) }).map(drop)
}

/// Identity of a file.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct FileId {
    pub(crate) device: u64,
    pub(crate) inode: u64,
    /// Time of creation, because inode numbers are reused. 0 if the file system has none.
    pub(crate) birth: u64,
}

pub(crate) struct FileStatus {
    pub(crate) id: FileId,
    pub(crate) is_regular: bool,
    pub(crate) links: u32,
    pub(crate) size: u64,
}

/// Status of the file behind a link in `/proc`. It asks no FUSE server, and so does not block.
pub(crate) fn cached_status(path: &str) -> Result<FileStatus> {
    const DONT_SYNC: c_long = 0x4000;
    const BASIC_AND_BIRTH: c_long = 0xfff;
    // `libc` lacks `struct statx` for musl.
    let mut words = [0_u64; 32];
    // SAFETY: the path ends with 0, and `words` is as large as a `struct statx`.
    Errno::result(path.with_nix_path(|it| unsafe {
        syscall(
            libc::SYS_statx,
            libc::AT_FDCWD,
            it.as_ptr(),
            DONT_SYNC,
            BASIC_AND_BIRTH,
            &raw mut words,
        )
    })?)?;
    let device = libc::makedev(words[17] as u32, (words[17] >> 32) as u32);
    Ok(FileStatus {
        id: FileId { device, inode: words[4], birth: words[10] << 30 | words[11] },
        is_regular: (words[3] >> 32) as u32 & libc::S_IFMT == libc::S_IFREG,
        links: words[2] as u32,
        size: words[5],
    })
}

/// Reads the name of the protocol of the socket at `path`, padded with zeros.
pub(crate) fn socket_protocol(path: &CStr) -> Result<[u8; 32]> {
    let (mut name, key) = ([0_u8; 32], c"system.sockprotoname");
    // SAFETY: both strings end with 0, and the kernel writes at most 32 bytes.
    let size = unsafe { libc::getxattr(path.as_ptr(), key.as_ptr(), name.as_mut_ptr().cast(), 32) };
    Errno::result(size).map(|_| name)
}

/// ELF image of the kernel's vDSO.
#[cfg(target_arch = "x86_64")]
pub(crate) fn vdso() -> Option<&'static [u8]> {
    // SAFETY: the kernel maps the whole image, which ends with its section headers, permanently.
    unsafe {
        let start = libc::getauxval(libc::AT_SYSINFO_EHDR) as *const u8;
        let header = start.cast::<libc::Elf64_Ehdr>().as_ref()?;
        let size = header.e_shoff as usize + usize::from(header.e_shnum) * 64;
        Some(std::slice::from_raw_parts(start, size))
    }
}

#[cfg(target_arch = "x86_64")]
std::arch::global_asm!(
    include_str!("stub/code.s"),
    size = const crate::stub::CODE_SIZE,
    page = const crate::stub::SHARED_PAGE,
    real_gettime = const crate::stub::REAL_GETTIME,
    real_getcpu = const crate::stub::REAL_GETCPU,
    wall_ids = const crate::shared::clock::WALL_IDS,
    monotonic_ids = const crate::shared::clock::MONOTONIC_IDS,
    shifts = const crate::shared::SHIFTS * 8,
    slots = const crate::shared::SLOTS * 8,
    slot_size = const crate::shared::SLOT_WORDS * 8,
    skew_size = const crate::shared::SKEW_WORDS * 8,
    readings = const crate::shared::READINGS * 8,
    latest = const crate::shared::LATEST * 8,
);

// SAFETY: `code.s` defines this symbol as constant data of exactly this size.
#[cfg(target_arch = "x86_64")]
unsafe extern "C" {
    /// Machine code of the stub. Only tracees execute it.
    pub(crate) safe static TRIBUNAL_STUB_CODE: [u8; crate::stub::CODE_SIZE];
}
