//! The manual, the man pages and the archive.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::support::{Ended, Tribunal};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("a root")
}

/// Runs `tribunal help`, in the same width wherever the tests run.
fn help(args: &[&str]) -> Ended {
    Ended::of(Tribunal::new().command(&[&["help"], args].concat()).env("COLUMNS", "100"))
}

/// Paths of the files below a folder, with that ending.
fn files(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let folder = glob::Pattern::escape(folder.to_str().expect("UTF-8"));
    let found = glob::glob(&format!("{folder}/**/*{ending}")).expect("a pattern");
    found.map(|path| path.expect("a readable folder")).collect()
}

#[test]
fn every_page_of_docs_is_a_topic() {
    let (docs, list) = (root().join("docs"), help(&[]).exits(0).stdout);
    let (pages, design) = (files(&docs, ".md"), help(&["design"]).exits(0).stdout);
    assert!(pages.len() > 30, "{pages:?}");
    for page in pages.iter().filter(|it| !it.ends_with("SUMMARY.md")) {
        let name = page.strip_prefix(&docs).expect("below docs").to_str().expect("UTF-8");
        let topic = name.trim_end_matches(".md").trim_end_matches("/README");
        let is_listed = match topic.starts_with("design/") {
            true => design.contains(topic),
            false => list.contains(&format!("\n{topic} ")),
        };
        assert!(is_listed, "{topic} is not listed");
        let shown = help(&[topic]).exits(0).stdout;
        // Layout changes marks and spaces, and drops the targets of links, but no other word.
        let source = fs::read_to_string(page).expect("a page");
        let plain = source.split_whitespace().filter(|word| word.chars().all(char::is_alphabetic));
        let words: std::collections::BTreeSet<_> = shown.split_whitespace().collect();
        for word in plain {
            assert!(words.contains(word) || shown.contains(word), "{topic} lacks '{word}'");
        }
    }
}

#[test]
fn a_page_is_text_without_marks_of_markdown() {
    let page = help(&["own-system"]).exits(0).prints("(help: history-format)").stdout;
    for mark in ["](", "**", "```", "|---", "\n## ", "\x1b"] {
        assert!(!page.contains(mark), "{mark:?} in\n{page}");
    }
    assert_eq!(help(&["docs/own-system.md"]).exits(0).stdout, page, "messages name paths");
}

#[test]
fn a_section_is_shown_alone() {
    let section = help(&["faults", "clocks"]).exits(0).prints("clock:strobe").stdout;
    assert!(section.starts_with("Clocks\n") && !section.contains("disk:rot"), "{section}");
    assert_eq!(help(&["faults#clocks"]).exits(0).stdout, section);
}

#[test]
fn commands_have_their_help() {
    help(&[]).exits(0).prints("`tribunal --help`");
    help(&["run"]).exits(0).prints("Usage: tribunal run").prints("--nemesis").prints("--store");
    let flags = Ended::of(Tribunal::new().command(&["check", "--help"]).env("COLUMNS", "100"));
    assert_eq!(help(&["check"]).exits(0).stdout.trim_end(), flags.stdout.trim_end());
    help(&["new", "system"]).exits(0).prints("Usage: tribunal new system");
    help(&["explore"]).exits(0).prints("Usage: tribunal explore").prints("EXHAUSTED");
}

#[test]
fn unknown_topics_get_suggestions() {
    help(&["own-sytem"]).exits(64).prints("did you mean 'own-system'?");
    help(&["modles"]).exits(64).prints("did you mean 'models'?");
    help(&["shrnk"]).exits(64).prints("did you mean 'shrink'?");
    help(&["faults", "cloks"]).exits(64).prints("did you mean 'clocks'?");
    help(&["run", "fast"]).exits(64).prints("has no subcommand 'fast'");
    for odd in ["", "#", "docs/", "../README.md"] {
        help(&[odd]).exits(64).prints("unknown topic");
    }
}

#[test]
fn man_pages_have_flags_examples_and_exit_codes() {
    let tribunal = Tribunal::new();
    let folder = tribunal.store().join("man1");
    tribunal.call(&["man", folder.to_str().expect("UTF-8")]).exits(0);
    let page = |name: &str| fs::read_to_string(folder.join(name)).expect("a page");
    assert!(page("tribunal.1").contains(".SH \"EXIT CODES\""));
    for part in [".TH TRIBUNAL-RUN 1", r"\-\-nemesis", r"\-\-store", ".SH EXAMPLES"] {
        assert!(page("tribunal-run.1").contains(part), "{part}");
    }
    assert!(page("tribunal-new-system.1").contains("tribunal new system"));
    assert!(!page("tribunal-check.1").contains('\x1b'));
    assert!(!folder.join("tribunal-node.1").exists(), "hidden commands have no page");
    let file = tribunal.file("file", "");
    tribunal.call(&["man", file.to_str().expect("UTF-8")]).exits(69).prints("another folder");
}

/// Runs `scripts/release/archive` under a mask for the modes of new files.
fn archive(program: &Path, folder: &Path, mask: &str) -> Ended {
    let mut shell = Command::new("sh");
    shell.args(["-c", &format!("umask {mask} && exec \"$@\""), "sh"]);
    Ended::of(shell.arg(root().join("scripts/release/archive")).arg(program).arg(folder))
}

#[test]
fn the_archive_is_complete_and_reproducible() {
    let tribunal = Tribunal::new();
    // A script stands for the program, which would take seconds to compress.
    let script = format!("#!/bin/sh\nexec '{}' \"$@\"\n", env!("CARGO_BIN_EXE_tribunal"));
    let program = tribunal.file("program", &script);
    archive(&program, &tribunal.store(), "022").exits(64).prints("is no program");
    fs::set_permissions(&program, fs::Permissions::from_mode(0o700)).expect("a mode");
    let made = |mask: &str| {
        let printed = archive(&program, &tribunal.store().join(mask), mask).exits(0).stdout;
        PathBuf::from(printed.trim_end())
    };
    let (first, second) = (made("022"), made("077"));
    assert!(fs::read(&first).expect("an archive") == fs::read(second).expect("an archive"));

    let unpack = "sha256sum --check *.sha256 && tar -xzf *.tar.gz --strip-components=1";
    let folder = first.parent().expect("a folder");
    Ended::of(Command::new("sh").args(["-c", unpack]).current_dir(folder)).exits(0);
    Ended::of(Command::new(folder.join("bin/tribunal")).arg("--version")).exits(0);
    for file in [
        "man/man1/tribunal-run.1",
        "bash-completion/completions/tribunal",
        "zsh/site-functions/_tribunal",
        "fish/vendor_completions.d/tribunal.fish",
        "doc/tribunal/LICENSE-MIT",
        "doc/tribunal/docs/checkers/README.md",
        "doc/tribunal/systems/zookeeper/system.toml",
    ] {
        let size = fs::metadata(folder.join("share").join(file)).map_or(0, |it| it.len());
        assert!(size > 0, "{file}");
    }
}

#[test]
fn the_workload_of_the_manual_is_accepted() {
    let tribunal = Tribunal::new();
    let folder = tribunal.file("empty", "").with_file_name("mine");
    let parent = folder.parent().expect("a folder");
    Ended::of(tribunal.command(&["new", "system", "mine"]).current_dir(parent)).exits(0);
    let page = fs::read_to_string(root().join("docs/workloads.md")).expect("the page");
    let example = page.split("```toml\n").nth(1).and_then(|it| it.split("```").next());
    let description = fs::read_to_string(folder.join("system.toml")).expect("the description");
    fs::write(folder.join("system.toml"), description + example.expect("an example"))
        .expect("room");
    let system = folder.to_str().expect("UTF-8");
    let run = ["run", "--system", system, "--workload", "mostly-reads", "--dry-run"];
    tribunal.call(&run).exits(0).prints("mostly-reads");
}

#[test]
fn the_program_can_be_loaded_at_a_random_address() {
    // The type in an ELF header: 2 has a fixed address, and 3 is independent of its position.
    let mut header = [0; 18];
    let mut program = fs::File::open(Tribunal::new().command(&[]).get_program()).unwrap();
    std::io::Read::read_exact(&mut program, &mut header).unwrap();
    assert_eq!(u16::from_ne_bytes([header[16], header[17]]), 3);
}
