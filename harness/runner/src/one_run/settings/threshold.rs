//! Thresholds: limits for the figures of a run, such as `p99 < 200ms`. See `docs/project-file.md`.

mod figure;

use std::cell::LazyCell;
use std::cmp::Ordering;
use std::fmt;

use tribunal_history::{Check, Record, RunFigures, Setting, Trial, Verdict};
use tribunal_reports::{Grade, Grades, run_figures};

use self::figure::{FIGURES, Figure, MILLION, PPM_PER_PERCENT};
use crate::failure::{Failure, usage};
use crate::spelling;

/// Largest number of thresholds of a run.
const THRESHOLDS_MAX: usize = 16;
/// Largest number of characters of the limit in a threshold.
const LIMIT_CHARS_MAX: usize = 30;
const FORM_HELP: &str = "write it as 'recovery < 5s', 'p99 < 200ms', 'ok > 90%', \
                         'throughput > 100/s' or 'unknown < 20%'";

/// Limit for one figure of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Threshold {
    /// Name of the figure.
    name: &'static str,
    figure: Figure,
    /// `<`, `<=`, `>` or `>=`.
    sign: &'static str,
    /// Limit in nanoseconds, millionths, or operations per second.
    limit: u64,
    /// Limit as the user wrote it.
    written: String,
}

impl Threshold {
    /// Parses a threshold such as `p99 < 200ms`. Blanks around the sign are optional.
    ///
    /// # Errors
    /// If the figure is unknown, the sign is missing, or the limit does not suit the figure.
    pub fn parse(text: &str) -> Result<Threshold, Failure> {
        let shown = tribunal_reports::clean(text, 60);
        let refused = |reason: &str| usage(format!("threshold '{shown}' {reason}"), FORM_HELP);
        if text.contains(char::is_control) {
            return Err(refused("is not one line of text"));
        }
        let split = |sign: &'static str| Some((sign, text.split_once(sign)?));
        let Some((sign, (name, written))) = ["<=", ">=", "<", ">"].into_iter().find_map(split)
        else {
            return Err(refused("has no <, <=, > or >="));
        };
        let (name, written) = (name.trim(), written.trim());
        let Some((name, figure)) = FIGURES.into_iter().find(|(known, _)| *known == name) else {
            let unknown = spelling::unknown("figure", name, &FIGURES.map(|(name, _)| name));
            return Err(usage(format!("threshold '{shown}': {}", unknown.message), unknown.help));
        };
        if written.chars().count() > LIMIT_CHARS_MAX {
            return Err(refused(&format!("has a limit of more than {LIMIT_CHARS_MAX} characters")));
        }
        let limit = figure.limit(written).map_err(refused)?;
        if figure == Figure::Unknown && (sign.starts_with('>') || sign == "<" && limit == 0) {
            return Err(refused("needs an upper limit that 0% meets"));
        }
        Ok(Threshold { name, figure, sign, limit, written: written.to_owned() })
    }

    /// Parses the thresholds of a run, and drops repetitions.
    ///
    /// # Errors
    /// As [`Threshold::parse`], or if there are more than [`THRESHOLDS_MAX`].
    pub fn parse_all(texts: &[String]) -> Result<Vec<Threshold>, Failure> {
        if texts.len() > THRESHOLDS_MAX {
            let message = format!("the run has {} thresholds", texts.len());
            return Err(usage(message, format!("give at most {THRESHOLDS_MAX}")));
        }
        let mut all = Vec::new();
        for text in texts {
            let threshold = Threshold::parse(text)?;
            if !all.contains(&threshold) {
                all.push(threshold);
            }
        }
        Ok(all)
    }

    /// The threshold as a setting that a flag gave.
    pub(crate) fn setting(&self) -> Setting {
        Setting { name: "threshold".into(), value: self.to_string(), origin: "flag".into() }
    }

    /// Row of a run that has not ended yet.
    pub(crate) fn pending(&self) -> Check {
        let (name, figure) = (self.to_string(), "not measured yet".to_owned());
        Check { name, passed: None, figure, remedy: String::new(), shared: false }
    }

    /// Whether the threshold limits a batch as a whole, and not each of its runs.
    pub(crate) fn is_of_batch(&self) -> bool {
        self.figure == Figure::Unknown
    }

    /// Compares the threshold of a batch with its number of *unknown* runs.
    pub(crate) fn check_batch(&self, unknown: u64, runs: u64) -> Check {
        // Round so that the comparison is that of the exact share.
        let up = if self.sign == "<" { 0 } else { runs.saturating_sub(1) };
        let scaled = unknown.saturating_mul(100 * PPM_PER_PERCENT).saturating_add(up);
        let check = self.compare(scaled.checked_div(runs));
        Check { figure: format!("{} ({unknown} of {runs})", check.figure), ..check }
    }

    /// Compares the threshold with the figures of a run.
    fn check(&self, figures: &RunFigures) -> Check {
        self.compare(self.figure.of(figures))
    }

    /// Compares the threshold with the exact value of a grade, and explains a miss.
    fn check_grade(&self, grade: Grade, grades: &Grades) -> Check {
        let Some((fraction, figure)) = grades.fraction(grade).zip(grades.text(grade)) else {
            return self.compare(None);
        };
        let is_met = self.is_met_by(fraction);
        let remedy = if is_met { String::new() } else { grades.explanation(grade) };
        Check { passed: Some(is_met), figure, remedy, ..self.pending() }
    }

    fn is_met_by(&self, (part, whole): (u64, u64)) -> bool {
        let limit = u128::from(self.limit) * u128::from(whole);
        self.is_met((u128::from(part) * u128::from(MILLION)).cmp(&limit))
    }

    /// Whether a figure meets the threshold, given how it compares with the limit.
    fn is_met(&self, order: Ordering) -> bool {
        match self.sign {
            "<" => order.is_lt(),
            "<=" => order.is_le(),
            ">" => order.is_gt(),
            _ => order.is_ge(),
        }
    }

    /// A missing figure is a miss.
    fn compare(&self, measured: Option<u64>) -> Check {
        let Some(measured) = measured else {
            let (reason, remedy) = self.figure.absence();
            let (figure, remedy) = (format!("not measured, because {reason}"), remedy.to_owned());
            return Check { passed: Some(false), figure, remedy, ..self.pending() };
        };
        let is_met = self.is_met(measured.cmp(&self.limit));
        Check { passed: Some(is_met), figure: self.figure.describe(measured), ..self.pending() }
    }
}

impl fmt::Display for Threshold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.name, self.sign, self.written)
    }
}

/// Replaces the pending thresholds of a run by their results. Costs nothing without thresholds.
pub(crate) fn measure(trial: &mut Trial, record: &Record, grades: Option<&Grades>) {
    if trial.thresholds.is_empty() {
        return;
    }
    let figures = run_figures(trial, record);
    // A run without counts of messages has an availability too.
    let own = LazyCell::new(|| Grades::new(trial, record, None));
    let mut checks = trial.thresholds.clone();
    for check in &mut checks {
        let threshold = Threshold::parse(&check.name);
        let threshold = threshold.expect("invariant: a row is named by its threshold");
        *check = match threshold.figure {
            figure if figure.is_of_speed() && trial.plan.cluster == super::VIRTUAL => {
                Check { figure: "not applied in virtual time".into(), ..threshold.pending() }
            }
            Figure::Unknown => {
                threshold.check_batch(u64::from(trial.verdict == Verdict::Unknown), 1)
            }
            Figure::Grade(grade) => threshold.check_grade(grade, grades.unwrap_or_else(|| &own)),
            _ => threshold.check(&figures),
        };
    }
    trial.thresholds = checks;
}

/// The thresholds of `upper`, after those of `lower` whose figure `upper` does not limit.
pub(crate) fn overlaid(lower: &[Threshold], upper: &[Threshold]) -> Vec<Threshold> {
    let is_kept = |it: &&Threshold| upper.iter().all(|other| other.figure != it.figure);
    lower.iter().filter(is_kept).chain(upper).cloned().collect()
}

#[cfg(test)]
mod tests {
    use tribunal_history::Nanos;

    use super::*;

    #[test]
    fn grades_are_compared_exactly() {
        for (text, fraction, is_met) in [
            ("availability >= 100%", (99_999_999, 100_000_000), false),
            ("availability >= 100%", (7, 7), true),
            ("availability > 33.3333%", (1, 3), true),
            ("msgs-per-op < 30", (60_000, 2_000), false),
            ("msgs-per-op <= 2.5", (5, 2), true),
            ("stable-max < 600ms", (599, 1), true),
            ("stable-p50 < 1s", (1_000, 1), false),
        ] {
            assert_eq!(Threshold::parse(text).unwrap().is_met_by(fraction), is_met, "{text}");
        }
    }

    fn checked(text: &str, figures: &RunFigures) -> (Option<bool>, String) {
        let check = Threshold::parse(text).unwrap().check(figures);
        (check.passed, check.figure)
    }

    #[test]
    fn each_sign_compares_its_figure_with_the_limit() {
        let figures = RunFigures {
            throughput: Some(150),
            p50: Some(Nanos::from_millis(2)),
            p99: Some(Nanos::from_millis(200)),
            ok_ppm: Some(999_990),
            recovery: Some(Nanos::from_millis(1_500)),
        };
        for (text, is_met, figure) in [
            ("p99 < 200ms", false, "200 ms"),
            ("p99<=200ms", true, "200 ms"),
            ("p50 < 3ms", true, "2.00 ms"),
            ("recovery < 1s", false, "1.50 s"),
            ("recovery < 1.6s", true, "1.50 s"),
            ("ok > 99.9 %", true, "99.99%"),
            ("ok >= 100%", false, "99.99%"),
            ("throughput > 150/s", false, "150/s"),
            ("throughput >= 150", true, "150/s"),
        ] {
            assert_eq!(checked(text, &figures), (Some(is_met), figure.to_owned()), "{text}");
        }
    }

    #[test]
    fn the_share_of_unknown_runs_is_compared_exactly() {
        for (text, unknown, runs, is_met) in [
            ("unknown < 20%", 4, 20, false),
            ("unknown <= 20%", 4, 20, true),
            ("unknown <= 33.3333%", 1, 3, false),
            ("unknown < 33.3334%", 1, 3, true),
            ("unknown <= 0%", 0, 7, true),
            ("unknown <= 100%", 0, 0, false),
        ] {
            let check = Threshold::parse(text).unwrap().check_batch(unknown, runs);
            assert_eq!(check.passed, Some(is_met), "{text}");
        }
    }

    #[test]
    fn a_figure_that_was_not_measured_is_a_miss() {
        for text in ["recovery < 1h", "p50 < 1h", "p99 > 0s", "ok >= 0%", "throughput >= 0"] {
            let (passed, figure) = checked(text, &RunFigures::default());
            assert!(passed == Some(false) && figure.starts_with("not measured"), "{text}");
        }
    }

    #[test]
    fn errors_say_what_a_threshold_needs() {
        for (text, words) in [
            ("p99 = 5s", "has no <"),
            ("recovry < 5s", "did you mean 'recovery'?"),
            ("p99 < 200", "needs a time with a unit"),
            ("p99 << 2s", "needs a time"),
            ("ok > 0.9", "from 0% to 100%"),
            ("unknown > 5%", "upper limit"),
            ("unknown < 0%", "upper limit"),
            ("ok > 101%", "from 0% to 100%"),
            ("ok > NaN%", "from 0% to 100%"),
            ("throughput > -1", "whole number"),
            ("ok > 000000000000000000000000000009%", "more than 30 characters"),
            ("p99 < 1s\n2s", "one line"),
        ] {
            let Failure { message, help, .. } = Threshold::parse(text).unwrap_err();
            assert!(format!("{message} {help}").contains(words), "{message} {help}");
        }
        assert!(Threshold::parse_all(&vec!["ok > 1%".to_owned(); 17]).is_err());
    }
}
