//! Format of `plan.json`: the fields of a plan, and under `test` the inputs that a plan has no
//! place for.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::{BugSet, Digest, Nanos, Plan, Schedule, Script, Seed, TestFile, UserMix};

/// Content of `plan.json`. A copy of this one file repeats the run.
#[derive(Debug, Serialize)]
pub struct PlanFile<'a> {
    /// The plan.
    #[serde(flatten)]
    pub plan: &'a Plan,
    /// The same as in `test.json`.
    #[serde(skip_serializing_if = "TestFile::is_empty")]
    pub test: &'a TestFile,
}

impl PlanFile<'_> {
    /// Value of the key `test` in the text of a file.
    ///
    /// # Errors
    /// If the text or this value is damaged.
    pub fn test_in(text: &[u8]) -> serde_json::Result<Option<TestFile>> {
        #[derive(Deserialize)]
        struct OnlyTest {
            test: Option<TestFile>,
        }
        serde_json::from_slice(text).map(|file: OnlyTest| file.test)
    }
}

/// Keys that the reader of a [`Plan`] accepts. That released struct cannot get a field for `test`,
/// and must still refuse misspelled keys.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a plan")]
pub(crate) struct Fields {
    tribunal_plan: u32,
    system: String,
    system_digest: Option<Digest>,
    mix: Option<UserMix>,
    #[serde(default)]
    options: BTreeMap<String, String>,
    #[serde(default)]
    bugs: BugSet,
    workload: String,
    nemesis: String,
    cluster: String,
    nodes: u16,
    concurrency: u32,
    rate: u64,
    time_limit: Nanos,
    operation_timeout: Nanos,
    recovery_limit: Nanos,
    seed: Seed,
    schedule: Schedule,
    #[serde(default)]
    strict_claim: bool,
    script: Option<Script>,
    #[serde(default, rename = "test")]
    _test: IgnoredAny,
}

impl From<Fields> for Plan {
    fn from(fields: Fields) -> Plan {
        Plan {
            tribunal_plan: fields.tribunal_plan,
            system: fields.system,
            system_digest: fields.system_digest,
            mix: fields.mix,
            options: fields.options,
            bugs: fields.bugs,
            workload: fields.workload,
            nemesis: fields.nemesis,
            cluster: fields.cluster,
            nodes: fields.nodes,
            concurrency: fields.concurrency,
            rate: fields.rate,
            time_limit: fields.time_limit,
            operation_timeout: fields.operation_timeout,
            recovery_limit: fields.recovery_limit,
            seed: fields.seed,
            schedule: fields.schedule,
            strict_claim: fields.strict_claim,
            script: fields.script,
        }
    }
}
