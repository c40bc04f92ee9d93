//! Judgements of the single keys, and the one finding about all keys.
//!
//! Nothing here depends on the model, so this code is compiled once and not for each model.

use std::collections::BTreeMap;

use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Cost, Finding, UnsupportedOperation, ValueId, Values, Verdict};

use crate::count::{plural, with_thousands};
use crate::linearizability::decide::SEARCH;
use crate::linearizability::engine::Exhausted;
use crate::linearizability::normal::Applied;
use crate::{Budget, Datum, Malformed};

/// Largest number of keys that a finding lists for one kind of detail, such as the reasons for
/// *unknown*.
const LINES_MAX: usize = 6;

/// Judgement of one key.
pub(super) enum KeyJudgement {
    /// The key has a legal order, which a replay confirmed.
    Valid,
    Impossible,
    /// The model does not support an operation of the key.
    Malformed(Malformed),
    /// The budget ended. The text names the time up to which the operations have a legal order, if
    /// this is known.
    Exhausted(Exhausted, Option<String>),
    /// The key needs a longer search, which was not made because another key is in violation.
    Postponed,
    /// The answer of this algorithm failed its check. This is a defect of the checker.
    Defect(&'static str),
}

/// One key with its calls, judgement and cost.
pub(super) struct KeyVerdict {
    pub key: ValueId,
    /// Positions of the key's calls.
    pub members: Vec<usize>,
    pub judgement: KeyJudgement,
    /// Algorithm that decided; empty if none did.
    pub decided_by: &'static str,
    /// Algorithms that did not apply: name, reason, and a call as an example.
    pub obstacles: Vec<(&'static str, String, Option<usize>)>,
    pub applied: Applied,
    pub cost: Cost,
}

impl KeyVerdict {
    /// A key before it is judged; it counts as valid.
    pub(super) fn new(key: ValueId) -> KeyVerdict {
        KeyVerdict {
            key,
            members: Vec::new(),
            judgement: KeyJudgement::Valid,
            decided_by: "",
            obstacles: Vec::new(),
            applied: Applied::default(),
            cost: Cost::default(),
        }
    }

    /// Whether a larger number of states may decide the key.
    pub(super) const fn lacks_states(&self) -> bool {
        matches!(self.judgement, KeyJudgement::Exhausted(Exhausted::States, _))
    }

    const fn verdict(&self) -> Verdict {
        match self.judgement {
            KeyJudgement::Valid => Verdict::Valid,
            KeyJudgement::Impossible => Verdict::Invalid,
            _ => Verdict::Unknown,
        }
    }

    /// Operation that the model does not support; `None` unless it prevented a verdict.
    fn misfit(&self) -> Option<UnsupportedOperation> {
        match &self.judgement {
            KeyJudgement::Malformed(malformed) => Some(malformed.misfit()),
            _ => None,
        }
    }
}

/// All keys of a history with their verdicts, in the order of the keys' values.
pub(super) struct Verdicts<'a> {
    /// Describes an operation as text, given its call.
    describe: &'a dyn Fn(usize) -> String,
    values: &'a Values,
    budget: &'a Budget<'a>,
    keys: Vec<KeyVerdict>,
    /// Number of operations of each key that create the initial state and are not in the record.
    steps: usize,
}

impl<'a> Verdicts<'a> {
    pub(super) const fn new(
        describe: &'a dyn Fn(usize) -> String,
        values: &'a Values,
        budget: &'a Budget<'a>,
        keys: Vec<KeyVerdict>,
        steps: usize,
    ) -> Verdicts<'a> {
        Verdicts { describe, values, budget, keys, steps }
    }

    /// First key with this verdict.
    fn first(&self, verdict: Verdict) -> Option<&KeyVerdict> {
        self.keys.iter().find(|key| key.verdict() == verdict)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &KeyVerdict> {
        self.keys.iter()
    }

    /// Finding about all keys, without the counterexample. If the judgement of a key shows a defect
    /// of the checker, the finding reports the defect instead of a verdict.
    pub(super) fn finding(&self, checker: &str) -> Finding {
        let defect = self.keys.iter().find_map(|key| match key.judgement {
            KeyJudgement::Defect(by) => Some((key, by)),
            _ => None,
        });
        match defect {
            Some((key, by)) => self.defect(key, by),
            None => self.judged(checker),
        }
    }

    fn judged(&self, checker: &str) -> Finding {
        let verdict = self.keys.iter().map(KeyVerdict::verdict).collect();
        let first = self.first(verdict).filter(|_| verdict != Verdict::Valid);
        Finding {
            checker: checker.to_owned(),
            verdict,
            anomaly: String::new(),
            subject: first.map(|key| self.name(key)).unwrap_or_default(),
            summary: match first {
                None => self.valid_summary(),
                Some(key) if verdict == Verdict::Unknown => self.unknown_summary(key),
                Some(key) => self.invalid_summary(key, "has no legal order"),
            },
            details: self.details(),
            at: None,
            misfit: self.keys.iter().find_map(KeyVerdict::misfit),
            witness: None,
            cost: self.cost(),
        }
    }

    /// Summary of an *invalid* finding; `headline` describes the violation on the key `bad`.
    pub(super) fn invalid_summary(&self, bad: &KeyVerdict, headline: &str) -> String {
        let name = self.name(bad);
        let count = self.count(Verdict::Invalid);
        if self.keys.len() == 1 {
            return format!("{name} is not linearizable: it {headline}");
        }
        let verb = if count == 1 { "is" } else { "are" };
        let total = with_thousands(self.keys.len() as u64);
        let least = if self.count(Verdict::Unknown) > 0 { "at least " } else { "" };
        format!(
            "{least}{} of {total} keys {verb} not linearizable: {name} {headline}",
            with_thousands(count)
        )
    }

    fn valid_summary(&self) -> String {
        let Cost { operations, keys, .. } = self.cost();
        format!(
            "no violation found in {}, {}",
            plural(keys, "key"),
            plural(operations, "operation")
        )
    }

    /// Finding for a key for which the result of algorithm `by` failed its check. Also lists the
    /// keys that are not linearizable.
    pub(super) fn defect(&self, key: &KeyVerdict, by: &str) -> Finding {
        let mut judged = self.judged(LINEARIZABLE);
        let is_other = |one: &&KeyVerdict| one.key != key.key;
        let is_bad = |one: &&KeyVerdict| one.verdict() == Verdict::Invalid;
        let bad = self.keys.iter().filter(is_other).filter(is_bad);
        let bad: Vec<_> = bad.map(|key| (key, "judged not linearizable".to_owned())).collect();
        let mut summary = format!("{}: {}", self.name(key), defect(by));
        if let Some((first, _)) = bad.first() {
            let count = plural(bad.len() as u64, "other key");
            let name = self.name(first);
            summary += &format!("; {count} judged not linearizable, the first {name}");
        }
        let mut details = Vec::new();
        self.list(bad, &mut details);
        judged.details.splice(0..0, details);
        Finding {
            verdict: Verdict::Unknown,
            anomaly: Finding::DEFECT.to_owned(),
            subject: self.name(key),
            summary,
            ..judged
        }
    }

    fn unknown_summary(&self, key: &KeyVerdict) -> String {
        let count = with_thousands(self.count(Verdict::Unknown));
        let total = plural(self.keys.len() as u64, "key");
        let doubt = self.doubt(key).unwrap_or_default();
        format!("{count} of {total} could not be judged: {}: {doubt}", self.name(key))
    }

    /// Reason why a key could not be judged.
    fn doubt(&self, key: &KeyVerdict) -> Option<String> {
        let Budget { states, bytes, .. } = self.budget;
        match &key.judgement {
            KeyJudgement::Valid | KeyJudgement::Impossible => None,
            KeyJudgement::Malformed(malformed) => Some(malformed.to_string()),
            KeyJudgement::Defect(by) => Some(defect(by)),
            KeyJudgement::Postponed => {
                Some("not judged: it needs a long search, and another key is in violation".into())
            }
            KeyJudgement::Exhausted(what, reached) => {
                let what = match what {
                    Exhausted::States => format!("{} were not enough", plural(*states, "state")),
                    Exhausted::Bytes => format!("{} were not enough", plural(*bytes, "byte")),
                    Exhausted::Stopped => "the search was stopped".to_owned(),
                };
                let Some(instant) = reached else { return Some(what) };
                Some(format!("{what}; the operations before {instant} have a legal order"))
            }
        }
    }

    fn details(&self) -> Vec<String> {
        let mut details = Vec::new();
        let each = |of: &dyn Fn(&KeyVerdict) -> Option<String>| {
            self.keys.iter().filter_map(|key| Some((key, of(key)?))).collect::<Vec<_>>()
        };
        self.list(each(&|key| self.doubt(key)), &mut details);
        details.extend(self.decided_by());
        self.list(each(&|key| self.obstacle(key)), &mut details);
        self.list(each(&|key| self.kept(key)), &mut details);
        details.extend(self.normal_form());
        details
    }

    /// Line with the number of keys that each algorithm decided.
    fn decided_by(&self) -> Option<String> {
        let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
        for key in self.keys.iter().filter(|key| !key.decided_by.is_empty()) {
            *counts.entry(key.decided_by).or_insert(0) += 1;
        }
        let parts: Vec<String> = counts
            .iter()
            .map(|(name, count)| format!("{name} ({})", plural(*count, "key")))
            .collect();
        (!parts.is_empty()).then(|| format!("decided by: {}", parts.join(", ")))
    }

    /// Reason why the first near-linear algorithm did not apply to a key.
    fn obstacle(&self, key: &KeyVerdict) -> Option<String> {
        let (name, why, example) = key.obstacles.first()?;
        let example =
            example.map(|call| format!(" ({})", (self.describe)(call))).unwrap_or_default();
        Some(format!("{name} did not apply: {why}{example}"))
    }

    /// Adds a line for each of the first [`LINES_MAX`] keys, and one with the number of further
    /// keys.
    fn list(&self, lines: Vec<(&KeyVerdict, String)>, details: &mut Vec<String>) {
        for (key, line) in lines.iter().take(LINES_MAX) {
            details.push(format!("{}: {line}", self.name(key)));
        }
        if let Some(more) = lines.len().checked_sub(LINES_MAX).filter(|more| *more > 0) {
            details.push(format!("the same for {}", plural(more as u64, "more key")));
        }
    }

    /// Number of crashed operations of a key that the search had to keep unchanged, with the
    /// reason; `None` if there are none.
    fn kept(&self, KeyVerdict { applied, decided_by, .. }: &KeyVerdict) -> Option<String> {
        if *decided_by != SEARCH {
            return None;
        }
        let kept = match applied.kept {
            0 => return None,
            1 => "1 crashed operation could not be simplified".to_owned(),
            more => format!(
                "{} crashed operations could not be simplified",
                with_thousands(more as u64)
            ),
        };
        Some(match &applied.why_kept {
            Some((why, call)) => {
                format!("{kept}: {why} ({})", (self.describe)(*call))
            }
            None => kept,
        })
    }

    /// Line with the effect of the normal form on the crashed operations of all keys.
    fn normal_form(&self) -> Option<String> {
        let sum = |of: fn(&Applied) -> usize| -> u64 {
            self.keys.iter().map(|key| of(&key.applied) as u64).sum()
        };
        let parts = [
            (sum(|applied| applied.pure), "would have changed nothing"),
            (sum(|applied| applied.unobserved), "had no observed effect"),
            (sum(|applied| applied.bounded), "took effect, because another operation observed it"),
            (sum(|applied| applied.kept), "may have taken effect at any time or never"),
        ];
        let total: u64 = parts.iter().map(|(count, _)| count).sum();
        let parts: Vec<String> = parts
            .iter()
            .filter(|(count, _)| *count > 0)
            .map(|(count, what)| format!("{} {what}", with_thousands(*count)))
            .collect();
        (total > 0)
            .then(|| format!("of {}: {}", plural(total, "crashed operation"), parts.join(", ")))
    }

    fn cost(&self) -> Cost {
        let mut cost = Cost { keys: self.keys.len() as u64, ..Cost::default() };
        for key in &self.keys {
            cost.operations += (key.members.len() - self.steps) as u64;
            cost.states += key.cost.states;
            cost.bytes = cost.bytes.max(key.cost.bytes);
        }
        cost
    }

    fn count(&self, verdict: Verdict) -> u64 {
        self.keys.iter().filter(|key| key.verdict() == verdict).count() as u64
    }

    pub(super) fn name(&self, key: &KeyVerdict) -> String {
        if key.key.is_nil() {
            return "the object".to_owned();
        }
        format!("key {}", Datum::of(key.key, self.values).show(self.values))
    }
}

fn defect(by: &str) -> String {
    format!("the result of {by} does not hold when checked again; this is a defect of the checker")
}
