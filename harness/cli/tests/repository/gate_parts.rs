//! The gate runs each optional part that a change touches, and all if it cannot tell.

use std::process::Command;

const ALL: &str = "optimised packages rigs";

/// Parts that the script prints after `commands`, in a repository whose first commit is `first`.
fn touched(commands: &str, since: &str) -> String {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let script = format!(
        r#"edit() {{ mkdir -p "$(dirname "$1")"; echo "$1" >>"$1"; }}
        commit() {{ edit "$1"; git add .; git -c user.name=test -c user.email= commit -qm "$1"; }}
        git init -q; mkdir .ci; cp "$0" .ci; commit harness/remote/src/lib.rs; git branch first
        {commands}
        .ci/touched {since}"#
    );
    let mut shell = Command::new("bash");
    shell.args(["-ec", &script, concat!(env!("CARGO_MANIFEST_DIR"), "/../../.ci/touched")]);
    // In a hook of git, variables would lead these commands to the real repository.
    shell.env_clear().env("PATH", std::env::var_os("PATH").expect("PATH"));
    let output = shell.current_dir(folder.path()).output().expect("it starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).trim().replace('\n', " ")
}

#[test]
fn the_changed_files_choose_the_parts() {
    let git = Command::new("git").arg("--version").output();
    let git = git.map_err(|error| format!("git does not start: {error}"));
    if !tribunal_sampling::is_met("TRIBUNAL_REQUIRE_PROGRAMS", git) {
        return;
    }
    for (commands, since, parts) in [
        ("commit checkers/src/lib.rs", "", ""),
        ("commit Cargo.lock", "", "optimised packages"),
        ("commit scripts/release/wheel", "", "packages"),
        ("commit harness/runner/src/one_run/clusters/ssh.rs", "", "rigs"),
        ("edit harness/remote/src/lib.rs", "HEAD", "rigs"),
        ("edit harness/remote/src/new.rs", "HEAD", "rigs"),
        ("git mv harness/remote/src/lib.rs moved.rs", "HEAD", "rigs"),
        ("commit .ci/rigs/ssh; commit a", "first", "rigs"),
        ("git branch -qu first; commit .ci/rigs/ssh; commit a", "", "rigs"),
        ("", "", ALL),
        ("commit a", "0000000000000000000000000000000000000000", ALL),
    ] {
        assert_eq!(touched(commands, since), parts, "{commands}; since {since}");
    }
}
