//! Writes that Redis drops only some seconds after the last heal.

use crate::support::{Tribunal, has_program};

/// Cuts the primary off until the load ends. By then the sentinels know all replicas.
const LAST_CUT: &str = r#"{"tribunal_schedule":1,"faults":[{"id":1,"family":"partition",
    "kind":{"partition":{"shape":"one","at_heal":"reset"}},"targets":"leader",
    "at":"12s","lasts":"20s"}]}"#;

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_final_reads_show_the_writes_that_a_replaced_primary_drops() {
    if !has_program("redis-server") || !has_program("redis-sentinel") {
        return;
    }
    let tribunal = Tribunal::new();
    let schedule = tribunal.file("cut.json", LAST_CUT);
    let fixed = "run --system redis --strict-claim --workload set --rate 50 --time-limit 26s -v";
    let mut args: Vec<&str> = fixed.split(' ').collect();
    args.extend(["--schedule", schedule.to_str().unwrap()]);
    tribunal.call(&args).exits(1).prints("roles agree after the last heal ✓");
}
