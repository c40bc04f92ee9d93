//! A caller's asynchronous client, and the outcomes that follow from its errors.

use std::fmt;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use futures_util::FutureExt as _;
use tribunal_cluster::BoxFuture;
use tribunal_history::{ErrorClass, NodeId, Operation, Outcome, ProcessId};
use tribunal_reports::clean;
use tribunal_systems::{Caller, Callers, Remark};

/// Largest number of characters of an error that a run reports.
const ERROR_CHARS_MAX: usize = 300;

/// Any error of a client.
pub type ClientError = Box<dyn std::error::Error + Send + Sync>;

/// Connection of one client to one node. All clients share one thread of tokio, so none may block.
pub trait Client: Send + 'static {
    /// Performs an operation, and never repeats it. Return [`Outcome::Fail`] only if it certainly
    /// had no effect and will have none.
    ///
    /// # Errors
    /// Any error, like a missed deadline, ends the operation as `info` and drops the client. The
    /// next operation connects again. A panic makes the run a harness error.
    fn invoke(
        &mut self,
        operation: &Operation,
    ) -> impl Future<Output = Result<Outcome, ClientError>> + Send;

    /// Takes the details of the operation that has just returned: the reason for a `fail` or
    /// `info`, and the node that answered. The text of a returned error is recorded without this.
    fn take_remark(&mut self) -> Remark {
        Remark::default()
    }
}

/// A [`Client`] as a trait object.
pub(super) trait AnyClient: Send {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> Attempt<'a, Outcome>;

    fn take_remark(&mut self) -> Remark;
}

impl<C: Client> AnyClient for C {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> Attempt<'a, Outcome> {
        Box::pin(Client::invoke(self, operation))
    }

    fn take_remark(&mut self) -> Remark {
        Client::take_remark(self)
    }
}

type Attempt<'a, T> = BoxFuture<'a, Result<T, ClientError>>;

pub(super) type Connect = dyn Fn(SocketAddr) -> Attempt<'static, Box<dyn AnyClient>> + Send + Sync;

/// Clients of one run.
#[derive(Clone)]
pub(super) struct OwnCallers {
    connect: Arc<Connect>,
    seen: Arc<Seen>,
}

/// Facts that tell a broken client from a system under faults.
#[derive(Debug, Default)]
struct Seen {
    has_outcome: AtomicBool,
    first_error: OnceLock<String>,
    first_panic: OnceLock<String>,
}

impl OwnCallers {
    pub(super) fn new(connect: Arc<Connect>) -> OwnCallers {
        OwnCallers { connect, seen: Arc::default() }
    }
}

impl fmt::Debug for OwnCallers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.seen.fmt(f)
    }
}

impl Callers for OwnCallers {
    fn caller(&self, _process: ProcessId, _node: NodeId, address: SocketAddr) -> Box<dyn Caller> {
        Box::new(OwnCaller { all: self.clone(), address, client: None, remark: Remark::default() })
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        let Seen { has_outcome, first_error, first_panic } = &*self.seen;
        let error = first_error.get().filter(|_| !has_outcome.load(Ordering::Relaxed));
        let error = error.map(|it| format!("the clients had only errors, first: {it}"));
        let panic = first_panic.get().map(|it| format!("a client panicked: {it}"));
        let errors: Vec<_> =
            panic.iter().chain(&error).map(|it| clean(it, ERROR_CHARS_MAX)).collect();
        Box::pin(std::future::ready(errors))
    }
}

struct OwnCaller {
    all: OwnCallers,
    address: SocketAddr,
    client: Option<Box<dyn AnyClient>>,
    remark: Remark,
}

impl OwnCaller {
    async fn attempt(&mut self, operation: &Operation) -> Result<Outcome, (Outcome, ClientError)> {
        // The future owns the client, so no later operation reads the answer to a cancelled one.
        let mut client = match self.client.take() {
            Some(client) => client,
            None => (self.all.connect)(self.address)
                .await
                .map_err(|error| (Outcome::Fail(ErrorClass::ConnectionRefused), error))?,
        };
        let outcome = client.invoke(operation).await;
        self.remark = client.take_remark();
        let outcome =
            outcome.map_err(|error| (Outcome::Info(ErrorClass::ConnectionLost), error))?;
        self.client = Some(client);
        Ok(outcome)
    }
}

impl Caller for OwnCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        Box::pin(async move {
            // The run has failed, and each further panic would print its message.
            if self.all.seen.first_panic.get().is_some() {
                return Outcome::Fail(ErrorClass::Protocol);
            }
            let ended = AssertUnwindSafe(self.attempt(operation)).catch_unwind().await;
            let seen = &self.all.seen;
            match ended {
                Ok(Ok(outcome)) => {
                    seen.has_outcome.store(true, Ordering::Relaxed);
                    outcome
                }
                Ok(Err((outcome, error))) => {
                    seen.first_error.get_or_init(|| error.to_string());
                    self.remark.explain(outcome, &*error)
                }
                Err(panic) => {
                    seen.first_panic.get_or_init(|| tribunal_nodes::words_of(&*panic).to_owned());
                    Outcome::Info(ErrorClass::Protocol)
                }
            }
        })
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}
