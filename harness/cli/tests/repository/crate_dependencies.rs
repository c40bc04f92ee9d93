//! Checks which crate may use which, and the requirements for installing and packaging.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Command;

use cargo_metadata::{DependencyKind, MetadataCommand, Package};

/// Crates of this workspace on which each crate may depend.
const ALLOWED: &[(&str, &[&str])] = &[
    ("allocator", &[]),
    ("sampling", &[]),
    ("features", &["checkers", "runner"]),
    ("history", &[]),
    ("checkers", &["history"]),
    ("workloads", &["history", "checkers"]),
    ("tracer", &[]),
    ("disk", &["history"]),
    ("cluster", &["history", "tracer", "disk"]),
    ("remote", &["history", "cluster", "disk", "netfault", "docker", "namespace", "tracer"]),
    ("namespace", &["history", "cluster", "disk", "netfault"]),
    ("world", &["history", "cluster", "disk", "netfault", "namespace", "tracer"]),
    ("docker", &["history", "cluster", "disk", "netfault", "namespace"]),
    ("netfault", &["history", "cluster"]),
    ("nemesis", &["history", "cluster"]),
    ("nodes", &["history"]),
    ("systems", &["history", "cluster", "nodes"]),
    ("sim", &["history", "cluster", "nodes", "systems"]),
    ("explore", &["history", "nodes"]),
    ("engine", &["history", "checkers", "workloads", "cluster", "nemesis", "systems"]),
    ("reports", &["history"]),
    (
        "runner",
        &[
            "history",
            "checkers",
            "workloads",
            "cluster",
            "tracer",
            "disk",
            "namespace",
            "remote",
            "world",
            "docker",
            "nemesis",
            "nodes",
            "systems",
            "sim",
            "engine",
            "reports",
        ],
    ),
];

/// Dependencies that crates without I/O, or without a terminal, must not have.
const BANNED: &[(&str, &[&str])] = &[
    ("history", &["tokio", "rand", "nix"]),
    ("checkers", &["tokio", "rand", "nix"]),
    ("workloads", &["tokio", "rand", "nix"]),
    ("nemesis", &["tokio", "rand", "nix"]),
    ("reports", &["tokio", "rand", "nix"]),
    ("sim", &["tokio", "rand", "nix"]),
    ("explore", &["tokio", "rand", "nix"]),
    ("runner", &["clap", "indicatif", "anstream"]),
];

fn packages() -> Vec<Package> {
    let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    let metadata = MetadataCommand::new()
        .manifest_path(manifest)
        .no_deps()
        .other_options(vec!["--offline".into()])
        .exec()
        .expect("cargo metadata");
    metadata.packages
}

fn dependencies() -> BTreeMap<String, BTreeSet<String>> {
    let mut all = BTreeMap::new();
    for package in packages() {
        let normal = package
            .dependencies
            .iter()
            .filter(|dependency| dependency.kind != DependencyKind::Development)
            .map(|dependency| dependency.name.clone());
        all.insert(package.name.to_string(), normal.collect());
    }
    all
}

#[test]
fn crates_depend_only_on_allowed_crates() {
    let all = dependencies();
    assert_eq!(all.len(), ALLOWED.len() + 1, "the table contains every crate except `tribunal`");
    for (name, allowed) in ALLOWED {
        let known = &all[&format!("tribunal-{name}")];
        let own_crates: BTreeSet<_> =
            known.iter().filter_map(|known| known.strip_prefix("tribunal-")).collect();
        let allowed: BTreeSet<_> = allowed.iter().copied().collect();
        let forbidden: Vec<_> = own_crates.difference(&allowed).collect();
        assert!(forbidden.is_empty(), "{name} must not depend on {forbidden:?}");
        assert!(!known.contains("tribunal"), "no library depends on the program");
    }
}

#[test]
fn crates_without_io_have_no_io_dependencies() {
    let all = dependencies();
    for (name, banned) in BANNED {
        let known = &all[&format!("tribunal-{name}")];
        for banned in *banned {
            assert!(!known.contains(*banned), "{name} must not depend on {banned}");
        }
    }
}

/// Crates that cargo compiles for a selection of packages, each with its features.
fn crates_with_features(selection: &[&str]) -> BTreeSet<String> {
    let mut tree = Command::new(env!("CARGO"));
    tree.args(["tree", "--offline", "--color=never", "--prefix=none", "--format={p} {f}"]);
    tree.args(selection).current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../.."));
    let output = tree.output().expect("cargo starts");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = String::from_utf8(output.stdout).expect("UTF-8");
    lines.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect()
}

#[test]
fn the_tests_use_the_crates_that_cargo_run_has_compiled() {
    let of_run = crates_with_features(&["--edges=no-dev"]);
    let of_tests = crates_with_features(&["--workspace"]);
    let twice: Vec<_> = of_run.difference(&of_tests).collect();
    assert!(
        twice.is_empty(),
        "the tests add features to {twice:#?}; add those to harness/features/Cargo.toml"
    );
}

#[test]
fn the_installed_program_has_no_features_of_tests() {
    let crates = crates_with_features(&["--package=tribunal", "--edges=no-dev"]);
    let tokio = crates.iter().find(|it| it.starts_with("tokio ")).expect("tokio");
    assert!(!tokio.contains("test-util"), "{tokio}");
    assert!(!crates.iter().any(|it| it.starts_with("schemars ")));
}

/// Manifests that `cargo install --git` finds: it searches all folders except hidden ones and
/// `target`.
fn manifests(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        let (path, name) = (entry.path(), entry.file_name());
        if name == "Cargo.toml" {
            found.push(path);
        } else if path.is_dir() && name != "target" && !name.as_encoded_bytes().starts_with(b".") {
            manifests(&path, found);
        }
    }
}

#[test]
fn cargo_install_finds_only_tribunal() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().expect("a root");
    let mut found = Vec::new();
    manifests(&root, &mut found);
    let has_program = |package: &&Package| package.targets.iter().any(|target| target.is_bin());
    let packages = packages();
    let programs: Vec<_> = packages.iter().filter(has_program).map(|it| &*it.name).collect();
    assert_eq!(programs, ["tribunal"]);
    assert_eq!(found.len(), packages.len() + 1, "a package outside the workspace: {found:?}");
}

#[test]
fn crates_can_be_packaged_and_are_not_published() {
    for package in packages() {
        // Development dependencies need no version, because cargo then omits them from the package.
        let normal =
            package.dependencies.iter().filter(|it| it.kind != DependencyKind::Development);
        for dependency in normal.filter(|dependency| dependency.path.is_some()) {
            let version = dependency.req.to_string();
            assert_ne!(version, "*", "{} needs a version of {}", package.name, dependency.name);
        }
        let folder = package.manifest_path.parent().expect("a folder");
        for file in ["LICENSE-MIT", "LICENSE-APACHE"] {
            assert!(folder.join(file).is_file(), "{} has no {file}", package.name);
        }
    }
    let config = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.cargo/config.toml");
    let config = std::fs::read_to_string(config).expect("the configuration of cargo");
    assert!(
        config.contains("credential-provider = [\"false\"]"),
        "accidental publishing is possible"
    );
}
