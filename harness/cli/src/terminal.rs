//! The program as the observer of the runner: it prints progress and passes signals on.

use std::sync::{Arc, Mutex, PoisonError};

use tribunal_cluster::THIS_PROGRAM;
use tribunal_runner::unstable::Context;
use tribunal_runner::{Activity, Interrupt, Observer};

use crate::args::Cli;
use crate::exit::Failure;
use crate::progress::Display;
use crate::{interrupts, output, project, unoptimised};

/// Observer that writes to standard error.
#[derive(Default)]
pub(crate) struct Terminal {
    display: Mutex<Display>,
    /// Whether the command performs many runs, so that the program's speed matters.
    has_many_runs: bool,
}

impl Terminal {
    /// The note waits for the first progress, so that a refused command prints only its error.
    fn before_progress(&self) {
        if self.has_many_runs {
            unoptimised::note();
        }
    }
}

impl Observer for Terminal {
    fn message(&self, text: &str) {
        self.before_progress();
        output::progress(text);
    }

    fn failure(&self, failure: &Failure) {
        output::failure(failure);
    }

    fn activity(&self, activity: Activity<'_>) {
        self.before_progress();
        self.display.lock().unwrap_or_else(PoisonError::into_inner).show(activity);
    }

    fn interruptible(&self, interrupt: Interrupt) -> std::io::Result<()> {
        interrupts::forward_to(interrupt)
    }
}

impl Cli {
    /// Surroundings in which this command calls the runner.
    pub(crate) fn context(&self) -> Context {
        let mut context = Context::new(&self.store);
        context.command = output::program();
        context.program = Some(THIS_PROGRAM.into());
        context.has_project = project::is_found();
        context.known = self.known.loaded();
        context.observer = Arc::new(Terminal::default());
        context
    }

    /// The same for a command that performs many runs, such as a batch or a hunt.
    pub(crate) fn context_of_many_runs(&self) -> Context {
        let mut context = self.context();
        context.observer = Arc::new(Terminal { has_many_runs: true, ..Terminal::default() });
        context
    }
}
