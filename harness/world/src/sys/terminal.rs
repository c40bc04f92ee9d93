//! Process group that has the terminal on standard input.

/// Whether that is the group of this process.
pub(crate) fn is_ours() -> bool {
    // SAFETY: the calls take only numbers.
    unsafe { libc::tcgetpgrp(0) == libc::getpgrp() }
}

/// Makes it so, unless the terminal has gone. The caller has blocked SIGTTOU.
pub(crate) fn take() {
    // SAFETY: the calls take only numbers.
    unsafe { libc::tcsetpgrp(0, libc::getpgrp()) };
}
