use super::*;
use crate::timed_history::{TimedCall, anomalies, record};

const ONE_TO_TWO: &str = "transfer null [['from',1],['to',2],['amount',5]]";
const TWO_TO_THREE: &str = "transfer null [['from',2],['to',3],['amount',5]]";
const THREE_TO_FOUR: &str = "transfer null [['from',3],['to',4],['amount',5]]";

fn judge(calls: &[TimedCall<'_>]) -> Vec<Finding> {
    NonBlocking.check(&record(calls), &Budget::DEFAULT)
}

#[test]
fn conflicts_and_unknown_outcomes_are_no_block() {
    let calls = [(0, [0, 9_000], ONE_TO_TWO, "info"), (1, [5, 6], ONE_TO_TWO, "fail rejected")];
    assert_eq!(anomalies(&judge(&calls)), [""; 0]);
}

#[test]
fn a_block_names_the_key_and_how_long_it_lasted() {
    let found = judge(&[
        (0, [100, 105], ONE_TO_TWO, "null"),
        (1, [200, 1_200], ONE_TO_TWO, "info"),
        (2, [1_300, 1_301], TWO_TO_THREE, "fail timeout"),
        (2, [1_400, 1_401], THREE_TO_FOUR, "null"),
        (2, [2_000, 2_001], TWO_TO_THREE, "fail timeout"),
        (2, [2_100, 2_101], "read null null", "fail timeout"),
        (2, [3_090, 3_100], TWO_TO_THREE, "null"),
    ]);
    let summary = "the system blocked key 2: no change of it succeeded for 3.00 s, and 2 \
                   operations waited in vain for its lock";
    assert_eq!((anomalies(&found), &*found[0].summary), (vec!["blocked"], summary));
    assert_eq!(found[0].at, Some(Nanos::from_millis(1_301)));
    let witness = found[0].witness.as_ref().unwrap();
    assert!(
        witness.words.contains(&"  B never learned its outcome, and may hold the lock;".into())
    );
}

#[test]
fn a_block_of_steps_may_last_until_the_end() {
    let found = judge(&[
        (0, [1_000, 1_005], "txn null [['append',7,1]]", "null"),
        (0, [2_990, 3_000], "txn null [['r',7,null]]", "fail timeout"),
    ]);
    assert!(found[0].summary.contains("key 7: no change of it succeeded for at least 2.00 s"));
}
