//! Server on loopback that sends given bytes, for the tests of clients.

use std::net::SocketAddr;

use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

/// Server that answers one connection at a time.
pub(crate) struct MockServer {
    runtime: Runtime,
    listener: TcpListener,
}

impl MockServer {
    pub(crate) fn new() -> MockServer {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        MockServer { runtime, listener }
    }

    /// Result of a client whose connection receives `bytes` and then ends.
    pub(crate) fn sends<T>(&self, bytes: &[u8], client: impl AsyncFnOnce(SocketAddr) -> T) -> T {
        let server = async {
            let (mut stream, _) = self.listener.accept().await.unwrap();
            stream.write_all(bytes).await.unwrap();
            stream.shutdown().await.unwrap();
            // Keep the socket open, because closing it with an unread request resets it.
            stream
        };
        let client = client(self.listener.local_addr().unwrap());
        self.runtime.block_on(async { tokio::join!(server, client).1 })
    }
}
