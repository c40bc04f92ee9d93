//! Forwards to tokio and `futures`, for programs written against 0.1.2.

use tokio::runtime::Runtime;
use tokio::task::{JoinError, JoinHandle, JoinSet};

use crate::BoxFuture;

#[deprecated = "use `tokio::spawn`"]
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(task)
}

#[deprecated = "use `JoinSet::spawn`"]
pub fn spawn_in(set: &mut JoinSet<()>, task: impl Future<Output = ()> + Send + 'static) {
    set.spawn(task);
}

#[deprecated = "use `tokio::task::spawn_blocking`"]
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BoxFuture<'static, Result<T, JoinError>> {
    Box::pin(tokio::task::spawn_blocking(work))
}

#[deprecated = "use `Runtime::block_on`"]
pub fn block_on<F: Future>(runtime: &Runtime, future: F) -> F::Output {
    runtime.block_on(future)
}

#[deprecated = "use `futures::future::join_all`"]
pub fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> JoinAll<F> {
    futures_util::future::join_all(futures)
}

pub use futures_util::future::JoinAll;
