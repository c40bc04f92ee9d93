//! Simulated objects for every model, judged by the program (`docs/design/evidence.md`).
//!
//! The objects and their defects follow the manual and the published definitions, and share no code
//! with the checkers. `cases` lists what is simulated, and `examination` what must hold.

mod cases;
mod datum;
mod defects;
mod examination;
mod history;
mod judge;
mod objects;
#[path = "../../../../../checkers/tests/oracle_report/mod.rs"]
mod oracle_report;
mod simulation;
mod spelling;

use std::collections::BTreeSet;

use crate::support::Tribunal;
use examination::examine;

/// Number of rounds in the default run. A round has a history for each defect of a case, and a few
/// correct and randomly faulty ones.
const FEW: u64 = 1;
/// Number of rounds in the long version.
const MANY: u64 = 20;

#[test]
fn every_listed_model_has_an_object_and_a_defect() {
    let listing = Tribunal::new().call(&["list", "models", "--format", "json"]).exits(0);
    let listing: serde_json::Value = serde_json::from_str(&listing.stdout).unwrap();
    let rows = listing[0]["rows"].as_array().unwrap();
    let listed: BTreeSet<&str> = rows.iter().map(|row| row["name"].as_str().unwrap()).collect();
    let cases = cases::FAMILIES.iter().flat_map(|family| family());
    let with_defects = cases.filter(|case| !defects::of(case).is_empty());
    assert_eq!(listed, with_defects.map(|case| case.judge.model()).collect());
}

/// The last read may see the write of the cas, which is concurrent with the write of 2.
#[test]
fn a_cas_that_repeats_a_value_is_a_write() {
    let history = "0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :cas [1 1]\n\
        0 :invoke :write 2\n0 :ok :write 2\n0 :invoke :read nil\n0 :ok :read 1\n1 :ok :cas [1 1]\n";
    let tribunal = Tribunal::new();
    let file = tribunal.file("history.log", history);
    // Causal consistency needs to know which of the two writes of 1 was read.
    for (model, code) in [("regular", 0), ("causal", 2)] {
        let args = ["check", file.to_str().unwrap(), "--model", model, "--initial", "nil"];
        tribunal.call(&args).exits(code);
    }
}

macro_rules! families {
    ($($(#[$slow:meta])? $name:ident: $cases:ident),* $(,)?) => {
        $(#[test]
        $(#[$slow])?
        fn $name() {
            examine(&cases::$cases(), FEW);
        })*

        /// The long versions, which `scripts/measure/oracles` runs.
        mod many {
            use super::*;

            $(#[test]
            #[ignore = "a minute in release mode"]
            fn $cases() {
                examine(&cases::$cases(), MANY);
            })*
        }
    };
}

families! {
    registers_get_the_right_verdicts: registers,
    #[ignore = "slow; .ci/slow-tests runs it"]
    slow_test_weaker_stores_get_the_right_verdicts: weaker,
    #[ignore = "slow; .ci/slow-tests runs it"]
    slow_test_linearizable_objects_get_the_right_verdicts: linearizable,
    #[ignore = "slow; .ci/slow-tests runs it"]
    slow_test_accounted_objects_get_the_right_verdicts: accounted,
    #[ignore = "slow; .ci/slow-tests runs it"]
    slow_test_transactions_get_the_right_verdicts: transactions,
    logs_get_the_right_verdicts: logs,
}
