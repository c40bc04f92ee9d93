//! Rarer forms of steps, keys and values.

use tribunal_history::{Finding, Verdict};

use crate::isolation::golden::log;
use crate::isolation::{checker, finding, level, record};

fn judged(log: &str, name: &str) -> Finding {
    finding(checker(false, level(name)), &record(log))
}

/// Finding about a read that follows the insert of a row.
fn after_insert(row: &str, predicate: &str, rows: &str) -> Finding {
    let script = format!("0 ok [insert {row}]\nthen\n0 ok [rp {predicate} [{rows}]]\n");
    judged(&log(&script), "strict-serializable")
}

#[test]
fn a_crashed_blind_delete_writes_even_without_a_row() {
    let reporting = "3 :invoke :txn [[delete 7]]\n3 :ok :txn [[delete 7 nil]]\n";
    for (place, other, verdict) in
        [("", "", Verdict::Invalid), ("nil", "", Verdict::Valid), ("", reporting, Verdict::Valid)]
    {
        let script = format!(
            "0 ok [w 0 1]\nthen\n0 ok [r 0 1] [w 1 1]\n\
             1 info [delete 0 {place}] [delete 1 {place}]\nthen\n2 ok [rp true [[1 1]]]\n"
        );
        let found = judged(&(log(&script) + other), "snapshot-isolation");
        assert_eq!(found.verdict, verdict, "{script}{other}{found:#?}");
    }
}

#[test]
fn a_row_within_open_large_or_text_bounds_must_be_returned() {
    for (row, predicate) in [
        ("2 1", "[keys 0 nil]"),
        ("2 1", "[keys nil 3]"),
        ("2 1.5", "[keys 0 18446744073709551616]"),
        (r#""12e45" 1"#, r#"[keys "0" "f"]"#),
        (r#""2024/03" 1"#, r#"[keys "2024/01" "2024/06"]"#),
        ("1.5 1.5", "[= 1.5]"),
    ] {
        for (rows, verdict) in [(&*format!("[{row}]"), Verdict::Valid), ("", Verdict::Invalid)] {
            let found = after_insert(row, predicate, rows);
            assert_eq!(found.verdict, verdict, "{predicate}: {found:#?}");
        }
    }
}

#[test]
fn predicates_refuse_numbers_that_they_cannot_compute_with() {
    for (row, predicate) in [
        ("1.5 1", "[keys 1 2]"),
        ("2 1", "[keys 1.5 3]"),
        ("2 1", "[keys 1.5 2.5]"),
        ("1 9223372036854775809", "[mod 2 1]"),
    ] {
        let found = after_insert(row, predicate, "");
        assert!(found.misfit.is_some() && found.summary.contains("64-bit"), "{found:#?}");
    }
}
