//! Names of the store's files.

/// Name of an unfinished checkpoint.
pub(super) const CHECKPOINT_TMP: &str = "checkpoint.tmp";

/// Length of a name whose numbers have eight digits, rounded up.
const USUAL_BYTES: usize = 24;

/// Name of a generation's checkpoint. Eight digits let the names sort by number.
pub(super) fn checkpoint(generation: u64) -> String {
    with_number(with_room("checkpoint"), generation)
}

/// Name of a segment in a generation's log.
pub(super) fn segment(generation: u64, number: u64) -> String {
    with_number(with_number(with_room("log"), generation), number)
}

fn with_room(prefix: &str) -> String {
    String::with_capacity(USUAL_BYTES) + prefix
}

/// Appends a dash and the number with at least eight digits. A simulation makes thousands of names,
/// and `format!` takes several times as long.
fn with_number(mut name: String, number: u64) -> String {
    let mut digits = [b'0'; 20];
    let (mut first, mut rest) = (digits.len(), number);
    while rest > 0 {
        first -= 1;
        digits[first] += (rest % 10) as u8;
        rest /= 10;
    }
    name.push('-');
    name.extend(digits[first.min(digits.len() - 8)..].iter().copied().map(char::from));
    name
}

/// Generation in the name of a checkpoint; `None` for other names.
pub(super) fn parse_checkpoint(name: &str) -> Option<u64> {
    name.strip_prefix("checkpoint-")?.parse().ok().filter(|found| checkpoint(*found) == name)
}

/// Generation and number in the name of a segment; `None` for other names.
pub(super) fn parse_segment(name: &str) -> Option<(u64, u64)> {
    let (generation, number) = name.strip_prefix("log-")?.split_once('-')?;
    let found = (generation.parse().ok()?, number.parse().ok()?);
    (segment(found.0, found.1) == name).then_some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_at_least_eight_digits() {
        for number in [0, 7, 10, 99_999_999, 100_000_000, u64::MAX] {
            assert_eq!(checkpoint(number), format!("checkpoint-{number:08}"));
            assert_eq!(segment(3, number), format!("log-00000003-{number:08}"));
        }
    }
}
