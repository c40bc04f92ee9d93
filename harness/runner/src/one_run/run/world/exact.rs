//! Reads from a stored virtual run what a new run needs to be the same.

use std::collections::BTreeMap;
use std::path::Path;

use tribunal_engine::{HISTORY_FILES, RunFolder};
use tribunal_history::{Digest, RunPlan};

use super::WorldFile;
use crate::one_run::context::Context;
use crate::one_run::plan::regression_file::{ExactFacts, ExactRun, Pacing, digest_of};
use crate::one_run::plan::{PreparedTest, prepare_from};
use crate::one_run::settings::Settings;
use crate::one_run::store::bundle::{self, WORLD_FILE};

impl WorldFile {
    /// The file of a run in the store; `None` unless that had a world which reached its end.
    pub(crate) fn of_run(context: &Context, run_id: &str) -> Option<WorldFile> {
        WorldFile::in_folder(&RunFolder::find(&context.store, run_id).ok()?)
    }

    /// `None` if the file is missing, or not as the run left it.
    pub(crate) fn in_folder(folder: &RunFolder) -> Option<WorldFile> {
        let text = folder.read_bytes(WORLD_FILE).ok()?;
        let (files, digest) = (bundle::read(folder).ok()?.files, Digest::of(&text));
        files.iter().find(|it| it.name == WORLD_FILE && it.digest == digest)?;
        WorldFile::parse(&text).ok()
    }

    /// The run for a regression test, if this program made it. Not even a digest tells the values
    /// of the `private` options.
    pub(crate) fn exact_run(&self, private: &[String]) -> ExactRun {
        let inputs = &self.inputs;
        let mut plan = RunPlan::from_released(inputs.plan.clone(), inputs.fitting.test.clone());
        plan.settings.options.retain(|name, _| !private.contains(name));
        let history = HISTORY_FILES.iter().find_map(|name| self.fingerprint.files.get(*name));
        let facts = ExactFacts {
            belongs_to: Digest::default(),
            stop_on_violation: inputs.stop_on_violation,
            pacing: Pacing::of(&inputs.fitting, &inputs.leaders),
            history: history.copied().unwrap_or_default(),
            depends_on: self.dependencies(plan.clone()),
        };
        ExactRun { plan, facts }
    }

    fn dependencies(&self, mut plan: RunPlan) -> BTreeMap<String, Digest> {
        let mut all = BTreeMap::<String, Digest>::new();
        // Programs in several folders may have one name.
        let mut add = |name: String, value: &str| {
            let digest = all.entry(name).or_default();
            *digest = digest.with(Digest::of(value.as_bytes()).0);
        };
        for (path, sha256) in &self.fingerprint.programs {
            let name = Path::new(path).file_name().unwrap_or_default();
            add(format!("the file {}", name.display()), sha256);
        }
        for (name, value) in &self.fingerprint.surroundings {
            add(name.clone(), value);
        }
        for (name, value) in std::mem::take(&mut plan.settings.options) {
            add(format!("the option {name}"), &value);
        }
        if std::mem::take(&mut plan.settings.strict_claim) {
            add("--strict-claim".into(), "");
        }
        add("Tribunal".into(), &bundle::program().to_string());
        all.extend(plan.settings.system_digest.take().map(|it| ("the system's files".into(), it)));
        plan.settings.nemesis.clear();
        all.insert("the plan".into(), digest_of(&plan));
        all
    }
}

/// Lets a test with the unchanged `plan.json` of a virtual run begin as that run began. The file
/// has the faults as the run fitted them, and following those can give another history.
pub(in crate::one_run::run) fn begin_as_stored(
    prepared: &PreparedTest,
    settings: &Settings,
) -> Option<PreparedTest> {
    let path = Path::new(settings.plan.as_ref().filter(|_| prepared.cluster.is_virtual())?);
    let folder = RunFolder::at(path.parent()?.to_path_buf());
    let ExactRun { plan, facts } = WorldFile::in_folder(&folder)?.exact_run(&[]);
    let (text, files) = (folder.read_bytes("plan.json").ok()?, bundle::read(&folder).ok()?.files);
    files.iter().find(|it| path.ends_with(&it.name) && it.digest == Digest::of(&text))?;
    if crate::one_run::store::stored::plan_of(&text).ok()? != prepared.plan {
        return None;
    }
    let mut exact = prepare_from(settings, Some(plan), &prepared.context).ok()?;
    facts.pacing.apply(&mut exact);
    exact.stop_on_violation |= facts.stop_on_violation;
    Some(exact)
}
