//! Watches whether a site is still there.
//!
//! The loss of a site is a fault that the claim may not cover, so only a violation before its last
//! answer counts. The end of a node is a crash only if its agent outlives it, because a shutdown
//! ends both.

use std::future::pending;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tribunal_cluster::BoxFuture;
use tribunal_cluster::launching::Loss;
use tribunal_history::{Nanos, NodeId};

use super::{GONE, clock};
use crate::channel::LEASE;
use crate::network::Network;
use crate::{Provider, Session, Site};

/// Interval of the questions that tell when a site was last there.
const ASK_INTERVAL: Duration = Duration::from_millis(250);
/// Time limit for a provider's explanation of a loss.
const EXPLAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Watch over one site. It ends with this value.
pub(crate) struct Presence {
    /// `None` if the provider replaces sessions.
    session: Option<Session>,
    loss: watch::Receiver<Option<Loss>>,
    _task: JoinSet<()>,
}

impl Presence {
    pub(crate) fn watch(
        (node, site): (NodeId, &Site),
        provider: &dyn Provider,
        network: Network,
        origin: Instant,
    ) -> Presence {
        let session = (!provider.replaces_sites()).then(|| site.session.clone());
        let (own, name, cause) = (session.clone(), site.name.clone(), provider.explain_loss(node));
        let reported = site.existing.as_ref().and_then(|launcher| launcher.lost());
        let ((lost, loss), mut task) = (watch::channel(None), JoinSet::new());
        task.spawn(async move {
            let silence = async {
                let Some(session) = own else { return pending().await };
                let time = last_answer(&session, origin).await;
                let reason = timeout(LEASE, session.ended()).await.ok().and_then(Result::err);
                let cause = timeout(EXPLAIN_TIMEOUT, cause).await.ok().flatten();
                (time, format!("{name} is lost: {}", cause.or(reason).as_deref().unwrap_or(GONE)))
            };
            let (time, text) = tokio::select! {
                loss = silence => loss,
                text = reported.unwrap_or_else(|| Box::pin(pending())) => {
                    (origin.elapsed().saturating_sub(LEASE).into(), text)
                }
            };
            // Its agent heals by itself, and the others must be healed without it.
            network.away(node);
            lost.send_replace(Some(Loss { node, time, text }));
        });
        Presence { session, loss, _task: task }
    }

    /// Waits for the loss; `None` if the watch ends first.
    pub(crate) fn lost(&self) -> BoxFuture<'static, Option<Loss>> {
        let mut loss = self.loss.clone();
        Box::pin(async move { loss.wait_for(Option::is_some).await.ok()?.clone() })
    }

    /// Waits until the site has answered or is lost.
    pub(crate) async fn check(&self) -> Option<Loss> {
        match &self.session {
            Some(session) if clock::read(session).await.is_none() => self.lost().await,
            _ => self.loss.borrow().clone(),
        }
    }
}

/// Asks until the session ends. Returns the time of the last question that got an answer.
async fn last_answer(session: &Session, origin: Instant) -> Nanos {
    let mut answered = Nanos::ZERO;
    loop {
        let asked = origin.elapsed().into();
        if clock::read(session).await.is_none() {
            return answered;
        }
        answered = asked;
        sleep(ASK_INTERVAL).await;
    }
}
