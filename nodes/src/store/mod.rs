//! Store of all cores: an ordered log of records and one checkpoint, on a [`Disk`].
//!
//! The durable state is *the last checkpoint plus the records since*. The store treats records as
//! bytes; [`RecordStore`] encodes and decodes them.
//!
//! # Files
//!
//! The generation `g` is the number of checkpoints made so far. Its files are:
//!
//! - `log-<g>-<n>`: segments of the log, numbered from 0. Every segment except the last is complete
//!   and synced.
//! - `checkpoint-<g>`: the checkpoint, which replaces all files of earlier generations. Generation
//!   0 has none.
//! - `checkpoint.tmp`: an unfinished checkpoint, ignored and removed by recovery.
//!
//! Every file begins with a header: version, kind, generation, number, first sequence number,
//! checksum. Frames follow: length, checksum, sequence number, *synced*, payload. The checksum of a
//! frame depends on the header of its file, so that a frame of another file is never valid here.
//! Sequence numbers continue through all generations. The field *synced* contains the last record
//! that was durable when the frame was written.
//!
//! # Torn writes and damage
//!
//! Bytes that are not a valid frame have one of two causes: a crash interrupted an append that was
//! never acknowledged, or durable data is damaged. Later frames decide between them. If the
//! *synced* field of a later frame shows that the record at this place was durable, the data is
//! damaged; the store then refuses to open and reports file and offset. Otherwise the bytes are a
//! torn tail, which recovery removes and reports. Damage to the last batch of the log cannot be
//! distinguished from a torn tail, because no later frame exists; it is reported as a repair.
//! Recovery does not notice if complete records are missing at the end of the log. (Alagappan et
//! al., *Protocol-Aware Recovery for Consensus-Based Storage*, FAST 2018, describe this problem.)
//!
//! # Limits
//!
//! The store does not repair damage and does not lock its directory. After an error every further
//! call fails, because a failed sync may have lost data that a second sync would report as durable.
//!
//! [`Disk`]: crate::Disk

mod checkpoint;
mod error;
mod frame;
mod names;
mod record_store;
mod recovery;
mod segment;
#[expect(clippy::module_inception, reason = "a file is named after its type")]
mod store;

pub use error::StoreError;
pub use record_store::RecordStore;
pub(crate) use record_store::{decode_records, encode_record};
pub use recovery::{Opened, Repair, store_exists};
pub use store::{SEGMENT_BYTES, Store, Unopened};

#[cfg(test)]
mod tests;
