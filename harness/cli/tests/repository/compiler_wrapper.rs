//! Checks `.cargo/rustc`, through which every build of the workspace goes.

use std::process::Command;

const OF_TESTS: &str = "src/lib.rs -C opt-level=1 -C overflow-checks=on -C metadata=0";

/// Flags that the script adds, given a compiler that prints its arguments.
fn added(compiler: &[&str], flags: &str) -> String {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.cargo/rustc");
    let output = Command::new(script).args(compiler).args(flags.split(' ')).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().strip_prefix(flags).unwrap().trim().to_owned()
}

#[test]
fn only_optimised_crates_of_the_test_profile_change() {
    assert!(added(&["echo"], OF_TESTS).starts_with("-Copt-level=1 "));
    assert!(added(&["echo"], &format!("--test {OF_TESTS}")).starts_with("-Copt-level=0 "));
    for missing in ["-C opt-level=1 ", "-C overflow-checks=on "] {
        assert_eq!(added(&["echo"], &OF_TESTS.replace(missing, "--test ")), "");
    }
}

#[test]
fn a_compiler_that_refuses_the_passes_gets_none() {
    // The probe starts only the first word, and the shell refuses its flags.
    assert_eq!(added(&["sh", "-c", r#"echo "$@""#, "sh"], OF_TESTS), "");
}
