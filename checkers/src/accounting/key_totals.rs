//! Judges a record key by key and merges the results into one finding. All accounting checkers use
//! this.

use std::collections::{BTreeMap, HashMap};

use foldhash::fast::FixedState;
use tribunal_history::{
    Call, Cost, DetailKind, Finding, Record, UnsupportedOperation, ValueId, Values, Verdict,
};

use super::key_calls::{KeyCalls, is_fail, show};
use super::key_result::{Figures, KeyResult};
use super::unknown_reason::UnknownReason;
use crate::Budget;
use crate::count::{plural, with_thousands};
use crate::start::Start;

/// Maximum number of keys with their own detail line, for each verdict. The key that the summary
/// describes does not count.
const LINES_MAX: usize = 6;

/// Treatment of the calls that failed.
#[derive(Clone, Copy)]
pub(crate) enum Failed {
    /// The checker gets them all.
    Judged,
    /// The checker gets none, so they cannot change its verdict.
    Ignored,
    /// As `Ignored`, except for the calls for which this function is true, which a counterexample
    /// may quote. Such calls alone make no key.
    Quoted(fn(&Call, &Values) -> bool),
}

impl Failed {
    fn remove_from(self, calls: &mut Vec<Call>, values: &Values) {
        match self {
            Failed::Judged => {}
            Failed::Ignored => calls.retain(|call| !is_fail(call)),
            Failed::Quoted(is_kept) => calls.retain(|call| !is_fail(call) || is_kept(call, values)),
        }
    }

    /// Whether nothing is left to judge in the calls of a key.
    fn leaves_nothing(self, calls: &[Call]) -> bool {
        !matches!(self, Failed::Judged) && calls.iter().all(is_fail)
    }
}

/// A checker that judges the calls of each key separately.
pub(crate) trait Account {
    /// Name of the checker in findings.
    const NAME: &'static str;
    /// Name of the object in a history without keys, such as `the set`.
    const OBJECT: &'static str;
    /// Whether each key is an object of its own. If not, [`Account::judge`] gets all calls at once.
    const PER_KEY: bool = true;
    /// Treatment of the calls that failed.
    const FAILED: Failed = Failed::Judged;

    /// Claim of a valid finding, as a sentence without full stop.
    fn claim(&self) -> &'static str;

    /// Properties that the model does not judge in any history; see also [`KeyResult::without`].
    fn not_judged(&self) -> Vec<&'static str> {
        Vec::new()
    }

    /// Judges the calls of one key.
    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason>;
}

/// Judges every key of a record, in order of the keys' values. The finding describes the first key
/// with the worst verdict. O(n log n) in addition to the cost of [`Account::judge`].
pub(crate) fn check<A: Account>(account: &A, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
    check_from(account, record, &Start::NOTHING, budget)
}

/// As [`check`], for objects with an initial state.
pub(crate) fn check_from<A: Account>(
    account: &A,
    record: &Record,
    start: &Start,
    budget: &Budget<'_>,
) -> Vec<Finding> {
    let rules = Rules {
        name: A::NAME,
        object: A::OBJECT,
        per_key: A::PER_KEY,
        failed: A::FAILED,
        claim: account.claim(),
        not_judged: &account.not_judged(),
        judge: &|key_calls| account.judge(key_calls),
    };
    check_keys(&rules, record, start, budget)
}

/// An [`Account`] as plain data, so that the code below is compiled once for all checkers.
struct Rules<'a> {
    name: &'static str,
    object: &'static str,
    per_key: bool,
    failed: Failed,
    claim: &'static str,
    not_judged: &'a [&'static str],
    judge: &'a dyn Fn(KeyCalls<'_>) -> Result<KeyResult, UnknownReason>,
}

fn check_keys(
    rules: &Rules<'_>,
    record: &Record,
    start: &Start,
    budget: &Budget<'_>,
) -> Vec<Finding> {
    let history = &record.history;
    let mut calls = history.calls();
    let operations = calls.len() as u64;
    rules.failed.remove_from(&mut calls, history.values());
    let mut groups = if rules.per_key {
        by_key(&mut calls, history.values())
    } else {
        vec![(ValueId::NIL, calls.len())]
    };
    if !start.steps.is_empty() {
        calls = with_initial_calls(&calls, &mut groups, start);
    }
    let mut totals = KeyTotals::new(rules, history.values(), operations);
    let (mut from, mut untested) = (0, Vec::new());
    for (key, to) in groups {
        let calls = &calls[std::mem::replace(&mut from, to)..to];
        if rules.failed.leaves_nothing(&calls[start.steps.len()..]) {
            continue;
        }
        let key_calls = KeyCalls { history, calls, first: start.value, budget };
        let answer =
            if (budget.stop)() { Err(UnknownReason::Stopped) } else { (rules.judge)(key_calls) };
        let result = answer.unwrap_or_else(|why| {
            let unknown = KeyResult::unknown(why.to_string(), Vec::new());
            let is_defect = matches!(why, UnknownReason::Defect(_));
            KeyResult { misfit: why.misfit(), is_defect, ..unknown }
        });
        match result.is_untested {
            true => untested.push((key, result.reason, result.figures)),
            false => totals.enter(key, result),
        }
    }
    let is_any_tested = totals.keys > 0;
    for (key, reason, figures) in untested {
        let result = match is_any_tested {
            true => KeyResult::valid(figures).without(1, "untested key"),
            false => KeyResult::unknown(reason, figures),
        };
        totals.enter(key, result);
    }
    if totals.keys == 0 {
        let reason = if operations == 0 { "the history is empty" } else { "all operations failed" };
        totals.enter(ValueId::NIL, KeyResult::unknown(reason, Vec::new()));
        totals.keys = 0;
    }
    totals.cost.bytes += (calls.capacity() * size_of::<Call>()) as u64;
    vec![totals.finding()]
}

/// Puts the calls that create the initial state before the calls of each key.
fn with_initial_calls(calls: &[Call], groups: &mut [(ValueId, usize)], start: &Start) -> Vec<Call> {
    let mut all = Vec::with_capacity(calls.len() + groups.len() * start.steps.len());
    let mut from = 0;
    for (key, to) in groups {
        all.extend(start.calls(*key));
        all.extend(calls[from..*to].iter().map(|call| start.after_steps(*call)));
        from = std::mem::replace(to, all.len());
    }
    all
}

/// Sorts the calls by key, in the order of the keys' values, and returns the position at which the
/// calls of each key end.
pub(crate) fn by_key(calls: &mut [Call], values: &Values) -> Vec<(ValueId, usize)> {
    let mut group_of: HashMap<ValueId, usize, FixedState> =
        HashMap::with_hasher(FixedState::with_seed(0x6c65_6467));
    let mut groups: Vec<(ValueId, usize)> = Vec::new();
    for call in calls.iter() {
        let group = *group_of.entry(call.key).or_insert_with(|| {
            groups.push((call.key, 0));
            groups.len() - 1
        });
        groups[group].1 += 1;
    }
    if groups.len() > 1 {
        groups.sort_by_cached_key(|(key, _)| values.get(*key));
        for (rank, (key, _)) in groups.iter().enumerate() {
            group_of.insert(*key, rank);
        }
        // The sort is stable, so the calls of a key stay in order of invocation.
        calls.sort_by_cached_key(|call| group_of.get(&call.key).copied());
    }
    let mut end = 0;
    for group in &mut groups {
        end += group.1;
        group.1 = end;
    }
    groups
}

/// Merged results of all keys, and the first result with the worst verdict.
struct KeyTotals<'a> {
    rules: &'a Rules<'a>,
    values: &'a Values,
    first: Option<(ValueId, KeyResult)>,
    figures: Figures,
    /// Sums of [`KeyResult::unjudged`], by noun.
    unjudged: BTreeMap<&'static str, u64>,
    /// Verdict, key and detail line of the first keys that are not valid.
    others: Vec<(Verdict, ValueId, String)>,
    keys: u64,
    unknown: u64,
    invalid: u64,
    misfit: Option<UnsupportedOperation>,
    cost: Cost,
}

impl<'a> KeyTotals<'a> {
    const fn new(rules: &'a Rules<'a>, values: &'a Values, operations: u64) -> KeyTotals<'a> {
        KeyTotals {
            rules,
            values,
            first: None,
            figures: Vec::new(),
            unjudged: BTreeMap::new(),
            others: Vec::new(),
            keys: 0,
            unknown: 0,
            invalid: 0,
            misfit: None,
            cost: Cost { operations, keys: 0, states: 0, bytes: 0 },
        }
    }

    fn enter(&mut self, key: ValueId, result: KeyResult) {
        self.keys += 1;
        self.cost.bytes = self.cost.bytes.max(result.bytes);
        self.misfit = self.misfit.take().or_else(|| result.misfit.clone());
        for (place, (name, count)) in result.figures.iter().enumerate() {
            match self.figures.get_mut(place) {
                Some(figure) => figure.1 = figure.1.saturating_add(*count),
                None => self.figures.push((name, *count)),
            }
        }
        for (count, noun) in &result.unjudged {
            *self.unjudged.entry(noun).or_default() += count;
        }
        match result.verdict {
            Verdict::Valid => {}
            Verdict::Unknown => self.unknown += 1,
            Verdict::Invalid => self.invalid += 1,
        }
        let of = |verdict| self.others.iter().filter(|(other, _, _)| *other == verdict).count();
        if result.verdict != Verdict::Valid && of(result.verdict) <= LINES_MAX {
            let line = match &result.violation {
                Some(violation) => violation.headline.clone(),
                None => result.reason.clone(),
            };
            self.others.push((result.verdict, key, line));
        }
        let rank = |result: &KeyResult| (result.verdict, result.is_defect);
        let graver = self.first.as_ref().is_none_or(|(_, first)| rank(&result) > rank(first));
        if graver {
            self.first = Some((key, result));
        }
    }

    fn finding(mut self) -> Finding {
        self.cost.keys = self.keys;
        let (key, result) = self.first.take().expect("invariant: one result was entered");
        let summary = match &result.violation {
            Some(violation) => self.invalid_summary(key, &violation.headline),
            None if result.verdict == Verdict::Unknown => self.unknown_summary(key, &result.reason),
            None => self.valid_summary(),
        };
        let mut details = Vec::new();
        if self.keys <= 1 || result.verdict != Verdict::Valid {
            details.extend(result.lines);
        }
        self.add_other_keys(key, &mut details);
        if result.verdict != Verdict::Invalid && self.misfit.is_none() {
            let counted = self.unjudged.iter().map(|(noun, count)| plural(*count, noun));
            let parts = counted.chain(self.rules.not_judged.iter().copied().map(str::to_owned));
            details.extend(parts.map(|part| DetailKind::NotJudged.line(part)));
        }
        if !self.figures.is_empty() {
            let figures: Vec<String> = self
                .figures
                .iter()
                .map(|(name, count)| format!("{name}: {}", with_thousands(*count)))
                .collect();
            let all = if self.keys > 1 { "in all keys: " } else { "" };
            details.push(format!("{all}{}", figures.join(", ")));
        }
        let mut finding = Finding {
            checker: self.rules.name.to_owned(),
            verdict: result.verdict,
            anomaly: if result.is_defect { Finding::DEFECT } else { "" }.to_owned(),
            subject: String::new(),
            summary,
            details,
            at: None,
            misfit: self.misfit,
            witness: None,
            cost: self.cost,
        };
        if !key.is_nil() && result.verdict != Verdict::Valid {
            finding.subject = format!("key {}", show(self.values, key));
        }
        if let Some(violation) = result.violation {
            violation.anomaly.clone_into(&mut finding.anomaly);
            if key.is_nil() {
                finding.subject = violation.subject;
            }
            finding.at = violation.at;
            finding.witness = Some(violation.witness);
        }
        finding
    }

    fn name(&self, key: ValueId) -> String {
        if key.is_nil() {
            self.rules.object.to_owned()
        } else {
            format!("key {}", show(self.values, key))
        }
    }

    fn valid_summary(&self) -> String {
        let operations = plural(self.cost.operations, "operation");
        let keys = match self.keys {
            1 => String::new(),
            more => format!("{}, ", plural(more, "key")),
        };
        format!("{}: no violation found in {keys}{operations}", self.rules.claim)
    }

    fn invalid_summary(&self, key: ValueId, headline: &str) -> String {
        let name = self.name(key);
        if self.keys == 1 {
            return format!("{name} {headline}");
        }
        let verb = if self.invalid == 1 { "is" } else { "are" };
        let (bad, all) = (with_thousands(self.invalid), with_thousands(self.keys));
        format!("{bad} of {all} keys {verb} wrong: {name} {headline}")
    }

    fn unknown_summary(&self, key: ValueId, reason: &str) -> String {
        if self.keys <= 1 {
            return format!("{} could not be judged: {reason}", self.name(key));
        }
        let (open, all) = (with_thousands(self.unknown), plural(self.keys, "key"));
        format!("{open} of {all} could not be judged: {}: {reason}", self.name(key))
    }

    /// Adds lines for invalid and unknown keys other than `described`, up to [`LINES_MAX`] for each
    /// verdict, and the number of further keys.
    fn add_other_keys(&self, described: ValueId, details: &mut Vec<String>) {
        for (verdict, count) in [(Verdict::Invalid, self.invalid), (Verdict::Unknown, self.unknown)]
        {
            let mut listed = 0;
            let of = self.others.iter().filter(|(of, key, _)| *of == verdict && *key != described);
            for (_, key, line) in of.take(LINES_MAX) {
                details.push(format!("key {}: {line}", show(self.values, *key)));
                listed += 1;
            }
            let here = self.others.iter().any(|(of, key, _)| *of == verdict && *key == described);
            let more = count.saturating_sub(listed + u64::from(here));
            if more > 0 {
                details.push(format!("also {verdict}: {}", plural(more, "more key")));
            }
        }
    }
}
