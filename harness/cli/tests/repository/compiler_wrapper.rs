//! Checks `.cargo/rustc`, through which every build in the repository goes.

use std::process::Command;

const OF_TESTS: &str = "src/lib.rs -C opt-level=1 -C overflow-checks=on -C metadata=0";

/// Flags that the script adds, given a compiler that prints its arguments.
fn added(compiler: &[&str], flags: &str) -> String {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.cargo/rustc");
    let output = Command::new(script).args(compiler).args(flags.split(' ')).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap().strip_prefix(flags).unwrap().trim().to_owned()
}

fn of_release(name: &str, level: &str) -> String {
    added(&["echo"], &format!("--crate-name {name} lib.rs -C opt-level={level} -C metadata=0"))
}

#[test]
fn test_programs_get_level_0_and_libraries_keep_theirs() {
    assert!(added(&["echo"], OF_TESTS).starts_with("-Cno-prepopulate-passes "));
    assert!(added(&["echo"], &format!("--test {OF_TESTS}")).starts_with("-Copt-level=0 "));
}

#[test]
fn only_the_test_programs_of_the_checkers_are_optimised() {
    let flags = |file| added(&["echo"], &OF_TESTS.replace("src/lib.rs", file));
    assert!(flags("checkers/src/lib.rs -C x --test").contains("-Cpasses="));
    assert!(flags("checkers/tests/starts.rs -C x --test").starts_with("-Cno-prepopulate-passes "));
    for other in ["nodes/src/lib.rs --test", "reports/examples/synthetic.rs --crate-type bin"] {
        assert_eq!(flags(other), "-Copt-level=0 -Cdebug-assertions=off");
    }
}

#[test]
fn a_release_optimises_loops_only_in_hot_crates() {
    for (name, level) in [("tribunal_checkers", "s"), ("tribunal_history", "2"), ("tokio", "2")] {
        assert!(of_release(name, level).contains("licm<"), "{name}");
    }
    for name in ["tribunal_runner", "hyper"] {
        let flags = of_release(name, "z");
        assert!(flags.starts_with("-Cno-prepopulate-passes ") && !flags.contains("licm<"));
    }
}

#[test]
fn simulations_keep_most_of_the_code_generator() {
    for name in ["tribunal_sim", "tribunal_nodes"] {
        let flags = of_release(name, "2");
        assert!(flags.contains("loop-unroll-full") && !flags.contains("-disable-"), "{name}");
    }
    assert_eq!(of_release("crc32fast", "2"), "");
}

#[test]
fn only_the_simulator_and_the_nodes_get_more_inlining() {
    assert!(of_release("tribunal_sim", "2").contains("-inline-threshold=600 "));
    assert!(of_release("tribunal_nodes", "2").contains("-inline-threshold=175 "));
    assert!(of_release("tribunal_history", "2").contains("-inline-threshold=75 "));
}

#[test]
fn hot_crates_keep_the_placement_of_blocks() {
    for (level, is_cold) in [("z", true), ("s", false), ("2", false)] {
        assert_eq!(of_release("any", level).contains("-disable-block-placement"), is_cold);
    }
}

#[test]
fn no_pass_follows_the_merging_of_functions() {
    let releases = [("any", "z"), ("any", "2"), ("tribunal_sim", "2")];
    let releases = releases.map(|(name, level)| of_release(name, level));
    for flags in releases.into_iter().chain([added(&["echo"], OF_TESTS)]) {
        assert!(flags.contains("-Cpasses=") && !flags.contains("mergefunc,"), "{flags}");
    }
}

#[test]
fn programs_keep_full_relro() {
    let flags = |kind| added(&["echo"], &format!("x.rs --crate-type {kind} -C opt-level=z -C x"));
    assert!(flags("lib").contains("-Crelro-level=partial"));
    assert!(!flags("bin").contains("relro"));
}

#[test]
fn other_crates_keep_the_standard_passes() {
    for (name, level) in [("serde_json", "0"), ("tribunal_sim", "3"), ("tribunal_nodes", "3")] {
        assert_eq!(of_release(name, level), "", "{name}");
    }
    for missing in ["-C opt-level=1 ", "-C overflow-checks=on "] {
        assert_eq!(added(&["echo"], &OF_TESTS.replace(missing, "--test ")), "");
    }
}

#[test]
fn a_compiler_that_refuses_the_passes_gets_none() {
    // The probe starts only the first word, and the shell refuses its flags.
    assert_eq!(added(&["sh", "-c", r#"echo "$@""#, "sh"], OF_TESTS), "");
}

#[test]
fn flags_are_tried_again_only_if_they_or_the_compiler_change() {
    let folder = tempfile::tempdir().unwrap();
    let (out, toolchains) = (folder.path().display(), folder.path().join("toolchains"));
    let compiler = toolchains.join("rustc");
    std::fs::create_dir(toolchains).unwrap();
    // A shell writes the script. If this process did, starting it could fail with "text file busy".
    let install = |end: &str| {
        let script =
            format!("#!/bin/sh\necho \"$@\"; [ $1 != - ] || {{ echo >>{out}/trials; {end}; }}");
        let write = ["-c", r#"echo "$0" >"$1" && chmod +x "$1""#, &script];
        assert!(Command::new("sh").args(write).arg(&compiler).status().unwrap().success());
    };
    let build = |level: &str| {
        let flags = format!("x.rs -C opt-level={level} --out-dir {out}");
        let has_passes = added(&[compiler.to_str().unwrap()], &flags).contains("-Cpasses=");
        (has_passes, std::fs::read(folder.path().join("trials")).unwrap().len())
    };
    install("true");
    assert_eq!(["z", "z", "s", "z"].map(build), [(true, 1), (true, 1), (true, 2), (true, 2)]);
    install("false");
    assert_eq!(["z", "z"].map(build), [(false, 3), (false, 4)]);
}

/// The script hides a refusal, so a misspelt flag would only make every build slower.
#[test]
fn rust_1_95_accepts_every_list_of_passes() {
    let version = Command::new("rustc").arg("--version").output();
    if !version.is_ok_and(|it| it.stdout.starts_with(b"rustc 1.95.")) {
        eprintln!("skipped: other versions of Rust may refuse the passes");
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let releases =
        [("any", "z"), ("any", "s"), ("any", "2"), ("tribunal_sim", "2"), ("tribunal_nodes", "2")];
    let releases = releases.map(|(name, level)| of_release(name, level));
    for flags in releases.into_iter().chain([added(&["echo"], OF_TESTS)]) {
        let output = Command::new("rustc")
            .args(["-", "--crate-type=lib", "--emit=obj", "--out-dir"])
            .arg(folder.path())
            .args(flags.split("-C").skip(1).map(|flag| format!("-C{}", flag.trim())))
            .output()
            .unwrap();
        assert!(output.status.success(), "{flags}: {output:?}");
    }
}
