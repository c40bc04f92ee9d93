//! Note by which a program that was built without optimisation explains why it is slow.

use std::sync::Once;

use nix::sys::resource::{UsageWho, getrusage};

use crate::output;

/// Size of histories from which reading and checking them takes about a second.
const LARGE_BYTES: u64 = 4 << 20;

/// Processor time from which a user has waited for a result.
const LONG_SECONDS: i64 = 2;

/// Prints the note, unless this program is optimised or has printed it.
pub(crate) fn note() {
    static NOTED: Once = Once::new();
    if cfg!(unoptimised) {
        NOTED.call_once(|| {
            output::progress(
                "note: this program is not optimised, so it computes several times more slowly\n\
                 help: `cargo build --release` builds the fast one, target/release/tribunal",
            );
        });
    }
}

/// Prints the note if histories of this size will take long.
pub(crate) fn note_if_large(bytes: u64) {
    if bytes >= LARGE_BYTES {
        note();
    }
}

/// Prints the note if this process has computed for long. No size predicts that for a pipe, a
/// compressed file or a hard search.
pub(crate) fn note_if_slow() {
    let usage = getrusage(UsageWho::RUSAGE_SELF);
    if usage.is_ok_and(|usage| usage.user_time().tv_sec() >= LONG_SECONDS) {
        note();
    }
}
