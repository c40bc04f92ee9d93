//! Watches a container until it ends, and finds the reason of its end.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bollard::errors::Error;
use bollard::models::ContainerState;
use bollard::query_parameters::WaitContainerOptions;
use futures_util::StreamExt;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tribunal_cluster::End;

use crate::containers;
use crate::engine::{Engine, error_text};

/// Time limit for the engine to report the reason of a node's end. The engine reports the end
/// first, and only later that the agent had ended before or that memory ran out.
const REASON_TIMEOUT: Duration = Duration::from_millis(500);

/// Interval at which the engine is asked for the reason of a node's end.
const REASON_INTERVAL: Duration = Duration::from_millis(10);

/// Exit status of a process that SIGKILL ended.
const KILLED: i64 = 128 + 9;

/// Exit status of a container and whether its memory ran out, or the reason why they are unknown.
pub(crate) type Ended = Result<(i64, bool), String>;

/// Waits for the end of a container and sends the exit status to `ended`.
pub(crate) async fn wait(
    engine: Engine,
    (id, agent): (String, String),
    is_kill_requested: Arc<AtomicBool>,
    ended: watch::Sender<Option<Ended>>,
) {
    let end = match wait_code(&engine, &id).await {
        Ok(KILLED) if is_kill_requested.load(Ordering::Acquire) => Ok((KILLED, false)),
        Ok(KILLED) => find_reason(&engine, &id, &agent).await,
        Ok(code) => Ok((code, false)),
        Err(reason) => Err(reason),
    };
    ended.send_replace(Some(end));
}

pub(crate) async fn wait_code(engine: &Engine, id: &str) -> Result<i64, String> {
    let mut waited = engine.docker().wait_container(id, None::<WaitContainerOptions>);
    match waited.next().await {
        Some(Ok(response)) => Ok(response.status_code),
        // The library returns every exit status except 0 as an error.
        Some(Err(Error::DockerContainerWaitError { code, .. })) => Ok(code),
        Some(Err(error)) => Err(error_text(&error)),
        None => Err("the engine ended its answer".into()),
    }
}

/// Finds the reason of a SIGKILL that no command requested: the container ran out of memory, the
/// agent ended, which is not a failure of the node, or another program sent the signal.
async fn find_reason(engine: &Engine, id: &str, agent_id: &str) -> Ended {
    let by = Instant::now() + REASON_TIMEOUT;
    loop {
        // Ask again each time, because the engine learns of the end and of its reason separately.
        let state = inspect(engine, id).await.unwrap_or_default();
        if state.oom_killed == Some(true) {
            return Ok((KILLED, true));
        }
        let agent = inspect(engine, agent_id).await?;
        if agent.running == Some(false) {
            let code = agent.exit_code.unwrap_or_default();
            let words = containers::last_lines(engine, agent_id).await;
            return Err(format!(
                "its agent ended with exit status {code}, and the node with it{words}"
            ));
        }
        if Instant::now() + REASON_INTERVAL > by {
            return Ok((KILLED, false));
        }
        sleep(REASON_INTERVAL).await;
    }
}

pub(crate) async fn inspect(engine: &Engine, id: &str) -> Result<ContainerState, String> {
    engine
        .container(id)
        .await
        .map(|answer| answer.state.unwrap_or_default())
        .map_err(|error| crate::engine::error_text(&error))
}

/// Converts the end of a container into that of a process.
pub(crate) fn describe(ended: &Ended) -> io::Result<End> {
    let (code, no_memory) = ended.as_ref().map_err(|reason| io::Error::other(reason.clone()))?;
    let is_killed = *code == KILLED;
    let words = match (*code, no_memory) {
        (code, true) => format!("exit status {code}: out of its container's memory"),
        (KILLED, false) => "signal SIGKILL".into(),
        (code, false) => format!("exit status {code}"),
    };
    Ok(End { code: i32::try_from(*code).ok(), is_killed, words })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fake;

    const NODE: &str = "GET /containers/node/json";
    const AGENT: &str = "GET /containers/agent/json";
    const ENDED: &str = r#"{"State":{"Running":false,"ExitCode":137,"OOMKilled":false}}"#;
    const RUNS: &str = r#"{"State":{"Running":true}}"#;

    async fn reason_of_end(answers: Vec<fake::Answer>) -> Ended {
        let (engine, _) = fake::connected(answers).await;
        find_reason(&engine, "node", "agent").await
    }

    #[tokio::test]
    async fn the_reason_of_a_kill_is_found_despite_late_answers() {
        // The engine reports the agent's end later than the node's.
        let late =
            vec![(NODE, 200, ENDED), (AGENT, 200, RUNS), (AGENT, 200, RUNS), (AGENT, 200, ENDED)];
        let reason = reason_of_end(late).await.unwrap_err();
        assert!(reason.starts_with("its agent ended with exit status 137"), "{reason}");
        let hungry = r#"{"State":{"Running":false,"ExitCode":137,"OOMKilled":true}}"#;
        assert_eq!(reason_of_end(vec![(NODE, 200, hungry)]).await, Ok((KILLED, true)));
        // The engine also reports later that memory ran out.
        let late = vec![(NODE, 200, ENDED), (AGENT, 200, RUNS), (NODE, 200, hungry)];
        assert_eq!(reason_of_end(late).await, Ok((KILLED, true)));
        assert_eq!(
            reason_of_end(vec![(NODE, 200, ENDED), (AGENT, 200, RUNS)]).await,
            Ok((KILLED, false))
        );
        // If Docker does not tell whether the agent has ended, the node's end does not count as a
        // failure of the node.
        let mute = vec![(NODE, 200, ENDED), (AGENT, 500, r#"{"message":"busy"}"#)];
        assert_eq!(reason_of_end(mute).await, Err("busy".to_owned()));
    }

    #[test]
    fn ends_are_described_as_text() {
        let words = |code, no_memory| describe(&Ok((code, no_memory))).unwrap();
        assert!(words(KILLED, false).is_killed && words(KILLED, true).is_killed);
        assert!(words(KILLED, true).words.contains("out of its container's memory"));
        assert_eq!(words(69, false).code, Some(69));
        assert!(describe(&Err("gone".into())).is_err());
    }
}
