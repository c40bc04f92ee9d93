//! First messages to a node, which contain its name and the names of the other nodes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use serde_json::{Value as Json, json};
use tokio::time::sleep;
use tribunal_cluster::{Body, BoxFuture, NodeContext, ReadyQuestion};
use tribunal_history::NodeId;

use super::callers::Connection;
use super::name_of;

/// Delay after a node refused a first message, so that repeated refusals do not fill the node's
/// log.
const REFUSED_DELAY: Duration = Duration::from_secs(1);

/// First messages to a node after one of its starts.
struct Introduction {
    endpoint: SocketAddr,
    node: String,
    messages: Vec<Body>,
    /// Id of the next request. It goes on counting after a restart.
    next_id: Arc<AtomicU64>,
}

/// Question that is answered with yes when the node knows its name. `neighbours` is the message
/// with the topology, if there is one.
pub(super) fn question(
    context: &NodeContext,
    neighbours: Option<Body>,
    next_id: Arc<AtomicU64>,
) -> ReadyQuestion {
    let node = name_of(context.node);
    let all: Vec<String> = NodeId::all(context.nodes).map(name_of).collect();
    let init = json!({ "type": "init", "node_id": node, "node_ids": all });
    let messages: Vec<_> = init.as_object().cloned().into_iter().chain(neighbours).collect();
    let introduction =
        Arc::new(Introduction { endpoint: context.addresses.client, node, messages, next_id });
    ReadyQuestion(Arc::new(move || -> BoxFuture<'static, bool> {
        let introduction = Arc::clone(&introduction);
        Box::pin(async move { introduction.perform().await.unwrap_or_default() })
    }))
}

impl Introduction {
    async fn perform(&self) -> std::io::Result<bool> {
        // This client has the number of the node. Clients that perform operations have higher
        // numbers.
        let client = self.node.replacen('n', "c", 1);
        let mut connection = Connection::open(self.endpoint, client).await?;
        for message in &self.messages {
            let id = self.next_id.fetch_add(1, Ordering::Relaxed);
            let answer = connection.ask(&self.node, id, message.clone()).await?;
            let kind = answer.get("type").and_then(Json::as_str).unwrap_or_default();
            if kind == "error" {
                sleep(REFUSED_DELAY).await;
                return Ok(false);
            }
        }
        Ok(true)
    }
}
