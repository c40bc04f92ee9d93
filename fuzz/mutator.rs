//! Seeded mutations of valid inputs, for the unit tests of parsers. Each crate includes this file
//! by its path, so that it needs no crate of its own.

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tribunal_history::{Random, Seed};

/// Environment variable that multiplies the number of inputs.
const FACTOR_VARIABLE: &str = "TRIBUNAL_MUTATIONS";
/// Numbers at the limits of integer types, and forms that an integer cannot have.
const NUMBERS: &str = "0 1 2 3 9 -1 64 65 255 256 65535 65536 1000000 2147483648 4294967295 \
    4294967296 9223372036854775807 -9223372036854775808 18446744073709551615 \
    18446744073709551616 0.5 1e308";
/// Texts that mean something in one of the formats, or that take several bytes in UTF-8.
const TEXTS: [&str; 24] = [
    "",
    " ",
    "\n",
    "\r\n",
    "\0",
    "\u{1b}[2J",
    "é",
    "\u{10ffff}",
    "\"",
    "\\",
    "{",
    "}",
    "[",
    "]",
    "[]",
    "{}",
    "null",
    ",",
    "=",
    "%",
    "*",
    "`",
    "|",
    "<hostile>",
];

/// Gives `accepts` each example and then `count` mutations of the examples. `accepts` parses an
/// input, asserts what must hold for every result, and returns whether the input was valid.
///
/// # Panics
/// If `accepts` panics; the message has the input. Also if it refuses an example, or accepts none
/// of the mutations, because the test would then reach little of the parser.
pub(crate) fn mutate(
    examples: &[impl AsRef<[u8]>],
    count: u64,
    mut accepts: impl FnMut(&[u8]) -> bool,
) {
    let examples: Vec<&[u8]> = examples.iter().map(AsRef::as_ref).collect();
    let mut attempt = |input: &[u8]| {
        let accepted = catch_unwind(AssertUnwindSafe(|| accepts(input)));
        accepted.unwrap_or_else(|_| panic!("the input was: {}", input.escape_ascii()))
    };
    for example in &examples {
        assert!(attempt(example), "an example is refused: {}", example.escape_ascii());
    }
    let factor = std::env::var(FACTOR_VARIABLE).map_or(1, |it| it.parse().expect("a number"));
    let (count, mut accepted) = (count * factor, 0);
    for round in 0..count {
        let mut random = Seed(round).child("mutations").random();
        let mut input = pick(&mut random, &examples).to_vec();
        for _ in 0..pick(&mut random, &[1, 1, 1, 2, 2, 5]) {
            let donor = pick(&mut random, &examples);
            change(&mut input, donor, &mut random);
        }
        accepted += u64::from(attempt(&input));
    }
    println!("{accepted} of {count} mutations were accepted");
    assert!(accepted > 0, "no mutation was accepted");
}

/// As [`mutate`], for a parser that takes text.
pub(crate) fn mutate_text(
    examples: &[impl AsRef<[u8]>],
    count: u64,
    mut accepts: impl FnMut(&str) -> bool,
) {
    mutate(examples, count, |input| accepts(&String::from_utf8_lossy(input)));
}

/// Replaces one part of the input. Most changes keep the syntax, so that they reach the checks
/// behind it.
fn change(input: &mut Vec<u8>, donor: &[u8], random: &mut Random) {
    let is_word = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_.".contains(byte);
    let is_line = |byte: &u8| *byte != b'\n';
    let at = random.below(input.len() as u64 + 1) as usize;
    let text = pick(random, &TEXTS).as_bytes().to_vec();
    let (place, new) = match random.below(12) {
        0..=3 => {
            let number = pick(random, &NUMBERS.split(' ').collect::<Vec<_>>());
            (part(input, u8::is_ascii_digit, random), number.into())
        }
        4 | 5 => (part(input, is_word, random), donor[part(donor, is_word, random)].to_vec()),
        6 => (part(input, is_word, random), text),
        7 => (part(input, is_line, random), donor[part(donor, is_line, random)].to_vec()),
        8 => (part(input, is_line, random), Vec::new()),
        9 => (at..at, text),
        10 => (at..input.len().min(at + 1), vec![random.bits() as u8]),
        _ => (at..input.len(), Vec::new()),
    };
    input.splice(place, new);
}

/// Place of a random run of bytes that `belongs` accepts; the empty start if there is none.
fn part(bytes: &[u8], belongs: impl Fn(&u8) -> bool, random: &mut Random) -> Range<usize> {
    let (mut parts, mut start) = (Vec::new(), 0);
    for part in bytes.split(|byte| !belongs(byte)) {
        parts.extend((!part.is_empty()).then_some(start..start + part.len()));
        start += part.len() + 1;
    }
    random.pick(&parts).cloned().unwrap_or(0..0)
}

fn pick<T: Copy>(random: &mut Random, choices: &[T]) -> T {
    *random.pick(choices).expect("there are choices")
}
