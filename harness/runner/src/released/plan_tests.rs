//! Round trips of stored and of generated plans.

use std::path::{Path, PathBuf};

use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tribunal_history::{
    Effect, FaultFamily, FaultSpec, Nanos, Plan, PlannedKind, RunPlan, Seed, Targets, TestFile,
};
use tribunal_nemesis::{AimedSpec, NEMESES, validate};

use super::hunt_steps;
use super::schedule_file::WrittenSchedule;
use crate::one_run::plan::regression_file::{Regression, text_of};

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures");

fn plans_in(path: PathBuf) -> Vec<PathBuf> {
    match path.read_dir() {
        Ok(entries) => entries.flat_map(|entry| plans_in(entry.unwrap().path())).collect(),
        Err(_) => Vec::from_iter(path.ends_with("plan.json").then_some(path)),
    }
}

fn read<T: DeserializeOwned>(path: &Path) -> Option<T> {
    Some(serde_json::from_slice(&std::fs::read(path).ok()?).unwrap())
}

#[test]
fn the_plans_of_every_release_survive_the_model() {
    let (paths, mut faults) = (plans_in(FIXTURES.into()), Vec::new());
    assert!(paths.len() >= 25, "{paths:?}");
    for path in paths {
        let plan: Plan = read(&path).unwrap();
        let test: TestFile = read(&path.with_file_name(TestFile::NAME)).unwrap_or_default();
        let model = RunPlan::from_released(plan.clone(), test.clone());
        assert_eq!(model.to_released(), (plan, test), "{path:?}");
        if let Some(schedule) = read::<WrittenSchedule>(&path.with_file_name("schedule.json")) {
            assert_eq!(schedule.faults().unwrap(), model.faults, "{path:?}");
        }
        faults.extend(model.faults);
    }
    assert!(faults.iter().any(|fault| matches!(fault.effect, Effect::Own { .. })));
    assert!(faults.iter().any(|fault| fault.on.is_some()));
}

#[test]
fn the_files_of_a_hunt_are_written_as_they_were_read() {
    let hunt = Path::new(FIXTURES).join("third-release/store/hunts/raft-sim-fa1bea73fba401af");
    let memory: Value = read(&hunt.join("memory.json")).unwrap();
    for stored in memory["kept"].as_array().unwrap().iter().map(|it| &it["candidate"]["steps"]) {
        let steps = hunt_steps::deserialize(stored).unwrap();
        assert_eq!(hunt_steps::serialize(&steps, serde_json::value::Serializer).unwrap(), *stored);
    }
    let path = hunt.join("regressions/invariants-election-safety-19825484.json");
    let text = std::fs::read_to_string(&path).unwrap();
    let Regression { head, plan, .. } = Regression::read(&path, &text).unwrap().unwrap();
    assert_eq!(text_of(&head, &plan).unwrap(), text);
}

/// Sends faults through the released types and a file, and returns whether a run may have them.
fn round_trip(base: &RunPlan, faults: Vec<FaultSpec>) -> bool {
    let parts: Vec<_> = faults.iter().cloned().flat_map(FaultSpec::into_parts).collect();
    let model = RunPlan { faults, ..base.clone() };
    let file: WrittenSchedule = serde_json::from_value(json!(WrittenSchedule::of(&model))).unwrap();
    assert_eq!(file.faults().unwrap(), parts);
    let (plan, test) = model.to_released();
    assert_eq!(RunPlan::from_released(plan.clone(), test).faults, parts);
    validate(&plan.schedule, 5).is_ok()
}

#[test]
fn drawn_and_wrong_faults_survive_the_released_types() {
    let plan = read(&plans_in(FIXTURES.into())[0]).unwrap();
    let (base, load) = (RunPlan::from_released(plan, TestFile::default()), Nanos::from_secs(30));
    for (nemesis, seed) in NEMESES.iter().flat_map(|it| (0..6).map(move |seed| (it.name, seed))) {
        let spec = AimedSpec::parse(nemesis, &Default::default()).unwrap();
        let drawn = spec.draw(Seed(seed), load, &Default::default(), Default::default(), seed < 3);
        assert!(round_trip(&base, drawn.into_iter().map(|it| it.0).collect()), "{nemesis} {seed}");
    }
    let wrong = |own| Effect::Contradictory(FaultFamily::Clock, PlannedKind::Kill, own);
    for effect in [Effect::Foreign, wrong(None), wrong(Some("compact".into()))] {
        assert!(!round_trip(&base, vec![FaultSpec::new(effect, Targets::One)]));
    }
}
