//! Mutated flags, plans, schedules and bundles give a result or an error, never a panic.

use std::path::Path;
use std::sync::atomic::AtomicU32;

use tribunal_history::{Bundle, Nanos, Plan, Promise, RunPlan, Status, TestFile};

use crate::failure::Failure;
use crate::mutator::{mutate, mutate_text};
use crate::one_run::context::Context;
use crate::one_run::known::{KnownEntry, KnownFindings};
use crate::one_run::plan::{PreparedTest, prepare_from, spec};
use crate::one_run::run::sim_summary;
use crate::one_run::settings::Settings;
use crate::one_run::settings::threshold::Threshold;
use crate::one_run::store::stored::plan_of;

/// Shrunk simulation of the first release, whose plan has recorded operations.
const SHRUNK: &str = "2026-12-19T22-22-56Z-4924388624298319837";

fn stored(name: &str) -> Vec<u8> {
    let store = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../fixtures/first-release/store");
    std::fs::read(store.join("runs").join(SHRUNK).join(name)).unwrap()
}

/// Flags of a simulation with few events.
fn small() -> Settings {
    Settings {
        cluster: Some("sim".into()),
        nodes: Some(3),
        concurrency: Some("2".into()),
        rate: Some("10".into()),
        time_limit: Some("1s".into()),
        recovery_limit: Some("1s".into()),
        seed: Some(1),
        ..Settings::default()
    }
}

fn prepared(settings: &Settings, base: Option<Plan>) -> Result<PreparedTest, Failure> {
    let base = base.map(|plan| RunPlan::from_released(plan, TestFile::default()));
    prepare_from(settings, base, &Context::new("store".as_ref()))
}

fn is_usage_with_help(failure: &Failure) -> bool {
    failure.status == Status::Usage && !failure.message.is_empty() && !failure.help.is_empty()
}

/// Whether a plan was accepted. Simulates it unless that takes long, because a number that the
/// checks let through may overflow only when it is used.
fn runs(prepared: Result<PreparedTest, Failure>) -> bool {
    let Ok(prepared) = prepared.inspect_err(|it| assert!(is_usage_with_help(it), "{it:?}")) else {
        return false;
    };
    let Plan { cluster, time_limit, operation_timeout, recovery_limit, rate, .. } = &prepared.plan;
    let longest = *time_limit.max(operation_timeout).max(recovery_limit);
    if cluster == "sim" && longest <= Nanos::from_secs(30) && (1..=300).contains(rate) {
        assert_ne!(sim_summary(&prepared, false, &AtomicU32::new(0)).status, Status::Bug);
    }
    true
}

#[test]
fn mutated_known_findings_are_read_as_they_are_written() {
    let parse = |text: String| KnownFindings::parse("file".as_ref(), text, "store".as_ref());
    mutate_text(&[include_str!("../../../scripts/nightly/known-findings.toml")], 1_000, |text| {
        let Ok(known) = parse(text.to_owned()) else { return false };
        let written = known.entries.iter().map(KnownEntry::table).collect();
        assert_eq!(parse(written).unwrap().entries, known.entries);
        true
    });
}

#[test]
fn mutated_nemeses_are_parsed_as_they_are_printed() {
    mutate_text(&["partition:halves,kill,pause", "power:all,clock", "none"], 1_000, |text| {
        let Ok(parsed) = spec(text) else { return false };
        assert_eq!(spec(&parsed).unwrap(), parsed);
        true
    });
}

#[test]
fn mutated_thresholds_are_parsed_as_they_are_printed() {
    let examples = ["p99 < 200ms", "recovery<=1m 5s", "ok > 99.5%", "throughput >= 100/s"];
    mutate_text(&examples, 2_000, |text| {
        let Ok(parsed) = Threshold::parse(text) else { return false };
        assert_eq!(Threshold::parse(&parsed.to_string()).unwrap(), parsed);
        true
    });
}

#[test]
fn mutated_sizes_are_parsed_as_they_are_printed() {
    use crate::one_run::store::node_data::{exact_size, parse_size};
    mutate_text(&["500MiB", "2000 GB", "all", "0"], 1_000, |text| {
        let Some(bytes) = parse_size(text) else { return false };
        assert_eq!(parse_size(&exact_size(bytes)), Some(bytes));
        true
    });
}

#[test]
fn mutated_promises_are_parsed_or_refused() {
    mutate_text(&["ends-within 10s", "snapshot-isolation"], 1_000, |text| {
        text.parse::<Promise>().is_ok()
    });
}

#[test]
fn mutated_options_are_simulated_or_refused() {
    mutate_text(&["heartbeat-ms=50\nkeys=4"], 100, |text| {
        let options = text.lines().map(str::to_owned).collect();
        runs(prepared(&Settings { options, ..small() }, None))
    });
}

#[test]
fn mutated_plans_are_simulated_or_refused() {
    mutate(&[stored("plan.json")], 200, |text| {
        plan_of(text).is_ok_and(|plan| runs(prepared(&Settings::default(), Some(plan))))
    });
}

#[test]
fn mutated_schedules_are_simulated_or_refused() {
    let kinds = [
        ("partition", r#"{"partition":{"shape":"halves","at_heal":"deliver"}}"#),
        ("packet", r#"{"packet":{"fault":{"delay":5000,"jitter":1000,"bandwidth":64000}}}"#),
        ("clock", r#"{"clock-strobe":{"by_ns":500000000,"period":8000000}}"#),
        ("clock", r#"{"clock-jump":{"clock":"wall","by_ns":500000000}}"#),
        ("clock", r#"{"clock-drift":{"clock":"monotonic","ppm":500}}"#),
        ("power", r#"{"crash-at":{"point":"sync","count":2}}"#),
        ("disk", r#"{"disk":{"slow":{"by":20000000}}}"#),
        ("disk", r#"{"disk":{"no-space":{"room":4096}}}"#),
        ("disk", r#"{"disk":{"bit-rot":{"bits":3}}}"#),
    ];
    let examples = kinds.map(|(family, kind)| {
        format!(
            r#"{{"tribunal_schedule":1,"faults":[
            {{"id":1,"family":"{family}","kind":{kind},"targets":{{"turn":7}},
              "at":{{"time":200000000}},"lasts":300000000}},
            {{"id":2,"family":"kill","kind":"kill","targets":{{"nodes":["n1"]}},
              "at":{{"after":{{"fault":1,"delay":400000000}}}},"lasts":100000000}}]}}"#
        )
    });
    let file = tempfile::NamedTempFile::new().unwrap();
    let settings = Settings { schedule: Some(file.path().into()), ..small() };
    mutate(&examples, 300, |text| {
        std::fs::write(file.path(), text).unwrap();
        runs(prepared(&settings, None))
    });
}

#[test]
fn a_mutated_bundle_is_unchanged_or_breaks_its_seal() {
    let text = stored("bundle.json");
    let original: Bundle = serde_json::from_slice(&text).unwrap();
    mutate(&[text], 1_000, |text| {
        let Ok(bundle) = serde_json::from_slice::<Bundle>(text) else { return false };
        assert_eq!(bundle.is_as_sealed(), bundle == original);
        let traces = bundle.trace.as_ref().zip(original.trace.as_ref());
        if let Some((mutated, stored)) = traces {
            let _ = (mutated.diverges_from(stored), stored.diverges_from(mutated));
        }
        true
    });
}
