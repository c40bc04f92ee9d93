//! Verdicts of files as other tools and people write them.
