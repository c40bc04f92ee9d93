//! Output of the tests that compare a checker with an oracle, for `scripts/measure/oracles`.

/// Prints a row of the table: the number of histories, and how many of them the checker found legal
/// and impossible. The others are undecided. The row shows no disagreements with the oracle,
/// because a test panics at the first one.
pub(crate) fn report_counts(name: &str, histories: u64, legal: u64, impossible: u64) {
    let open = histories - legal - impossible;
    println!("oracle | {name} | {histories} | {legal} | {impossible} | {open} |");
}
