//! Runs whose nodes and clients use TLS.

use std::path::{Path, PathBuf};

use crate::support::Tribunal;

const RUN: &[&str] = &["run", "--nodes", "3", "--option", "tls=on", "--seed", "1"];

/// Identifier of the curve of all keys, in DER form. Every key and certificate contains it.
const CURVE: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_a_run_with_tls_is_valid_and_stores_no_key() {
    let tribunal = Tribunal::new();
    let args = [RUN, &["--time-limit", "15s", "--nemesis", "kill"]].concat();
    tribunal.call(&args).exits(0).prints("VALID");
    let trial = std::fs::read_to_string(tribunal.store().join("latest/run.json")).unwrap();
    for who in ["that may only read", "of another authority"] {
        assert!(trial.contains(&format!("a client {who} was refused")), "{trial}");
    }
    let digits: String = CURVE.iter().map(|byte| format!("{byte:02x}")).collect();
    let files = files(&tribunal.store());
    assert!(files.len() > 5, "{files:?}");
    for file in files {
        let bytes = std::fs::read(&file).unwrap();
        let has = |part: &[u8]| bytes.windows(part.len()).any(|found| found == part);
        assert!(!has(CURVE) && !has(digits.as_bytes()), "{}", file.display());
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_unauthorized_clients_find_planted_bugs() {
    for (bug, words) in [
        ("tls.any_authority", "opened a session for a client of another authority"),
        ("rights.unchecked_forwards", "opened a session for a client that may only read"),
    ] {
        let args = [RUN, &["--time-limit", "5s", "--nemesis", "none", "--bug", bug]].concat();
        Tribunal::new().call(&args).exits(1).prints(words);
    }
}

#[test]
fn the_simulator_refuses_tls() {
    let args = [RUN, &["--cluster", "sim"]].concat();
    Tribunal::new().call(&args).exits(64).prints("needs real connections");
}
