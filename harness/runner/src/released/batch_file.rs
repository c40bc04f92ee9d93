//! Facts that `batch.json` has only in its sentences.

/// End of the reason for missing runs while a batch or a hunt has recorded no end.
pub(crate) const UNFINISHED: &str = "running or was killed";

/// Whether this reason for missing runs is that of a batch that had not ended.
pub(crate) fn is_unfinished(missing: &str) -> bool {
    missing.ends_with(UNFINISHED)
}

/// Number of runs in a sentence of the first release, such as `280 of 400 runs …`.
pub(crate) fn runs_made(sentence: &str, asked: u64) -> Option<u64> {
    sentence.split_once(&format!(" of {asked} runs"))?.0.parse().ok()
}
