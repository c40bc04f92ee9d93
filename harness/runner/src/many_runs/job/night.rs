//! One shard of one night. The name of the night gives its seed and its folder, which is the store
//! of all its shards.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use tribunal_history::{Digest, Status};

use super::{archive, failed, sleep};
use crate::failure::{Failure, usage};
use crate::many_runs::campaign::{Campaign, CampaignSettings, EndedCampaign, merge};
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::context::Context;
use crate::one_run::settings::threshold::Threshold;

/// Number of pods of a shard that may be killed. The next one only merges.
pub(super) const ATTEMPTS_MAX: u64 = 3;
/// As many as the largest batch has.
const SEEDS_PER_NIGHT: u64 = 1_000_000;
/// Longest wait for the merges of other shards.
const MERGE_TIMEOUT: Duration = Duration::from_secs(300);
const PREFIX: &str = "night-";
/// File whose time is the start of a night. Running shards share a lock on it.
const BEGUN: &str = "begun";

/// Shard as a scheduler starts it.
#[derive(Debug)]
pub struct NightShard<'a> {
    /// Name of the campaign.
    pub name: &'a str,
    /// The campaign file.
    pub file: &'a Path,
    /// Archive to unpack into the working folder first.
    pub unpack: Option<&'a Path>,
    /// Name of the night.
    pub night: &'a str,
    /// Number of the shard, from 0.
    pub index: u64,
    /// Number of shards.
    pub shards: u64,
    /// Number of earlier starts that failed.
    pub failures: u64,
    /// Number of nights whose folders stay.
    pub keep_nights: u64,
    /// Thresholds of the project file.
    pub thresholds: &'a [String],
    /// Whether the shard merges when it ends, because no later job does.
    pub merges: bool,
}

/// Runs or continues a shard, and shows its result. Returns its status, and the result of the night
/// if the shard merges and is the last to end.
///
/// # Errors
/// If the folder of the night cannot be used, or the last merge fails.
pub fn run_shard(
    context: &Context,
    shard: &NightShard<'_>,
    show: &dyn Fn(&EndedCampaign),
) -> Result<(Status, Option<EndedCampaign>), Failure> {
    for name in [shard.name, shard.night] {
        if name.is_empty() || name.starts_with('.') || name.contains('/') {
            return Err(usage(format!("'{name}' cannot name a folder"), "use letters and digits"));
        }
    }
    let interrupts = context.count_interrupts()?;
    let nights = context.store.join("nights").join(shard.name);
    let folder = nights.join(format!("{PREFIX}{}", shard.night));
    let begun = fs::create_dir_all(&folder).and_then(|()| open(&folder.join(BEGUN)));
    let begun = begun.map_err(|error| failed(&folder, &error))?;
    let _ = begun.try_lock_shared();
    if shard.index == 0
        && let Err(error) = remove_old(&nights, &folder, shard.keep_nights)
    {
        context.say(format!("warning: old nights stay in {}: {error}", nights.display()));
    }
    let context = &Context { store: folder, ..context.clone() };
    let status = match run(context, shard, &interrupts) {
        Ok(ended) => ended.inspect(|it| show(it)).map_or(Status::Valid, |it| it.status),
        Err(failure) => {
            context.observer.failure(&failure);
            failure.status
        }
    };
    // Also after a violation, because the scheduler must start the shard again.
    let status = if interrupts.is_interrupted() { Status::Interrupted } else { status };
    let night = if shard.merges { merge_so_far(context, shard, status)? } else { None };
    Ok((night.as_ref().map_or(status, |it| status.merge(it.status)), night))
}

fn open(path: &Path) -> io::Result<File> {
    File::options().read(true).append(true).create(true).open(path)
}

fn run(
    context: &Context,
    shard: &NightShard<'_>,
    interrupts: &InterruptCounter,
) -> Result<Option<EndedCampaign>, Failure> {
    let part = format!("{}/{}", shard.index.saturating_add(1), shard.shards);
    if shard.failures >= ATTEMPTS_MAX {
        let message = format!("shard {part} was killed {} times, and gives up", shard.failures);
        return Err(Failure::new(Status::Harness, message, "see whether its pods lacked memory"));
    }
    if let Some(files) = shard.unpack {
        archive::unpack(files, ".".as_ref()).map_err(|error| failed(files, &error))?;
    }
    let digest = Digest::of(shard.night.as_bytes()).to_string();
    let number = u64::from_str_radix(&digest[..8], 16).expect("invariant: a digest is hexadecimal");
    let seed = number * SEEDS_PER_NIGHT;
    context.say(format!("night {}, shard {part}, seed {seed}", shard.night));
    let settings = CampaignSettings {
        seed: Some(seed),
        shard: Some(part),
        of_project: Threshold::parse_all(shard.thresholds)?,
        ..CampaignSettings::default()
    };
    let campaign = Campaign::read(context, shard.file, settings)?;
    if interrupts.is_interrupted() { Ok(None) } else { campaign.run() }
}

/// Merges what all shards have, so the night has a result also if some never end. Returns it if all
/// have ended.
fn merge_so_far(
    context: &Context,
    shard: &NightShard<'_>,
    status: Status,
) -> Result<Option<EndedCampaign>, Failure> {
    let ended = context.store.join("ended");
    let unusable = |error: io::Error| failed(&ended, &error);
    fs::create_dir_all(&ended).map_err(unusable)?;
    let (lock, since) = (open(&ended.join("lock")).map_err(unusable)?, Instant::now());
    while matches!(lock.try_lock(), Err(TryLockError::WouldBlock))
        && since.elapsed() < MERGE_TIMEOUT
    {
        sleep(Duration::from_millis(100));
    }
    if status != Status::Interrupted {
        open(&ended.join(shard.index.to_string())).map_err(unusable)?;
    }
    let is_last = (0..shard.shards).all(|index| ended.join(index.to_string()).exists());
    let output = context.store.join("result");
    let merged = merge(context, std::slice::from_ref(&context.store), Some(output));
    if is_last { merged.map(Some) } else { Ok(None) }
}

/// Removes the nights beyond the newest `keep`, unless one of their shards runs.
fn remove_old(nights: &Path, current: &Path, keep: u64) -> io::Result<()> {
    let mut others: Vec<PathBuf> = Vec::new();
    for entry in fs::read_dir(nights)? {
        let entry = entry?;
        let is_night = entry.file_name().to_string_lossy().starts_with(PREFIX);
        if is_night && entry.file_type()?.is_dir() && entry.path() != current {
            others.push(entry.path());
        }
    }
    others
        .sort_by_cached_key(|night| night.join(BEGUN).metadata().and_then(|it| it.modified()).ok());
    for night in others.iter().rev().skip(keep.saturating_sub(1) as usize) {
        let is_running =
            matches!(open(&night.join(BEGUN))?.try_lock(), Err(TryLockError::WouldBlock));
        if !is_running {
            fs::remove_dir_all(night)?;
        }
    }
    Ok(())
}
