//! Runs, batches and campaigns of a store, as the caller has read them.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tribunal_history::{Nanos, RunLine, Verdict};

use super::status::Status;
use crate::batches::batch::Passed;
use crate::run::status::RunStatus;
use crate::text::clean;

/// Contents of one or more stores.
///
/// Each item has a *place*: the path of its store from the root of the site, empty or with a slash
/// at its end. Every combination of a campaign is a store of its own.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// Name of the stores, for readers.
    pub title: String,
    /// Runs, oldest first. Simulations that passed in a batch are only counted there.
    pub runs: Vec<ListedRun>,
    /// Batches, oldest first, including those of campaigns.
    pub batches: Vec<ListedBatch>,
    /// Campaigns, by name.
    pub campaigns: Vec<ListedCampaign>,
    /// Remarks about parts that could not be read.
    pub notes: Vec<String>,
}

/// State of the process that makes a run or batch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Activity {
    /// The process has recorded the end.
    #[default]
    Ended,
    /// The process is working.
    Running,
    /// The process is gone and has recorded no end.
    Killed,
}

/// Settings that say what a run tests. A name is empty if it is not known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Subject {
    /// Name of the system.
    pub system: String,
    /// Name of the workload.
    pub workload: String,
    /// Nemesis specification, such as `partition,kill`.
    pub nemesis: String,
    /// Kind of cluster.
    pub cluster: String,
    /// Planted bugs.
    pub bugs: Vec<String>,
}

impl Subject {
    /// Subject of a run.
    pub fn of(line: &RunLine) -> Subject {
        Subject {
            system: line.system.clone(),
            workload: line.workload.clone(),
            nemesis: line.nemesis.clone(),
            cluster: line.cluster.clone(),
            bugs: line.bugs.clone(),
        }
    }

    /// Text such as `raft: register × kill`, without the parts that are not known.
    pub(super) fn name(&self) -> String {
        let [system, workload, nemesis] =
            [&self.system, &self.workload, &self.nemesis].map(|name| clean(name, 80));
        match (system.is_empty(), workload.is_empty()) {
            (_, true) => system,
            (true, false) => format!("{workload} × {nemesis}"),
            (false, false) => format!("{system}: {workload} × {nemesis}"),
        }
    }

    /// Text such as `planted: read.local_leader`; empty without bugs.
    pub(super) fn planted(&self) -> String {
        match self.bugs.as_slice() {
            [] => String::new(),
            bugs => format!("planted: {}", clean(&bugs.join(", "), 200)),
        }
    }
}

/// Run in a [`Catalog`].
#[derive(Clone, Debug)]
pub struct ListedRun {
    /// Summary of the run.
    pub line: Arc<RunLine>,
    /// Whether the summary is from the store's log. Otherwise it is made from `run.json` and has
    /// no counts, figures or duration.
    pub is_logged: bool,
    /// State of the run's process.
    pub activity: Activity,
    /// Time of the last recorded event, if the run has not ended and has recorded one.
    pub progress: Option<Nanos>,
    /// Place of the run's store.
    pub place: String,
    /// Whether the run's folder exists.
    pub has_folder: bool,
    /// Name of the report in the run's folder, if the file exists.
    pub report: Option<String>,
}

impl ListedRun {
    /// Path of the run's folder from the root of the site. It identifies the run, also after the
    /// removal of the folder.
    pub fn path(&self) -> String {
        format!("{}runs/{}", self.place, self.line.run_id)
    }

    /// Status of the run.
    pub fn status(&self) -> Status {
        match self.activity {
            Activity::Running => Status::Running,
            Activity::Killed => Status::Killed,
            Activity::Ended => Status::of(RunStatus::of_line(&self.line)),
        }
    }

    /// Kinds of the violations, such as `linearizable/stale-read`, worst first.
    pub fn anomalies(&self) -> impl Iterator<Item = &str> {
        let violations = self.line.points.iter().filter(|it| it.verdict == Verdict::Invalid);
        violations.map(|point| point.kind.as_str())
    }

    /// Operations per second that ended `ok`. A line without measured figures gives the `ok`
    /// operations divided by the planned time of the load, which is too low for a load that ended
    /// early.
    pub fn throughput(&self) -> Option<u64> {
        if let Some(figures) = self.line.figures {
            return figures.throughput;
        }
        let scaled = u128::from(self.line.ok) * 1_000_000_000;
        let derived = scaled.checked_div(u128::from(self.line.time_limit.0))?;
        u64::try_from(derived).ok().filter(|_| self.is_logged)
    }

    /// Time from the last heal until every node had answered `ok`.
    pub fn recovery(&self) -> Option<Nanos> {
        self.line.figures?.recovery
    }

    /// Date of the run in UTC, as `2026-11-20`. A run of a batch has the date on which the batch
    /// began, so that midnight divides no batch.
    pub fn night(&self) -> &str {
        let of_batch = self.line.batch.as_deref().and_then(date);
        of_batch.or_else(|| date(&self.line.started)).unwrap_or_default()
    }

    /// Result in one sentence, safe for every output.
    pub fn sentence(&self) -> String {
        let limit = self.line.time_limit;
        match (self.activity, self.progress) {
            (Activity::Ended, _) => clean(&self.line.sentence, 500),
            (Activity::Running, None) => format!("Running; the load lasts {limit}"),
            (Activity::Running, Some(time)) => {
                format!("Running for {time}; the load lasts {limit}")
            }
            (Activity::Killed, None) => "The run's process ended without a result".into(),
            (Activity::Killed, Some(time)) => {
                format!("The run's process ended after {time} without a result")
            }
        }
    }
}

/// Batch in a [`Catalog`].
#[derive(Clone, Debug)]
pub struct ListedBatch {
    /// Id of the batch, which begins with the time of its start.
    pub id: String,
    /// Place of the batch's store.
    pub place: String,
    /// Settings of the runs.
    pub subject: Subject,
    /// State of the batch's process.
    pub activity: Activity,
    /// Status that the batch has recorded, apart from those of its runs.
    pub own_status: Status,
    /// Number of runs requested; `None` if the batch's folder was removed.
    pub asked: Option<u64>,
    /// Number of runs that the batch's own files count; 0 without them.
    pub recorded: u64,
    /// Simulations that passed and have no summary. A batch records them at its end. Their
    /// time is zero if it is not known.
    pub passed: Passed,
    /// Reason for missing runs; empty if there is none.
    pub missing: String,
    /// Whether the batch's page exists.
    pub has_page: bool,
}

impl ListedBatch {
    /// Path of the batch's folder from the root of the site.
    pub(super) fn path(&self) -> String {
        format!("{}batches/{}", self.place, self.id)
    }

    /// Date of the start in UTC; empty if the id contains none.
    pub(super) fn night(&self) -> &str {
        date(&self.id).unwrap_or_default()
    }

    /// Status of the batch with these runs.
    pub(super) fn status(&self, runs: &[&ListedRun]) -> Status {
        let own = match self.activity {
            Activity::Running => Status::Running,
            Activity::Killed => Status::Killed,
            Activity::Ended => self.own_status,
        };
        runs.iter().map(|run| run.status()).fold(own, Status::min)
    }
}

/// Campaign in a [`Catalog`].
#[derive(Clone, Debug)]
pub struct ListedCampaign {
    /// Name of the campaign.
    pub name: String,
    /// Path of the campaign's folder from the root of the site, with a slash at its end.
    pub path: String,
    /// Places of the combinations of the last start, whether they have begun or not.
    pub combinations: Vec<String>,
    /// Folders in that of the campaign that have a page, such as `result`.
    pub pages: Vec<String>,
}

/// Runs of each batch, oldest first, by the batch's place and id.
pub(super) struct BatchRuns<'a>(BTreeMap<(&'a str, &'a str), Vec<&'a ListedRun>>);

impl<'a> BatchRuns<'a> {
    pub(super) fn new(catalog: &'a Catalog) -> BatchRuns<'a> {
        let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for run in &catalog.runs {
            if let Some(batch) = &run.line.batch {
                all.entry((run.place.as_str(), batch.as_str())).or_default().push(run);
            }
        }
        BatchRuns(all)
    }

    pub(super) fn of(&self, batch: &'a ListedBatch) -> &[&'a ListedRun] {
        self.0.get(&(batch.place.as_str(), batch.id.as_str())).map_or(&[], Vec::as_slice)
    }
}

impl Catalog {
    /// Run with this [path](ListedRun::path). O(runs).
    pub fn run(&self, path: &str) -> Option<&ListedRun> {
        let is_wanted = |run: &&ListedRun| path.ends_with(&run.line.run_id) && run.path() == path;
        self.runs.iter().rev().find(is_wanted)
    }

    /// Whether a run or a batch is running.
    pub(super) fn is_active(&self) -> bool {
        let runs = self.runs.iter().map(|run| run.activity);
        runs.chain(self.batches.iter().map(|it| it.activity)).any(|it| it == Activity::Running)
    }
}

/// Start of a batch in RFC 3339, from its id; empty if the id does not begin with a time.
pub(super) fn batch_started(id: &str) -> String {
    match (date(id), id.get(10..20)) {
        (Some(date), Some(time)) => format!("{date}{}", time.replace('-', ":")),
        _ => String::new(),
    }
}

/// Whether a text has the form of the date `2026-11-20`.
pub fn is_date(text: &str) -> bool {
    let fits = |(at, byte): (usize, u8)| match at {
        4 | 7 => byte == b'-',
        _ => byte.is_ascii_digit(),
    };
    text.len() == 10 && text.bytes().enumerate().all(fits)
}

/// Date at the beginning of a text.
fn date(text: &str) -> Option<&str> {
    text.get(..10).filter(|date| is_date(date))
}

/// Time in RFC 3339 for readers: `2026-11-20 02:14:07`.
pub(super) fn readable_time(time: &str) -> String {
    clean(time, 30).trim_end_matches('Z').replacen('T', " ", 1)
}
