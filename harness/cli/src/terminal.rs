//! The program as the observer of the runner: it prints progress and passes signals on.

use std::sync::{Arc, Mutex, PoisonError};

use tribunal_cluster::THIS_PROGRAM;
use tribunal_runner::unstable::Context;
use tribunal_runner::{Activity, Interrupt, Observer};

use crate::args::Cli;
use crate::exit::Failure;
use crate::progress::Display;
use crate::{interrupts, output, project};

/// Observer that writes to standard error.
#[derive(Default)]
pub(crate) struct Terminal {
    display: Mutex<Display>,
}

impl Observer for Terminal {
    fn message(&self, text: &str) {
        output::progress(text);
    }

    fn failure(&self, failure: &Failure) {
        output::failure(failure);
    }

    fn activity(&self, activity: Activity<'_>) {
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
}
