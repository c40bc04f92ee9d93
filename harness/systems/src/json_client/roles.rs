//! Roles of nodes, as the client program reports them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::timeout;
use tribunal_cluster::{BoxFuture, LogCapture, RoleSource};
use tribunal_history::Role;
use tribunal_history::sorted::SortedMap;

use super::ClientProgram;
use super::child::Child;
use super::message::{AnswerKind, Request};

/// Time limit for an answer.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(200);

/// Time after which a child that does not answer is replaced.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// One child for each node, so that a paused node delays no other answer. `None` while the child
/// has not answered.
type Children = Arc<Mutex<SortedMap<SocketAddr, Option<Child>>>>;

/// Source that asks the client program for the role of a node.
pub(crate) fn role_source(program: ClientProgram) -> RoleSource {
    let (program, children) = (Arc::new(program), Children::default());
    RoleSource(Arc::new(move |endpoint| -> BoxFuture<'static, Option<(Role, u64)>> {
        Box::pin(ask(Arc::clone(&program), Arc::clone(&children), endpoint))
    }))
}

async fn ask(
    program: Arc<ClientProgram>,
    children: Children,
    endpoint: SocketAddr,
) -> Option<(Role, u64)> {
    let mut child = match children.lock().await.insert(endpoint, None) {
        Some(Some(child)) => child,
        // Another question has not ended yet.
        Some(None) => return None,
        None => match Child::start(&program, None, LogCapture::without_file()) {
            Ok(child) => child,
            Err(_) => {
                children.lock().await.remove(&endpoint);
                return None;
            }
        },
    };
    // Wait for the answer in a task, because it may arrive after the caller has stopped waiting.
    let asked = tokio::spawn(async move {
        let timeout_ms = ANSWER_TIMEOUT.as_millis() as u64;
        let question = child.ask(|id| Request::Role { id, endpoint, timeout_ms });
        let answer = timeout(SILENCE_MAX, question).await.ok().and_then(Result::ok);
        match &answer {
            Some(_) => children.lock().await.insert(endpoint, Some(child)),
            None => children.lock().await.remove(&endpoint),
        };
        answer
    });
    let answer = timeout(ANSWER_TIMEOUT, asked).await.ok()?.ok()??;
    (answer.kind == AnswerKind::Ok).then_some((answer.role?, answer.term))
}
