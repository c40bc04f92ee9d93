//! `tribunal campaign`: many batches from one file, with one result. `tribunal merge` joins the
//! results of its shards.

mod args;
mod combination;
mod file;
mod merge;
mod outcome;
mod record;

pub(crate) use args::{CampaignArgs, MergeArgs};
pub(crate) use merge::command as merge;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use clap::ValueEnum;
use tribunal_reports::{Gap, batch_markdown};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::interrupts::InterruptCounter;
use crate::project::{self, Origins};
use crate::threshold::Threshold;
use crate::{batch, ci, environment, output};

use combination::{Combination, Combinations, Given};
use file::CampaignFile;
use outcome::{Outcome, output_folder};
use record::{Record, Shard, StoredResult, lock};

/// Runs `tribunal campaign`.
pub(crate) fn command(cli: &Cli, args: &CampaignArgs) -> Result<Exit, Failure> {
    let file = CampaignFile::read(&args.file)?;
    let shard = args.shard.as_deref().map_or(Ok(Shard::WHOLE), str::parse)?;
    let campaign_folder = cli.store.join("campaigns").join(&file.name);
    let earlier = Record::read(&campaign_folder, shard)?;
    let seed = first_seed(args, &file, shard, earlier.as_ref())?;
    let fail_on = args.fail_on.iter().filter_map(ValueEnum::to_possible_value);
    let fail_on: Vec<String> = fail_on.map(|value| value.get_name().to_owned()).collect();
    let (of_project, origins) = project::thresholds(&args.project)?;
    let thresholds = Threshold::parse_all(&args.threshold)?;
    let Combinations { all, left_out } =
        file.combinations(&Given { seed, fail_on, thresholds, of_project })?;
    let record = Record::new(&file.name, shard, seed, all, left_out);
    if args.dry_run {
        dry_run(cli, &campaign_folder, &record);
        return Ok(Exit::Valid);
    }
    for reason in &record.left_out {
        output::progress(format!("left out: {reason}"));
    }
    let _lock = lock(&campaign_folder, shard)?;
    if let Some(earlier) = &earlier {
        report_changes(&campaign_folder, earlier, &record);
    }
    record.write(&campaign_folder)?;
    let in_shard =
        record.combinations.iter().enumerate().filter(|(position, _)| shard.has(*position));
    let in_shard: Vec<&Combination> = in_shard.map(|(_, combination)| combination).collect();
    if in_shard.is_empty() {
        let count = record.combinations.len();
        output::progress(format!("shard {shard} has no combination: the campaign has {count}"));
        return Ok(Exit::Valid);
    }
    let interrupt_counter = InterruptCounter::begin()?;
    let failures = run_all(&campaign_folder, &in_shard, &origins, &interrupt_counter)?;
    report(
        cli,
        args,
        &campaign_folder,
        &record,
        &in_shard,
        (failures, interrupt_counter.is_interrupted()),
    )
}

/// First seed for the combinations: that of `--seed`, else that of the campaign's earlier start,
/// else a random one. `None` if the file sets all seeds and `--seed` is not given.
fn first_seed(
    args: &CampaignArgs,
    file: &CampaignFile,
    shard: Shard,
    earlier: Option<&Record>,
) -> Result<Option<u64>, Failure> {
    if args.seed.is_some() || !file.needs_seed() {
        return Ok(args.seed);
    }
    if shard.of > 1 {
        let message = "the shards of a campaign need a common seed";
        let help = "set seed in [defaults], or give the same --seed to each shard";
        return Err(Failure::new(Exit::Usage, message, help));
    }
    match earlier.and_then(|record| record.seed) {
        Some(seed) => Ok(Some(seed)),
        // At most eight digits, which are easy to copy by hand.
        None => Ok(Some(environment::random_bits()? % 100_000_000)),
    }
}

fn dry_run(cli: &Cli, campaign_folder: &Path, record: &Record) {
    let in_shard = || {
        let all = record.combinations.iter().enumerate();
        all.filter(|(position, _)| record.shard.has(*position)).map(|(_, combination)| combination)
    };
    if cli.format == Format::Json {
        let row = |it: &Combination| {
            let command = it.command(campaign_folder);
            serde_json::json!({ "name": it.name, "command": command })
        };
        output::json(&serde_json::json!({
            "campaign": record.name,
            "combinations": in_shard().map(row).collect::<Vec<_>>(),
            "left_out": record.left_out,
        }));
        return;
    }
    for combination in in_shard() {
        output::line(&combination.name);
        output::line(format!("  {}", combination.command(campaign_folder)));
    }
    output::line(format!("\n{} combinations", in_shard().count()));
    for reason in &record.left_out {
        output::line(format!("left out: {reason}"));
    }
}

/// Reports how many combinations changed since the campaign was last started. A changed combination
/// has another folder, so it begins again.
fn report_changes(campaign_folder: &Path, earlier: &Record, record: &Record) {
    let ids = |record: &Record| -> BTreeSet<String> {
        record.combinations.iter().map(|combination| combination.id.clone()).collect()
    };
    let (before, now) = (ids(earlier), ids(record));
    let (new, gone) = (now.difference(&before).count(), before.difference(&now).count());
    if new + gone > 0 {
        output::progress(format!(
            "the settings changed since the last start: {new} combinations are new or changed and begin \
             again; the results of {gone} earlier ones stay in {} and are not used",
            campaign_folder.display()
        ));
    }
}

/// Runs the combinations that are not complete, one after the other. Returns the errors that ended
/// a combination early or prevented the saving of its results.
fn run_all(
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
        output::progress(format!(
            "all {count} combinations are complete, so nothing is run; for new runs give another --seed"
        ));
    } else if done > 0 {
        output::progress(format!(
            "{done} of {count} combinations are complete and are not repeated"
        ));
    }
    let mut failures = Vec::new();
    for (number, combination) in remaining.iter().enumerate() {
        if interrupt_counter.is_interrupted() {
            break;
        }
        output::progress(format!("\n[{}/{count}]  {}", done + number + 1, combination.name));
        let (cli, mut args) = combination.parse(campaign_folder)?;
        args.origins = Arc::clone(origins);
        let ended = batch::perform(&cli, &args, interrupt_counter).and_then(|ended| {
            StoredResult::new(&ended).write(campaign_folder, &combination.id)?;
            Ok(ended.failure)
        });
        // Continue, because other combinations may work, for example those without containers.
        if let Some(failure) = ended.unwrap_or_else(Some) {
            output::failure(&failure);
            failures.push(failure);
        }
    }
    Ok(failures)
}

/// Reports the result of these combinations. Returns the worst exit.
fn report(
    cli: &Cli,
    args: &CampaignArgs,
    campaign_folder: &Path,
    record: &Record,
    in_shard: &[&Combination],
    (failures, is_interrupted): (Vec<Failure>, bool),
) -> Result<Exit, Failure> {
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
    let exit = failures.iter().map(|failure| failure.exit).fold(outcome.exit(), Exit::merge);
    let exit = if is_interrupted && left > 0 { exit.merge(Exit::Interrupted) } else { exit };
    let batch = outcome.report(cli, exit)?;
    // Each combination has its own `--fail-on`.
    let mut accepted = BTreeSet::new();
    for (combination, _, result) in &outcome.rows {
        let Some(result) = result.as_ref().filter(|it| !it.runs.is_empty()) else { continue };
        let fail_on = combination.parse(campaign_folder)?.1.fail_on;
        let runs = result.runs.iter().filter(|run| !ci::counts(run, &fail_on));
        accepted.extend(runs.map(|run| (run.run_id.as_str(), run.repeat.as_str())));
    }
    ci::annotate(&batch, |run| !accepted.contains(&(run.run_id.as_str(), run.repeat.as_str())));
    ci::summarise(&batch_markdown(&batch));
    if args.open {
        output::open(&outcome.output.join("index.html"));
    }
    Ok(exit)
}
