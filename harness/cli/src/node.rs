//! `tribunal node`: runs a node. Clusters start this command, not users.

use std::process;

use tribunal_nodes::runtime;
use tribunal_nodes::runtime::NodeOptions;
use tribunal_nodes::tls::Identity;

use crate::args::NodeArgs;
use crate::exit::{Exit, Failure};

/// Runs the node until it is killed or fails.
pub(crate) fn command(args: &NodeArgs) -> Result<Exit, Failure> {
    // Set the name that tools such as `ps` show. Otherwise it depends on the path by which the
    // process was started.
    let _ = nix::sys::prctl::set_name(c"tribunal");
    let identity = std::env::var(Identity::VARIABLE).ok().and_then(|text| Identity::read(&text));
    let ended = NodeOptions::read(&args.config)
        .and_then(|options| runtime::run(NodeOptions { identity, ..options }));
    match ended {
        Ok(()) => Ok(Exit::Valid),
        Err(error) => {
            // The cluster reports this line as the reason why the node ended. The exit code
            // identifies the kind of error.
            eprintln!("error: {error}");
            process::exit(i32::from(error.exit_code()));
        }
    }
}
