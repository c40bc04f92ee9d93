//! Ends the program with an error and an exit code when an allocation fails.
//!
//! Rust aborts then, and its hook for this case is not stable. Ending inside the allocator would
//! break `try_reserve`. So the allocator only notes the failure, and a handler of SIGABRT reads the
//! note. `errno` is not enough, because printing a backtrace changes it.

use std::sync::atomic::{AtomicBool, Ordering};

use nix::errno::Errno;
use nix::libc;
use nix::sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction};

use crate::exit::Exit;

const MESSAGE: &str = "error: tribunal is out of memory\n\
    help: raise the limit (ulimit -v), or lower --rate, --time-limit, --jobs or --memory\n";

/// Installs the handler. An abort for another reason stays an abort.
pub(crate) fn install_handler() {
    // With `SA_RESETHAND`, a second thread that runs out of memory would abort the process.
    let action = SigAction::new(SigHandler::Handler(on_abort), SaFlags::empty(), SigSet::empty());
    // SAFETY: the handler calls only async-signal-safe functions, and replaces no other handler.
    let _ = unsafe { sigaction(Signal::SIGABRT, &action) };
}

extern "C" fn on_abort(signal: libc::c_int) {
    static IS_REPORTED: AtomicBool = AtomicBool::new(false);
    // The C library allocates without Rust's allocator.
    let is_out_of_memory = tribunal_allocator::has_failed() || Errno::last() == Errno::ENOMEM;
    // SAFETY: these functions are async-signal-safe, and `MESSAGE` has this length.
    unsafe {
        if is_out_of_memory {
            // Later threads wait until the first has printed the error and ended the process.
            while IS_REPORTED.swap(true, Ordering::Relaxed) {
                libc::pause();
            }
            libc::write(libc::STDERR_FILENO, MESSAGE.as_ptr().cast(), MESSAGE.len());
            libc::_exit(Exit::Environment.code().into());
        }
        // The default action ends the process when the handler returns.
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::{Command, Output, abort};
    use std::sync::Barrier;
    use std::{env, thread};

    use nix::sys::resource::{Resource, setrlimit};

    use super::*;

    /// Runs the calling test again in a child, where several threads abort at once with `errno`.
    fn abort_in_a_child(errno: Errno) -> Output {
        const CHILD: &str = "TRIBUNAL_TEST_ABORTS";
        const THREADS: usize = 8;
        if env::var_os(CHILD).is_some() {
            setrlimit(Resource::RLIMIT_CORE, 0, 0).expect("a lower limit");
            install_handler();
            let barrier = Barrier::new(THREADS);
            thread::scope(|scope| {
                for _ in 0..THREADS {
                    scope.spawn(|| {
                        barrier.wait();
                        errno.set();
                        abort()
                    });
                }
            });
        }
        Command::new(env::current_exe().expect("the test program"))
            .args(["--exact", thread::current().name().expect("the name of the test")])
            .env(CHILD, "1")
            .output()
            .expect("the output of the child")
    }

    #[test]
    fn threads_that_run_out_of_memory_at_once_give_one_error() {
        for _ in 0..100 {
            let output = abort_in_a_child(Errno::ENOMEM);
            assert_eq!(output.status.code(), Some(69), "{output:?}");
            assert_eq!(String::from_utf8_lossy(&output.stderr), MESSAGE);
        }
    }

    #[test]
    fn an_abort_for_another_reason_stays_an_abort() {
        let output = abort_in_a_child(Errno::EINVAL);
        assert_eq!(output.status.signal(), Some(libc::SIGABRT), "{output:?}");
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
    }
}
