//! Machine code of the shortcut, and the supervisor's mapping of the memory that it uses.

use std::fs::File;
use std::num::NonZeroUsize;
use std::ptr::{copy_nonoverlapping, null_mut};
use std::sync::atomic::AtomicPtr;
use std::sync::atomic::Ordering::Relaxed;

use nix::sys::mman::{MapFlags, ProtFlags, mmap};
use tribunal_tracer::parts::START;

use crate::supervisor::clock_page;
use crate::supervisor::shortcuts::layout::{self, AREA, CODE_SIZE, SIZE, entry, offer, service};

/// The mapping, which lasts as long as the process.
static MAPPING: AtomicPtr<u8> = AtomicPtr::new(null_mut());

/// Maps the area from the file that every process maps at [`START`].
pub(crate) fn map(file: &File) -> std::io::Result<()> {
    const LENGTH: NonZeroUsize = NonZeroUsize::new(SIZE as usize).unwrap();
    file.set_len(AREA - START + SIZE)?;
    let access = ProtFlags::PROT_READ | ProtFlags::PROT_WRITE;
    // SAFETY: the kernel chooses an unused address.
    let at =
        unsafe { mmap(None, LENGTH, access, MapFlags::MAP_SHARED, file, (AREA - START) as i64) }?;
    MAPPING.store(at.as_ptr().cast(), Relaxed);
    Ok(())
}

#[inline]
fn place(offset: u64, length: usize) -> Option<*mut u8> {
    let mapping = MAPPING.load(Relaxed);
    let fits = offset <= SIZE && length as u64 <= SIZE - offset && !mapping.is_null();
    fits.then(|| mapping.wrapping_add(offset as usize))
}

/// Copies from the area. False unless the bytes lie within it.
#[inline]
pub(crate) fn read(offset: u64, into: &mut [u8]) -> bool {
    let (to, length) = (into.as_mut_ptr(), into.len());
    // SAFETY: the bytes are mapped, and no thread of the world runs while the supervisor does.
    let copy = |from: *mut u8| unsafe { copy_nonoverlapping(from, to, length) };
    place(offset, length).map(copy).is_some()
}

/// Copies to the area. False unless the bytes lie within it.
#[inline]
pub(crate) fn write(offset: u64, bytes: &[u8]) -> bool {
    // SAFETY: as for `read`.
    let copy = |to| unsafe { copy_nonoverlapping(bytes.as_ptr(), to, bytes.len()) };
    place(offset, bytes.len()).map(copy).is_some()
}

std::arch::global_asm!(
    include_str!("shortcut.s"),
    size = const CODE_SIZE,
    after_call = const layout::AFTER_CALL,
    area = const AREA,
    times = const (START + 8 * clock_page::TIMES as u64) as i64 - AREA as i64,
    budget = const layout::BUDGET,
    cost = const layout::COST,
    salt = const layout::SALT,
    log_end = const layout::LOG_END,
    log_data_end = const layout::LOG_DATA_END,
    saved = const layout::SAVED,
    offers = const layout::OFFERS,
    services = const layout::SERVICES,
    numbers = const layout::NUMBERS,
    futexes = const layout::FUTEXES,
    futex_hash_bits = const layout::FUTEX_HASH_BITS,
    futex_factor = const layout::FUTEX_FACTOR as i64,
    no_address = const -1_i64 << layout::ADDRESS_BITS | 3,
    offer_descriptor = const offer::DESCRIPTOR,
    offer_services = const offer::SERVICES,
    offer_data = const offer::DATA,
    offer_unread = const offer::UNREAD,
    offer_room = const offer::ROOM,
    offer_size = const offer::SIZE,
    entry_number = const entry::NUMBER,
    entry_args = const entry::ARGS,
    entry_site = const entry::SITE,
    entry_stack = const entry::STACK,
    entry_service = const entry::SERVICE,
    entry_result = const entry::RESULT,
    entry_size = const entry::SIZE,
    pending = const entry::PENDING,
    close = const service::CLOSE,
    poll = const service::POLL,
    of_kernel = const service::OF_KERNEL,
    send = const service::SEND,
    wake = const service::WAKE,
    runs_dry = const service::RUNS_DRY,
    is_local = const service::IS_LOCAL,
    sendto = const libc::SYS_sendto,
    eagain = const libc::EAGAIN,
    harmless_flags = const libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL,
    wake_private = const libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG,
);

// SAFETY: `shortcut.s` defines this symbol as constant data of exactly this size.
unsafe extern "C" {
    /// Machine code of the shortcut. Only traced programs execute it.
    pub(crate) safe static TRIBUNAL_WORLD_SHORTCUT: [u8; CODE_SIZE];
}
