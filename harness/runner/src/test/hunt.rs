//! A hunt from Rust.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use humantime::format_duration;
use tribunal_history::Status;
use tribunal_reports::Style;

use super::{Test, outside_runtime};
use crate::failure::Failure;
use crate::many_runs::hunt::{EndedHunt, HuntSettings, hunt};

/// Result of [`Test::hunt`]. It displays as the findings, each with its regression test.
#[must_use = "a violation fails no test before `assert_valid` is called"]
pub struct Hunt(EndedHunt);

impl Test {
    /// Searches for a failure for this time, as `tribunal hunt` does, and then shrinks it. The hunt
    /// chooses everything that this test does not set. Without a seed it continues from the store.
    ///
    /// # Errors
    /// If a setting is invalid, or errors end the hunt. A violation is no error.
    pub fn hunt(&self, budget: Duration) -> Result<Hunt, Failure> {
        let (settings, budget) = (self.settings()?, Some(format_duration(budget).to_string()));
        let own = HuntSettings { budget, ..HuntSettings::default() };
        let mut ended = outside_runtime(|| hunt(&self.context, &settings, &own))?;
        if ended.status() != Status::Invalid && !ended.failures.is_empty() {
            return Err(ended.failures.remove(0));
        }
        Ok(Hunt(ended))
    }
}

impl Hunt {
    /// The most severe status, of those that `fail-on` does not accept.
    pub fn status(&self) -> Status {
        self.0.status()
    }

    /// Fails the calling test unless the status is *valid*.
    ///
    /// # Panics
    /// With the findings.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.status() == Status::Valid, "\n{self}");
    }

    /// Files with the regression tests of the failures.
    pub fn regressions(&self) -> Vec<&Path> {
        let failing = self.0.report.findings.iter().filter(|finding| finding.fails());
        failing.map(|finding| Path::new(&finding.regression)).collect()
    }

    /// Path of the HTML page.
    pub fn page(&self) -> &Path {
        &self.0.page
    }
}

impl fmt::Display for Hunt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let link = |report: &str| self.0.store.join(report).display().to_string();
        let text = self.0.report.terminal(Style::PLAIN, &link);
        write!(f, "{text}\n  page     {}", self.page().display())
    }
}

impl fmt::Debug for Hunt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
