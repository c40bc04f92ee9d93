//! Findings as new, known or no longer seen. The items serve the runner, and are no promise.

use serde::{Deserialize, Serialize};
use tribunal_history::known::{Sighting, is_worse_than_known};
use tribunal_history::{Check, GateKind, RunResult, Trial};

pub use crate::ci::junit::listing_junit;
use crate::text::{clean, counted};

/// Largest number of findings that an output lists.
pub(crate) const LISTED_MAX: usize = 60;

/// Relation of a finding to the file of known findings. Lists have this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Novelty {
    /// A run had it, and no entry covers it.
    New,
    /// A run had it, and an entry covers it.
    Known,
    /// It has an entry, and none of these runs had it.
    NoLongerSeen,
}

impl Novelty {
    pub(crate) const fn words(self) -> &'static str {
        match self {
            Novelty::New => "new",
            Novelty::Known => "known",
            Novelty::NoLongerSeen => "no longer seen",
        }
    }
}

/// A finding with the nights in which it was seen.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedFinding {
    /// Result in these runs.
    pub state: Novelty,
    /// The signature in words.
    pub title: String,
    /// Note of its entry; empty for a new finding.
    pub note: String,
    /// Number of these runs that had it.
    pub runs: u64,
    /// First and last recorded day, in UTC.
    pub nights: Option<(String, String)>,
}

impl ListedFinding {
    /// The finding of one run that began at this time, given as in RFC 3339.
    pub fn of(Sighting { title, note }: Sighting, started: &str) -> ListedFinding {
        let state = if note.is_some() { Novelty::Known } else { Novelty::New };
        let nights = started.get(..10).map(|day| (day.to_owned(), day.to_owned()));
        ListedFinding { state, title, note: note.unwrap_or_default(), runs: 1, nights }
    }

    /// Extends the nights so that they include these.
    pub fn widen(&mut self, nights: Option<(String, String)>) {
        let both = self.nights.take().into_iter().chain(nights);
        self.nights = both.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
    }

    /// Adds the finding to a list, or its runs and nights to the same finding there.
    pub fn add_to(self, list: &mut Vec<ListedFinding>) {
        let is_new = |it: &ListedFinding| it.state == Novelty::New;
        match list.iter_mut().find(|it| it.title == self.title && is_new(it) == is_new(&self)) {
            Some(same) => {
                same.state = same.state.min(self.state);
                same.runs = same.runs.saturating_add(self.runs);
                same.widen(self.nights);
            }
            None => list.push(self),
        }
        list.sort_by_key(|it| it.state);
    }

    /// One line, safe for every output. Outputs cut long lines, so the free texts come last.
    pub fn sentence(&self) -> String {
        let runs = if self.runs > 0 {
            format!(" in {}", counted(self.runs, "run", "runs"))
        } else {
            String::new()
        };
        let nights =
            self.nights.as_ref().map(|(first, last)| format!(", first {first}, last {last}"));
        let note = if self.note.is_empty() { String::new() } else { format!("; {}", self.note) };
        let (state, nights) = (self.state.words(), nights.unwrap_or_default());
        clean(&format!("{state}{runs}{nights}: {}{note}", self.title), 600)
    }
}

/// Sentences about the new and known findings of a run.
pub(crate) fn sentences(trial: &Trial) -> impl Iterator<Item = String> {
    let caution = "The counterexample may show a known finding. The run fails because no entry \
                   covers its damage, or that it lasts.";
    let listed =
        Sighting::of_trial(trial).take(LISTED_MAX).map(|Sighting { title, note }| match note {
            Some(note) => format!("Known finding: {} ({}).", clean(&title, 400), clean(&note, 300)),
            None => format!("New finding: {}.", clean(&title, 400)),
        });
    // Reports of a violation show no remedies, but here the gates decide about the exit code.
    let has_only_known = RunResult::of(trial).has_only_known();
    let obstacles = trial.gates.iter().filter(move |gate| {
        has_only_known && gate.has_failed() && matches!(gate.kind(), GateKind::Other(_))
    });
    let obstacles = obstacles.map(|Check { name, figure, remedy, .. }| {
        clean(&format!("The run fails the gate '{name}': {figure}; {remedy}."), 600)
    });
    listed.chain(is_worse_than_known(trial).then(|| caution.to_owned())).chain(obstacles)
}
