//! Frames on a stream: a big-endian 32-bit length, then a message with its checksum.

use bytes::{BufMut as _, Bytes, BytesMut};
use serde::Serialize;
use tokio_util::codec::LengthDelimitedCodec;

use crate::{FRAME_BYTES_MAX, encode_frame};

/// Maximum size of a frame between peers in bytes. A log entry with the longest client request must
/// fit together with the rest of its message.
pub(super) const PEER_FRAME_BYTES_MAX: usize = 2 * FRAME_BYTES_MAX;

/// Creates a codec that splits a stream into frames. It rejects frames longer than `max` before
/// reading them.
pub(super) fn codec(max: usize) -> LengthDelimitedCodec {
    LengthDelimitedCodec::builder().max_frame_length(max).new_codec()
}

/// Appends a frame with the message, encoded by [`encode_frame`], to `out`. Returns false and
/// appends nothing if the frame is longer than `max`.
pub(super) fn encode(message: &impl Serialize, max: usize, out: &mut BytesMut) -> bool {
    append(&encode_frame(message), max, out)
}

/// As [`encode`], for a message that is encoded already.
pub(super) fn append(body: &[u8], max: usize, out: &mut BytesMut) -> bool {
    let fits = body.len() <= max;
    if fits {
        out.put_u32(body.len() as u32);
        out.put_slice(body);
    }
    fits
}

/// Returns a complete frame with the message.
pub(super) fn frame(message: &impl Serialize) -> Bytes {
    let mut out = BytesMut::new();
    encode(message, usize::MAX, &mut out);
    out.freeze()
}
