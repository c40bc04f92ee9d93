//! Verdicts that depend on a true record of a run.
