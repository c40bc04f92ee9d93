//! Jumps that lead a program's frequent calls to the shortcut.
//!
//! A jump replaces instructions before the `syscall`, which itself stays. So a call that the
//! shortcut declines stops at its own place, where signals and debuggers expect it. Only known
//! sequences of instructions are replaced, and only in the memory of one process.

use std::collections::BTreeMap;

use super::layout::{CODE, service};
use crate::supervisor::World;
use crate::supervisor::call::Call;
use crate::supervisor::clock_page::{PAGE, SYSCALL};
use crate::supervisor::files::Kind;
use crate::supervisor::memory::Memory;

/// Number of stops at one place after which a patch pays.
const STOPS_MIN: u8 = 16;
/// Number of places that are counted in one process.
const SITES_MAX: usize = 1024;
/// Number of bytes before a `syscall` that are examined.
const BEFORE: usize = 12;
/// Room for one trampoline, which executes the replaced instructions and goes on to the shortcut.
const TRAMPOLINE_SIZE: u64 = 64;
/// Distance of the trampolines below a program, if the kernel's choice is too far from it.
const GAP: u64 = 1 << 30;
const LOWEST_PAGE: u64 = 0x10_0000;
const JUMP: u8 = 0xe9;
const JUMP_SIZE: usize = 5;
const MOVE_TO_EAX: u8 = 0xb8;

/// Instructions that glibc puts between `mov eax, NUMBER` and `syscall`.
const AFTER_NUMBER: [&[u8]; 3] = [
    &[],
    // xor sil, 0x81
    &[0x40, 0x80, 0xf6, 0x81],
    // mov edi, [rsp + 4]
    &[0x8b, 0x7c, 0x24, 0x04],
];
/// Other instructions before a `syscall`. Nothing jumps between them.
const SEQUENCES: [&[u8]; 4] = [
    // `syscall` of glibc: mov r9, [rsp + 8]
    &[0x4c, 0x8b, 0x4c, 0x24, 0x08],
    // `read` of glibc with threads: mov edi, [rsp + 8]; xor eax, eax
    &[0x8b, 0x7c, 0x24, 0x08, 0x31, 0xc0],
    // Go: mov rsi, rcx; mov rdi, rbx
    &[0x48, 0x89, 0xce, 0x48, 0x89, 0xdf],
    // Go before 1.18: mov rax, [rsp + 8]
    &[0x48, 0x8b, 0x44, 0x24, 0x08],
];

/// Patches in the memory of one process.
#[derive(Clone, Default)]
pub(in crate::supervisor) struct Patches {
    /// Number of stops at each `syscall`, up to the one that has decided about it.
    stops: BTreeMap<u64, u8>,
    /// Address of the next trampoline in each page of them.
    free: Vec<u64>,
}

impl Patches {
    pub(super) fn are_made(&self) -> bool {
        !self.free.is_empty()
    }
}

impl World {
    /// Counts a stop, and patches its place if that has had enough. A failure only costs time.
    pub(in crate::supervisor) fn consider_patch(&mut self, call: &Call) {
        if service::of(call.number) == 0 || !self.could_be_served(call) {
            return;
        }
        let site = self.thread(call.thread).registers.rip - SYSCALL.len() as u64;
        let process = self.process(call.process);
        let stops = &mut process.patches.stops;
        if process.holds_creator || process.has_filter || stops.len() == SITES_MAX {
            return;
        }
        let count = stops.entry(site).or_default();
        *count = (*count + 1).min(STOPS_MIN + 1);
        if *count == STOPS_MIN {
            self.patch(call, site);
        }
    }

    fn could_be_served(&mut self, call: &Call) -> bool {
        if call.number == libc::SYS_futex {
            return call.int(1) == libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG;
        }
        let file = self.known_file(call, call.int(0));
        file.is_some_and(|it| !matches!(self.file(it).kind, Kind::Plain))
    }

    fn patch(&mut self, call: &Call, site: u64) -> Option<()> {
        // Such a thread may stand between the instructions.
        let mut threads = self.processes[&call.process].threads.iter().map(|it| &self.threads[it]);
        if threads.any(|it| it.is_looping || it.spin.is_some()) {
            return None;
        }
        let mut code = [0; BEFORE + SYSCALL.len()];
        call.memory.fill(site.checked_sub(BEFORE as u64)?, &mut code).ok()?;
        let before = code.strip_suffix(&SYSCALL)?;
        let start = site - replaceable(before, call.number)? as u64;
        let at = self.place_trampoline(call, site)?;
        let moved = moved(&before[BEFORE - (site - start) as usize..], start, at)?;
        // mov r11, site; mov rcx, CODE; jmp rcx
        let rest: [&[u8]; 5] =
            [&[0x49, 0xbb], &site.to_le_bytes(), &[0x48, 0xb9], &CODE.to_le_bytes(), &[0xff, 0xe1]];
        Memory(call.thread).write_code(at, &[moved, rest.concat()].concat())?;
        let jump = [&[JUMP][..], &distance(start + JUMP_SIZE as u64, at)?].concat();
        Memory(call.thread).write_code(start, &jump)
    }

    /// Takes room that a jump from `site` reaches.
    fn place_trampoline(&mut self, call: &Call, site: u64) -> Option<u64> {
        let is_near = |at: u64| at.abs_diff(site) < 2 * GAP - PAGE - PAGE;
        let free = &mut self.process(call.process).patches.free;
        if let Some(next) = free.iter_mut().find(|it| is_near(**it) && **it % PAGE != 0) {
            return Some(std::mem::replace(next, *next + TRAMPOLINE_SIZE));
        }
        let (access, flags) =
            (libc::PROT_READ | libc::PROT_EXEC, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
        let below = (site - site % PAGE).saturating_sub(GAP).max(LOWEST_PAGE);
        for wish in [0, below] {
            let args = [wish, PAGE, access as u64, flags as u64, u64::MAX, 0];
            let at = self.execute(call, libc::SYS_mmap, &args).ok()? as u64;
            if is_near(at) {
                self.process(call.process).patches.free.push(at + TRAMPOLINE_SIZE);
                return Some(at);
            }
            self.execute(call, libc::SYS_munmap, &[at, PAGE]).ok()?;
        }
        None
    }
}

/// Number of bytes at the end of `before` that a trampoline can execute, if it knows them.
fn replaceable(before: &[u8], number: i64) -> Option<usize> {
    let sets_number = [&[MOVE_TO_EAX][..], &(number as u32).to_le_bytes()].concat();
    let with_number = AFTER_NUMBER.map(|rest| [&sets_number, rest].concat());
    let mut known = with_number.iter().map(Vec::as_slice).chain(SEQUENCES);
    let length = match before {
        // `read` of glibc: cmp byte [rip + A], 0; je B; xor eax, eax
        [.., 0x80, 0x3d, _, _, _, _, 0, 0x74, _, 0x31, 0xc0] => 11,
        _ => known.find(|it| before.ends_with(it))?.len(),
    };
    // A prefix would make the first instruction one about another register.
    let (prefix, first) = (before[before.len() - length - 1], before[before.len() - length]);
    let is_prefix = |byte: u8| byte & 0xf0 == 0x40;
    (is_prefix(first) || !is_prefix(prefix)).then_some(length)
}

/// Instructions that do at the address `to` what these do at `from`.
fn moved(code: &[u8], from: u64, to: u64) -> Option<Vec<u8>> {
    let &[0x80, 0x3d, a, b, c, d, 0, 0x74, skip, 0x31, 0xc0] = code else {
        return Some(code.to_vec());
    };
    let flag = (from + 7).wrapping_add_signed(i32::from_le_bytes([a, b, c, d]).into());
    let target = (from + 9).wrapping_add_signed((skip as i8).into());
    let (flag, target) = (distance(to + 7, flag)?, distance(to + 13, target)?);
    Some([&[0x80, 0x3d][..], &flag, &[0, 0x0f, 0x84], &target, &[0x31, 0xc0]].concat())
}

fn distance(from: u64, to: u64) -> Option<[u8; 4]> {
    i32::try_from(to.wrapping_sub(from) as i64).ok().map(i32::to_le_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(end: &[u8], number: i64) -> Option<usize> {
        replaceable(&[&[0x90; BEFORE][end.len()..], end].concat(), number)
    }

    #[test]
    fn only_known_instructions_are_replaced() {
        assert_eq!(found(&[0xb8, 1, 0, 0, 0], 1), Some(5));
        assert_eq!(found(&[0xb8, 202, 0, 0, 0, 0x40, 0x80, 0xf6, 0x81], 202), Some(9));
        assert_eq!(found(&[0xb8, 2, 0, 0, 0], 1), None, "it is a part of another instruction");
        assert_eq!(found(&[0x41, 0xb8, 1, 0, 0, 0], 1), None, "it sets r8d");
        assert_eq!(found(&[0x31, 0xc0], 0), None);
    }

    #[test]
    fn moved_instructions_keep_their_targets() {
        let read = [0x80, 0x3d, 0, 0x10, 0, 0, 0, 0x74, 0x17, 0x31, 0xc0];
        let expected = [0x80, 0x3d, 0, 0x30, 0, 0, 0, 0x0f, 0x84, 0x13, 0x20, 0, 0, 0x31, 0xc0];
        assert_eq!(moved(&read, 0x3000, 0x1000).unwrap(), expected);
        assert_eq!(moved(&read, 1 << 40, 0x1000), None);
    }
}
