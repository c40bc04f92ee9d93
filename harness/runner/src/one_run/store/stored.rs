//! Recorded runs and stored plans.

use serde::Deserialize;
use tribunal_engine::RunFolder;
use tribunal_history::{Bundle, Digest, Plan, Record, RunPlan, Status, TestFile, Trial};

use crate::failure::Failure;
use crate::one_run::context::Context;
use crate::one_run::store::bundle;
use crate::one_run::store::bundle::BUNDLE_FILE;

/// Error for text that is not a valid plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InvalidPlan {
    /// Reason why the text is not valid.
    pub reason: String,
    /// Whether the text is a plan that another version of tribunal may have written.
    pub is_foreign: bool,
}

/// Parses a plan. Checks the version first, because another version may have additional fields.
///
/// # Errors
/// If the text is not a plan of this version.
pub(crate) fn plan_of(text: &[u8]) -> Result<Plan, InvalidPlan> {
    #[derive(Deserialize)]
    struct Version {
        tribunal_plan: u32,
    }
    let invalid_plan = |error: serde_json::Error, is_foreign| {
        Err(InvalidPlan { reason: error.to_string(), is_foreign })
    };
    match serde_json::from_slice(text) {
        Ok(Version { tribunal_plan }) if tribunal_plan != Plan::VERSION => {
            let known = Plan::VERSION;
            let reason = format!(
                "its format is version {tribunal_plan}, this program reads version {known}"
            );
            Err(InvalidPlan { reason, is_foreign: true })
        }
        Ok(_) => serde_json::from_slice(text).or_else(|error| invalid_plan(error, true)),
        Err(error) => invalid_plan(error, false),
    }
}

/// Recorded run.
pub(crate) struct StoredRun {
    /// Folder of the run.
    pub folder: RunFolder,
    /// Description from `run.json`.
    pub trial: Trial,
}

impl StoredRun {
    /// Bundle of the run. `None` if the run was killed or is of a version without bundles.
    ///
    /// # Errors
    /// If the bundle is damaged or of another version.
    pub(crate) fn bundle(&self) -> Result<Option<Bundle>, Failure> {
        let is_there = self.folder.path().join(BUNDLE_FILE).exists();
        is_there.then(|| bundle::read(&self.folder)).transpose()
    }

    /// Plan of the run. With a bundle, also checks that the plan is unchanged.
    ///
    /// # Errors
    /// If the plan is missing, changed, damaged, or of another version.
    pub(crate) fn plan(&self, bundle: Option<&Bundle>) -> Result<Plan, Failure> {
        let place = self.folder.path().join("plan.json");
        let bad = |reason: String, help: &str| {
            Failure::new(Status::History, format!("{}: {reason}", place.display()), help)
        };
        let restore = "restore the file that the run wrote; it is required";
        let text = match self.folder.read_bytes("plan.json") {
            Ok(text) => text,
            Err(_) if !place.exists() => return Err(bad("it is missing".into(), restore)),
            Err(error) => return Err(bad(error.to_string(), restore)),
        };
        let bundled =
            bundle.and_then(|bundle| bundle.files.iter().find(|it| it.name == "plan.json"));
        if bundled.is_some_and(|bundled| bundled.digest != Digest::of(&text)) {
            let id = self.folder.id();
            let help =
                format!("restore the file, or run the changed plan: tribunal run --plan {id}");
            return Err(bad("it was changed since the run".into(), &help));
        }
        let maker = bundle.map_or_else(|| "the version that made it".into(), made_by);
        plan_of(&text).map_err(|InvalidPlan { reason, is_foreign }| match is_foreign {
            true => bad(reason, &format!("use {maker}")),
            false => bad(reason, restore),
        })
    }

    /// All inputs of the run. With a bundle, also checks that they are unchanged.
    ///
    /// # Errors
    /// As [`StoredRun::plan`], and if `test.json` is damaged or changed.
    pub(crate) fn run_plan(&self, bundle: Option<&Bundle>) -> Result<RunPlan, Failure> {
        let plan = self.plan(bundle)?;
        let test = self.folder.test_file().map_err(|error| damaged(error.to_string()))?;
        let bundled = bundle.and_then(|it| it.files.iter().find(|it| it.name == TestFile::NAME));
        let digest = self.folder.read_bytes(TestFile::NAME).ok().map(|text| Digest::of(&text));
        if bundled.is_some_and(|bundled| Some(bundled.digest) != digest) {
            let place = self.folder.path().join(TestFile::NAME);
            return Err(damaged(format!("{}: it was changed since the run", place.display())));
        }
        Ok(RunPlan::from_released(plan, test))
    }

    /// History, faults and node events.
    ///
    /// # Errors
    /// If one of their files is damaged or changed.
    pub(crate) fn record(&self, context: &Context) -> Result<Record, Failure> {
        if let Some(change) = bundle::change_since_run(&self.folder) {
            return Err(damaged(change));
        }
        let (record, warnings) =
            self.folder.record().map_err(|error| damaged(error.to_string()))?;
        for warning in warnings {
            context.say(format!("warning: {warning}"));
        }
        Ok(record)
    }
}

fn damaged(message: String) -> Failure {
    Failure::new(Status::History, message, "restore the file that the run wrote")
}

fn made_by(bundle: &Bundle) -> String {
    bundle.program.to_string()
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Program, StoredFile};

    use super::*;
    use crate::one_run::plan::prepare;
    use crate::one_run::settings::Settings;

    fn stored(store: &std::path::Path) -> StoredRun {
        let prepared =
            prepare(&Settings { seed: Some(5), ..Settings::default() }, &Context::new(store))
                .unwrap();
        let folder = RunFolder::create(store, "a").unwrap();
        folder.replace_json("plan.json", &prepared.plan).unwrap();
        let trial = crate::one_run::run::begun_for_tests(&folder, &prepared);
        StoredRun { folder, trial }
    }

    fn bundle(stored: &StoredRun) -> Bundle {
        let plan = stored.folder.read_bytes("plan.json").unwrap();
        Bundle {
            tribunal_bundle: Bundle::VERSION,
            program: Program { version: "9.9.9".into(), revision: None, build: None },
            formats: Vec::new(),
            stop_on_violation: false,
            files: vec![StoredFile::of("plan.json", &plan)],
            trace: None,
            seal: Digest::default(),
        }
    }

    #[test]
    fn a_changed_plan_is_refused() {
        let store = tempfile::tempdir().unwrap();
        let stored = stored(store.path());
        let bundle = bundle(&stored);
        assert_eq!(stored.plan(Some(&bundle)).unwrap(), stored.trial.plan);
        let mut plan = stored.trial.plan.clone();
        plan.nodes = 3;
        stored.folder.replace_json("plan.json", &plan).unwrap();
        let failure = stored.plan(Some(&bundle)).unwrap_err();
        assert_eq!(failure.status, Status::History);
        assert!(failure.message.ends_with("plan.json: it was changed since the run"));
        assert_eq!(stored.plan(None).unwrap().nodes, 3, "a live run needs no bundle");
        std::fs::remove_file(stored.folder.path().join("plan.json")).unwrap();
        assert!(stored.plan(None).unwrap_err().message.ends_with("it is missing"));
    }

    #[test]
    fn a_plan_of_another_version_names_the_program_that_made_it() {
        let store = tempfile::tempdir().unwrap();
        let stored = stored(store.path());
        stored.folder.replace("plan.json", b"{\"tribunal_plan\":7,\"new\":1}").unwrap();
        let bundle = bundle(&stored);
        let failure = stored.plan(Some(&bundle)).unwrap_err();
        assert!(failure.message.contains("version 7") && failure.help.contains("tribunal 9.9.9"));
        let invalid_plan = plan_of(b"{\"tribunal_plan\":1,\"new\":1}").unwrap_err();
        assert!(invalid_plan.is_foreign && invalid_plan.reason.contains("unknown field `new`"));
        stored.folder.replace("plan.json", b"{").unwrap();
        assert_eq!(stored.plan(None).unwrap_err().status, Status::History);
    }
}
