//! Runs futures in ways that are cheap to compile. Tokio and `futures` compile up to 170 functions
//! for each type of task, so most tasks reach them as trait objects.

use std::any::Any;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::future::{MaybeDone, maybe_done};
use tokio::runtime::Runtime;
use tokio::task::{JoinError, JoinHandle, JoinSet};

use crate::BoxFuture;

/// As [`tokio::spawn`].
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(Box::pin(task) as BoxFuture<'static, ()>)
}

/// As [`JoinSet::spawn`].
pub fn spawn_in(set: &mut JoinSet<()>, task: impl Future<Output = ()> + Send + 'static) {
    set.spawn(Box::pin(task) as BoxFuture<'static, ()>);
}

/// As [`tokio::task::spawn_blocking`]: the work starts at once, and outlives a dropped future.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> BoxFuture<'static, Result<T, JoinError>> {
    let task = start_blocking(Box::new(|| Box::new(work())));
    Box::pin(async { Ok(*task.await?.downcast().expect("invariant: the work returns this type")) })
}

type AnyOutput = Box<dyn Any + Send>;

fn start_blocking(work: Box<dyn FnOnce() -> AnyOutput + Send>) -> JoinHandle<AnyOutput> {
    tokio::task::spawn_blocking(work)
}

/// As [`Runtime::block_on`].
pub fn block_on<F: Future>(runtime: &Runtime, future: F) -> F::Output {
    let (mut future, mut output) = (Box::pin(future), None);
    poll_until_ready(runtime, &mut |context| {
        future.as_mut().poll(context).map(|it| output = Some(it))
    });
    output.expect("invariant: the future has ended")
}

fn poll_until_ready(runtime: &Runtime, poll: &mut dyn FnMut(&mut Context<'_>) -> Poll<()>) {
    runtime.block_on(poll_fn(poll));
}

/// Runs the futures concurrently, and returns their outputs in order. Each wake-up polls all that
/// have not ended, which suits one future for each node.
pub fn join_all<F: Future>(futures: impl IntoIterator<Item = F>) -> JoinAll<F> {
    let mut parts = Vec::new();
    for future in futures {
        parts.push(Box::pin(maybe_done(future)));
    }
    JoinAll(parts)
}

/// Future of [`join_all`].
#[must_use]
pub struct JoinAll<F: Future>(Vec<Pin<Box<MaybeDone<F>>>>);

impl<F: Future> Future for JoinAll<F> {
    type Output = Vec<F::Output>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let mut is_done = true;
        for part in &mut self.0 {
            is_done &= part.as_mut().poll(context).is_ready();
        }
        if !is_done {
            return Poll::Pending;
        }
        let mut outputs = Vec::new();
        for part in &mut self.0 {
            outputs.push(part.as_mut().take_output().expect("invariant: every future has ended"));
        }
        Poll::Ready(outputs)
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    fn runtime() -> Runtime {
        tokio::runtime::Builder::new_current_thread().build().unwrap()
    }

    #[test]
    fn joined_futures_run_concurrently_and_keep_their_order() {
        let (send, receive) = oneshot::channel();
        let waits: BoxFuture<'_, u8> = Box::pin(async { receive.await.unwrap() });
        let sends = Box::pin(async { send.send(1).map(|()| 2).unwrap() });
        assert_eq!(block_on(&runtime(), join_all([waits, sends])), [1, 2]);
        assert!(block_on(&runtime(), join_all(Vec::<BoxFuture<'_, u8>>::new())).is_empty());
    }

    #[test]
    fn blocking_work_returns_its_output_or_its_panic() {
        block_on(&runtime(), async {
            assert_eq!(spawn_blocking(|| "done").await.unwrap(), "done");
            assert!(spawn_blocking::<()>(|| panic!("planted")).await.unwrap_err().is_panic());
        });
    }

    #[test]
    fn blocking_work_runs_although_its_future_is_dropped() {
        let (send, receive) = oneshot::channel();
        block_on(&runtime(), async {
            drop(spawn_blocking(|| send.send(1)));
            assert_eq!(receive.await, Ok(1));
        });
    }
}
