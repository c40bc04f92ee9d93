//! Tracer and disk in an agent.

use std::time::Duration;

use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;
use tribunal_cluster::launching::{Answer, MachinePlace, MachineState, Order};
use tribunal_cluster::{BoxFuture, MachineOptions};

use super::{GONE, outcome};
use crate::Session;
use crate::protocol::{Service, receive, send};

/// Greatest age of the state. The last one is all that is known of a machine that is lost.
const LOOK_INTERVAL: Duration = Duration::from_millis(200);

type Request = (Order, oneshot::Sender<Result<Answer, String>>);

/// Passes orders to an agent, one at a time. The agent drops tracer and disk with this value.
pub(crate) struct RemoteMachine {
    // Unbounded, because a supervisor waits for all but a few of its orders.
    requests: mpsc::UnboundedSender<Request>,
    state: watch::Receiver<MachineState>,
}

impl RemoteMachine {
    /// The error is the reason why the agent's machine cannot have them.
    pub(crate) async fn open(session: &Session, options: &MachineOptions) -> Result<Self, String> {
        let mut stream = session.open(&Service::Machine(options.to_text()));
        outcome(&mut stream).await?;
        let (requests, mut inbox) = mpsc::unbounded_channel::<Request>();
        let (latest, state) = watch::channel(MachineState::default());
        tokio::spawn(async move {
            let look = |_| Some((Order::Look, oneshot::channel().0));
            while let Some((order, done)) =
                timeout(LOOK_INTERVAL, inbox.recv()).await.unwrap_or_else(look)
                && send(&mut stream, &order).await.is_ok()
                && let Ok((answer, state)) = receive(&mut stream).await
            {
                latest.send_replace(state);
                let _ = done.send(answer);
            }
        });
        Ok(RemoteMachine { requests, state })
    }
}

impl MachinePlace for RemoteMachine {
    fn order(&self, order: Order) -> BoxFuture<'static, Result<Answer, String>> {
        let (done, answer) = oneshot::channel();
        let _ = self.requests.send((order, done));
        Box::pin(async { answer.await.unwrap_or_else(|_| Err(GONE.into())) })
    }

    fn state(&self) -> MachineState {
        self.state.borrow().clone()
    }
}
