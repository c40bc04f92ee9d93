//! One result for all shards of a campaign.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use tribunal_history::{Status, Verdict};
use tribunal_reports::Gap;

use super::outcome::{EndedCampaign, Outcome};
use super::record::{Record, StoredResult, is_campaign_folder};
use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::store::shards::{self, NAMED_MAX, Shard};

/// Joins the shards in these stores or folders, and writes the result into `output`.
///
/// # Errors
/// If there is no shard, the shards differ, or a file cannot be read or written.
pub fn merge(
    context: &Context,
    folders: &[PathBuf],
    output: Option<PathBuf>,
) -> Result<EndedCampaign, Failure> {
    let (mut campaign_folders, mut records, mut empty) = (Vec::new(), Vec::new(), Vec::new());
    for folder in folders {
        match campaign_folder_in(folder)? {
            Some(campaign_folder) => {
                records.extend(
                    Record::read_all(&campaign_folder)?
                        .into_iter()
                        .map(|record| (campaign_folder.clone(), record)),
                );
                campaign_folders.push(campaign_folder);
            }
            None => empty.push(folder.display().to_string()),
        }
    }
    for folder in &empty {
        context.say(format!("warning: there is no campaign in {folder}"));
    }
    let Some((_, first)) = records.first() else {
        let message = "no shard of a campaign was found";
        let help = "give the stores in which `tribunal campaign --shard` ran";
        return Err(Failure::new(Status::NothingRan, message, help));
    };
    let is_other = |it: &&(PathBuf, Record)| {
        it.1.name != first.name || it.1.combinations != first.combinations
    };
    if let Some((campaign_folder, other)) = records.iter().find(is_other) {
        return Err(Failure::new(
            Status::Usage,
            format!(
                "shard {} in {} has other combinations than shard {} in {}",
                other.shard,
                campaign_folder.display(),
                first.shard,
                records[0].0.display()
            ),
            "run all shards with the same file, seed and version of tribunal",
        ));
    }
    let mut rows = Vec::new();
    for combination in &first.combinations {
        let mut best: Option<(PathBuf, StoredResult)> = None;
        for campaign_folder in &campaign_folders {
            let stored = StoredResult::read(campaign_folder, &combination.id)?;
            // After an interrupt, a later start may have been killed.
            let killed = match &stored {
                Some(result) if result.complete => None,
                _ => StoredResult::of_killed(campaign_folder, &combination.id)?,
            };
            let known = stored.as_ref().map_or(0, |it| it.runs.len());
            let killed = killed.filter(|it| it.runs.len() > known);
            for result in stored.into_iter().chain(killed) {
                if best.as_ref().is_none_or(|(_, best)| rank(&result) > rank(best)) {
                    best = Some((campaign_folder.clone(), result));
                }
            }
        }
        let (campaign_folder, result) = best
            .map_or((campaign_folders[0].clone(), None), |(campaign_folder, it)| {
                (campaign_folder, Some(it))
            });
        rows.push((combination, campaign_folder, result));
    }
    let shards: BTreeSet<Shard> = records.iter().map(|(_, record)| record.shard).collect();
    let is_complete: Vec<bool> =
        rows.iter().map(|(_, _, result)| result.as_ref().is_some_and(|it| it.complete)).collect();
    let gap = gap(&shards, &is_complete, &empty);
    let output = output.unwrap_or_else(|| campaign_folders[0].join("merged"));
    let title = first.name.clone();
    let outcome = Outcome { title, output, left_out: &first.left_out, rows, gap };
    let status = outcome.status();
    let status = if outcome.gap.is_some() { status.merge(Status::Unknown) } else { status };
    outcome.report(context, status)
}

/// Preference among several results of one combination: one with a violation, then a complete one,
/// then the most severe.
fn rank(result: &StoredResult) -> impl Ord + use<> {
    let is_invalid = result.runs.iter().any(|run| run.verdict == Verdict::Invalid);
    (is_invalid, result.complete, Reverse(Status::of_code(result.exit).rank()))
}

/// Folder of the only campaign in a store, or `folder` itself if it is the folder of a campaign.
/// `None` if there is no campaign.
fn campaign_folder_in(folder: &Path) -> Result<Option<PathBuf>, Failure> {
    let mut campaign_folders = shards::find(folder, "campaigns", is_campaign_folder);
    if campaign_folders.len() > 1 {
        let names: Vec<String> = campaign_folders
            .iter()
            .take(NAMED_MAX)
            .map(|campaign_folder| campaign_folder.display().to_string())
            .collect();
        let message = format!("{} has several campaigns", folder.display());
        return Err(Failure::new(
            Status::Usage,
            message,
            format!("give one of {}", names.join(", ")),
        ));
    }
    Ok(campaign_folders.pop())
}

/// Reason for missing results, with the shards that still have to run. `None` if all results are
/// complete.
fn gap(shards: &BTreeSet<Shard>, is_complete: &[bool], empty: &[String]) -> Option<Gap> {
    let lacks = |shard: &Shard| {
        is_complete.iter().enumerate().any(|(position, complete)| shard.has(position) && !complete)
    };
    let (begun, absent): (Vec<Shard>, Vec<Shard>) = shards::expected(shards)
        .into_iter()
        .filter(lacks)
        .partition(|shard| shards.contains(shard));
    let parts = [
        shards::describe(&absent, "missing"),
        shards::describe(&begun, "not complete"),
        match empty.len() {
            0 => None,
            1 => Some("1 folder has no campaign".to_owned()),
            count => Some(format!("{count} folders have no campaign")),
        },
    ];
    let words = parts.into_iter().flatten().collect::<Vec<_>>().join("; ");
    (!words.is_empty()).then_some(Gap { words, is_failure: false })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_shard_is_named() {
        let shard = |number| Shard { number, of: 3 };
        let words = |shards: &[Shard], complete: &[bool]| {
            gap(&shards.iter().copied().collect(), complete, &[]).map(|gap| gap.words)
        };
        let all = [shard(1), shard(2), shard(3)];
        assert_eq!(words(&all, &[true; 5]), None);
        let missing = words(&all[..2], &[true, true, false, true, true]);
        assert_eq!(missing.as_deref(), Some("shard 3/3 is missing"));
        let both = words(&all[..2], &[false, true, false, true, true]);
        assert_eq!(both.as_deref(), Some("shard 3/3 is missing; shard 1/3 is not complete"));
        // Shard 3 has no combination, so no result is missing.
        assert_eq!(words(&all[..2], &[true, true]), None);
        assert!(gap(&BTreeSet::from(all), &[true; 3], &["a".to_owned()]).is_some());
    }
}
