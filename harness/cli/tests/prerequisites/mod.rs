//! Prerequisites of tests. A test that lacks one prints `SKIPPED` and passes, unless a variable of
//! the environment demands the prerequisite.

use tribunal_docker::Engine;
pub(crate) use tribunal_sampling::is_met;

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
