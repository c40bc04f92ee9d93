//! Offsets in the kernel's vDSO, which are the same in all 64-bit processes.

const SHT_DYNSYM: usize = 11;

#[derive(Default)]
pub(crate) struct Vdso {
    pub(crate) size: u64,
    pub(crate) gettime: u64,
    pub(crate) getcpu: u64,
    /// Offset of a `syscall` instruction.
    pub(crate) syscall: u64,
}

impl Vdso {
    pub(crate) fn find() -> Option<Self> {
        let image = crate::sys::vdso()?;
        Some(Self {
            size: image.len() as u64,
            gettime: symbol(image, b"__vdso_clock_gettime\0")?,
            getcpu: symbol(image, b"__vdso_getcpu\0")?,
            syscall: image.windows(2).position(|it| it == [0x0f, 0x05])? as u64,
        })
    }
}

fn symbol(image: &[u8], name: &[u8]) -> Option<u64> {
    // The image is small, so the low half of a field is enough.
    let field = |at: usize| Some(u32::from_le_bytes(*image.get(at..)?.first_chunk()?) as usize);
    let sections = field(40)?;
    let table = (sections..image.len()).step_by(64).find(|at| field(at + 4) == Some(SHT_DYNSYM))?;
    let (start, size, link) = (field(table + 24)?, field(table + 32)?, field(table + 40)?);
    let strings = field(sections + 64 * link + 24)?;
    for at in (start..start + size).step_by(24) {
        if image.get(strings + field(at)?..)?.starts_with(name) {
            return Some(field(at + 8)? as u64);
        }
    }
    None
}
