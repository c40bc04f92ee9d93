//! `tribunal campaign`: many batches from one file, with one result. `tribunal merge` joins the
//! results of its shards.

mod args;

pub(crate) use args::{CampaignArgs, MergeArgs};

use serde_json::json;
use tribunal_reports::{Style, batch_markdown, batch_table};
use tribunal_runner::unstable::{
    Campaign, CampaignSettings, EndedCampaign, Threshold, merge, merge_hunts,
};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure};
use crate::{ci, hunt, output, project};

/// Runs `tribunal campaign`.
pub(crate) fn command(cli: &Cli, args: &CampaignArgs) -> Result<Exit, Failure> {
    let (of_project, origins) = project::thresholds(&args.project)?;
    let settings = CampaignSettings {
        seed: args.seed,
        shard: args.shard.clone(),
        fail_on: args.shared.settings().fail_on,
        thresholds: Threshold::parse_all(&args.threshold)?,
        of_project,
        origins,
    };
    let context = cli.context_of_many_runs();
    let campaign = Campaign::read(&context, &args.file, settings)?;
    if args.dry_run {
        dry_run(cli, &campaign);
        return Ok(Exit::Valid);
    }
    let Some(ended) = campaign.run()? else { return Ok(Exit::Valid) };
    print(cli, &ended);
    ci::annotate(&ended.batch, |run| ended.counts(run));
    ci::summarise(&batch_markdown(&ended.batch));
    if args.open {
        output::open(&ended.page);
    }
    Ok(ended.status)
}

/// Runs `tribunal merge`.
pub(crate) fn merge_command(cli: &Cli, args: &MergeArgs) -> Result<Exit, Failure> {
    if let Some(ended) = merge_hunts(&cli.context(), &args.folders, args.output.clone())? {
        return Ok(hunt::report(cli, &ended));
    }
    let ended = merge(&cli.context(), &args.folders, args.output.clone())?;
    print(cli, &ended);
    // The CI jobs of the shards have already reported their failures, so only add the summary.
    ci::summarise(&batch_markdown(&ended.batch));
    Ok(ended.status)
}

fn dry_run(cli: &Cli, campaign: &Campaign<'_>) {
    let commands = campaign.commands();
    if cli.format == Format::Json {
        let rows = commands.iter().map(|(name, command)| json!({"name": name, "command": command}));
        return output::json(&json!({
            "campaign": campaign.name(),
            "combinations": rows.collect::<Vec<_>>(),
            "left_out": campaign.left_out(),
        }));
    }
    for (name, command) in &commands {
        output::line(name);
        output::line(format!("  {command}"));
    }
    output::line(format!("\n{} combinations", commands.len()));
    for reason in campaign.left_out() {
        output::line(format!("left out: {reason}"));
    }
}

/// Prints the result of a campaign.
pub(crate) fn print(cli: &Cli, ended: &EndedCampaign) {
    if cli.format == Format::Json {
        return output::json_text(ended.json.clone());
    }
    let style = Style { color: output::coloured() };
    output::line(batch_table(&ended.batch, style).trim_end());
    output::line(format!("\n  page     {}", output::file_url(&ended.page)));
    if let Some(repeat) = &ended.repeat {
        output::line(format!("  repeat   {repeat}"));
    }
    if let Some(next) = &ended.next {
        output::line(format!("  next     {next}"));
    }
}
