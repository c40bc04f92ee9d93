//! Seccomp filter that stops only the calls that the tracer must see.

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, sock_filter};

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

const LOAD: u32 = BPF_LD | BPF_ABS;
const ALLOW: sock_filter = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);

pub(super) fn build(needs: Needs) -> Vec<sock_filter> {
    let mut code =
        vec![statement(LOAD, 4), skip(AUDIT_ARCH_X86_64, 1, 0), ALLOW, statement(LOAD, 0)];
    let mut stop = |call: i64, conditions: &[Vec<sock_filter>]| {
        let conditions = conditions.concat();
        code.push(skip(call as u32, 0, conditions.len() + 1));
        code.extend(conditions);
        code.push(statement(BPF_RET, libc::SECCOMP_RET_TRACE));
    };
    if needs.clocks {
        stop(libc::SYS_futex, &[one_of(1, FUTEX_COMMAND, &FUTEXES_WITH_DEADLINE), not_null(3)]);
        stop(libc::SYS_futex_waitv, &[not_null(3)]);
        for call in [SYS_FUTEX_WAIT, libc::SYS_mq_timedsend, libc::SYS_mq_timedreceive] {
            stop(call, &[not_null(4)]);
        }
        let ids: Vec<u32> =
            (0..32).filter(|id| (WALL_IDS | MONOTONIC_IDS) >> id & 1 == 1).collect();
        stop(libc::SYS_clock_gettime, &[one_of(0, !0, &ids)]);
        stop(libc::SYS_prctl, &[one_of(0, !0, &[PR_GET_AUXV])]);
        let level = one_of(1, !0, &[libc::SOL_SOCKET as u32]);
        stop(libc::SYS_setsockopt, &[level, one_of(2, !0, &TIMESTAMP_OPTIONS)]);
        for call in [
            libc::SYS_clock_nanosleep,
            libc::SYS_gettimeofday,
            libc::SYS_time,
            libc::SYS_timerfd_settime,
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
    if needs.clocks || needs.sends {
        stop(libc::SYS_io_uring_setup, &[]);
    }
    if needs.syncs {
        stop(libc::SYS_sync, &[]);
        stop(libc::SYS_syncfs, &[]);
    }
    stop(libc::SYS_ptrace, &[]);
    code.push(ALLOW);
    code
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

const fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn skip(k: u32, if_equal: usize, otherwise: usize) -> sock_filter {
    sock_filter { code: (BPF_JMP | BPF_JEQ) as u16, jt: if_equal as u8, jf: otherwise as u8, k }
}
