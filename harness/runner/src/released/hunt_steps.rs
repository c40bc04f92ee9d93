//! Faults of a kept run as a hunt's `memory.json` has them.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use tribunal_history::{FaultAim, FaultSpec, Nanos, PlannedFault};
use tribunal_nemesis::{SequenceBuilder, SequenceStep};

#[derive(Serialize, Deserialize)]
struct StoredStep {
    fault: PlannedFault,
    aim: FaultAim,
    began: Nanos,
}

pub(crate) fn serialize<S: Serializer>(steps: &SequenceBuilder, to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(steps.iter().flat_map(|step| {
        step.fault.to_released().map(|(fault, aim)| StoredStep { fault, aim, began: step.began })
    }))
}

pub(crate) fn deserialize<'a, D: Deserializer<'a>>(from: D) -> Result<SequenceBuilder, D::Error> {
    let read = |StoredStep { fault, aim, began }| SequenceStep {
        fault: FaultSpec::from_released(&fault, &aim),
        began,
    };
    Ok(SequenceBuilder(Vec::deserialize(from)?.into_iter().map(read).collect()))
}
