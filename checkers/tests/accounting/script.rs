//! Histories written line by line, such as `0 invoke add 5` and `0 ok add 5`.
//!
//! Each line contains the process, the type, the function (with `@key` if the operation has one)
//! and the value. Values are written as in reports: `5`, `nil`, `word`, `[1 [2 nil]]`. Each line
//! happens a millisecond after the previous one.

use tribunal_checkers::{Budget, Checker};
use tribunal_history::{
    Event, EventKind, Finding, Function, History, Nanos, NodeId, ProcessId, Record, Value, ValueId,
};

/// Event that is not yet part of a history.
#[derive(Clone, Debug)]
pub(crate) struct Line {
    pub(crate) process: u32,
    pub(crate) kind: EventKind,
    pub(crate) function: String,
    pub(crate) key: Value,
    pub(crate) value: Value,
}

/// History with these lines as events.
///
/// # Panics
///
/// If the lines do not form a valid history.
pub(crate) fn history(lines: &[Line]) -> History {
    Dress::Plain.history(lines)
}

/// Facts that a history has besides its lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dress {
    Plain,
    /// Each process is a client of one of three nodes.
    Nodes,
    /// The operations of the final clients, from process 1,000,000 on, are marked as final.
    Marks,
}

impl Dress {
    /// Five entries, so that the choice does not follow one made by a number modulo 2 or 3.
    pub(crate) const ALL: [Dress; 5] =
        [Dress::Plain, Dress::Nodes, Dress::Plain, Dress::Marks, Dress::Plain];

    /// As [`history`], with these facts.
    pub(crate) fn history(self, lines: &[Line]) -> History {
        dressed(lines, self)
    }
}

fn dressed(lines: &[Line], dress: Dress) -> History {
    let mut history = History::new();
    for (number, line) in lines.iter().enumerate() {
        let function = Function::from_name(&line.function)
            .unwrap_or_else(|| Function::Other(history.values_mut().intern_text(&line.function)));
        let key = history.values_mut().intern(&line.key);
        let value = history.values_mut().intern(&line.value);
        let event = Event {
            time: Nanos::from_millis(number as u64),
            process: ProcessId(line.process),
            node: (dress == Dress::Nodes).then_some(NodeId((line.process % 3) as u16 + 1)),
            kind: line.kind,
            function,
            key,
            value,
            error: ValueId::NIL,
        };
        history.push(event).unwrap_or_else(|error| panic!("{error}: {lines:#?}"));
        if dress == Dress::Marks && line.kind == EventKind::Invoke && line.process >= 1_000_000 {
            history.mark_final(number as u32);
        }
    }
    history
}

/// Lines of a script.
pub(crate) fn lines(script: &str) -> Vec<Line> {
    script.lines().map(str::trim).filter(|line| !line.is_empty()).map(line).collect()
}

fn line(text: &str) -> Line {
    let mut words = text.splitn(4, ' ').filter(|word| !word.is_empty());
    let process = words.next().unwrap().parse().unwrap();
    let kind = match words.next().unwrap() {
        "invoke" => EventKind::Invoke,
        "ok" => EventKind::Ok,
        "fail" => EventKind::Fail,
        "info" => EventKind::Info,
        other => panic!("{other} is no type"),
    };
    let name = words.next().unwrap();
    let (function, key) = name.split_once('@').unwrap_or((name, "nil"));
    let value = value(words.next().unwrap_or("nil"));
    Line { process, kind, function: function.to_owned(), key: self::value(key), value }
}

/// Value that a text represents.
pub(crate) fn value(text: &str) -> Value {
    let spaced = text.replace('[', " [ ").replace(']', " ] ");
    let mut open: Vec<Vec<Value>> = vec![Vec::new()];
    for token in spaced.split_whitespace() {
        match token {
            "[" => open.push(Vec::new()),
            "]" => {
                let list = open.pop().unwrap();
                open.last_mut().unwrap().push(Value::List(list.into()));
            }
            "nil" => open.last_mut().unwrap().push(Value::Nil),
            word => open.last_mut().unwrap().push(match word.parse() {
                Ok(number) => Value::Int(number),
                Err(_) => Value::text(word),
            }),
        }
    }
    open.remove(0).remove(0)
}

/// Finding of a checker on a history.
pub(crate) fn judge(checker: &dyn Checker, history: History) -> Finding {
    let record = Record { history, ..Record::default() };
    let mut findings = checker.check(&record, &Budget::DEFAULT);
    assert_eq!(findings.len(), 1);
    let finding = findings.remove(0);
    let again = checker.check(&record, &Budget::DEFAULT).remove(0);
    assert_eq!(finding, again, "equal records give equal findings");
    assert_well_formed(&finding);
    let is_listed = checker.anomalies().contains(&&*finding.anomaly);
    assert!(is_listed || finding.anomaly.is_empty(), "{finding:?}");
    finding
}

/// Finding of a checker on a script.
pub(crate) fn judge_script(checker: &dyn Checker, script: &str) -> Finding {
    judge(checker, history(&lines(script)))
}

/// Checks the rules that every finding must follow.
pub(crate) fn assert_well_formed(finding: &Finding) {
    let invalid = finding.verdict == tribunal_history::Verdict::Invalid;
    assert_eq!(invalid, !finding.anomaly.is_empty(), "{finding:?}");
    assert_eq!(invalid, finding.witness.is_some(), "{finding:?}");
    assert!(!finding.summary.is_empty() && !finding.summary.ends_with('.'), "{finding:?}");
    let Some(witness) = &finding.witness else { return };
    assert!((1..=40).contains(&witness.operations.len()), "{finding:?}");
    assert!(witness.operations.is_sorted_by_key(|operation| operation.index), "{finding:?}");
    assert!(witness.refused.iter().all(|(at, _)| usize::from(*at) < witness.operations.len()));
    assert_eq!(witness.words.first().map(String::as_str), Some("Let:"));
    assert!(witness.words.contains(&"Then:".to_owned()));
    assert!(witness.words.last().unwrap().ends_with(": a contradiction"), "{finding:?}");
    assert!(finding.at.is_some(), "{finding:?}");
}

/// Count with this name in the last line of the details.
pub(crate) fn figure(finding: &Finding, name: &str) -> u64 {
    let line = finding.details.last().unwrap_or_else(|| panic!("no figures: {finding:?}"));
    let line = line.strip_prefix("in all keys: ").unwrap_or(line);
    let entry = line.replace(',', "\u{1}").replace("\u{1} ", ",");
    let found = entry.split(',').find_map(|entry| entry.strip_prefix(&format!("{name}: ")));
    // The checker `log` lists only counts above 0.
    let none = (finding.checker == "log").then_some("0");
    let digits = found.or(none).unwrap_or_else(|| panic!("no {name} in {line}"));
    let digits = digits.replace('\u{1}', "");
    digits.parse().unwrap()
}
