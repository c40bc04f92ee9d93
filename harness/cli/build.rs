//! Lists the pages of the manual, so that the program embeds every Markdown file of `docs`, tells
//! the program whether it is optimised, and gives it a build id.
//!
//! `docs` in this folder is a link to that of the repository. `cargo package` packs only files
//! below the crate's folder, and follows the link.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// Largest depth of folders in `docs`. It ends a cycle of links.
const DEPTH_MAX: usize = 4;

fn main() -> Result<(), String> {
    // `debug_assertions` cannot tell, because our unoptimised profile turns them off too.
    println!("cargo::rustc-check-cfg=cfg(unoptimised)");
    if env::var("OPT_LEVEL").is_ok_and(|level| level == "0") {
        println!("cargo::rustc-cfg=unoptimised");
    }
    // `replay` tells programs apart by this id, and only some compilers ask the linker for one.
    if env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux") {
        println!("cargo::rustc-link-arg-bins=-Wl,--build-id");
    }
    list_pages()
}

fn list_pages() -> Result<(), String> {
    println!("cargo::rerun-if-changed=docs");
    let mut pages = Vec::new();
    collect(Path::new("docs"), 0, &mut pages).map_err(|error| {
        format!("cannot read harness/cli/docs: {error}; it must be a symbolic link to ../../docs")
    })?;
    // The table of contents is no topic.
    pages.retain(|path| !path.ends_with("SUMMARY.md"));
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
