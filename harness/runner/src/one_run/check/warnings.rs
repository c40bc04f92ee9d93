//! Warnings about one history, for the terminal and JSON.

use crate::one_run::context::Context;

/// Passes warnings to the observer at once, and collects them for the result.
pub(super) struct Warnings<'a> {
    /// Name of the history, which precedes each warning for the observer.
    name: String,
    pub(super) context: &'a Context,
    texts: Vec<String>,
}

impl<'a> Warnings<'a> {
    /// Creates an empty list of warnings about the history `name`.
    pub(super) fn about(name: String, context: &'a Context) -> Warnings<'a> {
        Warnings { name, context, texts: Vec::new() }
    }

    /// Passes on and keeps a warning, unless an earlier reading of the history gave it.
    pub(super) fn add(&mut self, text: String) {
        if self.texts.contains(&text) {
            return;
        }
        self.context.say(format!("warning: {}: {text}", self.name));
        self.texts.push(text);
    }

    /// Returns all warnings in the order in which they were added.
    pub(super) fn into_texts(self) -> Vec<String> {
        self.texts
    }
}
