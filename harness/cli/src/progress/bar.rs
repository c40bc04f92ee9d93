//! Progress bar at the bottom of standard error.

use std::ops::Deref;
use std::sync::{Mutex, MutexGuard, PoisonError};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::output;

/// Bar that is shown until it is dropped, if standard error is a terminal. There is one at a time.
pub(crate) struct Bar(ProgressBar);

/// The bar that is shown. Static, because the process has one standard error.
fn shown() -> MutexGuard<'static, Option<ProgressBar>> {
    static SHOWN: Mutex<Option<ProgressBar>> = Mutex::new(None);
    SHOWN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Hides the bar while `print` writes to standard error.
pub(crate) fn above_bar(print: &dyn Fn()) {
    match &*shown() {
        Some(bar) => bar.suspend(print),
        None => print(),
    }
}

impl Bar {
    pub(crate) fn new(length: u64, template: &str) -> Bar {
        let target = match output::stderr_is_terminal() {
            true => ProgressDrawTarget::stderr_with_hz(10),
            false => ProgressDrawTarget::hidden(),
        };
        let bar = ProgressBar::with_draw_target(Some(length), target);
        if let Ok(style) = ProgressStyle::with_template(template) {
            bar.set_style(style);
        }
        *shown() = Some(bar.clone());
        Bar(bar)
    }
}

impl Deref for Bar {
    type Target = ProgressBar;

    fn deref(&self) -> &ProgressBar {
        &self.0
    }
}

impl Drop for Bar {
    fn drop(&mut self) {
        *shown() = None;
        self.0.finish_and_clear();
    }
}
