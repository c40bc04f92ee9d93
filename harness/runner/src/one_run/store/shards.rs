//! Shards of campaigns and hunts: their numbers, their folders, and the gaps between them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use tribunal_history::Status;

use crate::failure::Failure;

/// Largest number of shards.
const SHARDS_MAX: usize = 10_000;
/// Largest number of shards or folders that a message names.
pub(crate) const NAMED_MAX: usize = 20;

/// Part of a hunt, or of a campaign: every `of`-th combination, from the `number`-th on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "StoredShard")]
pub(crate) struct Shard {
    /// Counted from 1.
    pub(crate) number: usize,
    pub(crate) of: usize,
}

/// Numbers of a shard in a file, before their check.
#[derive(Deserialize)]
struct StoredShard {
    number: usize,
    of: usize,
}

impl TryFrom<StoredShard> for Shard {
    type Error = String;

    fn try_from(StoredShard { number, of }: StoredShard) -> Result<Shard, String> {
        let shard = Shard { number, of };
        shard.is_valid().then_some(shard).ok_or_else(|| format!("there is no shard {shard}"))
    }
}

impl Shard {
    pub(crate) const WHOLE: Shard = Shard { number: 1, of: 1 };

    fn is_valid(&self) -> bool {
        (1..=SHARDS_MAX).contains(&self.of) && (1..=self.of).contains(&self.number)
    }

    /// Whether the combination at this position belongs to the shard.
    pub(crate) const fn has(self, position: usize) -> bool {
        position % self.of == self.number - 1
    }
}

impl std::fmt::Display for Shard {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl FromStr for Shard {
    type Err = Failure;

    fn from_str(text: &str) -> Result<Shard, Failure> {
        let numbers = text.split_once('/').and_then(|(number, of)| {
            Some(Shard { number: number.parse().ok()?, of: of.parse().ok()? })
        });
        numbers.filter(Shard::is_valid).ok_or_else(|| {
            let help = format!("write it as I/N, from 1/N to N/N, with N at most {SHARDS_MAX}");
            Failure::new(Status::Usage, format!("--shard {text} is not a part of a campaign"), help)
        })
    }
}

/// `folder` itself if it has shards; otherwise the folders with shards in its subfolder `kind`.
pub(crate) fn find(folder: &Path, kind: &str, has_shards: fn(&Path) -> bool) -> Vec<PathBuf> {
    if has_shards(folder) {
        return vec![folder.to_path_buf()];
    }
    sorted_paths(&folder.join(kind)).into_iter().filter(|it| has_shards(it)).collect()
}

/// Paths in a folder; empty if it cannot be read.
pub(crate) fn sorted_paths(folder: &Path) -> BTreeSet<PathBuf> {
    std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()).collect()
}

/// All shards of the finest division among those that were found.
pub(crate) fn expected(found: &BTreeSet<Shard>) -> Vec<Shard> {
    let of = found.iter().map(|shard| shard.of).max().unwrap_or(1);
    (1..=of).map(|number| Shard { number, of }).collect()
}

/// Sentence such as `shards 2/3, 3/3 are missing`; `None` without shards.
pub(crate) fn describe(shards: &[Shard], state: &str) -> Option<String> {
    let names: Vec<String> = shards.iter().take(NAMED_MAX).map(Shard::to_string).collect();
    let more = shards.len().saturating_sub(NAMED_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let (noun, verb) = if shards.len() == 1 { ("shard", "is") } else { ("shards", "are") };
    (!shards.is_empty()).then(|| format!("{noun} {}{more} {verb} {state}", names.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_divide_the_combinations() {
        for of in 1..6 {
            let shards: Vec<Shard> = (1..=of).map(|number| Shard { number, of }).collect();
            for position in 0..20 {
                assert_eq!(shards.iter().filter(|shard| shard.has(position)).count(), 1);
            }
        }
        assert_eq!("2/8".parse::<Shard>().unwrap(), Shard { number: 2, of: 8 });
        for text in ["0/8", "9/8", "1/0", "2", "a/b", "1/10001", "-1/2"] {
            let failure = text.parse::<Shard>().unwrap_err();
            assert!(failure.message.contains(text) && failure.status == Status::Usage);
        }
    }

    #[test]
    fn a_stored_shard_is_checked_like_the_flag() {
        let stored = |number: u64, of: u64| {
            serde_json::from_value::<Shard>(serde_json::json!({ "number": number, "of": of }))
        };
        assert_eq!(stored(2, 8).unwrap(), Shard { number: 2, of: 8 });
        for (number, of) in [(1, 0), (0, 2), (1, 1 << 62)] {
            assert!(stored(number, of).unwrap_err().to_string().contains("there is no shard"));
        }
    }
}
