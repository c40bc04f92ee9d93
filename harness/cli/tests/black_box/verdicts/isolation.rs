//! Verdicts of transactions.
