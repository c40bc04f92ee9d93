//! Golden histories: the anomalies of the literature, with their explanations.
//!
//! A case begins with a title and a line of settings: model, level, and promises to infer from.
//! Then each line is a transaction: process, outcome, steps. Transactions are concurrent, unless a
//! line
//! `then` is between them.
//!
//! `TRIBUNAL_GOLDEN=rewrite cargo test -p tribunal-checkers isolation::golden` replaces the
//! expected output by the actual one. Review the difference afterwards.

use std::fmt::Write as _;

use tribunal_checkers::Inference;

use crate::isolation::{checker, finding, level, record};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/isolation/golden.txt");

/// Log in which the transactions of each group begin together and end together.
pub(crate) fn log(script: &str) -> String {
    let mut log = String::new();
    for group in script.split("then\n") {
        let parts =
            |line| <[&str; 3]>::try_from(str::splitn(line, 3, ' ').collect::<Vec<_>>()).unwrap();
        for [process, _, steps] in group.lines().map(parts) {
            let asked = steps.split(" [commit").next().unwrap_or(steps);
            writeln!(log, "{process} :invoke :txn [{asked}]").unwrap();
        }
        for [process, outcome, steps] in group.lines().map(parts) {
            writeln!(log, "{process} :{outcome} :txn [{steps}]").unwrap();
        }
    }
    log
}

fn judged(case: &str) -> String {
    let [_title, settings, script] = case.splitn(3, '\n').collect::<Vec<_>>()[..] else {
        panic!("{case}")
    };
    let settings: Vec<&str> = settings.split(' ').collect();
    let inference = settings.get(2).map(|names| Inference::named(names).unwrap());
    let checker = checker(settings[0] == "list-append", level(settings[1]));
    let found = finding(checker.inferring(inference.unwrap_or_default()), &record(&log(script)));
    let words = found.witness.iter().flat_map(|witness| &witness.words);
    // The lines that introduce the transactions repeat the script.
    let argument = words.skip_while(|line| *line != "Then:").skip(1);
    let lines = std::iter::once(&found.summary).chain(argument);
    let mut text = format!("{} {}", found.verdict, found.anomaly).trim_end().to_owned() + "\n";
    lines.for_each(|line| writeln!(text, "{line}").unwrap());
    text
}

#[test]
fn known_anomalies_have_their_names_and_explanations() {
    let expected = std::fs::read_to_string(FILE).unwrap();
    let scripts = expected.split("===\n").map(|case| case.split("---\n").next().unwrap_or(case));
    let actual: Vec<String> = scripts.map(|case| format!("{case}---\n{}", judged(case))).collect();
    if std::env::var("TRIBUNAL_GOLDEN").is_ok_and(|mode| mode == "rewrite") {
        return std::fs::write(FILE, actual.join("===\n")).unwrap();
    }
    for (actual, expected) in actual.iter().zip(expected.split("===\n")) {
        assert_eq!(actual, expected);
    }
}
