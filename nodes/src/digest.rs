//! Chained digest of a log: logs with equal digests at an index have equal entries up to it.

use std::hash::{Hash, Hasher};

/// 64-bit FNV-1a hash. It compares the logs of nodes within one run and is not cryptographically
/// secure.
struct Fnv(u64);

const PRIME: u64 = 0x0000_0100_0000_01b3;

impl Hasher for Fnv {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(PRIME);
        }
    }

    /// As `write` of the bytes in little-endian order. Most numbers are small, and a zero byte only
    /// multiplies, so one multiplication stands for all bytes after the second.
    fn write_u64(&mut self, number: u64) {
        if number >> 16 != 0 {
            return self.write(&number.to_le_bytes());
        }
        let first = (self.0 ^ (number & 0xff)).wrapping_mul(PRIME);
        self.0 = (first ^ (number >> 8)).wrapping_mul(const { PRIME.wrapping_pow(7) });
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn finish(&self) -> u64 {
        // The last bytes hashed barely affect the high bits of FNV; a multiplication spreads them.
        (self.0 ^ (self.0 >> 32)).wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }
}

/// Digest of a log whose last entry is `entry` of `term`; `before` is the digest of the log without
/// this entry.
pub(crate) fn chain<T: Hash>(before: u64, term: u64, entry: &T) -> u64 {
    let mut hasher = Fnv(0xcbf2_9ce4_8422_2325);
    (before, term).hash(&mut hasher);
    entry.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_hashes_like_its_bytes() {
        for number in [0, 1, 255, 256, 0xabcd, 0xffff, 0x1_0000, 1 << 56, u64::MAX] {
            let (mut whole, mut bytes) = (Fnv(77), Fnv(77));
            whole.write_u64(number);
            bytes.write(&number.to_le_bytes());
            assert_eq!(whole.finish(), bytes.finish(), "{number}");
        }
    }
}
