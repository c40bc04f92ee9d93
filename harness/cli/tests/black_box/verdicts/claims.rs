//! Verdicts of runs under claims with several levels.
