//! File of a program or library.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::SystemTime;

use elf::ElfStream;
use elf::abi::{EM_X86_64, PF_X, PT_LOAD};
use elf::endian::LittleEndian;
use elf::segment::ProgramHeader;

/// Largest table that is read.
const SECTION_BYTES_MAX: u64 = 256 << 20;

pub(crate) struct Binary {
    file: File,
    headers: ElfStream<LittleEndian, File>,
    code: Vec<ProgramHeader>,
    /// Length and time of the last change, when the headers were read.
    version: (u64, SystemTime),
}

/// Table of a file, with the address that the file gives it.
pub(super) struct Section {
    pub(super) address: u64,
    pub(super) bytes: Vec<u8>,
}

impl Binary {
    pub(crate) fn open(path: &Path) -> Option<Binary> {
        // Opening a FIFO or a device could wait.
        path.metadata().ok().filter(|it| it.is_file())?;
        let file = File::open(path).ok()?;
        let version = version_of(&file)?;
        let headers = ElfStream::<LittleEndian, _>::open_stream(file.try_clone().ok()?).ok()?;
        let is_code = |it: &&ProgramHeader| it.p_type == PT_LOAD && it.p_flags & PF_X != 0;
        let code = headers.segments().iter().filter(is_code).copied().collect();
        (headers.ehdr.e_machine == EM_X86_64).then_some(Binary { file, headers, code, version })
    }

    /// Whether the file has been written since it was opened, as by the copy of a newer program.
    pub(crate) fn is_overwritten(&self) -> bool {
        version_of(&self.file) != Some(self.version)
    }

    pub(crate) fn is_go(&mut self) -> bool {
        [".note.go.buildid", ".go.buildinfo", ".gopclntab"]
            .iter()
            .any(|name| matches!(self.headers.section_header_by_name(name), Ok(Some(_))))
    }

    pub(super) fn section(&mut self, name: &str) -> Option<Section> {
        let header = *self.headers.section_header_by_name(name).ok()??;
        (!self.is_overwritten()).then_some(())?;
        let (length, end) = (self.version.0, header.sh_offset);
        (header.sh_size <= SECTION_BYTES_MAX.min(length.checked_sub(end)?)).then_some(())?;
        let mut bytes = vec![0; header.sh_size as usize];
        self.file.read_exact_at(&mut bytes, header.sh_offset).ok()?;
        Some(Section { address: header.sh_addr, bytes })
    }

    /// Position in the file of the instruction with this address.
    pub(crate) fn offset_of(&self, address: u64) -> Option<u64> {
        self.code.iter().find_map(|it| moved(address, it.p_vaddr, it.p_offset, it.p_filesz))
    }

    /// Inverse of [`Binary::offset_of`].
    pub(crate) fn address_of(&self, offset: u64) -> Option<u64> {
        self.code.iter().find_map(|it| moved(offset, it.p_offset, it.p_vaddr, it.p_filesz))
    }
}

fn version_of(file: &File) -> Option<(u64, SystemTime)> {
    file.metadata().and_then(|it| Ok((it.len(), it.modified()?))).ok()
}

fn moved(position: u64, from: u64, to: u64, length: u64) -> Option<u64> {
    to.checked_add(position.checked_sub(from).filter(|it| *it < length)?)
}

/// Text up to the next zero.
pub(super) fn text_at(bytes: &[u8], at: usize) -> Option<&str> {
    /// Longest name. A damaged table could give each function one of megabytes.
    const TEXT_BYTES_MAX: usize = 4096;
    let rest = bytes.get(at..)?;
    std::ffi::CStr::from_bytes_until_nul(&rest[..rest.len().min(TEXT_BYTES_MAX)])
        .ok()?
        .to_str()
        .ok()
}
