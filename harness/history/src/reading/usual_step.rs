//! Steps of transactions in their usual form, which make up most of a long history: a name, and two
//! small integers or nil.

use std::hint::select_unpredictable;

use crate::{ValueId, Values};

/// Bytes that hold the longest usual step, so that no access needs a test of its bounds.
type Window = [u8; 32];

/// Reads a step after its opening bracket, such as `"r",1,null]`, or `:append 1 2]` if `JSON` is
/// false. Also returns its length. Interns nothing for any other text.
#[inline(always)]
pub(super) fn usual_step<const JSON: bool>(
    bytes: &Window,
    values: &mut Values,
) -> Option<([ValueId; 3], usize)> {
    // Reads and writes alternate at random, so no branch tells them apart.
    let is_letter = (bytes[1] == b'r') | (bytes[1] == b'w');
    let (name, at) = match (JSON, bytes) {
        (true, [b'"', letter, b'"', ..]) if is_letter => (usize::from(*letter == b'w'), 3),
        (false, [b':', letter, ..]) if is_letter => (usize::from(*letter == b'w'), 2),
        (true, _) if bytes.starts_with(b"\"append\"") => (2, 8),
        (false, _) if bytes.starts_with(b":append") => (2, 7),
        _ => return None,
    };
    let (key, at) = member::<JSON>(bytes, at)?;
    let (value, at) = member::<JSON>(bytes, at)?;
    (bytes[at] == b']').then(|| ([values.intern_step_name(name), key, value], at + 1))
}

/// Reads a separator, and nil or an integer of at most eight digits. Also returns the position of
/// the next byte, which the caller must check.
#[inline(always)]
fn member<const JSON: bool>(bytes: &Window, at: usize) -> Option<(ValueId, usize)> {
    if bytes[at] != if JSON { b',' } else { b' ' } {
        return None;
    }
    let at = at + 1 + usize::from(bytes[at + 1] == b' ');
    let text = u64::from_le_bytes(*bytes[at..].first_chunk()?);
    let (nil, nil_length) = if JSON { (*b"null", 4) } else { (*b"nil\0", 3) };
    let is_nil = text & ((1 << (8 * nil_length)) - 1) == u64::from(u32::from_le_bytes(nil));
    let (number, length) = leading_digits(text);
    let has_leading_zero = (length > 1) & (text as u8 == b'0');
    if has_leading_zero | ((length == 0) & !is_nil) {
        return None;
    }
    let number = (ValueId::small(number)?, at + length);
    Some(select_unpredictable(is_nil, (ValueId::NIL, at + nil_length), number))
}

/// Value and number of the digits at the start of eight bytes, by arithmetic on all at once.
#[inline(always)]
pub(super) const fn leading_digits(text: u64) -> (u32, usize) {
    const EACH_BYTE: u64 = u64::MAX / 255;
    let word = text ^ (EACH_BYTE * 0x30);
    let others = (word | word.wrapping_add(EACH_BYTE * 0x76)) & (EACH_BYTE * 0x80);
    let length = others.trailing_zeros() / 8;
    let digits = word.wrapping_shl(64 - 8 * length);
    let pairs = digits.wrapping_mul(10).wrapping_add(digits >> 8) & 0x00ff_00ff_00ff_00ff;
    let fours = pairs.wrapping_mul(100).wrapping_add(pairs >> 16) & 0x0000_ffff_0000_ffff;
    (((fours & 0xffff) * 10_000 + (fours >> 32 & 0xffff)) as u32, length as usize)
}
