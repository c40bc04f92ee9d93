//! The terminal that shows the manual: its width and its pager.

use std::env;
use std::io::{IsTerminal, Write, stdout};
use std::process::{Command, Stdio};

use nix::libc;
use nix::sys::signal::{SigSet, Signal};

use crate::output;

/// Width of the text if the output is no terminal.
const WIDTH_DEFAULT: usize = 100;
/// Smallest and largest width of the text. Longer lines are hard to read.
const WIDTH_MIN: usize = 40;
const WIDTH_MAX: usize = 130;
/// Exit codes of a shell that cannot execute a command, or cannot find it.
const NOT_STARTED: [i32; 2] = [126, 127];

/// Number of columns for the text: `COLUMNS`, or those of the terminal.
pub(crate) fn width() -> usize {
    let given = env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    given.or_else(columns).unwrap_or(WIDTH_DEFAULT).clamp(WIDTH_MIN, WIDTH_MAX)
}

fn columns() -> Option<usize> {
    let mut size = libc::winsize { ws_row: 0, ws_col: 0, ws_xpixel: 0, ws_ypixel: 0 };
    // SAFETY: the request writes one `winsize` to the pointer, which is valid during the call.
    let result = unsafe { libc::ioctl(libc::STDOUT_FILENO, libc::TIOCGWINSZ, &raw mut size) };
    (result == 0 && size.ws_col > 0).then_some(usize::from(size.ws_col))
}

/// Prints the text; on a terminal through a pager, if there is one.
pub(super) fn show(text: &str) {
    let is_paged = stdout().is_terminal() && page(text).is_some();
    if !is_paged {
        output::line(text);
    }
}

/// Passes the text to the pager, and waits until the user ends it. `None` if no pager starts.
fn page(text: &str) -> Option<()> {
    let pager = env::var_os("PAGER").unwrap_or_else(|| "less".into());
    if pager.is_empty() {
        return None;
    }
    // The flags make `less` show styles, and end at once if the text fits the screen.
    let mut flags = env::var_os("LESS").unwrap_or_else(|| "-FX".into());
    flags.push(" -R");
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(pager).env("LESS", flags).stdin(Stdio::piped()).stderr(Stdio::null());
    let mut child = shell.spawn().ok()?;
    // Ctrl-C belongs to the pager. If it ended this process, pager and shell would both read keys.
    let _ = SigSet::from(Signal::SIGINT).thread_block();
    if let Some(mut input) = child.stdin.take() {
        let plain = anstream::adapter::strip_str(text).to_string();
        // The user may end the pager before it has read everything.
        let _ = writeln!(input, "{}", if output::coloured() { text } else { &plain });
    }
    let code = child.wait().ok()?.code();
    (!code.is_some_and(|code| NOT_STARTED.contains(&code))).then_some(())
}
