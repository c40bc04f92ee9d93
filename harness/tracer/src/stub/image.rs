//! ELF image around the stub's code, with the tables that glibc, musl and Go look for.

use super::CODE_SIZE;

const FUNCTIONS: [&str; 4] =
    ["__vdso_clock_gettime", "__vdso_gettimeofday", "__vdso_time", "__vdso_getcpu"];

// Offsets of the parts.
const SEGMENTS: u64 = 0x40;
const DYNAMIC: u64 = 0xc0;
const HASH: u64 = 0x160;
const SYMBOLS: u64 = 0x180;
const SYMBOL_VERSIONS: u64 = 0x200;
const VERSIONS: u64 = 0x210;
const STRINGS: u64 = 0x250;
const CODE: u64 = 0x300;
const SIZE: u64 = CODE + CODE_SIZE as u64;

// Sizes of the fields of ELF's structures.
const EHDR: &[usize] = &[2, 2, 4, 8, 8, 8, 4, 2, 2, 2, 2];
const PHDR: &[usize] = &[4, 4, 8, 8, 8, 8, 8, 8];
const SYM: &[usize] = &[4, 1, 1, 2, 8, 8];
const VERDEF_AND_VERDAUX: &[usize] = &[2, 2, 2, 2, 4, 4, 4, 4];

/// Builds the image. The code begins with an entry point for each function, 8 bytes apart.
pub fn build(code: &[u8; CODE_SIZE]) -> Vec<u8> {
    let mut image = vec![0; CODE as usize];
    let mut put = |at: u64, sizes: &[usize], values: &[u64]| {
        let mut at = at as usize;
        for (&size, value) in sizes.iter().zip(values) {
            image[at..at + size].copy_from_slice(&value.to_le_bytes()[..size]);
            at += size;
        }
    };
    let mut strings = vec![0];
    let mut string = |text: &str| {
        let at = strings.len() as u64;
        strings.extend(text.bytes().chain([0]));
        at
    };
    put(0, &[8], &[u64::from_le_bytes(*b"\x7fELF\x02\x01\x01\0")]);
    let (kind, machine) = (libc::ET_DYN.into(), libc::EM_X86_64.into());
    put(16, EHDR, &[kind, machine, 1, 0, SEGMENTS, 0, 0, 64, 56, 2, 64]);
    put(SEGMENTS, PHDR, &[libc::PT_LOAD.into(), 5, 0, 0, 0, SIZE, SIZE, 4096]);
    let (kind, size) = (libc::PT_DYNAMIC.into(), HASH - DYNAMIC);
    put(SEGMENTS + 56, PHDR, &[kind, 4, DYNAMIC, DYNAMIC, DYNAMIC, size, size, 8]);
    let library = string("linux-vdso.so.1");
    let dynamic = [
        [4, HASH],                      // DT_HASH
        [5, STRINGS],                   // DT_STRTAB
        [6, SYMBOLS],                   // DT_SYMTAB
        [10, CODE - STRINGS],           // DT_STRSZ
        [11, 24],                       // DT_SYMENT
        [14, library],                  // DT_SONAME
        [0x6fff_fff0, SYMBOL_VERSIONS], // DT_VERSYM
        [0x6fff_fffc, VERSIONS],        // DT_VERDEF
        [0x6fff_fffd, 2],               // DT_VERDEFNUM
    ];
    put(DYNAMIC, &[8; 18], dynamic.as_flattened());
    // One bucket, whose chain has all symbols.
    put(HASH, &[4; 8], &[1, 5, 1, 0, 2, 3, 4, 0]);
    for (number, name) in (1..).zip(FUNCTIONS) {
        // A global function in any defined section, with the second version.
        put(SYMBOLS + 24 * number, SYM, &[string(name), 0x12, 0, 1, CODE + 8 * (number - 1), 8]);
        put(SYMBOL_VERSIONS + 2 * number, &[2], &[2]);
    }
    // The long numbers are the ELF hashes of the names.
    put(VERSIONS, VERDEF_AND_VERDAUX, &[1, 1, 1, 1, 0x0dee_bfa1, 20, 28, library]);
    put(VERSIONS + 28, VERDEF_AND_VERDAUX, &[1, 0, 2, 1, 0x03ae_75f6, 20, 0, string("LINUX_2.6")]);
    image[STRINGS as usize..][..strings.len()].copy_from_slice(&strings);
    image.extend_from_slice(code);
    image
}
