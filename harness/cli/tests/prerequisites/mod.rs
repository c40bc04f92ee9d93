//! Prerequisites of tests. A test that lacks one prints `SKIPPED` and passes, unless a variable of
//! the environment demands the prerequisite.

use std::fmt::Display;
use std::io::Write as _;

use tribunal_docker::Engine;

/// Whether a Docker engine is available.
///
/// # Panics
/// If there is none and `TRIBUNAL_REQUIRE_DOCKER` is set.
pub(crate) async fn has_docker() -> bool {
    is_met("TRIBUNAL_REQUIRE_DOCKER", Engine::connect().await)
}

/// Whether this machine allows a namespace cluster.
///
/// # Panics
/// If it does not and `TRIBUNAL_REQUIRE_NAMESPACES` is set.
pub(crate) fn has_namespaces() -> bool {
    let program = env!("CARGO_BIN_EXE_tribunal").as_ref();
    is_met("TRIBUNAL_REQUIRE_NAMESPACES", tribunal_namespace::probe(program))
}

/// Whether the search for a prerequisite succeeded. Prints the reason if it failed.
///
/// # Panics
/// If it failed and the environment has `variable`.
pub(crate) fn is_met<T>(variable: &str, found: Result<T, impl Display>) -> bool {
    let Err(reason) = found else { return true };
    assert!(std::env::var_os(variable).is_none(), "{variable} is set, and {reason}");
    // Write to standard error directly, because the test harness captures `eprintln!`.
    let _ = writeln!(std::io::stderr(), "SKIPPED, not tested: {reason}");
    false
}
