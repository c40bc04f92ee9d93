//! Choice of the run folders that a batch keeps.

use std::collections::BTreeSet;

use tribunal_history::{RunLine, Status};

use crate::failure::Failure;
use crate::one_run::plan::whole_number;
use crate::one_run::settings::keys::default_of;
use crate::one_run::settings::{BatchSettings, FullStatus};

/// Largest value of `--keep-failures`.
const KEEP_FAILURES_MAX: i64 = 10_000;

/// Run whose folder is kept.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KeptRun {
    run_id: String,
    full_status: FullStatus,
    /// Kind of failure.
    kind: String,
}

/// Run folders that a batch keeps. Without `--keep-all`, these are a limited number of failed runs,
/// first those with a violation, then the most severe. Among equally severe ones, the first of each
/// kind of failure comes first, so that a rare kind has a report, and then the earliest.
#[derive(Debug)]
pub(crate) struct KeptFolders {
    all: bool,
    limit: usize,
    kept: Vec<KeptRun>,
    /// Number of folders of failed runs that were removed because of the limit.
    pub removed: u64,
}

impl KeptFolders {
    /// Creates an empty selection with the limit of `--keep-failures`.
    ///
    /// # Errors
    /// If `--keep-failures` is out of range.
    pub(crate) fn new(settings: &BatchSettings) -> Result<KeptFolders, Failure> {
        let limit =
            settings.keep_failures.map_or_else(|| default_of("keep-failures"), |it| it.to_string());
        let limit = whole_number("--keep-failures", &limit, 0, KEEP_FAILURES_MAX)?;
        Ok(KeptFolders {
            all: settings.keep_all,
            limit: limit as usize,
            kept: Vec::new(),
            removed: 0,
        })
    }

    /// Adds a run with this result. Returns the id of the run whose folder must be removed, if any:
    /// this run if it passed, or, above the limit, the latest of the least severe failures.
    pub(crate) fn add(&mut self, run_id: &str, full_status: FullStatus) -> Option<String> {
        self.add_of_kind(run_id, full_status, String::new())
    }

    /// Like [`KeptFolders::add`], for the run with this log line, which has its kind of failure.
    pub(crate) fn add_line(&mut self, line: &RunLine) -> Option<String> {
        let kind = line.points.first().map(|point| point.kind.clone());
        self.add_of_kind(&line.run_id, FullStatus::of_line(line), kind.unwrap_or_default())
    }

    fn add_of_kind(
        &mut self,
        run_id: &str,
        full_status: FullStatus,
        kind: String,
    ) -> Option<String> {
        if self.all {
            return None;
        }
        if full_status.status == Status::Valid {
            return Some(run_id.to_owned());
        }
        self.kept.push(KeptRun { run_id: run_id.to_owned(), full_status, kind });
        if self.kept.len() <= self.limit {
            return None;
        }
        let rank = |it: FullStatus| match it.known {
            Some(apart) => (true, apart.rank()),
            None => (!it.has_violation, it.status.rank()),
        };
        let mut kinds = BTreeSet::new();
        let runs = self.kept.iter().enumerate();
        let (_, _, position) = runs
            .map(|(position, kept)| (rank(kept.full_status), !kinds.insert(&kept.kind), position))
            .max()?;
        self.removed += 1;
        Some(self.kept.remove(position).run_id)
    }

    /// Like [`KeptFolders::add_line`], for a run of an earlier process, which may have removed the
    /// run's folder.
    pub(crate) fn restore(&mut self, line: &RunLine) -> Option<String> {
        if is_kept(line) {
            return self.add_line(line);
        }
        self.removed += u64::from(!self.all && line.exit != Status::Valid.code());
        None
    }
}

/// Whether the folder of the run with this log line is kept.
pub(crate) fn is_kept(line: &RunLine) -> bool {
    line.report.is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kept_folders(keep_failures: i64) -> KeptFolders {
        let settings =
            BatchSettings { keep_failures: Some(keep_failures), ..BatchSettings::default() };
        KeptFolders::new(&settings).unwrap()
    }

    #[test]
    fn folders_of_the_most_severe_failures_are_kept() {
        let mut kept_folders = kept_folders(2);
        assert_eq!(kept_folders.add("a", FullStatus::of(Status::Valid)), Some("a".into()));
        assert_eq!(kept_folders.add("b", FullStatus::of(Status::Unknown)), None);
        assert_eq!(kept_folders.add("c", FullStatus::of(Status::Invalid)), None);
        assert_eq!(
            kept_folders.add("d", FullStatus::of(Status::Unknown)),
            Some("d".into()),
            "of equally severe failures the earliest stays"
        );
        assert_eq!(
            kept_folders.add("e", FullStatus::of(Status::Invalid)),
            Some("b".into()),
            "the least severe failure is removed"
        );
        assert_eq!(kept_folders.add("f", FullStatus::of(Status::Harness)), Some("f".into()));
        assert_eq!(kept_folders.add("g", FullStatus::of(Status::Invalid)), Some("g".into()));
        assert_eq!(kept_folders.removed, 4);
    }

    #[test]
    fn an_unconfirmed_violation_replaces_a_harness_error() {
        let mut kept_folders = kept_folders(1);
        let unconfirmed = FullStatus { has_violation: true, ..FullStatus::of(Status::Unknown) };
        assert_eq!(kept_folders.add("a", FullStatus::of(Status::Harness)), None);
        assert_eq!(kept_folders.add("b", unconfirmed), Some("a".into()));
    }

    #[test]
    fn a_rare_kind_of_failure_replaces_a_repeated_one() {
        let mut kept_folders = kept_folders(2);
        let mut add = |id, kind: &str| {
            kept_folders.add_of_kind(id, FullStatus::of(Status::Invalid), kind.into())
        };
        assert_eq!((add("a", "stale"), add("b", "stale")), (None, None));
        assert_eq!(add("c", "lost"), Some("b".into()));
        assert_eq!(add("d", "stale"), Some("d".into()));
        assert_eq!(add("e", "twice"), Some("e".into()));
    }

    #[test]
    fn keep_all_keeps_every_folder_and_a_limit_of_0_none() {
        let settings = BatchSettings { keep_all: true, ..BatchSettings::default() };
        let mut all = KeptFolders::new(&settings).unwrap();
        assert_eq!(all.add("a", FullStatus::of(Status::Valid)), None);
        let mut none = kept_folders(0);
        assert_eq!(none.add("a", FullStatus::of(Status::Invalid)), Some("a".into()));
        for out_of_range in [-1, 10_001] {
            let settings =
                BatchSettings { keep_failures: Some(out_of_range), ..BatchSettings::default() };
            assert_eq!(KeptFolders::new(&settings).unwrap_err().status, Status::Usage);
        }
    }
}
