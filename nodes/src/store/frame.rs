//! Format of headers and frames, with the checksums that show whether they are complete.

use super::StoreError;

/// Length of a file's header in bytes.
pub(super) const HEADER_BYTES: usize = 44;
/// Length of the fields before a frame's payload, in bytes.
pub(super) const PREFIX_BYTES: usize = 24;
/// Maximum length of a frame's payload in bytes.
pub(super) const PAYLOAD_BYTES_MAX: usize = 1 << 30;

const MAGIC: [u8; 8] = *b"tribunal";
const VERSION: u32 = 1;

/// Kind of a file in the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Log,
    Checkpoint,
}

/// Header at the beginning of every file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    pub(super) kind: Kind,
    pub(super) generation: u64,
    /// Number of the segment; 0 for a checkpoint.
    pub(super) number: u64,
    /// Sequence number of the first record in the segment or after the checkpoint.
    pub(super) first: u64,
}

/// Reason why a header is not valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BadHeader {
    /// The header is too short or its checksum is wrong. A crash during the creation of the file
    /// can cause this.
    Torn,
    /// The header is complete but has a format version that this program cannot read.
    Version(u32),
    /// The header is complete but does not belong to this store.
    Foreign,
}

impl Header {
    pub(super) fn encode(&self) -> [u8; HEADER_BYTES] {
        let kind: u32 = match self.kind {
            Kind::Log => 1,
            Kind::Checkpoint => 2,
        };
        let mut bytes = [0; HEADER_BYTES];
        bytes[..8].copy_from_slice(&MAGIC);
        bytes[8..12].copy_from_slice(&VERSION.to_le_bytes());
        bytes[12..16].copy_from_slice(&kind.to_le_bytes());
        bytes[16..24].copy_from_slice(&self.generation.to_le_bytes());
        bytes[24..32].copy_from_slice(&self.number.to_le_bytes());
        bytes[32..40].copy_from_slice(&self.first.to_le_bytes());
        let crc = crc32fast::hash(&bytes[..40]);
        bytes[40..].copy_from_slice(&crc.to_le_bytes());
        bytes
    }

    pub(super) fn decode(file: &[u8]) -> Result<Header, BadHeader> {
        let bytes = file.get(..HEADER_BYTES).ok_or(BadHeader::Torn)?;
        if crc32fast::hash(&bytes[..40]) != read_u32(&bytes[40..]) {
            return Err(BadHeader::Torn);
        }
        if bytes[..8] != MAGIC {
            return Err(BadHeader::Foreign);
        }
        if read_u32(&bytes[8..]) != VERSION {
            return Err(BadHeader::Version(read_u32(&bytes[8..])));
        }
        let kind = match read_u32(&bytes[12..]) {
            1 => Kind::Log,
            2 => Kind::Checkpoint,
            _ => return Err(BadHeader::Foreign),
        };
        let (generation, number) = (read_u64(&bytes[16..]), read_u64(&bytes[24..]));
        Ok(Header { kind, generation, number, first: read_u64(&bytes[32..]) })
    }

    /// Initial value for the checksums of the file's frames. It differs between files, so that a
    /// frame of another file is not valid in this one.
    pub(super) fn salt(&self) -> u32 {
        crc32fast::hash(&self.encode())
    }
}

impl BadHeader {
    /// Converts the error for a file that must have a valid header.
    pub(super) fn into_error(self, file: &str) -> StoreError {
        let file = file.to_owned();
        match self {
            BadHeader::Version(found) => StoreError::Version { file, found, known: VERSION },
            BadHeader::Torn => StoreError::Corrupt { file, offset: 0, what: "bad header" },
            BadHeader::Foreign => {
                StoreError::Corrupt { file, offset: 0, what: "not a file of this store" }
            }
        }
    }
}

/// Frame of a file: one record, or the snapshot of a checkpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Frame<'a> {
    pub(super) sequence: u64,
    /// In a log, the last record that was durable when the frame was written. In a checkpoint, the
    /// number of records in the tail.
    pub(super) synced: u64,
    pub(super) payload: &'a [u8],
}

impl<'a> Frame<'a> {
    /// Appends a frame with these values of `sequence` and `synced` to `out`. `payload` appends the
    /// payload, which is therefore never copied.
    pub(super) fn encode(
        salt: u32,
        (sequence, synced): (u64, u64),
        out: &mut Vec<u8>,
        payload: impl FnOnce(&mut Vec<u8>),
    ) -> Result<(), StoreError> {
        let start = out.len();
        let mut prefix = [0; PREFIX_BYTES];
        prefix[8..16].copy_from_slice(&sequence.to_le_bytes());
        prefix[16..].copy_from_slice(&synced.to_le_bytes());
        out.extend_from_slice(&prefix);
        payload(out);
        seal(salt, &mut out[start..])
    }

    /// Decodes the frame at the start of `bytes`; `None` if there is no complete and intact frame.
    pub(super) fn decode(salt: u32, bytes: &'a [u8]) -> Option<Frame<'a>> {
        let prefix = bytes.get(..PREFIX_BYTES)?;
        let length = read_u32(prefix) as usize;
        if length > PAYLOAD_BYTES_MAX {
            return None;
        }
        let frame = bytes.get(..PREFIX_BYTES + length)?;
        if checksum(salt, frame) != read_u32(&prefix[4..]) {
            return None;
        }
        Some(Frame {
            sequence: read_u64(&prefix[8..]),
            synced: read_u64(&prefix[16..]),
            payload: &frame[PREFIX_BYTES..],
        })
    }

    /// Length of the frame in the file, in bytes.
    pub(super) fn len(&self) -> usize {
        PREFIX_BYTES + self.payload.len()
    }
}

/// Sequence number in the possible frame at the start of `bytes`, without a check of the frame.
pub(super) fn peek_sequence(bytes: &[u8]) -> Option<u64> {
    bytes.get(8..16).map(read_u64)
}

/// Sets length and checksum of a frame whose other bytes are complete.
fn seal(salt: u32, frame: &mut [u8]) -> Result<(), StoreError> {
    let bytes = frame.len() - PREFIX_BYTES;
    if bytes > PAYLOAD_BYTES_MAX {
        return Err(StoreError::TooLong { bytes, max: PAYLOAD_BYTES_MAX });
    }
    // The length first takes the place of the checksum, so that one pass gives `checksum`.
    let length = (bytes as u32).to_le_bytes();
    frame[4..8].copy_from_slice(&length);
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(&frame[4..]);
    frame[..4].copy_from_slice(&length);
    frame[4..8].copy_from_slice(&hasher.finalize().to_le_bytes());
    Ok(())
}

/// Checksum of a frame without the bytes of the checksum itself.
fn checksum(salt: u32, frame: &[u8]) -> u32 {
    let mut hasher = crc32fast::Hasher::new_with_initial(salt);
    hasher.update(&frame[..4]);
    hasher.update(&frame[8..]);
    hasher.finalize()
}

fn read_u32(bytes: &[u8]) -> u32 {
    u32::from_le_bytes(bytes[..4].try_into().expect("invariant: four bytes"))
}

fn read_u64(bytes: &[u8]) -> u64 {
    u64::from_le_bytes(bytes[..8].try_into().expect("invariant: eight bytes"))
}
