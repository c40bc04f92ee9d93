//! `tribunal job`: the nights of a campaign on Kubernetes and Slurm, and a run inside Kubernetes.

mod args;

pub(crate) use args::JobArgs;

use std::io::{self, Write};

use tribunal_reports::{Style, batch_table};
use tribunal_runner::unstable::CampaignSettings;
use tribunal_runner::unstable::job::{self, CronJob, NightShard, Nightly, RunJob};

use crate::args::{Cli, Format};
use crate::exit::{Exit, Failure, usage};
use crate::run::RunArgs;
use crate::{campaign, output, project, run};
use args::{JobKind, NightlyArgs, ShardArgs};

/// Of a longer message of a pod, Kubernetes keeps the end, which lacks the verdict.
const SUMMARY_BYTES_MAX: usize = 4000;

/// Runs `tribunal job`.
pub(crate) fn command(cli: &Cli, args: &JobArgs) -> Result<Exit, Failure> {
    let context = &cli.context();
    let print = |text: String| output::keep_write_error(io::stdout().write_all(text.as_bytes()));
    match &args.kind {
        JobKind::Kubernetes { image, claim, cron, run_as, pod, nightly } => {
            let (with, secrets) = (&pod.with, &pod.secret);
            let job = CronJob { image, claim, cron, with, secrets, user: *run_as };
            print(job::cron_job(context, &settings(nightly)?, &job)?);
        }
        JobKind::Slurm(nightly) => print(job::slurm_script(context, &settings(nightly)?)?),
        JobKind::Run { job_image, service_account: account, deadline, pod, run } => {
            let mut flags = Vec::new();
            if cli.format == Format::Json {
                flags.push("--format=json".to_owned());
            }
            if cli.verbose {
                flags.push("--verbose".to_owned());
            }
            let (image, with, secrets) = (job_image.as_deref(), &pod.with, &pod.secret);
            let job = RunJob { image, account, deadline, with, secrets, flags: &flags };
            return run_in_job(cli, run, &job);
        }
        JobKind::Shard(args) => return shard(cli, args),
        JobKind::Supervise { words } => job::supervise(context, words)?,
        JobKind::Put { file, offset, length } => {
            job::put(file, *offset, *length, &mut io::stdin())?
        }
        JobKind::Get { file, offset } => job::get(file, *offset, &mut io::stdout())?,
    }
    Ok(Exit::Valid)
}

fn settings(args: &NightlyArgs) -> Result<Nightly<'_>, Failure> {
    let (of_project, origins) = project::thresholds(&args.project)?;
    Ok(Nightly {
        file: &args.file,
        campaign: CampaignSettings { seed: Some(0), of_project, origins, ..Default::default() },
        shards: args.shards,
        parallel: args.parallel.unwrap_or(args.shards),
        cpus: args.cpus,
        memory: args.memory,
        keep_nights: args.keep_nights,
        deadline: &args.deadline,
    })
}

fn run_in_job(cli: &Cli, args: &RunArgs, job: &RunJob<'_>) -> Result<Exit, Failure> {
    let mut flags = args.settings();
    let is_elsewhere = flags.cluster.get_or_insert_with(|| "kubernetes".into()) != "kubernetes";
    let settings = project::apply(&flags, &args.project)?;
    for (is_given, what) in [
        (is_elsewhere, "another --cluster than kubernetes"),
        (settings.plan.is_some(), "--plan"),
        (settings.maelstrom.is_some(), "--maelstrom"),
        (flags.open, "--open"),
        (flags.batch.jobs.is_some() || flags.batch.shrink, "--jobs or --shrink"),
        (flags.sites.hosts.is_some() || flags.sites.hosts_file.is_some(), "--hosts"),
    ] {
        if is_given {
            let help = "leave it out, or use `tribunal run`";
            return Err(usage(format!("a run in a Job cannot have {what}"), help));
        }
    }
    if args.is_dry() {
        return run::perform(cli, &settings, true, &|_| {});
    }
    let (exit, text) = job::run_job(&cli.context(), settings, job)?;
    match cli.format {
        _ if text.is_empty() => {}
        Format::Json => output::json_text(text.trim_end().to_owned()),
        Format::Text => output::line(text.trim_end()),
    }
    Ok(exit)
}

fn shard(cli: &Cli, args: &ShardArgs) -> Result<Exit, Failure> {
    let shard = NightShard {
        name: &args.name,
        file: &args.file,
        unpack: args.unpack.as_deref(),
        night: &args.night,
        index: args.index,
        shards: args.shards,
        failures: args.failures,
        keep_nights: args.keep_nights,
        thresholds: &args.threshold,
        merges: args.merge.is_some(),
    };
    let (exit, night) =
        job::run_shard(&cli.context_of_many_runs(), &shard, &|it| campaign::print(cli, it))?;
    if let (Some(night), Some(file)) = (night, &args.merge) {
        campaign::print(cli, &night);
        let table = batch_table(&night.batch, Style { color: false });
        let text = format!("exit code {}, {}\n{table}", night.status.code(), night.page.display());
        let start = &text[..text.floor_char_boundary(SUMMARY_BYTES_MAX)];
        if let Err(error) = std::fs::write(file, start) {
            output::progress(format!("warning: cannot write {}: {error}", file.display()));
        }
    }
    Ok(exit)
}
