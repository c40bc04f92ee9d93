//! Earlier releases, each with the files that its program wrote.

use std::path::PathBuf;

use crate::support::fixtures;

/// Release with a folder in `fixtures`, and the names of the runs in its store.
pub(crate) struct Release {
    pub(crate) folder: &'static str,
    /// Version that its program wrote into its files.
    pub(crate) version: &'static str,
    /// Valid run of registers with faults, on the process cluster.
    pub(crate) process: &'static str,
    /// Flags that the plan of `process` needs to find its system.
    process_flags: &'static [&'static str],
    /// Valid run in containers.
    docker: Option<&'static str>,
    /// Valid simulation.
    pub(crate) simulated: &'static str,
    /// Simulation that is long enough for digests of parts of its trace.
    pub(crate) long: &'static str,
    /// Simulation with a stale read.
    pub(crate) stale: &'static str,
    /// Simulation that violates an invariant of the nodes.
    pub(crate) broken: Option<&'static str>,
    /// Result of shrinking `stale`.
    pub(crate) shrunk: &'static str,
    /// Property that the counterexample `explored.json` violates.
    pub(crate) explored: &'static str,
}

/// Commit b96bb9f.
const FIRST: Release = Release {
    folder: "first-release",
    version: "0.1.0",
    process: "2026-12-19T22-22-43Z-3",
    process_flags: &[],
    docker: Some("2026-12-19T22-23-07Z-5"),
    simulated: "2026-12-19T22-22-50Z-7",
    long: "2026-12-19T22-22-50Z-7",
    stale: "2026-12-19T22-22-50Z-1",
    broken: Some("2026-12-19T22-22-55Z-280"),
    shrunk: "2026-12-19T22-22-56Z-4924388624298319837",
    explored: "election safety",
};

/// Commit 1859f758. Its store lacks pages, locks, ledgers, logs, the nodes' data and details of the
/// machine. `toy` is the folder of `tribunal new system`.
pub(crate) const SECOND: Release = Release {
    folder: "second-release",
    version: "0.1.0",
    process: "2026-12-27T07-47-57Z-302",
    process_flags: &["--system", "./toy"],
    docker: None,
    simulated: "2026-12-27T07-47-51Z-301",
    long: "2026-12-27T07-47-51Z-246",
    stale: "2026-12-27T07-47-51Z-246",
    broken: None,
    shrunk: "2026-12-27T07-47-56Z-12511380601745570881",
    explored: "atomicity",
};

/// Commit 52508ade. Its store lacks the same as that of [`SECOND`], and the messages of `stale`.
/// `toy` also has the own fault of `process`. `simulated` has a compressed history, and `broken` is
/// the finding of a hunt.
pub(crate) const THIRD: Release = Release {
    folder: "third-release",
    version: "0.1.2",
    process: "2027-01-01T08-26-52Z-402",
    process_flags: &["--system", "./toy"],
    docker: None,
    simulated: "2027-01-01T08-26-52Z-401",
    long: "2027-01-01T08-26-50Z-246",
    stale: "2027-01-01T08-26-50Z-246",
    broken: Some("2027-01-01T08-26-52Z-19825484"),
    shrunk: "2027-01-01T08-26-52Z-12511380601745570881",
    explored: "election safety",
};

/// Commit d1c4bebe. Its store lacks the same as that of [`THIRD`], but the runs of `journal` and
/// `orders` keep their logs. `toy` lacks its schema, and has the failpoint of `process`.
pub(crate) const FOURTH: Release = Release {
    folder: "fourth-release",
    version: "0.1.3",
    process: "2027-01-03T17-41-39Z-502",
    process_flags: &["--system", "./toy"],
    docker: None,
    simulated: "2027-01-03T17-41-39Z-501",
    long: "2027-01-03T17-41-38Z-246",
    stale: "2027-01-03T17-41-38Z-246",
    broken: None,
    shrunk: "2027-01-03T17-41-39Z-12511380601745570881",
    explored: "election safety",
};

pub(crate) const RELEASES: [Release; 4] = [FIRST, SECOND, THIRD, FOURTH];

impl Release {
    /// Path of one of the release's files.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        fixtures().join(self.folder).join(name)
    }

    /// Stored runs with their verdicts and exit codes.
    pub(crate) fn runs(&self) -> impl Iterator<Item = (&'static str, &'static str, i32)> {
        let valid = [self.process, self.simulated].into_iter().chain(self.docker);
        let invalid = [self.stale, self.shrunk].into_iter().chain(self.broken);
        valid.map(|run| (run, "VALID", 0)).chain(invalid.map(|run| (run, "INVALID", 1)))
    }

    /// Flags that the plan of a run needs.
    pub(crate) fn flags(&self, run: &str) -> &[&str] {
        if run == self.process { self.process_flags } else { &[] }
    }
}
