//! Second vDSO, which serves the node's clocks, and its place in every traced process.

pub(crate) mod image;
pub(crate) mod vdso;

/// Address of the stub's page. It is fixed, so that the tracer need not follow address spaces.
/// Sanitizers leave this range to the program.
pub const START: u64 = 0x7e90_0000_0000;
/// Address of the pointer to the kernel's `clock_gettime`.
pub(crate) const REAL_GETTIME: u64 = START + 0x700;
/// Address of the pointer to the kernel's `getcpu`.
pub(crate) const REAL_GETCPU: u64 = REAL_GETTIME + 8;
/// Address of the pointer to the kernel's vDSO.
pub(crate) const REAL_VDSO: u64 = REAL_GETCPU + 8;
/// Address of a word that holds its own address once the stub is complete.
pub(crate) const MARK: u64 = REAL_VDSO + 8;
/// Address of the shared file.
pub(crate) const SHARED_PAGE: u64 = START + 0x1000;
/// Address of the buffers for translated arguments, one for each thread.
pub(crate) const BUFFERS: u64 = START + 0x2000;
pub(crate) const BUFFER_SIZE: u64 = 32;
/// End of the buffers, which suffice for 32,768 threads.
pub(crate) const END: u64 = BUFFERS + 32_768 * BUFFER_SIZE;
/// Size of the machine code in bytes.
pub const CODE_SIZE: usize = 0x200;
