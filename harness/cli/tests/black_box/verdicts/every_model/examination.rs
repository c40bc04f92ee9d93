//! Rules that the verdicts on simulated histories must obey.

use std::collections::BTreeMap;

use tribunal_history::Verdict::{Invalid, Unknown, Valid};
use tribunal_history::{Random, Seed, Verdict};

use super::cases::Case;
use super::defects;
use super::history::{Op, with_fail, with_info};
use super::judge::{Judge, Question, Reply, ask};
use super::oracle_report::report_counts;
use super::simulation::{Conduct, simulate};
use super::spelling::Spelling;

/// Numbers of correct and of randomly faulty histories of a case in a round.
const CORRECT: usize = 8;
const FAULTY: usize = 4;
/// Number of rounds that are judged together, which bounds the memory and the files.
const ROUNDS_AT_ONCE: usize = 10;
/// Least percentage of a model's correct histories that are *valid*, and of those with a defect
/// that are *invalid*. Crashes and ambiguous spellings leave some of them *unknown*.
const DECIDED_MIN: u64 = 70;

struct Sample<'a> {
    case: &'a Case,
    conduct: Conduct,
    seed: Seed,
    random: Random,
    ops: Vec<Op>,
    spelling: Spelling,
}

impl<'a> Sample<'a> {
    fn new(case: &'a Case, conduct: Conduct, seed: Seed) -> Sample<'a> {
        let mut random = seed.random();
        let ops = simulate(case, conduct, &mut random);
        let spelling = Spelling::draw(case, &ops, &mut random);
        Sample { case, conduct, seed, random, ops, spelling }
    }

    fn question(&self, spelling: Spelling, ops: &[Op]) -> Question {
        let (judge, initial, text) = (self.case.judge, self.case.initial, spelling.write(ops));
        Question { judge, initial, is_keyed: spelling.needs_keyed_flag(), text }
    }

    /// Changed histories and other models, each with the rule for its verdict.
    fn variants(&mut self, verdict: Verdict) -> Vec<(Rule, Question)> {
        let random = &mut self.random.clone();
        let (mut other_format, judge) = (self.spelling, self.case.judge);
        other_format.is_edn ^= true;
        let mut variants = vec![(Rule::OtherFormat, self.question(other_format, &self.ops))];
        let changed = |rule, ops: Vec<Op>| (rule, self.question(self.spelling, &ops));
        variants.extend(with_fail(&self.ops, random).map(|ops| changed(Rule::WithFail, ops)));
        if verdict == Valid {
            variants.extend(with_info(&self.ops, random).map(|ops| changed(Rule::WithInfo, ops)));
            let renamed = self.spelling.renamed(self.case, random);
            variants.push((Rule::Renamed, self.question(renamed, &self.ops)));
        }
        // Initial values have another form for each model.
        let (rule, others) = match verdict {
            Valid if self.case.initial.is_none() => (Rule::Weaker, judge.weaker()),
            Invalid if self.case.initial.is_none() => (Rule::Stronger, judge.stronger()),
            _ => return variants,
        };
        let other = |judge: &Judge| Question { judge: *judge, ..changed(rule, self.ops.clone()).1 };
        variants.extend(random.pick(&others).map(|judge| (rule, other(judge))));
        variants
    }
}

/// Relation between the verdicts on a history and on its variant.
#[derive(Clone, Copy, Debug)]
enum Rule {
    OtherFormat,
    WithFail,
    WithInfo,
    Renamed,
    Weaker,
    Stronger,
}

impl Rule {
    /// Description of the violation, if `second` violates the rule.
    fn violation(self, first: Verdict, second: Option<Verdict>) -> Option<&'static str> {
        let (differs, is_worse) = (second != Some(first), second == Some(Invalid));
        let (is_violated, description) = match self {
            Rule::OtherFormat => (differs, "JSON and EDN differ"),
            Rule::WithFail => (differs, "a failed operation changes the verdict"),
            Rule::WithInfo | Rule::Renamed if second.is_none() => (true, "a variant is refused"),
            Rule::WithInfo => (is_worse, "info for ok makes a valid history invalid"),
            Rule::Renamed => (is_worse, "renaming makes a valid history invalid"),
            // Another model may refuse operations that it does not have.
            Rule::Weaker => (is_worse, "valid, but invalid under a weaker model"),
            Rule::Stronger => (second == Some(Valid), "invalid, but valid under a stronger model"),
        };
        is_violated.then_some(description)
    }
}

#[derive(Default)]
struct Results {
    /// For each model and violation, the number of cases and the shortest.
    violations: BTreeMap<String, (u64, String)>,
    /// Numbers of *valid*, *invalid* and other verdicts of each model.
    verdicts: BTreeMap<&'static str, [u64; 3]>,
    /// Numbers of histories of each model and kind, and of those with the right verdict, and the
    /// shortest of the others.
    decided: BTreeMap<String, (u64, u64, String)>,
}

impl Results {
    fn violate(&mut self, sample: &Sample<'_>, description: &str, shown: &[(&Question, &Reply)]) {
        let name = format!("{}: {description}", sample.case.judge.model());
        let (count, shortest) = self.violations.entry(name).or_default();
        *count += 1;
        keep_shorter(shortest, show(sample, shown));
    }

    /// Counts a verdict, and tests that the checker lists its anomalies.
    fn note(&mut self, sample: &Sample<'_>, question: &Question, reply: &Reply) {
        let column = [Some(Valid), Some(Invalid)].iter().position(|it| *it == reply.verdict);
        if question.judge == sample.case.judge {
            self.verdicts.entry(question.judge.model()).or_default()[column.unwrap_or(2)] += 1;
        }
        for anomaly in &reply.anomalies {
            if !question.judge.anomalies().contains(&anomaly.as_str()) {
                let description = format!("{} does not list '{anomaly}'", question.judge.model());
                self.violate(sample, &description, &[(question, reply)]);
            }
        }
    }

    /// Tests the verdict on a sample against the conduct of its object.
    fn judge(&mut self, sample: &Sample<'_>, question: &Question, reply: &Reply) {
        let (kind, right, wrong) = match sample.conduct {
            Conduct::Correct => ("correct histories", Valid, Invalid),
            Conduct::Planted(defect) if defect.is_unseen() => ("", Unknown, Valid),
            Conduct::Planted(_) => ("defects", Invalid, Valid),
            Conduct::Faulty => return,
        };
        let description = match (reply.verdict, sample.conduct) {
            (None, _) => Some("refused".to_owned()),
            (Some(verdict), _) if verdict != wrong => None,
            (_, Conduct::Planted(defect)) => Some(format!("valid with '{}'", defect.name)),
            _ => Some("a correct object is invalid".to_owned()),
        };
        if let Some(description) = description {
            self.violate(sample, &description, &[(question, reply)]);
        } else if !kind.is_empty() {
            let name = format!("{}: {kind}", question.judge.model());
            let (all, decided, shortest) = self.decided.entry(name).or_default();
            *all += 1;
            match reply.verdict == Some(right) {
                true => *decided += 1,
                false => keep_shorter(shortest, show(sample, &[(question, reply)])),
            }
        }
    }

    fn examine(&mut self, mut samples: Vec<Sample<'_>>) {
        let questions: Vec<_> =
            samples.iter().map(|it| it.question(it.spelling, &it.ops)).collect();
        let replies = ask(&questions.iter().collect::<Vec<_>>());
        let mut variants = Vec::new();
        for (at, sample) in samples.iter_mut().enumerate() {
            self.note(sample, &questions[at], &replies[at]);
            self.judge(sample, &questions[at], &replies[at]);
            let Some(verdict) = replies[at].verdict else { continue };
            variants.extend(sample.variants(verdict).into_iter().map(|it| (at, verdict, it)));
        }
        let others = ask(&variants.iter().map(|(.., (_, question))| question).collect::<Vec<_>>());
        for ((at, verdict, (rule, question)), other) in variants.iter().zip(&others) {
            self.note(&samples[*at], question, other);
            if let Some(description) = rule.violation(*verdict, other.verdict) {
                let both = [(&questions[*at], &replies[*at]), (question, other)];
                self.violate(&samples[*at], description, &both);
            }
        }
    }
}

fn keep_shorter(shortest: &mut String, example: String) {
    if shortest.is_empty() || example.lines().count() < shortest.lines().count() {
        *shortest = example;
    }
}

fn show(sample: &Sample<'_>, shown: &[(&Question, &Reply)]) -> String {
    let one = |(question, reply): &(&Question, &Reply)| {
        let (flags, Reply { verdict, words, .. }) = (question.flags().join(" "), reply);
        format!("tribunal check - {flags}\n{verdict:?}: {words}\n{}", question.text)
    };
    format!("seed {}\n{}", sample.seed.0, shown.iter().map(one).collect::<String>())
}

/// Judges the histories of all cases, and prints the numbers of verdicts of each model.
/// `TRIBUNAL_ROUNDS` replaces `rounds`.
///
/// # Panics
/// With the shortest example of each violated rule.
pub(super) fn examine(cases: &[Case], rounds: u64) {
    let rounds = std::env::var("TRIBUNAL_ROUNDS").map_or(rounds, |text| text.parse().unwrap());
    let mut results = Results::default();
    for rounds in (0..rounds).collect::<Vec<_>>().chunks(ROUNDS_AT_ONCE) {
        let mut samples = Vec::new();
        for (number, case) in (0..).zip(cases) {
            let mut conducts =
                [&[Conduct::Correct; CORRECT][..], &[Conduct::Faulty; FAULTY]].concat();
            conducts.extend(defects::of(case).into_iter().map(Conduct::Planted));
            for round in rounds {
                let seed = Seed(*round).child_at(case.judge.0, number);
                let sample = |(at, conduct): (u64, &Conduct)| {
                    Sample::new(case, *conduct, seed.child_at("history", at))
                };
                samples.extend((0..).zip(&conducts).map(sample));
            }
        }
        results.examine(samples);
    }
    for (model, [valid, invalid, other]) in results.verdicts {
        report_counts(&format!("{model}, program"), valid + invalid + other, valid, invalid);
    }
    let mut failures = Vec::new();
    for (name, (count, example)) in results.violations {
        failures.push(format!("== {name} ({count} times)\n{example}"));
    }
    for (name, (all, decided, example)) in results.decided {
        println!("decided {decided} of {all} | {name}");
        if decided * 100 < all * DECIDED_MIN {
            failures.push(format!("== {name}: only {decided} of {all} are decided\n{example}"));
        }
    }
    assert!(failures.is_empty(), "\n{}", failures.join("\n"));
}
