//! Starts tasks as trait objects, because tokio compiles about 170 functions for each type of task.

use futures_util::FutureExt;

/// As [`tokio::spawn`].
pub(super) fn spawn(task: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(task.boxed());
}
