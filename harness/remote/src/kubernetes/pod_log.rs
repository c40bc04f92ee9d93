//! Log of the system's container during a run, over its restarts and the replacements of its pod.

use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;
use tribunal_cluster::commands::read_output;
use tribunal_cluster::launching::{RecordedProcess, Spawner};
use tribunal_cluster::{LogCapture, NodeContext};

use super::followed_pod::FollowedPod;
use super::pod::text;

/// Interval between two requests for a container that is down.
const RESTART_INTERVAL: Duration = Duration::from_secs(1);

/// Copies new lines to `log`, and notes restarts and crashes, until the future is dropped.
pub(super) async fn read_log(
    followed: Arc<FollowedPod>,
    spawner: Spawner,
    context: NodeContext,
    log: LogCapture,
) {
    let (kubectl, container) = (&followed.access.kubectl, followed.access.container.as_str());
    // Older lines could have a fatal text of an earlier run.
    let (mut pod, mut tail) = (followed.state.borrow().pod.clone(), "--tail=0");
    loop {
        let mut command =
            kubectl.command(&["logs", "--follow", pod.name(), "--container", container, tail]);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        if let Ok((mut process, pipes)) = RecordedProcess::start(&spawner, command, &context).await
        {
            let end = Box::pin(async { process.ended().await.map_err(|it| it.to_string()) });
            let output = [log.clone(), LogCapture::without_file()];
            let _ = read_output(pipes.into_iter().flatten().collect::<Vec<_>>(), output, end).await;
        }
        (pod, tail) = loop {
            sleep(RESTART_INTERVAL).await;
            let Ok(now) = kubectl.pod(&followed.name).await else { continue };
            followed.note_restarts(&now);
            let [old, new] = [&pod, &now].map(|it| it.status(container));
            if !["", text(old, "/containerID")].contains(&text(new, "/containerID")) {
                break (now, "--tail=-1");
            }
            // Only the connection has ended.
            if now.runs(container) && now.removal().is_none() {
                break (now, "--tail=0");
            }
        };
    }
}
