//! One result for all combinations of a campaign: table, page, JUnit file, summary, JSON.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::Serialize;
use tribunal_history::known::status_apart;
use tribunal_history::{Check, Nanos, PartitionTotals, RunLine, Status};
use tribunal_reports::known::listing_junit;
use tribunal_reports::{Batch, Gap, Part};

use super::combination::Combination;
use super::record::{StoredResult, write};
use crate::failure::Failure;
use crate::many_runs::batch::checkpoint;
use crate::one_run::context::Context;
use crate::one_run::settings::counts;
use crate::one_run::store::batch_folder;
use crate::one_run::store::index::relative_path;
use crate::one_run::store::shards::Shard;

/// Content of `campaign.json`, which `--format json` also prints.
#[derive(Debug, Serialize)]
struct Document<'a> {
    tribunal_campaign: u32,
    campaign: &'a str,
    exit: u8,
    #[serde(serialize_with = "crate::one_run::store::lossy_path")]
    page: PathBuf,
    #[serde(skip_serializing_if = "Option::is_none")]
    missing: Option<&'a str>,
    notes: &'a [String],
    left_out: &'a [String],
    combinations: Vec<Row<'a>>,
}

/// Combination in `campaign.json`.
#[derive(Debug, Serialize)]
struct Row<'a> {
    name: &'a str,
    command: String,
    complete: bool,
    /// Exit code; `None` if no run was made.
    exit: Option<u8>,
    passed: u64,
    /// Operations during partitions; `None` if there was no partition.
    #[serde(skip_serializing_if = "Option::is_none")]
    partitions: Option<PartitionTotals>,
    /// Shared gates and thresholds that the combination as a whole missed.
    missed: &'a [Check],
    runs: &'a [RunLine],
}

/// Result of a campaign, or of merged shards.
pub struct EndedCampaign {
    /// All runs, with a part for each combination.
    pub batch: Batch,
    /// The worst status.
    pub status: Status,
    /// Path of the page.
    pub page: PathBuf,
    /// Content of `campaign.json`.
    pub json: String,
    /// Command that repeats the worst run.
    pub repeat: Option<String>,
    /// Suggested next command.
    pub next: Option<String>,
    /// Id and command of the runs that the `fail-on` of their combination accepts.
    accepted: BTreeSet<(String, String)>,
}

impl EndedCampaign {
    /// Whether a run counts as failed in its combination.
    pub fn counts(&self, run: &RunLine) -> bool {
        !self.accepted.contains(&identity(run))
    }
}

/// Id and command of a run. The id alone is unique only in its combination.
fn identity(run: &RunLine) -> (String, String) {
    (run.run_id.clone(), run.repeat.clone())
}

/// Results of the combinations, in the order of the file.
pub(super) struct Outcome<'a> {
    /// Title of all outputs.
    pub(super) title: String,
    /// Folder of the outputs.
    pub(super) output: PathBuf,
    pub(super) left_out: &'a [String],
    /// Each combination with the campaign's folder that has its result, and the result.
    pub(super) rows: Vec<(&'a Combination, PathBuf, Option<StoredResult>)>,
    /// Reason for missing results, if there are any.
    pub(super) gap: Option<Gap>,
}

impl Outcome<'_> {
    /// The worst status of all combinations.
    pub(super) fn status(&self) -> Status {
        let exits = self.rows.iter().filter_map(|(_, _, result)| result.as_ref());
        exits.map(|result| Status::of_code(result.exit)).fold(Status::Valid, Status::merge)
    }

    /// Writes all files.
    ///
    /// # Errors
    /// If a file cannot be written.
    pub(super) fn report(
        &self,
        context: &Context,
        status: Status,
    ) -> Result<EndedCampaign, Failure> {
        let mut batch = self.batch(context)?;
        let made = self.rows.iter().filter(|(_, _, result)| result.is_some());
        let tested: Vec<_> = made.filter_map(|(combination, ..)| combination.tested()).collect();
        let systems: Vec<_> = tested.iter().map(|it| it.subject.system.as_str()).collect();
        let listed = context.known.note(&mut batch, &systems);
        let unwritable = |error: std::io::Error| {
            let message = format!("cannot write into {}: {error}", self.output.display());
            Failure::new(Status::Environment, message, "free disk space, or choose another folder")
        };
        let accepted = self.accepted();
        let junit =
            listing_junit(&batch, status, &|run| !accepted.contains(&identity(run)), &listed);
        batch_folder::write(&self.output, &batch, &junit).map_err(unwritable)?;
        let page = self.output.join("index.html");
        let row = |(combination, campaign_folder, result): &'_ (
            &'_ Combination,
            PathBuf,
            Option<StoredResult>,
        )| {
            (
                combination.command(context, campaign_folder),
                result.as_ref().map_or(0, |it| it.passed),
            )
        };
        let figures: Vec<(String, u64)> = self.rows.iter().map(row).collect();
        let rows =
            self.rows.iter().zip(figures).map(|((combination, _, result), (command, passed))| {
                Row {
                    name: &combination.name,
                    command,
                    complete: result.as_ref().is_some_and(|result| result.complete),
                    exit: result.as_ref().map(|result| result.exit),
                    passed,
                    partitions: result
                        .as_ref()
                        .map(|it| it.partitions)
                        .filter(|it| it.partitions > 0),
                    missed: result.as_ref().map_or(&[], |result| &result.missed),
                    runs: result.as_ref().map_or(&[], |result| &result.runs),
                }
            });
        let document = Document {
            tribunal_campaign: 1,
            campaign: &self.title,
            exit: status.code(),
            page: page.clone(),
            missing: batch.gap.as_ref().map(|gap| gap.words.as_str()),
            notes: &batch.notes,
            left_out: self.left_out,
            combinations: rows.collect(),
        };
        write(&self.output.join("campaign.json"), &document)?;
        let json =
            serde_json::to_string_pretty(&document).expect("invariant: a result is plain data");
        let (repeat, next) = self.suggestions();
        Ok(EndedCampaign { batch, status, page, json, repeat, next, accepted })
    }

    /// Runs that the `fail-on` of their combination accepts.
    fn accepted(&self) -> BTreeSet<(String, String)> {
        let mut accepted = BTreeSet::new();
        for (combination, _, result) in &self.rows {
            // A later version may have made the shard, with settings that this one does not know.
            let fail_on = combination.settings().map(|it| it.fail_on).unwrap_or_default();
            let runs = result.iter().flat_map(|result| &result.runs);
            accepted.extend(runs.filter(|run| !counts(run, &fail_on)).map(identity));
        }
        accepted
    }

    /// Suggested commands for the worst combination: the one that repeats it, and the next one.
    fn suggestions(&self) -> (Option<String>, Option<String>) {
        let status = self.status();
        let mut results = self
            .rows
            .iter()
            .filter_map(|(_, campaign_folder, result)| Some((campaign_folder, result.as_ref()?)));
        let worst =
            results.find(|(_, result)| status != Status::Valid && result.exit == status.code());
        let Some((_, result)) = worst else { return (None, None) };
        let is_cause = |run: &&RunLine| {
            status_apart(run).map_or(run.exit, Status::code) == status.code()
                || status == Status::Threshold && !run.missed_thresholds.is_empty()
        };
        (result.runs.iter().find(is_cause).map(|run| run.repeat.clone()), result.next.clone())
    }

    /// Path from the outputs to the page of the batch in a combination's store, if it has one.
    fn page_of(&self, store: &Path) -> Result<Option<String>, Failure> {
        let page = checkpoint::begun(store).map(|id| format!("batches/{id}/index.html"));
        let Some(page) = page.filter(|page| store.join(page).is_file()) else { return Ok(None) };
        Ok(Some(relative_path(&self.output, store)?.join(page).to_string_lossy().into_owned()))
    }

    /// All runs together, with a part for each combination.
    fn batch(&self, context: &Context) -> Result<Batch, Failure> {
        let mut all =
            Batch { title: self.title.clone(), gap: self.gap.clone(), ..Batch::default() };
        let (mut took, mut gaps) = (Nanos::default(), Vec::new());
        for (combination, campaign_folder, result) in &self.rows {
            let name = &combination.name;
            let store = campaign_folder.join(&combination.id);
            let batch = match result {
                Some(result) => result.batch(&store, &self.output)?,
                None => {
                    let gap = Gap { words: "no run was made".into(), is_failure: false };
                    Batch { gap: Some(gap), ..Batch::default() }
                }
            };
            let (command, page) =
                (combination.command(context, campaign_folder), self.page_of(&store)?);
            all.parts
                .push(Part::new(name, combination.tested(), &batch).with_source(&command, page));
            let sum = batch.runs.iter().fold(Nanos::ZERO, |sum, run| sum + run.line.duration);
            took = took + batch.passed.took_or(sum);
            all.passed.runs += batch.passed.runs;
            all.passed.operations = all.passed.operations.saturating_add(batch.passed.operations);
            all.passed.faults = all.passed.faults.saturating_add(batch.passed.faults);
            let row = |row: Check| Check { name: format!("{} in {name}", row.name), ..row };
            all.coverage.extend(batch.coverage.into_iter().map(row));
            all.runs.extend(batch.runs);
            gaps.extend(batch.gap.filter(|_| result.is_some()).map(|gap| (name, gap)));
        }
        all.passed.took = took;
        if let (None, Some((name, gap))) = (&all.gap, gaps.first()) {
            let more = if gaps.len() > 1 {
                format!("; and {} more", gaps.len() - 1)
            } else {
                String::new()
            };
            let is_failure = gaps.iter().any(|(_, gap)| gap.is_failure);
            all.gap = Some(Gap { words: format!("{name}: {}{more}", gap.words), is_failure });
        }
        if !self.left_out.is_empty() {
            let count = self.left_out.len();
            all.notes.push(format!(
                "{count} combinations that cannot run are left out; --dry-run lists them"
            ));
        }
        Ok(all)
    }
}

/// Folder of the outputs of one shard, or of the whole campaign.
pub(super) fn output_folder(campaign_folder: &Path, shard: Shard) -> PathBuf {
    match shard.of {
        1 => campaign_folder.join("result"),
        of => campaign_folder.join(format!("result-{}-of-{of}", shard.number)),
    }
}
