//! Ends the program with an error and an exit code when an allocation fails.
//!
//! Rust aborts then, and its hook for this case is not stable. Ending inside the allocator would
//! break `try_reserve`. So the allocator only notes the failure, and a handler of SIGABRT reads the
//! note. `errno` is not enough, because printing a backtrace changes it.

use nix::errno::Errno;
use nix::libc;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

use crate::exit::Exit;

const MESSAGE: &str = "error: tribunal is out of memory\n\
    help: raise the limit (ulimit -v), or lower --rate, --time-limit, --jobs or --memory\n";

/// Installs the handler. An abort for another reason stays an abort.
pub(crate) fn install_handler() {
    let flags = SaFlags::SA_RESETHAND;
    let action = SigAction::new(SigHandler::Handler(on_abort), flags, SigSet::empty());
    // SAFETY: the handler calls only async-signal-safe functions, and replaces no other handler.
    let _ = unsafe { sigaction(Signal::SIGABRT, &action) };
}

extern "C" fn on_abort(signal: libc::c_int) {
    // The C library allocates without Rust's allocator.
    let is_out_of_memory = tribunal_allocator::has_failed() || Errno::last() == Errno::ENOMEM;
    // SAFETY: these three functions are async-signal-safe, and `MESSAGE` has this length.
    unsafe {
        if is_out_of_memory {
            libc::write(libc::STDERR_FILENO, MESSAGE.as_ptr().cast(), MESSAGE.len());
            libc::_exit(Exit::Environment.code().into());
        }
        // The default action is in force again, and ends the process when the handler returns.
        libc::raise(signal);
    }
}
