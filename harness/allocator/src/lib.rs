//! Global allocator of the program, which notes its failures and asks for huge pages. No library
//! may depend on this crate.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicBool, Ordering};

static HAS_FAILED: AtomicBool = AtomicBool::new(false);

/// Size from which a block gets huge pages. Checks of long histories read such blocks at random,
/// and spend a quarter of their time on page tables without them.
const HUGE_BYTES_MIN: usize = 2 << 20;

/// The system's allocator, with two comparisons more.
struct NotingFailures;

#[global_allocator]
static ALLOCATOR: NotingFailures = NotingFailures;

/// Whether an allocation has failed. A signal handler may call this.
pub fn has_failed() -> bool {
    HAS_FAILED.load(Ordering::Relaxed)
}

#[inline]
fn noted(memory: *mut u8, size: usize) -> *mut u8 {
    if memory.is_null() {
        HAS_FAILED.store(true, Ordering::Relaxed);
    } else if size >= HUGE_BYTES_MIN {
        ask_for_huge_pages(memory, size);
    }
    memory
}

/// The kernel may refuse, which only costs time.
#[cold]
fn ask_for_huge_pages(memory: *mut u8, size: usize) {
    // SAFETY: `sysconf` has no conditions. This advice changes no content, also not that of the
    // other blocks in the first and the last page.
    #[cfg(target_os = "linux")]
    unsafe {
        let before = memory.addr() % libc::sysconf(libc::_SC_PAGESIZE).max(1) as usize;
        libc::madvise(memory.wrapping_sub(before).cast(), before + size, libc::MADV_HUGEPAGE);
    }
}

// SAFETY: every method passes its arguments to `System`, and returns its result.
unsafe impl GlobalAlloc for NotingFailures {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        noted(unsafe { System.alloc(layout) }, layout.size())
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        noted(unsafe { System.alloc_zeroed(layout) }, layout.size())
    }

    #[inline]
    unsafe fn realloc(&self, memory: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller keeps the same contract.
        noted(unsafe { System.realloc(memory, layout, size) }, size)
    }

    #[inline]
    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        // SAFETY: the caller keeps the same contract.
        unsafe { System.dealloc(memory, layout) }
    }
}
