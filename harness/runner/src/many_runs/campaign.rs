//! Campaigns: many batches from one file, with one result. `merge` joins the results of shards.

mod combination;
pub(crate) mod file;
mod merge;
mod outcome;
mod outline;
pub(crate) mod record;

pub use merge::merge;
pub use outcome::EndedCampaign;
pub(crate) use outline::Outline;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use tribunal_history::Status;
use tribunal_reports::Gap;

use crate::failure::Failure;
use crate::many_runs::batch;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::environment;
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::settings::{FailOn, Origins, Settings};
use crate::one_run::store::shards::Shard;
use combination::{Combination, Combinations};
use file::CampaignFile;
use outcome::{Outcome, output_folder};
use record::{Record, StoredResult, lock};

/// Settings of a campaign that are not in its file.
#[derive(Debug, Default)]
pub struct CampaignSettings {
    /// Replaces the seed of the defaults.
    pub seed: Option<u64>,
    /// Part to run, as `2/8`.
    pub shard: Option<String>,
    /// Unless it is empty, replaces `fail-on`.
    pub fail_on: Vec<FailOn>,
    /// Thresholds of the flags, which replace those of the file for the same figure.
    pub thresholds: Vec<Threshold>,
    /// Thresholds of the project file, which those of the file replace.
    pub of_project: Vec<Threshold>,
    /// Origins of the latter.
    pub origins: Arc<Origins>,
}

/// Campaign whose combinations are known.
pub struct Campaign<'a> {
    context: &'a Context,
    folder: PathBuf,
    record: Record,
    /// Record of an earlier start.
    earlier: Option<Record>,
    origins: Arc<Origins>,
}

impl<'a> Campaign<'a> {
    /// Reads a campaign file and determines its combinations.
    ///
    /// # Errors
    /// If the file or a setting is invalid.
    pub fn read(
        context: &'a Context,
        path: &Path,
        mut settings: CampaignSettings,
    ) -> Result<Campaign<'a>, Failure> {
        let file = CampaignFile::read(path)?;
        let shard = settings.shard.as_deref().map_or(Ok(Shard::WHOLE), str::parse)?;
        let folder = context.store.join("campaigns").join(&file.name);
        let earlier = Record::read(&folder, shard)?;
        settings.seed = first_seed(settings.seed, &file, shard, earlier.as_ref())?;
        let Combinations { all, left_out } = file.combinations(&settings)?;
        let record = Record::new(&file.name, shard, settings.seed, all, left_out);
        Ok(Campaign { context, folder, record, earlier, origins: settings.origins })
    }

    /// Name of the campaign.
    pub fn name(&self) -> &str {
        &self.record.name
    }

    /// Combinations that cannot run, each with the reason.
    pub fn left_out(&self) -> &[String] {
        &self.record.left_out
    }

    /// Name and command of each combination of the shard.
    pub fn commands(&self) -> Vec<(&str, String)> {
        let all = self.in_shard().into_iter();
        all.map(|it| (it.name.as_str(), it.command(self.context, &self.folder))).collect()
    }

    fn in_shard(&self) -> Vec<&Combination> {
        let all = self.record.combinations.iter().enumerate();
        all.filter(|(position, _)| self.record.shard.has(*position)).map(|(_, it)| it).collect()
    }

    /// Runs the combinations that are not complete. `None` if the shard has no combination.
    ///
    /// # Errors
    /// If another process runs the shard, or its files cannot be read or written.
    pub fn run(&self) -> Result<Option<EndedCampaign>, Failure> {
        let Campaign { context, folder, record, earlier, origins } = self;
        for reason in &record.left_out {
            context.say(format!("left out: {reason}"));
        }
        let _lock = lock(folder, record.shard)?;
        if let Some(earlier) = earlier {
            report_changes(context, folder, earlier, record);
        }
        record.write(folder)?;
        let in_shard = self.in_shard();
        if in_shard.is_empty() {
            let (shard, count) = (record.shard, record.combinations.len());
            context.say(format!("shard {shard} has no combination: the campaign has {count}"));
            return Ok(None);
        }
        let counter = context.count_interrupts()?;
        let failures = run_all(context, folder, &in_shard, origins, &counter)?;
        report(context, folder, record, &in_shard, (failures, counter.is_interrupted())).map(Some)
    }
}

/// First seed for the combinations: that of `--seed`, else that of the campaign's earlier start,
/// else a random one. `None` if the file sets all seeds and `--seed` is not given.
fn first_seed(
    given: Option<u64>,
    file: &CampaignFile,
    shard: Shard,
    earlier: Option<&Record>,
) -> Result<Option<u64>, Failure> {
    if given.is_some() || !file.needs_seed() {
        return Ok(given);
    }
    if shard.of > 1 {
        let message = "the shards of a campaign need a common seed";
        let help = "set seed in [defaults], or give the same --seed to each shard";
        return Err(Failure::new(Status::Usage, message, help));
    }
    match earlier.and_then(|record| record.seed) {
        Some(seed) => Ok(Some(seed)),
        // At most eight digits, which are easy to copy by hand.
        None => Ok(Some(environment::random_bits()? % 100_000_000)),
    }
}

/// Reports how many combinations changed since the campaign was last started. A changed combination
/// has another folder, so it begins again.
fn report_changes(context: &Context, campaign_folder: &Path, earlier: &Record, record: &Record) {
    let ids = |record: &Record| -> BTreeSet<String> {
        record.combinations.iter().map(|combination| combination.id.clone()).collect()
    };
    let (before, now) = (ids(earlier), ids(record));
    let kept = now.iter().filter(|id| before.contains(*id)).count();
    let (new, gone) = (now.len() - kept, before.len() - kept);
    if new + gone > 0 {
        context.say(format!(
            "the settings changed since the last start: {new} combinations are new or changed and begin \
             again; the results of {gone} earlier ones stay in {} and are not used",
            campaign_folder.display()
        ));
    }
}

/// Runs the combinations that are not complete, one after the other. Returns the errors that ended
/// a combination early or prevented the saving of its results.
fn run_all(
    context: &Context,
    campaign_folder: &Path,
    in_shard: &[&Combination],
    origins: &Arc<Origins>,
    interrupt_counter: &InterruptCounter,
) -> Result<Vec<Failure>, Failure> {
    let mut remaining = Vec::new();
    for combination in in_shard {
        let result = StoredResult::read(campaign_folder, &combination.id)?;
        remaining.extend((!result.is_some_and(|result| result.complete)).then_some(*combination));
    }
    let (done, count) = (in_shard.len() - remaining.len(), in_shard.len());
    if remaining.is_empty() {
        context.say(format!(
            "all {count} combinations are complete, so nothing is run; for new runs give another --seed"
        ));
    } else if done > 0 {
        context.say(format!("{done} of {count} combinations are complete and are not repeated"));
    }
    let mut failures = Vec::new();
    for (number, combination) in remaining.iter().enumerate() {
        if interrupt_counter.is_interrupted() {
            break;
        }
        context.say(format!("\n[{}/{count}]  {}", done + number + 1, combination.name));
        let context = Context { store: campaign_folder.join(&combination.id), ..context.clone() };
        let settings = Settings { origins: Arc::clone(origins), ..combination.settings()? };
        let ended = batch::perform(&context, &settings, interrupt_counter).and_then(|ended| {
            StoredResult::new(&ended).write(campaign_folder, &combination.id)?;
            Ok(ended.failures.into_iter().next())
        });
        // Continue, because other combinations may work, for example those without containers.
        if let Some(failure) = ended.unwrap_or_else(Some) {
            context.observer.failure(&failure);
            failures.push(failure);
        }
    }
    Ok(failures)
}

/// Writes the result of these combinations.
fn report(
    context: &Context,

    campaign_folder: &Path,
    record: &Record,
    in_shard: &[&Combination],
    (failures, is_interrupted): (Vec<Failure>, bool),
) -> Result<EndedCampaign, Failure> {
    let mut rows = Vec::new();
    for combination in in_shard {
        let result = StoredResult::read(campaign_folder, &combination.id)?;
        rows.push((*combination, campaign_folder.to_path_buf(), result));
    }
    let is_complete = |result: &Option<StoredResult>| result.as_ref().is_some_and(|it| it.complete);
    let left = rows.iter().filter(|(_, _, result)| !is_complete(result)).count();
    let why = match failures.first() {
        Some(failure) => failure.message.as_str(),
        None => "the campaign was interrupted; start it again to continue",
    };
    let words = format!("{left} of {} combinations are not complete: {why}", rows.len());
    let gap = (left > 0).then_some(Gap { words, is_failure: !failures.is_empty() });
    let part =
        if record.shard.of > 1 { format!(", shard {}", record.shard) } else { String::new() };
    let outcome = Outcome {
        title: format!("{}{part}", record.name),
        output: output_folder(campaign_folder, record.shard),
        left_out: &record.left_out,
        rows,
        gap,
    };
    let status =
        failures.iter().map(|failure| failure.status).fold(outcome.status(), Status::merge);
    let status =
        if is_interrupted && left > 0 { status.merge(Status::Interrupted) } else { status };
    outcome.report(context, status)
}
