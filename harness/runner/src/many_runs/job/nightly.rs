//! The CronJob or the script for Slurm that runs a campaign each night.

use std::path::{Component, Path, PathBuf};

use base64::prelude::{BASE64_STANDARD, Engine};
use tribunal_history::Digest;
use tribunal_systems::{is_folder, maelstrom_command};

use super::carried::{packed, real, with_neighbours};
use super::night::ATTEMPTS_MAX;
use super::template::{arguments, filled, secrets, yaml};
use super::{deadline_seconds, failed};
use crate::failure::{Failure, usage};
use crate::many_runs::campaign::{CampaignSettings, Outline};
use crate::one_run::context::Context;
use crate::text::quoted;

/// A ConfigMap has at most 1 MiB.
const FILE_BYTES_MAX: u64 = 1_000_000;
/// Leaves room for our prefix, and for the time and the index in the name of a pod.
const NAME_CHARS_MAX: usize = 30;

/// Settings of the nights, for either scheduler.
#[derive(Debug)]
pub struct Nightly<'a> {
    /// The campaign file.
    pub file: &'a Path,
    /// Of these, the shards get the thresholds of the project file.
    pub campaign: CampaignSettings,
    /// Number of shards.
    pub shards: u64,
    /// Number of shards that run at a time.
    pub parallel: u64,
    /// Processors for each shard.
    pub cpus: u64,
    /// Memory for each shard, in MiB.
    pub memory: u64,
    /// Number of nights whose folders stay.
    pub keep_nights: u64,
    /// Time limit of a night on Kubernetes, and of a shard on Slurm.
    pub deadline: &'a str,
}

/// Settings that only Kubernetes needs.
#[derive(Debug)]
pub struct CronJob<'a> {
    /// Image with `tribunal`.
    pub image: &'a str,
    /// Name of the PersistentVolumeClaim for the results.
    pub claim: &'a str,
    /// Times at which nights begin.
    pub cron: &'a str,
    /// Further files and folders for the pods.
    pub with: &'a [PathBuf],
    /// Secrets whose keys become variables.
    pub secrets: &'a [String],
    /// Id of an unprivileged user and group for the shards; `None` for those of the image.
    pub user: Option<u32>,
}

impl Nightly<'_> {
    /// Fills a template with these values and the common ones.
    fn fill(&self, template: &str, own: &[(&str, String)]) -> String {
        let common = [
            ("shards", self.shards.to_string()),
            ("parallel", self.parallel.min(self.shards).to_string()),
            ("cpus", self.cpus.to_string()),
            ("memory", self.memory.to_string()),
            ("keep", self.keep_nights.to_string()),
        ];
        filled(template, &[own, &common].concat())
    }

    /// Arguments of `job shard` that are equal for all nights and shards.
    fn words(&self, name: &str, file: &Path, known: Option<String>) -> Vec<String> {
        let mut words = vec![
            format!("--name={name}"),
            format!("--file={}", file.display()),
            format!("--shards={}", self.shards),
            format!("--keep-nights={}", self.keep_nights),
        ];
        words.extend(self.campaign.of_project.iter().map(|it| format!("--threshold={it}")));
        words.extend(known);
        words
    }
}

/// Script that submits one night to Slurm. All machines must see the same files as this one.
///
/// # Errors
/// If the campaign file or a setting is invalid.
pub fn slurm_script(context: &Context, nightly: &Nightly<'_>) -> Result<String, Failure> {
    let seconds = deadline_seconds(nightly.deadline)?;
    let outline = Outline::read(context, nightly.file)?;
    outline.check(context, &nightly.campaign, &[])?;
    let word = |path: &Path| {
        let path = std::path::absolute(path).map_err(|error| failed(path, &error))?;
        path.to_str().map(quoted).ok_or_else(|| failed(&path, &"its name is not UTF-8"))
    };
    let store = std::path::absolute(&context.store).unwrap_or_default();
    if store.to_string_lossy().contains(['%', '\\']) {
        let message = format!("Slurm would take the path {} for a pattern", store.display());
        return Err(usage(message, "give a --store without % and \\"));
    }
    let words = nightly.words(outline.name(), nightly.file, context.known.naming_flag());
    let values = [
        ("name", outline.name().to_owned()),
        ("program", word(&real(context.program.as_deref().unwrap_or("tribunal".as_ref()))?)?),
        ("work", word(".".as_ref())?),
        ("store", word(&context.store)?),
        ("minutes", seconds.div_ceil(60).to_string()),
        ("warning", (seconds / 4).clamp(1, 300).to_string()),
        ("arguments", words.iter().map(|it| quoted(it)).collect::<Vec<_>>().join(" ")),
    ];
    Ok(nightly.fill(include_str!("slurm.sh"), &values))
}

/// YAML of a CronJob that starts an Indexed Job each night, and of a ConfigMap with its files.
///
/// # Errors
/// If the campaign file or a setting is invalid, or a pod cannot have what the campaign needs.
pub fn cron_job(
    context: &Context,
    nightly: &Nightly<'_>,
    job: &CronJob<'_>,
) -> Result<String, Failure> {
    let seconds = deadline_seconds(nightly.deadline)?;
    if job.cron.split_whitespace().count() != 5 && !job.cron.starts_with('@') {
        let help = "give minute, hour, day, month and weekday, as '17 1 * * *'";
        return Err(usage(format!("--cron '{}' is not a schedule", job.cron), help));
    }
    let outline = Outline::read(context, nightly.file)?;
    for cluster in outline.named("clusters") {
        if ["docker", "ssh", "kubernetes"].contains(&cluster) {
            return Err(usage(
                format!("the pod of a shard has no access to the cluster '{cluster}'"),
                "use sim or process, or run that matrix with `tribunal campaign`",
            ));
        }
    }
    let (mut paths, mut in_image) = (job.with.to_vec(), Vec::new());
    for system in outline.named("systems") {
        let words = maelstrom_command(system).unwrap_or_default().split_whitespace();
        let files = words.filter(|it| it.starts_with('/') || Path::new(it).is_file());
        for path in files.chain(is_folder(system).then_some(system)) {
            if path.starts_with('/') {
                context.say(format!("{path} is an absolute path, so the image must have it"));
                in_image.push(path);
            } else {
                paths.push(path.into());
            }
        }
    }
    outline.check(context, &nightly.campaign, &in_image)?;
    let (file, files) = files(context, nightly.file, paths)?;
    let [of_pod, of_container] = security_contexts(job.user);
    let values = [
        ("pod-security", of_pod),
        ("container-security", of_container),
        ("name", object_name(outline.name())),
        ("cron", yaml(job.cron)),
        ("deadline", seconds.to_string()),
        ("attempts", ATTEMPTS_MAX.to_string()),
        ("image", yaml(job.image)),
        ("claim", yaml(job.claim)),
        ("secrets", secrets(job.secrets)),
        (
            "arguments",
            arguments(&nightly.words(outline.name(), &file, context.known.carrying_flag())),
        ),
        ("files", BASE64_STANDARD.encode(files)),
    ];
    Ok(nightly.fill(include_str!("cron_job.yaml"), &values))
}

/// Security contexts of the pod and of its container. With a user they meet the Pod Security
/// Standard `restricted`.
fn security_contexts(user: Option<u32>) -> [String; 2] {
    let Some(id) = user else { return ["{}".into(), "{}".into()] };
    [
        format!(
            "{{ runAsNonRoot: true, runAsUser: {id}, runAsGroup: {id}, fsGroup: {id}, \
             fsGroupChangePolicy: OnRootMismatch, seccompProfile: {{ type: RuntimeDefault }} }}"
        ),
        "{ allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }".into(),
    ]
}

/// Path of the campaign file in a pod, and the archive with it and `paths`.
fn files(
    context: &Context,
    file: &Path,
    mut paths: Vec<PathBuf>,
) -> Result<(PathBuf, Vec<u8>), Failure> {
    let base = real(".".as_ref())?;
    let outside = |path: &Path| {
        usage(
            format!("{} cannot come along: it is not below the working folder", path.display()),
            "work in a folder that contains it, and name it without .. or a link",
        )
    };
    paths.push(file.to_path_buf());
    for path in &paths {
        if path.components().any(|it| it == Component::ParentDir) || real(path)? != base.join(path)
        {
            return Err(outside(path));
        }
    }
    let paths = with_neighbours(&paths)?;
    if let Some(path) = paths.iter().find(|path| !path.starts_with(&base)) {
        return Err(outside(path));
    }
    let remedy = "put the folder into the image, and name it by its absolute path there";
    let files = packed(&base, &paths, &context.store, (FILE_BYTES_MAX, remedy))?;
    Ok((file.strip_prefix(&base).unwrap_or(file).to_path_buf(), files))
}

/// Name of a campaign's objects. A digest keeps apart the names that Kubernetes would refuse.
fn object_name(campaign: &str) -> String {
    let mut plain = campaign.to_ascii_lowercase().replace(['.', '_'], "-");
    plain.truncate(NAME_CHARS_MAX);
    if plain != campaign || plain.ends_with('-') {
        plain = format!("{plain}-{:.6}", Digest::of(campaign.as_bytes()).to_string());
    }
    format!("tribunal-{plain}")
}
