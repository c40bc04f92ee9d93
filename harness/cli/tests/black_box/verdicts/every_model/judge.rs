//! Models with their settings: which implies which, and the verdicts of the program.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use tribunal_checkers::{Settings, find_checker};
use tribunal_history::Verdict;

use crate::support::Tribunal;

/// Chains in which each model implies the next. `%` is either model of transactions.
const IMPLICATIONS: &[&str] = &[
    "register > cas-register > register",
    "strict-register > register",
    "kv > register > kv",
    "register > sequential > causal-convergence > causal",
    "sequential > sequential-per-key",
    "sequential > pram",
    "causal-convergence > session",
    "register > regular",
    "register > staleness limit=10ms > staleness",
    "register > convergence > convergence settle=5ms",
    "set-linearizable > set-full-linearizable > set-full",
    "set-full-linearizable > set",
    "queue-linearizable > fifo-queue > queue-linearizable",
    "fifo-queue > unordered-queue > total-queue > total-queue delivery=at-least-once",
    "total-queue > total-queue delivery=at-most-once",
    "priority-queue > unordered-queue",
    "counter-linearizable > counter",
    "counter-linearizable > pn-counter",
    "id-generator > unique-ids > id-generator",
    "fenced-lock > mutex > reentrant-mutex limit=1 > mutex",
    "log-linearizable > log > log subscribed=true",
    "bank total=6 > bank > bank-negative",
    "multi-register > rw-register strict-serializable > multi-register",
    "multi-register > all-or-nothing",
    "multi-register > long-fork > long-fork forks-only=true",
    "rw-register strict-serializable > rw-register serializable linearizable-keys",
    "rw-register serializable linearizable-keys > rw-register serializable sequential-keys",
    "rw-register serializable sequential-keys > rw-register serializable wfr-keys",
    "rw-register serializable > rw-register serializable wfr-keys > rw-register serializable",
    "% strict-serializable > % strong-session-serializable > % serializable",
    "% serializable > % snapshot-isolation > % read-atomic > % read-committed",
    "% serializable > % repeatable-read > % read-committed > % read-uncommitted",
    "% snapshot-isolation > % parallel-snapshot-isolation > % update-atomic > % read-atomic",
    "% parallel-snapshot-isolation > % consistent-view > % cursor-stability > % read-committed",
    "% repeatable-read > % consistent-view > % monotonic-atomic-view > % read-committed",
    "% snapshot-isolation > % prefix > % read-atomic > % monotonic-atomic-view",
    "% update-atomic > % cursor-stability",
    "% causal > % strong-session-read-atomic > % read-atomic",
    "% strict-serializable > % strong-snapshot-isolation > % strong-session-snapshot-isolation",
    "% strong-session-serializable > % strong-session-snapshot-isolation > % snapshot-isolation",
    "% strong-session-snapshot-isolation > % causal > % read-atomic",
    "% strong-session-snapshot-isolation > % strong-session-read-committed > % read-committed",
    "% strong-snapshot-isolation > % strong-read-committed > % strong-session-read-committed",
    "% strong-read-committed > % strong-read-uncommitted > % strong-session-read-uncommitted",
    "% strong-session-read-committed > % strong-session-read-uncommitted > % read-uncommitted",
];

/// Pairs of a stronger and a weaker model, with those that follow from others.
static PAIRS: LazyLock<BTreeSet<(Judge, Judge)>> = LazyLock::new(|| {
    let mut pairs = BTreeSet::new();
    for chain in IMPLICATIONS.iter().flat_map(|chain| with_each_model(chain)) {
        let chain: Vec<Judge> = chain.leak().split(" > ").map(Judge).collect();
        pairs.extend(chain.windows(2).map(|pair| (pair[0], pair[1])));
    }
    for middle in pairs.iter().map(|pair| pair.0).collect::<BTreeSet<_>>() {
        let before: Vec<_> = pairs.iter().filter(|it| it.1 == middle).map(|it| it.0).collect();
        let after: Vec<_> = pairs.iter().filter(|it| it.0 == middle).map(|it| it.1).collect();
        pairs.extend(before.iter().flat_map(|one| after.iter().map(|other| (*one, *other))));
    }
    pairs.retain(|(stronger, weaker)| stronger != weaker);
    pairs
});

/// The text with each model of transactions in place of `%`.
pub(crate) fn with_each_model(text: &str) -> [String; 2] {
    ["rw-register", "list-append"].map(|model| text.replace('%', model))
}

/// Name of a model, followed by its level, its promise about writes, or an option.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Judge(pub &'static str);

impl Judge {
    pub(crate) fn model(self) -> &'static str {
        self.0.split(' ').next().unwrap()
    }

    pub(crate) fn weaker(self) -> Vec<Judge> {
        PAIRS.iter().filter(|pair| pair.0 == self).map(|pair| pair.1).collect()
    }

    pub(crate) fn stronger(self) -> Vec<Judge> {
        PAIRS.iter().filter(|pair| pair.1 == self).map(|pair| pair.0).collect()
    }

    fn options(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.0.split(' ').skip(1).map(|word| match word.split_once('=') {
            Some(option) => option,
            None if word.ends_with("-keys") => ("infer", word),
            None => ("consistency-model", word),
        })
    }

    /// Anomalies that the checker says it can report.
    pub(crate) fn anomalies(self) -> Vec<&'static str> {
        let options = self.options().map(|(name, value)| (name.into(), value.into())).collect();
        let named = find_checker(self.model()).unwrap();
        named.make_with(&Settings { options, initial: None }).unwrap().anomalies()
    }
}

/// History with the flags for which the program judges it.
#[derive(Clone)]
pub(crate) struct Question {
    pub judge: Judge,
    pub initial: Option<&'static str>,
    pub is_keyed: bool,
    pub text: String,
}

impl Question {
    pub(crate) fn flags(&self) -> Vec<&'static str> {
        let mut flags = vec!["--model", self.judge.model()];
        for ((name, value), word) in self.judge.options().zip(self.judge.0.split(' ').skip(1)) {
            flags.extend(match name {
                "infer" => ["--infer", value],
                "consistency-model" => ["--consistency-model", value],
                _ => ["--option", word],
            });
        }
        flags.extend(self.initial.into_iter().flat_map(|initial| ["--initial", initial]));
        flags.extend(self.is_keyed.then_some("--keyed"));
        flags
    }
}

/// Result of `tribunal check` for one history.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reply {
    /// `None` if the program refused the history.
    pub verdict: Option<Verdict>,
    pub anomalies: Vec<String>,
    /// The error, or the summaries of the findings and the reasons.
    pub words: String,
}

/// Runs the program once for each set of flags.
pub(crate) fn ask(questions: &[&Question]) -> Vec<Reply> {
    let mut batches: BTreeMap<Vec<&str>, Vec<usize>> = BTreeMap::new();
    for (at, question) in questions.iter().enumerate() {
        batches.entry(question.flags()).or_default().push(at);
    }
    let mut replies = vec![Reply::default(); questions.len()];
    for (flags, batch) in batches {
        let tribunal = Tribunal::new();
        let write = |at: &usize| tribunal.file(&format!("h{at}"), &questions[*at].text);
        let pattern = batch.iter().map(write).collect::<Vec<_>>()[0].with_file_name("h*");
        let args = ["check", pattern.to_str().unwrap(), "--format", "json"];
        let ended = tribunal.call(&[&args[..], &flags].concat());
        let rows: Vec<serde_json::Value> = serde_json::from_str(&ended.stdout).unwrap_or_default();
        assert_eq!(rows.len(), batch.len(), "{flags:?}: {}", ended.stderr);
        for row in rows {
            let (_, at) = row["history"].as_str().unwrap().rsplit_once('h').unwrap();
            replies[at.parse::<usize>().unwrap()] = reply(&row);
        }
    }
    replies
}

fn reply(row: &serde_json::Value) -> Reply {
    let of_findings = |field: &str| -> Vec<String> {
        let texts = row["findings"].as_array().unwrap().iter().filter_map(|it| it[field].as_str());
        texts.filter(|text| !text.is_empty()).map(str::to_owned).collect()
    };
    Reply {
        verdict: serde_json::from_value(row["verdict"].clone()).unwrap(),
        anomalies: of_findings("anomaly"),
        words: match row["error"].as_str() {
            Some(error) => error.to_owned(),
            None => format!("{} {}", of_findings("summary").join("; "), row["reasons"]),
        },
    }
}
