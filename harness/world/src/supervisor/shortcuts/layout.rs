//! Layout of the memory that the supervisor shares with the shortcut's code in every process.
//! Offsets count bytes from [`AREA`], and each field is a word.

use crate::supervisor::clock_page::{PAGE, VDSO};

/// Address of the code.
pub(crate) const CODE: u64 = VDSO + PAGE;
pub(crate) const CODE_SIZE: usize = 0x3c0;
/// Position in the code after its own `syscall`, which the filter leaves to the kernel.
pub(crate) const AFTER_CALL: u64 = 0x382;
pub(crate) const AREA: u64 = CODE + PAGE;

/// Number of calls that the thread may still make without a stop.
pub(crate) const BUDGET: u64 = 0;
/// Virtual time that each of them takes.
pub(crate) const COST: u64 = 8;
/// Upper bits of the keys of its process in [`FUTEXES`], or 0 if the table lacks them.
pub(crate) const SALT: u64 = 16;
/// Address of the next entry of the log.
pub(crate) const LOG_END: u64 = 24;
/// The thread's `rbx` and `r12`, its flags as `lahf` and `seto` give them, and a spare word.
pub(crate) const SAVED: u64 = 32;
/// Offers for descriptors. One for descriptor -1 ends the list.
pub(crate) const OFFERS: u64 = 64;
pub(crate) const OFFERS_MAX: usize = 8;
/// One byte for each number of a call, with the [`service`]s that can answer it.
pub(crate) const SERVICES: u64 = 512;
pub(crate) const NUMBERS: u64 = 512;
/// Received bytes for each offer, and one more part into which the supervisor repeats the reads.
pub(crate) const RECEIVED: u64 = PAGE;
pub(crate) const RECEIVED_MAX: u64 = PAGE;
/// For each hash of a key: 0 if no thread waits, the key if one does, and otherwise all bits.
pub(crate) const FUTEXES: u64 = RECEIVED + (OFFERS_MAX as u64 + 1) * RECEIVED_MAX;
pub(crate) const FUTEX_HASH_BITS: u32 = 12;
pub(crate) const FUTEX_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;
/// Number of bits of a key that hold the futex's address.
pub(crate) const ADDRESS_BITS: u32 = 47;
/// Calls that the thread has made. Sent bytes follow their entry, up to [`LOG_DATA_END`].
pub(crate) const LOG: u64 = FUTEXES + (8 << FUTEX_HASH_BITS);
pub(crate) const LOG_DATA_END: u64 = LOG + 8 * PAGE;
pub(crate) const BUDGET_MAX: u64 = 64;
pub(crate) const SIZE: u64 = (LOG_DATA_END + (BUDGET_MAX + 1) * entry::SIZE).next_multiple_of(PAGE);

/// Fields of an offer.
pub(crate) mod offer {
    pub(crate) const DESCRIPTOR: u64 = 0;
    pub(crate) const SERVICES: u64 = 8;
    /// Address and number of the received bytes that are left.
    pub(crate) const DATA: u64 = 16;
    pub(crate) const UNREAD: u64 = 24;
    /// Number of bytes that the socket takes without waiting.
    pub(crate) const ROOM: u64 = 32;
    pub(crate) const SIZE: u64 = 40;
}

/// Fields of an entry of the log.
pub(crate) mod entry {
    pub(crate) const NUMBER: u64 = 0;
    /// The first four arguments.
    pub(crate) const ARGS: u64 = 8;
    /// Address of the `syscall` that the shortcut has replaced.
    pub(crate) const SITE: u64 = 40;
    pub(crate) const STACK: u64 = 48;
    /// The [`service`](super::service) that has answered.
    pub(crate) const SERVICE: u64 = 56;
    pub(crate) const RESULT: u64 = 64;
    pub(crate) const SIZE: u64 = 72;
    /// Result of a call that the kernel is still executing.
    pub(crate) const PENDING: i32 = i32::MIN;
}

/// Ways in which the code answers a call.
pub(crate) mod service {
    /// The kernel reads, writes, closes, or gives the events of an epoll without waiting.
    pub(crate) const READ: u64 = 1;
    pub(crate) const WRITE: u64 = 2;
    pub(crate) const CLOSE: u64 = 4;
    pub(crate) const POLL: u64 = 8;
    pub(crate) const OF_KERNEL: u64 = READ | WRITE | CLOSE | POLL;
    /// The code copies from or to a socket.
    pub(crate) const RECEIVE: u64 = 16;
    pub(crate) const SEND: u64 = 32;
    pub(crate) const WAKE: u64 = 64;
    /// Addition to [`RECEIVE`]: after the offered bytes, a read gives `EAGAIN`.
    pub(crate) const RUNS_DRY: u64 = 128;
    /// Addition for an epoll, and for a connection within the host. A send on such a connection
    /// arrives at once, and ends all these offers.
    pub(crate) const IS_LOCAL: u64 = 256;

    /// Those that can answer the call with this number.
    pub(crate) const fn of(number: i64) -> u64 {
        match number {
            libc::SYS_read => READ | RECEIVE,
            libc::SYS_readv | libc::SYS_pread64 => READ,
            libc::SYS_write => WRITE | SEND,
            libc::SYS_writev | libc::SYS_pwrite64 => WRITE,
            libc::SYS_close => CLOSE,
            libc::SYS_epoll_wait | libc::SYS_epoll_pwait => POLL,
            libc::SYS_recvfrom => RECEIVE,
            libc::SYS_sendto => SEND,
            libc::SYS_futex => WAKE,
            _ => 0,
        }
    }
}
