//! Trace of a world's system calls, and its comparison with that of an earlier run.
//!
//! Rare sources of chance remain, such as `/proc/self/fdinfo`, so repetition is checked and never
//! assumed. A second run compares its first calls one by one, and all calls through one digest.

use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Read, Write};

use serde::{Deserialize, Serialize};

use crate::ids::{HostId, SECOND, Time};

/// Number of calls that a file holds: 256 MiB. Later calls enter only the digest.
const STORED_CALLS_MAX: u64 = 8 << 20;

/// One finished call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) time: Time,
    pub(crate) host: HostId,
    pub(crate) thread: i32,
    pub(crate) number: u16,
    /// `None` if the kernel answered.
    pub(crate) result: Option<i64>,
    /// Digest of the caller's code address and stack address.
    pub(crate) place: u32,
    /// Digest of the sent bytes.
    pub(crate) data: u32,
}

impl Entry {
    fn words(&self) -> [u64; 4] {
        [
            self.time as u64,
            (self.thread as u64) << 32 | u64::from(self.host.0) << 16 | u64::from(self.number),
            self.result.unwrap_or(i64::MIN) as u64,
            u64::from(self.place) << 32 | u64::from(self.data),
        ]
    }

    fn read(from: &mut impl Read) -> Option<Entry> {
        let mut bytes = [[0; 8]; 4];
        from.read_exact(bytes.as_flattened_mut()).ok()?;
        let [time, caller, result, digests] = bytes.map(i64::from_le_bytes);
        Some(Entry {
            time,
            host: HostId((caller >> 16) as u16),
            thread: (caller >> 32) as i32,
            number: caller as u16,
            result: (result != i64::MIN).then_some(result),
            place: (digests >> 32) as u32,
            data: digests as u32,
        })
    }
}

/// First call in which two runs differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Divergence {
    /// Number of equal calls before it.
    pub equal_calls: u64,
    /// Call with its name; `None` if that run had ended.
    expected: Option<(Entry, String)>,
    actual: Option<(Entry, String)>,
}

impl Divergence {
    fn likely_source(&self) -> &'static str {
        let (Some((expected, _)), Some((actual, _))) = (&self.expected, &self.actual) else {
            return "one run was ended early";
        };
        if expected.thread != actual.thread {
            "another plan, or an event in real time, changed the order of threads"
        } else if (expected.number, expected.place) != (actual.number, actual.place) {
            "the program took another path, because it, its environment or a file has changed"
        } else if (expected.data, expected.result) != (actual.data, actual.result) {
            "the data differs, because of a file outside the world or the instruction rdrand"
        } else {
            "the program read the clock more or less often, or the plan has other times"
        }
    }
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [expected, actual] = [&self.expected, &self.actual].map(|call| {
            let Some((Entry { time, host, thread, result, .. }, name)) = call else {
                return "the end of the run".to_owned();
            };
            let result = result.map(|it| format!(" = {it}")).unwrap_or_default();
            let (seconds, nanos) = (time / SECOND, time % SECOND);
            format!("{name}{result} by thread {thread} of {host} at {seconds}.{nanos:09} s")
        });
        let (number, source) = (self.equal_calls + 1, self.likely_source());
        if expected == actual {
            return write!(f, "call {number} differs, {actual}; probably {source}");
        }
        write!(f, "call {number} was {expected}, and is now {actual}; probably {source}")
    }
}

/// Calls so far.
pub(crate) struct Trace {
    pub(crate) calls: u64,
    pub(crate) digest: u64,
    pub(crate) divergence: Option<Divergence>,
    data: u64,
    output: io::Result<Option<BufWriter<File>>>,
    expected: Option<BufReader<File>>,
    name_of: fn(i64) -> String,
}

impl Trace {
    pub(crate) fn new(
        output: Option<File>,
        expected: Option<File>,
        name_of: fn(i64) -> String,
    ) -> Trace {
        let (output, expected) = (Ok(output.map(BufWriter::new)), expected.map(BufReader::new));
        Trace { calls: 0, digest: 0, divergence: None, data: 0, output, expected, name_of }
    }

    /// Notes bytes that the current call sends.
    pub(crate) fn add_data(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks();
        let words = words.iter().map(|it| u64::from_le_bytes(*it));
        self.data = words.chain(rest.iter().map(|it| u64::from(*it))).fold(self.data, mix);
    }

    /// Digest of the bytes since the last entry.
    pub(crate) fn take_data(&mut self) -> u32 {
        std::mem::take(&mut self.data) as u32
    }

    pub(crate) fn add(&mut self, entry: Entry) {
        self.digest = entry.words().into_iter().fold(self.digest, mix);
        self.compare(Some(entry));
        if self.calls < STORED_CALLS_MAX
            && let Ok(Some(output)) = &mut self.output
            && let Err(error) = output.write_all(entry.words().map(u64::to_le_bytes).as_flattened())
        {
            self.output = Err(error);
        }
        self.calls += 1;
    }

    /// Whether every call so far is known to be the expected one.
    pub(crate) const fn is_compared(&self) -> bool {
        self.expected.is_some()
    }

    pub(crate) fn finish(&mut self) -> io::Result<()> {
        self.compare(None);
        std::mem::replace(&mut self.output, Ok(None))?.map_or(Ok(()), |mut it| it.flush())
    }

    fn compare(&mut self, actual: Option<Entry>) {
        let Some(file) = &mut self.expected else { return };
        let expected = Entry::read(file);
        if expected != actual && self.calls < STORED_CALLS_MAX {
            let named = |entry: Entry| (entry, (self.name_of)(entry.number.into()));
            let (expected, actual) = (expected.map(named), actual.map(named));
            self.divergence = Some(Divergence { equal_calls: self.calls, expected, actual });
        }
        if expected != actual {
            self.expected = None;
        }
    }
}

/// Adds a word to a digest. It detects accidents, not forgeries.
pub(crate) fn mix(digest: u64, word: u64) -> u64 {
    let product = (digest ^ word).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    product ^ product >> 32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Compares two runs that send these messages.
    fn compare(first: &[&str], second: &[&str]) -> Option<String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        let run = |messages: &[&str], output, expected| {
            let mut trace = Trace::new(output, expected, |_| "write".to_owned());
            for (time, message) in (0..).zip(messages) {
                trace.add_data(message.as_bytes());
                let (host, data) = (HostId(2), trace.take_data());
                trace.add(Entry { time, host, thread: 7, number: 1, result: None, place: 9, data });
            }
            trace.finish().unwrap();
            trace
        };
        let first = run(first, file.reopen().ok(), None);
        let second = run(second, None, file.reopen().ok());
        assert_eq!(first.digest == second.digest, second.divergence.is_none());
        second.divergence.map(|it| it.to_string())
    }

    #[test]
    fn equal_runs_do_not_diverge() {
        assert_eq!(compare(&["a", "b"], &["a", "b"]), None);
    }

    #[test]
    fn the_first_call_with_other_data_is_named() {
        let text = compare(&["a", "a long text", "c"], &["a", "a lone text", "d"]).unwrap();
        assert!(
            text.starts_with("call 2 differs, write by thread 7 of n2 at 0.000000001 s"),
            "{text}"
        );
        assert!(text.contains("the data differs"), "{text}");
    }

    #[test]
    fn a_shorter_or_longer_run_diverges() {
        assert!(compare(&["a", "b"], &["a"]).unwrap().contains("is now the end"));
        assert!(compare(&["a"], &["a", "b"]).unwrap().contains("was the end"));
    }
}
