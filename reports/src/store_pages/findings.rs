//! The findings of a list of runs, each once.

use std::collections::BTreeMap;

use tribunal_history::Verdict;
use tribunal_history::known::Sighting;

use super::catalog::{ListedRun, Subject, readable_time};
use super::filter::Filter;
use super::query::Query;
use super::site::Site;
use crate::released::crash_pattern;
use crate::text::{clean, counted};

/// Maximum number of findings above the list of runs.
const FINDINGS_MAX: usize = 20;

/// A kind of violation in one system, with its latest run.
pub(super) struct FindingRow {
    pub(super) is_known: bool,
    pub(super) system: String,
    pub(super) sentence: String,
    pub(super) runs: String,
    pub(super) first: String,
    /// Address of the list of its runs.
    pub(super) href: Option<String>,
    pub(super) report: Option<String>,
}

/// Findings of these runs, which come newest first. The known ones are last, and before them those
/// that appeared first.
pub(super) fn findings(runs: &[&ListedRun], filter: &Filter, site: Site) -> Vec<FindingRow> {
    let mut groups: BTreeMap<_, Vec<&ListedRun>> = BTreeMap::new();
    for run in runs {
        let Some(anomaly) = run.anomalies().next().filter(|_| run.line.verdict == Verdict::Invalid)
        else {
            continue;
        };
        let sighting = Sighting::of_line(&run.line).min_by_key(|it| it.note.is_some());
        let is_known = sighting.as_ref().is_some_and(|it| it.note.is_some());
        let title =
            sighting.filter(|_| is_known).map_or_else(|| crash_pattern(&run.line), |it| it.title);
        groups.entry((is_known, &run.line.system, anomaly, title)).or_default().push(run);
    }
    let mut groups = Vec::from_iter(groups);
    let first = |runs: &[&ListedRun]| runs.iter().map(|it| it.line.started.clone()).min();
    groups.sort_by_cached_key(|(key, runs)| (key.0, std::cmp::Reverse(first(runs))));
    let rows =
        groups.into_iter().take(FINDINGS_MAX).map(|((is_known, system, anomaly, title), runs)| {
            let filter =
                Filter { system: system.clone(), anomaly: anomaly.into(), ..filter.clone() };
            let example = runs.iter().find(|it| it.report.is_some()).unwrap_or(&runs[0]);
            FindingRow {
                is_known,
                system: [clean(system, 80), Subject::of(&example.line).planted()]
                    .join(" ")
                    .trim_end()
                    .into(),
                sentence: if is_known { clean(&title, 400) } else { example.sentence() },
                runs: counted(runs.len() as u64, "run", "runs"),
                first: readable_time(&first(&runs).unwrap_or_default()),
                href: (site == Site::Served).then(|| Query::of(filter).address(&site.page("runs"))),
                report: site.report(example),
            }
        });
    rows.collect()
}
