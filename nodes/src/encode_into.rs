//! Encoding in postcard format into a buffer that the caller reuses.

use postcard::ser_flavors::Flavor;
use serde::Serialize;

/// Appends `value` in postcard format to `out`.
///
/// # Panics
/// Never for the types of this crate: postcard fails only on sequences of unknown length and on
/// types it does not support.
pub(crate) fn encode_into<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) {
    postcard::serialize_with_flavor(value, Appender(out))
        .expect("invariant: the value is plain data, which postcard encodes into a vector");
}

/// Output of postcard at the end of a vector.
struct Appender<'a>(&'a mut Vec<u8>);

impl Flavor for Appender<'_> {
    type Output = ();

    #[inline]
    fn try_push(&mut self, byte: u8) -> postcard::Result<()> {
        self.0.push(byte);
        Ok(())
    }

    #[inline(always)]
    fn try_extend(&mut self, bytes: &[u8]) -> postcard::Result<()> {
        // Most pieces are numbers of one or two bytes, for which a call of `memcpy` takes longer.
        match *bytes {
            [byte] => self.0.push(byte),
            [first, second] => self.0.extend_from_slice(&[first, second]),
            _ => self.0.extend_from_slice(bytes),
        }
        Ok(())
    }

    fn finalize(self) -> postcard::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_of_postcard_follow_the_earlier_content() {
        let value = (7_u8, [1_u64, 300, 70_000, u64::MAX], "", "a", "ab", "a text", Some(-2_i64));
        let mut bytes = vec![9];
        encode_into(&value, &mut bytes);
        assert_eq!(bytes, [vec![9], postcard::to_stdvec(&value).unwrap()].concat());
    }
}
