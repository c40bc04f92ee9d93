//! Nemeses that aim at a group or a process.

use tribunal_history::{FaultNames, Nanos, Seed};
use tribunal_nemesis::{AimedSpec, FaultTimes, GenerateOptions};

/// First fault of a nemesis, or the error.
fn first(text: &str) -> String {
    let mut names = FaultNames::default();
    let group = |(name, process): (&str, &str)| (name.into(), 3, vec![process.into()]);
    names.groups = [("router", "proxy"), ("a", "db"), ("b", "db")].map(group).into();
    let spec = match AimedSpec::parse(text, &names) {
        Ok(spec) => spec,
        Err(error) => return error.to_string(),
    };
    let (options, times) = (GenerateOptions::default(), FaultTimes::default());
    let (schedule, _, aims) = spec.generate(Seed(1), Nanos::from_secs(20), &options, times, true);
    let (fault, aim) = (&schedule.faults[0], &aims[0]);
    format!("{} on {}", aim.describe(fault), aim.targets(fault))
}

#[test]
fn variant_group_and_process_come_in_any_order() {
    assert_eq!(first("kill:leader:a:db"), "kill db on leader of a");
    assert_eq!(first("kill:db:a:leader"), "kill db on leader of a");
    assert_eq!(first("isolate-leader:b"), "partition one on leader of b");
}

#[test]
fn a_process_implies_its_only_group() {
    assert_eq!(first("pause:all:proxy"), "pause proxy on all of router");
    assert!(first("kill:db").contains("only some groups have 'db'"));
    assert!(first("kill:router:db").contains("'router' has no process 'db'"));
    assert!(first("kill:a:b").starts_with("unknown nemesis"));
}
