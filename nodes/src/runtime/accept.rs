//! Loop that accepts connections, common to all listeners.

use std::sync::Arc;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::sleep;

/// Delay after a failed accept. If the process has no free file descriptors, the next accept would
/// fail at once.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);

/// Accepts connections without end and serves each in its own task, at most `max` at once. Further
/// connections are closed as soon as they are accepted.
pub(super) async fn accept_each<F>(
    listener: TcpListener,
    who: &'static str,
    max: usize,
    mut serve: impl FnMut(TcpStream) -> F,
) where
    F: Future<Output = ()> + Send + 'static,
{
    let room = Arc::new(Semaphore::new(max));
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(who, %error, "cannot accept a connection");
                sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };
        let Ok(permit) = Arc::clone(&room).try_acquire_owned() else {
            tracing::warn!(who, max, "closed a new connection, because too many are open");
            continue;
        };
        let served = serve(stream);
        tokio::spawn(async move {
            served.await;
            drop(permit);
        });
    }
}
