//! `std::random_device` of libstdc++, on a processor that cannot hide its random numbers.

use std::fs::File;
use std::path::Path;

use elf::ElfStream;
use elf::endian::LittleEndian;

use super::World;
use super::call::{Call, Handled, Outcome};
use super::memory::Memory;
use crate::GapKind;

/// `std::random_device::_M_getval()`, which uses `rdrand` or `rdseed` if `cpuid` shows them.
const FUNCTION: &str = "_ZNSt13random_device9_M_getvalEv";
/// A function that returns four bytes from `getrandom`.
const REPLACEMENT: &[&[u8]] = &[
    &[0xf3, 0x0f, 0x1e, 0xfa], // endbr64
    &[0x50],                   // push rax
    &[0x48, 0x89, 0xe7],       // mov rdi, rsp
    &[0xbe, 4, 0, 0, 0],       // mov esi, 4
    &[0x31, 0xd2],             // xor edx, edx
    &[0xb8, 0x3e, 1, 0, 0],    // mov eax, SYS_getrandom
    &[0x0f, 0x05],             // syscall
    &[0x58, 0xc3],             // pop rax; ret
];

pub(super) fn is_in(library: &Path) -> bool {
    library.file_name().is_some_and(|it| it.as_encoded_bytes().starts_with(b"libstdc++"))
}

/// Offset of [`FUNCTION`] in the library's file, if it has room for this many bytes.
fn offset_in(library: &str, length: u64) -> Option<u64> {
    let mut file = ElfStream::<LittleEndian, _>::open_stream(File::open(library).ok()?).ok()?;
    let (symbols, names) = file.dynamic_symbol_table().ok()??;
    let is_named = |position: u32| names.get(position as usize).is_ok_and(|it| it == FUNCTION);
    let symbol = symbols.iter().find(|it| it.st_size >= length && is_named(it.st_name))?;
    file.segments().iter().filter(|it| it.p_type == elf::abi::PT_LOAD).find_map(|segment| {
        let within = symbol.st_value.checked_sub(segment.p_vaddr)?;
        segment.p_offset.checked_add(within).filter(|_| within < segment.p_filesz)
    })
}

impl World {
    /// Maps code of libstdc++, and lets the process's copy take its numbers from the seed.
    pub(super) fn map_random_device(&mut self, call: &Call, library: &str) -> Handled {
        let code = REPLACEMENT.concat();
        let [_, length, _, _, _, begin] = call.args;
        let within = offset_in(library, code.len() as u64).and_then(|it| it.checked_sub(begin));
        let Some(within) = within.filter(|it| *it < length) else { return Ok(Outcome::Pass) };
        let address = self.execute_unchanged(call)?;
        if Memory(call.thread).write_code(address as u64 + within, &code).is_none() {
            let what = "the processor's random numbers, through std::random_device";
            self.gap(call.host, GapKind::Unrepeatable, what.to_owned());
        }
        Ok(Outcome::Return(address))
    }
}
