//! Body of a response: a rendered page, or a file that is read while the client takes it.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use http_body_util::{Either, Full};
use hyper::body::{Bytes, Frame};
use tokio::task::{JoinHandle, spawn_blocking};

/// Number of bytes that are read at a time.
const CHUNK_BYTES: u64 = 64 << 10;

pub(super) type Body = Either<Full<Bytes>, FileBody>;

/// First bytes of a file. A history that grows is sent with the length that was announced.
pub(super) struct FileBody {
    file: Arc<File>,
    /// Positions that are not read yet.
    rest: std::ops::Range<u64>,
    reading: Option<JoinHandle<io::Result<Vec<u8>>>>,
}

impl FileBody {
    pub(super) fn new(file: File, length: u64) -> FileBody {
        FileBody { file: Arc::new(file), rest: 0..length, reading: None }
    }
}

impl hyper::body::Body for FileBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let FileBody { file, rest, reading } = self.get_mut();
        if rest.is_empty() {
            return Poll::Ready(None);
        }
        let (start, length) = (rest.start, CHUNK_BYTES.min(rest.end - rest.start));
        let task = reading.get_or_insert_with(|| {
            let file = Arc::clone(file);
            spawn_blocking(move || {
                let mut chunk = vec![0; length as usize];
                // A file that became shorter is an error, so the client notices the missing part.
                file.read_exact_at(&mut chunk, start).map(|()| chunk)
            })
        });
        let chunk = ready!(Pin::new(task).poll(context));
        (*reading, rest.start) = (None, start + length);
        let chunk = chunk.unwrap_or_else(|error| Err(io::Error::other(error)));
        Poll::Ready(Some(chunk.map(|chunk| Frame::data(chunk.into()))))
    }
}
