//! Seccomp filter that stops each call which the table does not leave to the kernel.

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, sock_filter};

use super::table::{Condition, TABLE, Treatment};
use crate::supervisor::shortcuts::layout::{AFTER_CALL, CODE, service};

/// Address that the filter sees for the calls of the shortcut.
const OF_SHORTCUT: u64 = CODE + AFTER_CALL;
const LOAD: u32 = BPF_LD | BPF_ABS;
const X86_64: u32 = 0xc000_003e;
const PASS: sock_filter = statement(BPF_RET, libc::SECCOMP_RET_ALLOW);
const STOP: sock_filter = statement(BPF_RET, libc::SECCOMP_RET_TRACE);

pub(in crate::supervisor) fn filter() -> Vec<sock_filter> {
    let fail = |errno: i32| statement(BPF_RET, libc::SECCOMP_RET_ERRNO | errno as u32);
    let mut code =
        vec![statement(LOAD, 4), skip(X86_64, 1, 0), fail(libc::ENOSYS), statement(LOAD, 0)];
    for (number, _, treatment) in TABLE {
        let action = match *treatment {
            Treatment::Passed => vec![PASS],
            Treatment::Emulated(_) if service::of(*number) & service::OF_KERNEL != 0 => vec![
                statement(LOAD, 8),
                skip(OF_SHORTCUT as u32, 0, 3),
                statement(LOAD, 12),
                skip((OF_SHORTCUT >> 32) as u32, 0, 1),
                PASS,
                STOP,
            ],
            Treatment::Emulated(_) => vec![STOP],
            Treatment::EmulatedIf(Condition { argument, mask, value }, _) => vec![
                statement(LOAD, 16 + 8 * argument),
                statement(BPF_ALU | BPF_AND, mask as u32),
                skip(value as u32, 0, 1),
                STOP,
                PASS,
            ],
            Treatment::Hidden(errno) => vec![fail(errno as i32)],
            Treatment::Refused(_) => continue,
        };
        code.push(skip(*number as u32, 0, action.len() as u8));
        code.extend(action);
    }
    code.push(STOP);
    code
}

const fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn skip(k: u32, if_equal: u8, otherwise: u8) -> sock_filter {
    sock_filter { code: (BPF_JMP | BPF_JEQ) as u16, jt: if_equal, jf: otherwise, k }
}
