//! Seccomp filter that stops only the calls that the tracer must see.

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, sock_filter};

use super::timeouts::{self, Form};
use crate::Needs;
use crate::shared::clock::{MONOTONIC_IDS, WALL_IDS};

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;
pub(super) const SYS_FUTEX_WAIT: i64 = 455;
pub(super) const PR_GET_AUXV: u32 = 0x4155_5856;
pub(super) const FUTEX_COMMAND: u32 = 127;
/// `FUTEX_LOCK_PI`, `FUTEX_WAIT_BITSET`, `FUTEX_WAIT_REQUEUE_PI` and `FUTEX_LOCK_PI2`.
pub(super) const FUTEXES_WITH_DEADLINE: [u32; 4] = [6, 9, 11, 13];
/// `SO_TIMESTAMP`, `SO_TIMESTAMPNS` and `SO_TIMESTAMPING`, old and new.
const TIMESTAMP_OPTIONS: [u32; 6] = [29, 35, 37, 63, 64, 65];
/// `SO_RCVTIMEO` and `SO_SNDTIMEO`, old and new.
pub(super) const TIMEOUT_OPTIONS: [u32; 4] = [20, 21, 66, 67];

const LOAD: u32 = BPF_LD | BPF_ABS;
const ALLOW: sock_filter = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);

/// Function that makes a call stop, unless one of the conditions allows it.
type Stop<'a> = &'a mut dyn FnMut(i64, &[Vec<sock_filter>]);

/// Builds the filter. With `sees_readers`, it also stops calls that read or drop old content.
pub(super) fn build(needs: Needs, sees_readers: bool) -> Vec<sock_filter> {
    let mut code =
        vec![statement(LOAD, 4), skip(AUDIT_ARCH_X86_64, 1, 0), ALLOW, statement(LOAD, 0)];
    let mut stop = |call: i64, conditions: &[Vec<sock_filter>]| {
        let conditions = conditions.concat();
        code.push(skip(call as u32, 0, conditions.len() + 1));
        code.extend(conditions);
        code.push(statement(BPF_RET, libc::SECCOMP_RET_TRACE));
    };
    if needs.clocks {
        stop_clocks(&mut stop, needs.timeouts);
    }
    if needs.clocks || needs.sends {
        stop(libc::SYS_io_uring_setup, &[]);
    }
    if needs.syncs {
        stop_files(&mut stop, sees_readers);
    }
    stop(libc::SYS_ptrace, &[]);
    code.push(ALLOW);
    code
}

fn stop_clocks(stop: Stop, has_timeouts: bool) {
    let (mut futexes, mut options) = (FUTEXES_WITH_DEADLINE.to_vec(), TIMESTAMP_OPTIONS.to_vec());
    if has_timeouts {
        futexes.push(libc::FUTEX_WAIT as u32);
        options.extend(TIMEOUT_OPTIONS);
        stop_timeouts(stop);
    } else {
        stop(libc::SYS_clock_nanosleep, &[has_flag(1, libc::TIMER_ABSTIME as u32)]);
    }
    stop(libc::SYS_futex, &[one_of(1, FUTEX_COMMAND, &futexes), not_null(3)]);
    stop(libc::SYS_futex_waitv, &[not_null(3)]);
    for call in [SYS_FUTEX_WAIT, libc::SYS_mq_timedsend, libc::SYS_mq_timedreceive] {
        stop(call, &[not_null(4)]);
    }
    let ids: Vec<u32> = (0..32).filter(|id| (WALL_IDS | MONOTONIC_IDS) >> id & 1 == 1).collect();
    stop(libc::SYS_clock_gettime, &[one_of(0, !0, &ids)]);
    stop(libc::SYS_prctl, &[one_of(0, !0, &[PR_GET_AUXV])]);
    let level = one_of(1, !0, &[libc::SOL_SOCKET as u32]);
    stop(libc::SYS_setsockopt, &[level, one_of(2, !0, &options)]);
    for call in [
        libc::SYS_gettimeofday,
        libc::SYS_time,
        libc::SYS_timerfd_settime,
        libc::SYS_timerfd_gettime,
        libc::SYS_timer_create,
        libc::SYS_timer_settime,
        libc::SYS_timer_delete,
        libc::SYS_adjtimex,
        libc::SYS_clock_adjtime,
        libc::SYS_settimeofday,
        libc::SYS_clock_settime,
    ] {
        stop(call, &[]);
    }
}

fn stop_timeouts(stop: Stop) {
    for (call, argument, form) in timeouts::CALLS {
        let waits = if form == Form::Milliseconds { positive } else { not_null };
        stop(call, &[waits(argument as u32)]);
    }
    stop(libc::SYS_clock_nanosleep, &[]);
    stop(libc::SYS_alarm, &[]);
    stop(libc::SYS_setitimer, &[one_of(0, !0, &[libc::ITIMER_REAL as u32])]);
    stop(libc::SYS_recvmmsg, &[not_null(4)]);
}

fn stop_files(stop: Stop, sees_readers: bool) {
    for call in [libc::SYS_sync, libc::SYS_syncfs, libc::SYS_fsync, libc::SYS_fdatasync] {
        stop(call, &[]);
    }
    stop(libc::SYS_sync_file_range, &[has_flag(3, libc::SYNC_FILE_RANGE_WRITE)]);
    stop(libc::SYS_fadvise64, &[one_of(3, !0, &[libc::POSIX_FADV_DONTNEED as u32])]);
    stop(libc::SYS_msync, &[has_flag(2, libc::MS_SYNC as u32)]);
    let mut modes = vec![libc::O_WRONLY as u32, libc::O_RDWR as u32];
    modes.extend(sees_readers.then_some(libc::O_RDONLY as u32));
    let mask = (libc::O_ACCMODE | libc::O_DIRECTORY | libc::O_PATH) as u32;
    stop(libc::SYS_open, &[one_of(1, mask, &modes)]);
    stop(libc::SYS_openat, &[one_of(2, mask, &modes)]);
    for call in [libc::SYS_openat2, libc::SYS_creat, libc::SYS_unlink, libc::SYS_unlinkat] {
        stop(call, &[]);
    }
    if sees_readers {
        stop(
            libc::SYS_mmap,
            &[one_of(3, (libc::MAP_ANONYMOUS | libc::MAP_DENYWRITE) as u32, &[0])],
        );
        stop(libc::SYS_ftruncate, &[one_of(1, !0, &[0])]);
    }
}

/// Allows the call unless an argument has this flag.
fn has_flag(argument: u32, flag: u32) -> Vec<sock_filter> {
    one_of(argument, flag, &[flag])
}

/// Allows the call unless the masked low half of an argument is among `values`.
fn one_of(argument: u32, mask: u32, values: &[u32]) -> Vec<sock_filter> {
    let mut code = vec![statement(LOAD, 16 + 8 * argument), statement(BPF_ALU | BPF_AND, mask)];
    for (index, value) in values.iter().enumerate() {
        code.push(skip(*value, values.len() - index, 0));
    }
    code.push(ALLOW);
    code
}

/// Allows the call if an argument is 0.
fn not_null(argument: u32) -> Vec<sock_filter> {
    let at = 16 + 8 * argument;
    vec![statement(LOAD, at), skip(0, 0, 3), statement(LOAD, at + 4), skip(0, 0, 1), ALLOW]
}

/// Allows the call unless an `int` argument is above 0.
fn positive(argument: u32) -> Vec<sock_filter> {
    let not_zero = vec![statement(LOAD, 16 + 8 * argument), skip(0, 0, 1), ALLOW];
    [not_zero, one_of(argument, 1 << 31, &[0])].concat()
}

const fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn skip(k: u32, if_equal: usize, otherwise: usize) -> sock_filter {
    sock_filter { code: (BPF_JMP | BPF_JEQ) as u16, jt: if_equal as u8, jf: otherwise as u8, k }
}
