//! Selection of runs and batches, for the pages and for `tribunal list runs`.

use super::catalog::{ListedBatch, ListedRun, Subject};
use super::status::Status;
use crate::figures::run_line::slug;

/// Conditions that a run must all meet. An empty text is no condition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// Words that must all occur in the run's id, settings or result, in any case. A word that
    /// begins with `-` must not occur.
    pub search: String,
    /// Name of the system.
    pub system: String,
    /// Name of the workload.
    pub workload: String,
    /// Nemeses that the run must all have, separated by commas. `power` also selects `power:all`.
    pub nemesis: String,
    /// Kind of cluster.
    pub cluster: String,
    /// Name of a planted bug, or `none` for runs without one.
    pub bug: String,
    /// Status of the run.
    pub verdict: Option<Status>,
    /// Kind of a violation: `linearizable/stale-read`, or either half of it.
    pub anomaly: String,
    /// Date in UTC, such as `2026-11-20`.
    pub night: String,
    /// Id of the run's batch.
    pub batch: String,
}

impl Filter {
    /// Whether the filter has no condition.
    pub fn is_empty(&self) -> bool {
        *self == Filter::default()
    }

    /// Whether a run meets all conditions.
    pub fn accepts(&self, run: &ListedRun) -> bool {
        let line = &run.line;
        let names = [&line.system, &line.workload, &line.nemesis, &line.cluster];
        self.accepts_settings(names, &line.bugs)
            && self.verdict.is_none_or(|status| status == run.status())
            && self.accepts_anomalies(run)
            && fits(&self.night, run.night())
            && fits(&self.batch, line.batch.as_deref().unwrap_or_default())
            && (self.search.is_empty() || self.finds(&text_of(run)))
    }

    /// Whether a batch with these runs meets all conditions. The anomaly and the words may be
    /// those of one of its runs.
    pub(super) fn accepts_batch(&self, batch: &ListedBatch, runs: &[&ListedRun]) -> bool {
        self.accepts_identity(batch)
            && self.verdict.is_none_or(|status| status == batch.status(runs))
            && (self.anomaly.is_empty() || runs.iter().any(|run| self.accepts_anomalies(run)))
            && (self.finds_batch(batch) || runs.iter().any(|run| self.finds(&text_of(run))))
    }

    /// Whether the simulations that passed in a batch meet all conditions.
    pub(super) fn accepts_passed(&self, batch: &ListedBatch) -> bool {
        self.accepts_identity(batch)
            && self.verdict.is_none_or(|status| status == Status::Valid)
            && self.anomaly.is_empty()
            && self.finds_batch(batch)
    }

    fn accepts_identity(&self, batch: &ListedBatch) -> bool {
        let Subject { system, workload, nemesis, cluster, bugs } = &batch.subject;
        self.accepts_settings([system, workload, nemesis, cluster], bugs)
            && fits(&self.night, batch.night())
            && fits(&self.batch, &batch.id)
    }

    fn accepts_settings(&self, names: [&String; 4], bugs: &[String]) -> bool {
        let [system, workload, nemesis, cluster] = names;
        let has_nemesis = |wanted: &str| {
            nemesis.split(',').any(|own| own == wanted || own.split(':').next() == Some(wanted))
        };
        let has_bug = match self.bug.as_str() {
            "" => true,
            "none" => bugs.is_empty(),
            _ => bugs.contains(&self.bug),
        };
        fits(&self.system, system)
            && fits(&self.workload, workload)
            && fits(&self.cluster, cluster)
            && (self.nemesis.is_empty() || self.nemesis.split(',').all(has_nemesis))
            && has_bug
    }

    fn accepts_anomalies(&self, run: &ListedRun) -> bool {
        // Reports write `stale read`, and kinds `stale-read`.
        let is_part = |part: &str| part.eq_ignore_ascii_case(&slug(&self.anomaly));
        let is_wanted = |kind: &str| kind == self.anomaly || kind.split('/').any(is_part);
        self.anomaly.is_empty() || run.anomalies().any(is_wanted)
    }

    fn finds_batch(&self, batch: &ListedBatch) -> bool {
        let Subject { system, workload, nemesis, cluster, bugs } = &batch.subject;
        let (path, bugs) = (batch.path(), bugs.join(" "));
        self.finds(&format!("{path} {system} {workload} {nemesis} {cluster} {bugs}"))
    }

    fn finds(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        self.search.to_lowercase().split_whitespace().all(|word| match word.strip_prefix('-') {
            Some(unwanted) if !unwanted.is_empty() => !text.contains(unwanted),
            _ => text.contains(word),
        })
    }
}

fn fits(wanted: &str, own: &str) -> bool {
    wanted.is_empty() || wanted == own
}

/// Text of a run that a search looks at.
fn text_of(run: &ListedRun) -> String {
    let line = &run.line;
    let mut parts: Vec<&String> = vec![&run.place, &line.run_id, &line.sentence];
    parts.extend([&line.system, &line.workload, &line.nemesis, &line.cluster]);
    parts.extend(line.batch.iter().chain(&line.bugs).chain(&line.missed_thresholds));
    parts.extend(&line.shrunk_from);
    parts.extend(line.points.iter().flat_map(|point| [&point.kind, &point.words]));
    parts.into_iter().map(String::as_str).collect::<Vec<_>>().join(" ")
}
