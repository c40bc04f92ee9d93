//! Surroundings of a test: everything that its caller gives besides the settings.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tribunal_history::Status;

use crate::failure::Failure;
use crate::observer::Observer;
use crate::observer::interrupts::InterruptCounter;
use crate::one_run::clusters::ClusterKind;
use crate::one_run::known::KnownFindings;
use crate::one_run::system::SystemUnderTest;
use crate::one_run::workload::OwnWorkload;

/// Surroundings of a test.
#[derive(Clone)]
pub struct Context {
    /// Folder of recorded runs.
    pub store: PathBuf,
    /// Name of the program in suggested commands, quoted for a shell.
    pub command: String,
    /// The executable `tribunal`, which runs our own nodes, agents and the watchdog.
    pub program: Option<PathBuf>,
    /// Whether a suggested command would read a project file.
    pub has_project: bool,
    /// Receiver of progress, and source of interrupts.
    pub observer: Arc<dyn Observer>,
    /// Violations that fail no run.
    pub known: Arc<KnownFindings>,
    pub(crate) own: OwnParts,
}

/// Parts that the caller brought as values. Settings and stored plans name them like built-in ones.
#[derive(Clone, Default)]
pub(crate) struct OwnParts {
    pub(crate) system: Option<Arc<dyn SystemUnderTest>>,
    pub(crate) workload: Option<OwnWorkload>,
    pub(crate) cluster: Option<ClusterKind>,
}

impl OwnParts {
    /// Whether the caller brought nothing, so that the program can repeat the test.
    pub(crate) fn is_empty(&self) -> bool {
        self.system.is_none() && self.workload.is_none() && self.cluster.is_none()
    }
}

impl Context {
    /// Surroundings without a program, and with an observer that shows nothing.
    pub fn new(store: &Path) -> Context {
        Context {
            store: store.to_path_buf(),
            command: "tribunal".into(),
            program: None,
            has_project: false,
            observer: Arc::new(Silent),
            known: Arc::default(),
            own: OwnParts::default(),
        }
    }

    /// Passes a line of progress to the observer.
    pub(crate) fn say(&self, text: impl AsRef<str>) {
        self.observer.message(text.as_ref());
    }

    /// Counts the interrupts from now on.
    ///
    /// # Errors
    /// If the observer cannot listen for them.
    pub(crate) fn count_interrupts(&self) -> Result<InterruptCounter, Failure> {
        InterruptCounter::begin(&*self.observer)
    }

    /// Program that can repeat a simulation of this test in another process.
    pub(crate) fn repeating_program(&self) -> Option<&Path> {
        self.program.as_deref().filter(|_| self.own.is_empty())
    }

    /// Failure for a simulation that differed when it was repeated.
    pub(crate) fn not_repeated(&self, message: impl Into<String>) -> Failure {
        if self.own.is_empty() {
            return Failure::new(Status::Bug, message, "please report it with the run's folder");
        }
        let help = "the test must be the same, and its nodes and workload must use no clock, \
                    thread, random number or order of a hash map of their own";
        Failure::new(Status::Harness, message, help)
    }
}

struct Silent;

impl Observer for Silent {}
