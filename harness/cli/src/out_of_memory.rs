//! Ends the program with an error and an exit code when an allocation fails.
//!
//! Rust aborts then, and its hook for this case is not stable. An allocator of our own would slow
//! every allocation and break `try_reserve`. So a handler of SIGABRT looks at `errno`, which the
//! failed `malloc` has just set on the same thread.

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
    let is_out_of_memory = Errno::last() == Errno::ENOMEM;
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
