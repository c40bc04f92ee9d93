//! Tests that cannot run on this machine. Rust's test harness counts them as passed, so they say
//! themselves that they did not run.

use std::fmt::Display;
use std::io::Write as _;

/// Prints that the current test, or the rest of it, does not run.
pub fn skip(reason: impl Display) {
    let thread = std::thread::current();
    let line = format!("SKIPPED {}: {reason}\n", thread.name().unwrap_or("a test"));
    // The test harness would capture `eprintln!`. One write keeps the line whole among others.
    let _ = std::io::stderr().write_all(line.as_bytes());
}

/// Whether the search for a prerequisite succeeded. Calls [`skip`] if it failed.
///
/// # Panics
/// If it failed and the environment has `variable`.
pub fn is_met<T>(variable: &str, found: Result<T, impl Display>) -> bool {
    let Err(reason) = found else { return true };
    assert!(std::env::var_os(variable).is_none(), "{variable} is set, and {reason}");
    skip(reason);
    false
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    const NAME: &str = "skipping::tests::lacks_its_program";

    #[test]
    #[ignore = "another test reads its output"]
    fn lacks_its_program() {
        assert!(!is_met("TRIBUNAL_REQUIRE_EXAMPLE", Err::<(), _>("no example")));
    }

    #[test]
    fn a_skip_names_its_test_and_fails_if_it_is_forbidden() {
        let mut command = Command::new(std::env::current_exe().unwrap());
        command.args(["--ignored", "--exact", NAME]);
        let skipped = command.output().unwrap();
        assert!(skipped.status.success());
        assert_eq!(skipped.stderr, format!("SKIPPED {NAME}: no example\n").as_bytes());
        assert!(!command.env("TRIBUNAL_REQUIRE_EXAMPLE", "1").output().unwrap().status.success());
    }
}
