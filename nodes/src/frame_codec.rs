//! Content of a frame on a connection between peers or between a client and its node: a message and
//! its checksum.
//!
//! The checksum of TCP has only 16 bits and ends at every proxy, so it misses some damage. CRC-32
//! detects up to three flipped bits in frames up to eleven kilobytes, and all but one in four
//! billion other errors (Koopman, *32-Bit Cyclic Redundancy Codes for Internet Applications*, DSN
//! 2002).

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::encode_into::encode_into;
use crate::{Answer, Request};

/// Length of the checksum in bytes.
const CHECKSUM_BYTES: usize = 4;

/// Usual length of a frame in bytes, for which memory is reserved.
const USUAL_BYTES: usize = 128;

/// Encodes a message for a frame: the message in postcard format, then its CRC-32 in big-endian
/// order.
pub fn encode_frame(message: &impl Serialize) -> Vec<u8> {
    let mut frame = Vec::with_capacity(USUAL_BYTES);
    encode_frame_into(message, &mut frame);
    frame
}

/// As [`encode_frame`], into a buffer whose content it replaces.
pub fn encode_frame_into(message: &impl Serialize, frame: &mut Vec<u8>) {
    frame.clear();
    encode_into(message, frame);
    let sum = crc32fast::hash(frame);
    frame.extend_from_slice(&sum.to_be_bytes());
}

/// Decodes the message in a frame. Returns `None` if the checksum is wrong or the frame does not
/// contain exactly one `M`.
pub fn decode_frame<M: DeserializeOwned>(frame: &[u8]) -> Option<M> {
    let body = checked_body(frame)?;
    match postcard::take_from_bytes(body) {
        Ok((message, [])) => Some(message),
        _ => None,
    }
}

/// [`encode_frame_into`] for clients. Not generic, so that it has this crate's optimisation.
#[doc(hidden)]
pub fn encode_request(request: &Request, frame: &mut Vec<u8>) {
    encode_frame_into(request, frame);
}

/// [`decode_frame`] for clients; see [`encode_request`].
#[doc(hidden)]
pub fn decode_answer(frame: &[u8]) -> Option<Answer> {
    decode_frame(frame)
}

/// Whether the checksum of a frame matches its content.
pub fn is_sound(frame: &[u8]) -> bool {
    checked_body(frame).is_some()
}

fn checked_body(frame: &[u8]) -> Option<&[u8]> {
    let (body, sum) = frame.split_last_chunk::<CHECKSUM_BYTES>()?;
    (crc32fast::hash(body) == u32::from_be_bytes(*sum)).then_some(body)
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn only_an_intact_frame_decodes() {
        let message = (7_u64, "a command".to_owned(), vec![1_u8, 2, 3]);
        let frame = encode_frame(&message);
        type Message = (u64, String, Vec<u8>);
        assert_eq!(decode_frame::<Message>(&frame), Some(message));
        assert!(is_sound(&frame) && decode_frame::<u64>(&frame).is_none());
        for cut in 0..frame.len() {
            assert_eq!(decode_frame::<Message>(&frame[..cut]), None);
        }
        assert_eq!(decode_frame::<Message>(&[&frame[..], &[0]].concat()), None);
    }

    #[test]
    fn a_frame_with_flipped_bits_is_rejected() {
        let message = vec![0_u64; 40];
        let frame = encode_frame(&message);
        let mut random = Seed(1).random();
        for bit in 0..frame.len() * 8 {
            let mut damaged = frame.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            assert_eq!(decode_frame::<Vec<u64>>(&damaged), None, "bit {bit}");
            assert!(!is_sound(&damaged), "bit {bit}");
        }
        for _ in 0..20_000 {
            let mut damaged = frame.clone();
            for _ in 0..1 + random.below(8) {
                let bit = random.below(frame.len() as u64 * 8) as usize;
                damaged[bit / 8] ^= 1 << (bit % 8);
            }
            if damaged != frame {
                assert_eq!(decode_frame::<Vec<u64>>(&damaged), None);
            }
        }
    }
}
