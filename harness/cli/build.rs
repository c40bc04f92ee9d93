//! Lists the pages of the manual, so that the program embeds every Markdown file of `docs`, and
//! sets flags of the linker.
//!
//! `docs` in this folder is a link to that of the repository. `cargo package` packs only files
//! below the crate's folder, and follows the link.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// Largest depth of folders in `docs`. It ends a cycle of links.
const DEPTH_MAX: usize = 4;

/// Flags of the linker that make the program smaller: one copy of equal functions, whose addresses
/// Rust does not promise to differ, and a compact table of relocations.
const SHRINKING_FLAGS: [&str; 2] = ["-Wl,--icf=all", "-Wl,-z,pack-relative-relocs"];

/// Program that succeeds only if relocations and unwinding work.
const PROBE: &str = "fn main() { assert!(std::panic::catch_unwind(|| panic!()).is_err()) }";

fn main() -> Result<(), String> {
    println!("cargo::rerun-if-changed=docs");
    shrink_release();
    let mut pages = Vec::new();
    collect(Path::new("docs"), 0, &mut pages).map_err(|error| {
        format!("cannot read harness/cli/docs: {error}; it must be a symbolic link to ../../docs")
    })?;
    pages.sort();
    let entry = |path: &PathBuf| {
        let path = path.to_string_lossy();
        let file = format!("concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/\", {path:?})");
        format!("Page {{ path: {path:?}, text: include_str!({file}) }},\n")
    };
    let list = format!("&[\n{}]\n", pages.iter().map(entry).collect::<String>());
    let output = PathBuf::from(env::var_os("OUT_DIR").ok_or("cargo has not set OUT_DIR")?);
    fs::write(output.join("pages.rs"), list)
        .map_err(|error| format!("cannot write to {}: {error}", output.display()))
}

/// Sets those of [`SHRINKING_FLAGS`] that this machine's linker and loader support.
fn shrink_release() {
    let is_native = env::var_os("HOST") == env::var_os("TARGET");
    if is_native && env::var("PROFILE").is_ok_and(|profile| profile == "release") {
        for flag in SHRINKING_FLAGS.into_iter().filter(|flag| probe(flag).is_some()) {
            println!("cargo::rustc-link-arg-bins={flag}");
        }
    }
}

/// Links [`PROBE`] with a flag, and runs it. Returns `None` if anything fails.
fn probe(flag: &str) -> Option<()> {
    let run = |command: &mut Command| command.output().ok()?.status.success().then_some(());
    let program = Path::new(&env::var_os("OUT_DIR")?).join("probe");
    let source = program.with_extension("rs");
    fs::write(&source, PROBE).ok()?;
    let mut rustc = Command::new(env::var_os("RUSTC")?);
    rustc.arg(&source).arg("-o").arg(&program).arg("-Cstrip=debuginfo");
    rustc.args(env::var("CARGO_ENCODED_RUSTFLAGS").ok()?.split_terminator('\x1f'));
    rustc.args(env::var("RUSTC_LINKER").map(|linker| format!("-Clinker={linker}")));
    // Some linkers only warn of an unknown flag.
    run(rustc.arg(format!("-Clink-args=-Wl,--fatal-warnings {flag}")))?;
    run(&mut Command::new(program))
}

/// Adds the Markdown files below `folder`. Skips hidden ones, such as the lock files of editors.
fn collect(folder: &Path, depth: usize, pages: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = entry.path();
        if entry.file_name().as_encoded_bytes().starts_with(b".") {
            continue;
        }
        if path.is_dir() && depth < DEPTH_MAX {
            collect(&path, depth + 1, pages)?;
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.push(path);
        }
    }
    Ok(())
}
