//! File of a checkpoint: the snapshot and the records of the tail, each in a frame. Each frame
//! contains the number of records in the tail.

use std::sync::Arc;

use super::StoreError;
use super::frame::{Frame, HEADER_BYTES, Header, Kind};
use super::segment::corruption;

/// Content of a checkpoint.
#[derive(Debug)]
pub(super) struct Checkpoint {
    /// Sequence number of the first record after the checkpoint.
    pub(super) next: u64,
    pub(super) snapshot: Arc<[u8]>,
    pub(super) tail: Vec<Vec<u8>>,
}

/// Appends the complete file of a checkpoint to `file`. `payload` appends the bytes of a record.
pub(super) fn encode<R>(
    (generation, next): (u64, u64),
    (snapshot, tail): (&[u8], &[R]),
    payload: impl Fn(&R, &mut Vec<u8>),
    file: &mut Vec<u8>,
) -> Result<(), StoreError> {
    let header = Header { kind: Kind::Checkpoint, generation, number: 0, first: next };
    let salt = header.salt();
    file.extend_from_slice(&header.encode());
    let count = tail.len() as u64;
    Frame::encode(salt, (0, count), file, |out| out.extend_from_slice(snapshot))?;
    for (position, record) in (1..).zip(tail) {
        Frame::encode(salt, (position, count), file, |out| payload(record, out))?;
    }
    Ok(())
}

/// Decodes a checkpoint. Its file was synced before it got its name, so any error in it is damage
/// and not the effect of a crash.
pub(super) fn decode(generation: u64, name: &str, file: &[u8]) -> Result<Checkpoint, StoreError> {
    let header = Header::decode(file).map_err(|bad| bad.into_error(name))?;
    if header.kind != Kind::Checkpoint || header.generation != generation {
        return Err(corruption(name, 0, "the header of another file"));
    }
    let salt = header.salt();
    let mut offset = HEADER_BYTES;
    let mut frames: Vec<Frame<'_>> = Vec::new();
    while offset < file.len() {
        let frame = Frame::decode(salt, &file[offset..])
            .ok_or_else(|| corruption(name, offset, "a damaged frame"))?;
        if frame.sequence != frames.len() as u64 || frame.sequence > frame.synced {
            return Err(corruption(name, offset, "a frame out of sequence"));
        }
        offset += frame.len();
        frames.push(frame);
    }
    match frames.split_first() {
        Some((snapshot, tail)) if snapshot.synced == tail.len() as u64 => Ok(Checkpoint {
            next: header.first,
            snapshot: Arc::from(snapshot.payload),
            tail: tail.iter().map(|frame| frame.payload.to_vec()).collect(),
        }),
        _ => Err(corruption(name, offset, "the file ends too early")),
    }
}
