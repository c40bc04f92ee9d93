//! Starts tasks as trait objects, because tokio compiles about 170 functions for each type of task.

use tokio::task::{JoinHandle, JoinSet};

use crate::BoxFuture;

/// As [`tokio::spawn`].
pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> JoinHandle<()> {
    tokio::spawn(Box::pin(task) as BoxFuture<'static, ()>)
}

/// As [`JoinSet::spawn`].
pub fn spawn_in(set: &mut JoinSet<()>, task: impl Future<Output = ()> + Send + 'static) {
    set.spawn(Box::pin(task) as BoxFuture<'static, ()>);
}
