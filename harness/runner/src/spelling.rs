//! Suggestions for unknown names.

use tribunal_history::Status;
use tribunal_history::reading::with_look_alike;

use crate::failure::Failure;

/// Known name most similar to `typed`, if one is similar enough.
pub(crate) fn nearest<'a>(typed: &str, known: &[&'a str]) -> Option<&'a str> {
    let score = |name: &&str| strsim::jaro_winkler(typed, name);
    known
        .iter()
        .copied()
        .filter(|name| score(name) > 0.75)
        .max_by(|a, b| score(a).total_cmp(&score(b)))
}

/// Failure for an unknown name of this kind, with a suggestion and the known names.
pub fn unknown(kind: &str, typed: &str, known: &[&str]) -> Failure {
    let list = known.join(", ");
    let help = match nearest(typed, known) {
        Some(name) => format!("did you mean '{name}'? Known names: {list}"),
        None if known.is_empty() => format!("no {kind} is available here; leave it out"),
        None => format!("known names: {list}"),
    };
    let message = with_look_alike(&format!("unknown {kind} '{typed}'"), typed, 0);
    Failure::new(Status::Usage, message, help)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_errors_get_a_suggestion() {
        let known = ["partition", "kill", "pause"];
        assert!(unknown("nemesis", "partitoin", &known).help.contains("did you mean 'partition'"));
        assert!(!unknown("nemesis", "zzz", &known).help.contains("did you mean"));
    }

    #[test]
    fn without_known_names_the_help_says_so() {
        assert_eq!(unknown("bug", "x", &[]).help, "no bug is available here; leave it out");
    }
}
