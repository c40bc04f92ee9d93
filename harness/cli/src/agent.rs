//! `tribunal agent`: injects faults into the network of a node's container. The Docker cluster
//! starts this command, not the user.

use std::time::Duration;

use tribunal_docker::agent::{AgentError, AgentOptions};
use tribunal_docker::{TOKEN_VARIABLE, agent};

use crate::args::{AgentAction, AgentArgs};
use crate::exit::{Exit, Failure};
use crate::output;

/// Time without contact to the controller after which the agent ends.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(15);

/// Runs `tribunal agent`.
pub(crate) fn command(args: &AgentArgs) -> Result<Exit, Failure> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| failure(&error.to_string()))?;
    let options = || {
        let token = std::env::var(TOKEN_VARIABLE)
            .map_err(|_| failure(&format!("{TOKEN_VARIABLE} is not set: there is no run")))?;
        Ok(AgentOptions { listen: args.listen, token, patience: CONTROLLER_TIMEOUT })
    };
    let ended = match args.action {
        AgentAction::Probe => runtime.block_on(agent::probe()).map(|it| output::json(&it)),
        AgentAction::Run => agent::run_on_this_thread(options()?),
        AgentAction::Heal => runtime.block_on(agent::heal(options()?)),
    };
    // Dropping the runtime would wait for blocked threads, possibly forever.
    runtime.shutdown_background();
    ended.map(|()| Exit::Valid).map_err(|error| agent_failure(&error))
}

fn agent_failure(error: &AgentError) -> Failure {
    failure(&error.to_string())
}

fn failure(reason: &str) -> Failure {
    Failure::new(Exit::Environment, reason, "this command is started by clusters")
}
