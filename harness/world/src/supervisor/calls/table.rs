//! Treatment of every system call. One that is not listed fails with `ENOSYS`, and is a gap.
//!
//! Calls that neither wait nor depend on time are passed to the kernel. Emulated calls stop: the
//! supervisor answers them, or lets the kernel execute them once they cannot wait. Hidden calls
//! fail without a gap, because programs then use an older call. Refused calls fail and are a gap.
//!
//! The Linux Test Project can run in `tribunal inside`. Never run it as root outside a user
//! namespace, because `leapsec01` sets the clock.

use nix::errno::Errno::{self, EINVAL, ENOSYS, EPERM};

use self::Treatment::{Emulated, EmulatedIf, Hidden, Passed, Refused};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled};

type Handler = fn(&mut World, &Call) -> Handled;

#[derive(Clone, Copy)]
pub(super) enum Treatment {
    /// The kernel executes the call without a stop.
    Passed,
    Emulated(Handler),
    /// The call is passed unless the condition holds.
    EmulatedIf(Condition, Handler),
    /// The call fails, and that is no gap, because programs then use an older call.
    Hidden(Errno),
    /// The call fails, and the report names it.
    Refused(Errno),
}

/// Condition on the masked low half of an argument.
#[derive(Clone, Copy)]
pub(super) struct Condition {
    pub(super) argument: u32,
    pub(super) mask: i32,
    pub(super) value: i32,
}

const MAPS_CODE: Condition =
    Condition { argument: 2, mask: libc::PROT_EXEC, value: libc::PROT_EXEC };
const IS_SIGSEGV: Condition = Condition { argument: 0, mask: !0, value: libc::SIGSEGV };
const IS_MODE_OF_SDK: Condition = Condition { argument: 1, mask: !0, value: 0o644 };

macro_rules! table {
    ($($treatment:expr => $($call:ident)+;)+) => {
        &[$($((libc::$call, stringify!($call), $treatment),)+)+]
    };
}

/// Number, name of the constant, and treatment.
pub(super) const TABLE: &[(i64, &str, Treatment)] = table! {
    // Threads and time. The commonest calls come first, because the filter tests them in order.
    Emulated(World::futex) => SYS_futex;
    Emulated(World::sleep) => SYS_nanosleep SYS_clock_nanosleep;
    Emulated(World::epoll_wait) => SYS_epoll_wait SYS_epoll_pwait SYS_epoll_pwait2;
    Emulated(World::read) => SYS_read SYS_readv SYS_recvfrom SYS_recvmsg SYS_recvmmsg;
    Emulated(World::write) => SYS_write SYS_writev SYS_sendto SYS_sendmsg SYS_sendmmsg;
    Emulated(World::poll) => SYS_poll SYS_ppoll;
    Emulated(World::select) => SYS_select SYS_pselect6;
    Emulated(World::epoll_ctl) => SYS_epoll_ctl;
    Emulated(World::epoll_create) => SYS_epoll_create SYS_epoll_create1;
    Emulated(World::sched_yield) => SYS_sched_yield;
    Emulated(World::clock_gettime) => SYS_clock_gettime;
    Emulated(World::gettimeofday) => SYS_gettimeofday;
    Emulated(World::time) => SYS_time;
    Emulated(World::times) => SYS_times;
    Emulated(World::getrusage) => SYS_getrusage;
    Emulated(World::alarm) => SYS_alarm;
    Emulated(World::interval_timer) => SYS_setitimer SYS_getitimer;
    Emulated(World::timer_create) => SYS_timer_create;
    Emulated(World::posix_timer) => SYS_timer_settime SYS_timer_gettime SYS_timer_getoverrun
        SYS_timer_delete;
    Emulated(World::timerfd_create) => SYS_timerfd_create;
    Emulated(World::timerfd_time) => SYS_timerfd_settime SYS_timerfd_gettime;
    Passed => SYS_clock_getres SYS_set_robust_list SYS_get_robust_list SYS_set_tid_address
        SYS_membarrier;
    Refused(EPERM) => SYS_settimeofday SYS_clock_settime SYS_adjtimex SYS_clock_adjtime;
    Refused(ENOSYS) => SYS_futex_waitv;

    // Descriptors and sockets.
    Emulated(World::close) => SYS_close;
    Emulated(World::close_range) => SYS_close_range;
    Emulated(World::dup) => SYS_dup SYS_dup2 SYS_dup3;
    Emulated(World::fcntl) => SYS_fcntl;
    Emulated(World::new_socket) => SYS_socket;
    Emulated(World::use_socket) => SYS_bind SYS_listen SYS_connect SYS_accept SYS_accept4
        SYS_shutdown SYS_getsockname SYS_getpeername SYS_setsockopt SYS_getsockopt SYS_ioctl
        SYS_sendfile;
    Passed => SYS_pipe SYS_pipe2 SYS_socketpair SYS_eventfd SYS_eventfd2 SYS_memfd_create
        SYS_inotify_init SYS_inotify_init1 SYS_inotify_add_watch SYS_inotify_rm_watch;
    Refused(EINVAL) => SYS_splice SYS_tee SYS_vmsplice;
    Refused(ENOSYS) => SYS_io_uring_setup SYS_io_uring_enter SYS_io_uring_register SYS_io_setup
        SYS_io_destroy SYS_io_getevents SYS_io_submit SYS_io_cancel SYS_pidfd_getfd
        SYS_fanotify_init SYS_fanotify_mark;

    // Files.
    Emulated(World::read_at) => SYS_pread64 SYS_preadv SYS_preadv2;
    Emulated(World::write_at) => SYS_pwrite64 SYS_pwritev SYS_pwritev2;
    Emulated(World::sync_call) => SYS_fsync SYS_fdatasync SYS_sync SYS_syncfs SYS_msync
        SYS_sync_file_range;
    Emulated(World::use_file) => SYS_open SYS_openat SYS_openat2 SYS_creat SYS_unlink SYS_unlinkat
        SYS_rename SYS_renameat SYS_renameat2 SYS_mkdir SYS_mkdirat SYS_rmdir SYS_link SYS_linkat
        SYS_symlink SYS_symlinkat SYS_truncate SYS_ftruncate SYS_fallocate SYS_fadvise64 SYS_utime
        SYS_utimes SYS_futimesat SYS_utimensat SYS_access SYS_faccessat SYS_faccessat2
        SYS_chdir;
    Emulated(World::set_attribute) => SYS_setxattr SYS_lsetxattr SYS_fsetxattr;
    Emulated(World::read_link) => SYS_readlink SYS_readlinkat;
    Emulated(World::stat) => SYS_stat SYS_lstat SYS_fstat SYS_newfstatat;
    Emulated(World::statx) => SYS_statx;
    Emulated(World::statfs) => SYS_statfs SYS_fstatfs;
    Emulated(World::flock) => SYS_flock;
    Passed => SYS_lseek SYS_readahead SYS_copy_file_range SYS_getdents SYS_getdents64 SYS_getcwd
        SYS_fchdir SYS_mknod SYS_mknodat SYS_chmod SYS_fchmodat SYS_fchmodat2 SYS_chown SYS_fchown
        SYS_lchown SYS_fchownat SYS_umask SYS_getxattr SYS_lgetxattr SYS_fgetxattr SYS_listxattr
        SYS_llistxattr SYS_flistxattr SYS_removexattr SYS_lremovexattr SYS_fremovexattr;

    // Memory.
    EmulatedIf(IS_MODE_OF_SDK, World::set_mode_of_sdk) => SYS_fchmod;
    EmulatedIf(MAPS_CODE, World::map_code) => SYS_mmap;
    Emulated(World::use_ipc) => SYS_semop SYS_semtimedop SYS_semctl SYS_msgsnd SYS_msgrcv
        SYS_msgctl;
    Passed => SYS_mprotect SYS_munmap SYS_brk SYS_mremap SYS_mincore SYS_madvise SYS_mlock
        SYS_mlock2 SYS_munlock SYS_mlockall SYS_munlockall SYS_mseal SYS_remap_file_pages
        SYS_pkey_mprotect SYS_pkey_alloc SYS_pkey_free SYS_process_vm_readv SYS_process_vm_writev
        SYS_shmget SYS_shmat SYS_shmctl SYS_shmdt SYS_semget SYS_msgget;
    Hidden(ENOSYS) => SYS_mbind SYS_set_mempolicy SYS_get_mempolicy SYS_set_mempolicy_home_node
        SYS_migrate_pages SYS_move_pages SYS_process_madvise;
    Refused(ENOSYS) => SYS_userfaultfd SYS_memfd_secret SYS_process_mrelease SYS_mq_open
        SYS_mq_unlink SYS_mq_timedsend SYS_mq_timedreceive SYS_mq_notify SYS_mq_getsetattr;

    // Signals.
    Emulated(World::kill) => SYS_kill SYS_tkill SYS_tgkill SYS_rt_sigqueueinfo SYS_rt_tgsigqueueinfo
        SYS_pidfd_send_signal;
    Emulated(World::suspend) => SYS_pause SYS_rt_sigsuspend;
    Emulated(World::sigtimedwait) => SYS_rt_sigtimedwait;
    Emulated(World::signalfd) => SYS_signalfd SYS_signalfd4;
    EmulatedIf(IS_SIGSEGV, World::set_fault_handler) => SYS_rt_sigaction;
    Passed => SYS_rt_sigprocmask SYS_rt_sigreturn SYS_rt_sigpending SYS_sigaltstack
        SYS_restart_syscall;

    // Processes.
    Emulated(World::create_child) => SYS_clone SYS_fork SYS_vfork;
    Emulated(World::exec) => SYS_execve SYS_execveat;
    Emulated(World::exit_thread) => SYS_exit;
    Emulated(World::wait_for_child) => SYS_wait4 SYS_waitid;
    Emulated(World::unshare) => SYS_unshare;
    Emulated(World::getppid) => SYS_getppid;
    Emulated(World::prctl) => SYS_prctl;
    Emulated(World::seccomp) => SYS_seccomp;
    Passed => SYS_exit_group SYS_arch_prctl SYS_personality SYS_pidfd_open SYS_kcmp
        SYS_getpid SYS_gettid SYS_getpgrp SYS_getpgid SYS_setpgid SYS_getsid SYS_setsid SYS_getuid
        SYS_geteuid SYS_getresuid SYS_setuid SYS_setreuid SYS_setresuid SYS_setfsuid SYS_getgid
        SYS_getegid SYS_getresgid SYS_setgid SYS_setregid SYS_setresgid SYS_setfsgid SYS_getgroups
        SYS_setgroups SYS_capget SYS_capset SYS_getrlimit SYS_setrlimit SYS_prlimit64
        SYS_sched_getparam SYS_sched_getscheduler SYS_sched_getattr SYS_sched_get_priority_max
        SYS_sched_get_priority_min SYS_ioprio_set SYS_ioprio_get;
    Hidden(ENOSYS) => SYS_clone3 SYS_rseq;
    Refused(EPERM) => SYS_ptrace SYS_setns SYS_chroot SYS_perf_event_open SYS_bpf;
    Refused(ENOSYS) => SYS_landlock_create_ruleset SYS_landlock_add_rule SYS_landlock_restrict_self
        SYS_add_key SYS_request_key SYS_keyctl SYS_modify_ldt SYS_set_thread_area
        SYS_get_thread_area SYS_sched_rr_get_interval;

    // The machine.
    Emulated(World::getrandom) => SYS_getrandom;
    Emulated(World::uname) => SYS_uname;
    Emulated(World::sysinfo) => SYS_sysinfo;
    Emulated(World::scheduling) => SYS_getcpu SYS_sched_getaffinity SYS_sched_setaffinity
        SYS_getpriority SYS_setpriority SYS_sched_setparam SYS_sched_setscheduler SYS_sched_setattr;
    Refused(EPERM) => SYS_mount SYS_umount2 SYS_pivot_root SYS_open_tree SYS_move_mount SYS_fsopen
        SYS_fsconfig SYS_fsmount SYS_fspick SYS_mount_setattr SYS_name_to_handle_at
        SYS_open_by_handle_at SYS_quotactl SYS_quotactl_fd SYS_swapon SYS_swapoff SYS_reboot
        SYS_sethostname SYS_setdomainname SYS_syslog SYS_acct SYS_vhangup SYS_iopl SYS_ioperm
        SYS_init_module SYS_finit_module SYS_delete_module SYS_kexec_load SYS_kexec_file_load;
};

/// Treatments by number. A call that is listed twice does not compile.
pub(super) static TREATMENTS: [Option<Treatment>; 512] = {
    let (mut treatments, mut row) = ([None; 512], 0);
    while row < TABLE.len() {
        let (number, _, treatment) = TABLE[row];
        assert!(treatments[number as usize].replace(treatment).is_none());
        row += 1;
    }
    treatments
};
