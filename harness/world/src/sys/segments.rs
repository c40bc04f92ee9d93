//! Shared memory of System V.

/// Removes a segment once no process has it attached. One that is gone already needs nothing.
pub(crate) fn remove(id: i32) {
    // SAFETY: this command ignores the pointer.
    unsafe { libc::shmctl(id, libc::IPC_RMID, std::ptr::null_mut()) };
}
