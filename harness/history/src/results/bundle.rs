//! Format of `bundle.json`, which lists the files and digests needed to replay a run.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::Nanos;

/// Contents of `bundle.json`. Plan, operations and faults are separate files in the same folder;
/// the bundle contains their digests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bundle {
    /// Version of this format.
    pub tribunal_bundle: u32,
    /// The program that made the run.
    pub program: Program,
    /// Formats of the files in the run's folder, as pairs of name and version.
    pub formats: Vec<(String, u32)>,
    /// True if the load was set to end at the first violation.
    pub stop_on_violation: bool,
    /// Files of the run, with their size and digest at the end of the run.
    pub files: Vec<StoredFile>,
    /// Digests of the simulation's events; `None` for a live run, which cannot be repeated exactly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace: Option<StoredTrace>,
    /// Digest of the bundle, computed while this field is 0.
    pub seal: Digest,
}

impl Bundle {
    /// Version of the format that this code writes and reads.
    pub const VERSION: u32 = 1;

    /// Returns the bundle with its digest in `seal`.
    #[must_use]
    pub fn sealed(mut self) -> Bundle {
        self.seal = self.compute_seal();
        self
    }

    /// Returns true if the bundle is unchanged since it was sealed. Detects accidental edits;
    /// anyone can compute a new seal.
    pub fn is_as_sealed(&self) -> bool {
        self.seal == self.compute_seal()
    }

    fn compute_seal(&self) -> Digest {
        let empty = Bundle { seal: Digest::default(), ..self.clone() };
        Digest::of(&serde_json::to_vec(&empty).expect("invariant: a bundle is plain data"))
    }
}

/// Build of Tribunal that made a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Program {
    /// Version of the program.
    pub version: String,
    /// Revision of the source, if the build recorded one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<String>,
    /// Build id from the linker, if there is one. Only identical executables have the same id.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub build: Option<String>,
}

impl Program {
    /// Returns true if both programs are known to be the same: the versions are equal and the build
    /// ids too. If a build id is missing, the revisions must be equal.
    pub fn is_surely(&self, other: &Program) -> bool {
        let known = |one: &Option<String>, two: &Option<String>| {
            one.as_ref().zip(two.as_ref()).map(|(one, two)| one == two)
        };
        self.version == other.version
            && known(&self.build, &other.build)
                .or_else(|| known(&self.revision, &other.revision))
                .unwrap_or(false)
    }
}

impl fmt::Display for Program {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "tribunal {}", self.version)?;
        if let Some(revision) = &self.revision {
            write!(f, ", revision {revision}")?;
        }
        match &self.build {
            Some(build) => write!(f, ", build {}", build.get(..12).unwrap_or(build)),
            None => Ok(()),
        }
    }
}

/// Name, size and digest of a file at the end of its run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredFile {
    /// Name in the run's folder.
    pub name: String,
    /// Size in bytes.
    pub bytes: u64,
    /// Digest of the content.
    pub digest: Digest,
}

impl StoredFile {
    /// Describes a file with this name and content.
    pub fn of(name: &str, content: &[u8]) -> StoredFile {
        let digest = Digest::of(content);
        StoredFile { name: name.to_owned(), bytes: content.len() as u64, digest }
    }
}

/// Digests of all events of a simulation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredTrace {
    /// Number of events between two stored digests.
    pub step: u64,
    /// Total number of events.
    pub events: u64,
    /// Duration of the simulation in virtual time.
    pub lasted: Nanos,
    /// Digest of all events.
    pub digest: Digest,
    /// Digest after every `step` events.
    pub steps: Vec<TraceStep>,
}

/// State of a simulation after a multiple of [`StoredTrace::step`] events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TraceStep {
    /// Virtual time of the last event included.
    pub at: Nanos,
    /// Digest of all events up to this point.
    pub digest: Digest,
}

/// Range that contains the first difference between two traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// First event that may differ, counted from 1.
    pub first: u64,
    /// Last event that may be the first to differ.
    pub last: u64,
    /// Earliest virtual time of the first difference.
    pub from: Nanos,
    /// Latest virtual time of the first difference: the later of the times in both traces.
    pub to: Nanos,
}

impl StoredTrace {
    /// Returns the range in which `other` first differs from this trace; `None` if both are equal.
    /// O(steps).
    pub fn diverges_from(&self, other: &StoredTrace) -> Option<Divergence> {
        if self == other {
            return None;
        }
        let equal = self.steps.iter().zip(&other.steps).take_while(|(one, two)| one == two).count();
        let step = self.step.max(1);
        let until = |trace: &StoredTrace| trace.steps.get(equal).map_or(trace.lasted, |it| it.at);
        let from = equal.checked_sub(1).map_or(Nanos::ZERO, |last| self.steps[last].at);
        // The trace comes from a file and may contain any numbers, so the arithmetic saturates.
        let before = (equal as u64).saturating_mul(step);
        let first = before.saturating_add(1);
        let most = self.events.max(other.events).max(first);
        let last = before.saturating_add(step).min(most);
        Some(Divergence { first, last, from, to: until(self).max(until(other)) })
    }
}

/// 64-bit hash of some data. Different data have the same digest with probability 2⁻⁶⁴. The hash is
/// not cryptographic, so an attacker can construct equal digests. In files, a digest has 16
/// hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Digest(pub u64);

impl Digest {
    /// Computes the digest of some bytes. O(bytes).
    pub fn of(bytes: &[u8]) -> Digest {
        let mut digest = Digest(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks();
        for word in words {
            digest = digest.with(u64::from_le_bytes(*word));
        }
        let last = rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte));
        if rest.is_empty() { digest } else { digest.with(last) }
    }

    /// Extends the digest by a 64-bit word: multiplies and folds, as wyhash does.
    #[must_use]
    pub const fn with(self, word: u64) -> Digest {
        let product = (self.0 ^ word ^ 0xa076_1d64_78bd_642f) as u128 * 0xe703_7ed1_a0b4_28db;
        Digest((product >> 64) as u64 ^ product as u64)
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl Serialize for Digest {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Digest {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Digest, D::Error> {
        let text = String::deserialize(deserializer)?;
        let plain = text.len() == 16 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let parsed = plain.then(|| u64::from_str_radix(&text, 16).ok()).flatten();
        parsed.map(Digest).ok_or_else(|| {
            serde::de::Error::custom(format!("'{text}' is not a digest of 16 hexadecimal digits"))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trace(events: u64, odd: Option<u64>) -> StoredTrace {
        let count = |last: u64| Digest(last * 10 + u64::from(odd.is_some_and(|odd| odd <= last)));
        let step = |number: u64| TraceStep { at: Nanos(number * 4), digest: count(number * 4) };
        StoredTrace {
            step: 4,
            events,
            lasted: Nanos(events),
            digest: count(events),
            steps: (1..=events / 4).map(step).collect(),
        }
    }

    fn program(version: &str, revision: Option<&str>, build: Option<&str>) -> Program {
        let text = |text: Option<&str>| text.map(str::to_owned);
        Program { version: version.into(), revision: text(revision), build: text(build) }
    }

    #[test]
    fn a_divergence_is_located_within_one_step() {
        let whole = trace(18, None);
        assert_eq!(whole.diverges_from(&whole), None);
        let at = |first, last, from, to| {
            Some(Divergence { first, last, from: Nanos(from), to: Nanos(to) })
        };
        assert_eq!(whole.diverges_from(&trace(18, Some(1))), at(1, 4, 0, 4));
        assert_eq!(whole.diverges_from(&trace(18, Some(10))), at(9, 12, 8, 12));
        assert_eq!(whole.diverges_from(&trace(18, Some(18))), at(17, 18, 16, 18));
        assert_eq!(whole.diverges_from(&trace(16, None)), at(17, 18, 16, 18));
        assert_eq!(trace(0, None).diverges_from(&trace(1, None)), at(1, 1, 0, 1));
        let odd = StoredTrace { step: u64::MAX, ..trace(18, None) };
        let divergence = odd.diverges_from(&whole).unwrap();
        assert_eq!((divergence.first, divergence.last), (u64::MAX, u64::MAX), "and no overflow");
    }

    #[test]
    fn a_changed_bundle_does_not_match_its_seal() {
        let bundle = Bundle {
            tribunal_bundle: Bundle::VERSION,
            program: program("1.0.0", None, Some("abc")),
            formats: vec![("plan".into(), 1)],
            stop_on_violation: false,
            files: vec![StoredFile::of("plan.json", b"{}")],
            trace: Some(trace(9, None)),
            seal: Digest::default(),
        };
        let sealed = bundle.sealed();
        assert!(sealed.is_as_sealed());
        let text = serde_json::to_string(&sealed).unwrap();
        let read: Bundle = serde_json::from_str(&text).unwrap();
        assert!(read == sealed && read.is_as_sealed());
        let mut changed = read;
        changed.stop_on_violation = true;
        assert!(!changed.is_as_sealed());
        for bad in ["\"12\"", "\"+123456789abcdef\"", "\"g123456789abcdef\"", "7"] {
            assert!(serde_json::from_str::<Digest>(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn different_contents_have_different_digests() {
        let texts: [&[u8]; 6] = [b"", b"\0", b"\0\0", b"a", b"abcdefgh", b"abcdefgh\0"];
        let digests: std::collections::BTreeSet<_> = texts.map(Digest::of).into();
        assert_eq!(digests.len(), texts.len());
        assert_eq!(Digest(0xab).to_string(), "00000000000000ab");
    }

    #[test]
    fn programs_with_unknown_builds_do_not_count_as_equal() {
        let surely = |one: &Program, other: &Program| one.is_surely(other);
        let built = program("1.0.0", Some("r"), Some("b"));
        assert!(surely(&built, &built));
        assert!(!surely(&built, &program("1.0.1", Some("r"), Some("b"))));
        assert!(!surely(&built, &program("1.0.0", Some("r"), Some("c"))));
        assert!(surely(&built, &program("1.0.0", Some("r"), None)));
        assert!(!surely(&built, &program("1.0.0", Some("s"), None)));
        let unknown = program("1.0.0", None, None);
        assert!(!surely(&unknown, &unknown), "two builds of one version may differ");
        assert_eq!(built.to_string(), "tribunal 1.0.0, revision r, build b");
    }
}
