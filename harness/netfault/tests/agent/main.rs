//! Tests of the agent on the real kernel, in separate network namespaces.

mod cuts;
mod harms;
mod lab;
mod server;

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use tribunal_netfault::agent::{AgentOptions, heal, run};

/// Not a test: other tests start this function as a separate process in the node's namespace.
#[test]
fn agent_process() {
    let Ok(role) = std::env::var("TRIBUNAL_TEST_AGENT") else { return };
    let patience = std::env::var("TRIBUNAL_TEST_PATIENCE").expect("how long");
    let options = AgentOptions {
        listen: SocketAddr::from((Ipv4Addr::UNSPECIFIED, lab::AGENT_PORT)),
        token: lab::TOKEN.to_owned(),
        patience: Duration::from_millis(patience.parse().expect("a number")),
    };
    if let Ok(kept) = std::env::var("TRIBUNAL_TEST_CAPABILITIES") {
        keep_capabilities(kept.split_whitespace().map(|one| one.parse().expect("a number")));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.expect("a runtime");
    let result = match role.as_str() {
        "run" => runtime.block_on(run(options)),
        _ => runtime.block_on(heal(options)),
    };
    if let Err(error) = &result {
        eprintln!("{role}: {error}");
    }
    std::process::exit(i32::from(result.is_err()) * 3);
}

/// Drops all capabilities of this thread, and of processes that it starts, except `kept`.
fn keep_capabilities(kept: impl Iterator<Item = u32>) {
    const VERSION_3: u32 = 0x2008_0522;
    let kept = kept.fold(0, |mask, number| mask | 1_u32 << number);
    let header = [VERSION_3, 0];
    // Effective, permitted and inheritable sets for the first 32 capabilities, then for the others.
    let sets = [kept, kept, 0, 0, 0, 0];
    // SAFETY: the call expects structures of two and six 32-bit numbers, and both arrays are alive.
    let result = unsafe { libc::syscall(libc::SYS_capset, header.as_ptr(), sets.as_ptr()) };
    assert_eq!(result, 0, "{}", std::io::Error::last_os_error());
}
