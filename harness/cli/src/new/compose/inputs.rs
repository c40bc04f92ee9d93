//! Reads the configuration files and scripts that a service gets.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::config::Config;
use super::loader::read_text;
use super::words::{has_word, is_listed};
use super::yaml::{items, scalar};

/// Number of files of a service that are searched, and the largest size of one.
const SEARCHED_FILES_MAX: usize = 32;
const SEARCHED_BYTES_MAX: u64 = 256 << 10;

/// Endings of configuration files.
const ENDINGS: &str = "conf cfg cnf ini hcl xml json yml yaml toml properties template";

pub(super) fn dockerfile(config: &Config, build: &Value) -> Option<String> {
    let context = config.folder.join(build.as_object().map(|_| scalar(&build["context"]))?);
    read_text(&context.join(build["dockerfile"].as_str().unwrap_or("Dockerfile"))).ok()
}

/// Files in a mounted folder that the settings name, as paths from that folder.
pub(super) fn named_files(mount: &Value, settings: &str) -> BTreeSet<PathBuf> {
    let words = settings.split(|c: char| c.is_whitespace() || "=\"';,".contains(c)).map(Path::new);
    let paths = words.map(|it| it.strip_prefix(scalar(&mount["target"])).unwrap_or(it));
    let is_inside = |it: &&Path| it.is_relative() && it.iter().all(|part| part != "..");
    let source = Path::new(scalar(&mount["source"]));
    paths.filter(is_inside).filter(|it| source.join(it).is_file()).map(PathBuf::from).collect()
}

/// Lines of a service's files, without comments.
pub(super) fn text(config: &Config, keys: &Value, settings: &str, dockerfile: &str) -> String {
    let binds = items(&keys["volumes"]).iter().filter(|it| it["type"] == "bind");
    let configs = items(&keys["configs"]).iter();
    let configs = configs.map(|it| &config.resolved["configs"][scalar(&it["source"])]);
    let context = config.folder.join(scalar(&keys["build"]["context"]));
    let copies = dockerfile.lines().filter(|it| it.starts_with("COPY ") || it.starts_with("ADD "));
    let copied = copies.flat_map(|it| it.split_whitespace().rev().skip(1));
    let copied = copied.map(|it| context.join(it.trim_start_matches('/')));
    let paths = binds
        .flat_map(|it| bound_files(it, settings))
        .chain(configs.clone().filter_map(|it| it["file"].as_str()).map(PathBuf::from))
        // Other endings are those of the manifests of packages.
        .chain(copied.filter(|it| has_ending(it, "conf cfg cnf ini hcl")));
    // Files of the kernel have no size, and reading one may never end.
    let is_small = |it: std::fs::Metadata| (1..=SEARCHED_BYTES_MAX).contains(&it.len());
    let texts = paths.filter(|it| it.metadata().is_ok_and(is_small)).flat_map(|it| read_text(&it));
    let contents = configs.filter_map(|it| it["content"].as_str()).map(String::from);
    let texts: Vec<_> = texts.chain(contents).take(SEARCHED_FILES_MAX).collect();
    let lines = texts.iter().flat_map(|it| it.lines()).map(str::trim);
    lines.filter(|it| !it.starts_with('#')).flat_map(|it| [it, "\n"]).collect()
}

/// A bound file, the named files of a bound folder, or else all of a folder for configuration.
fn bound_files(mount: &Value, settings: &str) -> BTreeSet<PathBuf> {
    let source = Path::new(scalar(&mount["source"]));
    let mut files: BTreeSet<_> =
        named_files(mount, settings).iter().map(|it| source.join(it)).collect();
    if files.is_empty() && has_word(scalar(&mount["target"]), "etc conf config") {
        let all = source.read_dir().into_iter().flatten().flatten().map(|it| it.path());
        files.extend(all.filter(|it| has_ending(it, ENDINGS)));
    }
    files.insert(source.into());
    files
}

fn has_ending(path: &Path, endings: &str) -> bool {
    path.extension().is_some_and(|it| is_listed(endings, &it.to_string_lossy()))
}
