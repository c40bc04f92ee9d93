//! The part of "How we write" in CONTRIBUTING.md that a program can check.

use crate::sources;

/// Forbidden phrases, each with its plain equivalent.
const PHRASES: &[(&str, &str)] = &[
    ("written down", "recorded"),
    ("once more", "again"),
    ("anew", "again"),
    ("for ever", "forever"),
    ("passed over", "skipped, ignored"),
    ("passes over", "skips, ignores"),
    ("told of", "reported, notified"),
    ("tells of", "reports"),
    ("tell of", "report"),
    ("came of", "result, outcome"),
    ("comes of", "result, outcome"),
    ("became of", "result, outcome"),
    ("becomes of", "result, outcome"),
    ("if it is none", "otherwise"),
    ("that is none", "invalid"),
    ("to and fro", "back and forth"),
    ("laid over each other", "overlapping"),
    ("up to and with", "up to and including"),
    ("how-manieth", "n-th"),
    ("so many-th", "n-th"),
    ("wish to end", "interrupt"),
    ("wishes to end", "interrupts"),
    ("weather", "conditions; random delays"),
    ("so many", "the number's name"),
    ("so much", "the number's name"),
    ("so long", "the duration's name"),
];

/// Files in which a forbidden phrase stays, because stored explorations contain the phrase.
const KEPT: &[(&str, &str)] = &[("nodes/src/invariants.rs", "once more")];

/// Words after which *so many*, *so much* and *so long* are good English.
const COMPARISONS: &[&str] = &["as", "that", "for"];

/// First words that announce a clause where a noun is expected.
const CLAUSE_STARTS: &[&str] = &["What", "Who", "Whom", "Where", "Whatever", "Why", "How"];

/// Maximum length of a test's name, in characters.
const TEST_NAME_MAX: usize = 60;
const TEST_NAME_STARTS: &[&str] =
    &["what_", "who_", "whoever_", "whatever_", "of_", "it_", "such_"];

/// Former names of types. None of them is an ordinary word of the code.
const RETIRED: &[&str] = &[
    "Attendance",
    "ClientSeat",
    "DiskTrouble",
    "FaultBook",
    "GateBook",
    "HarmCounters",
    "Keeper",
    "LinksKeeper",
    "Lookout",
    "NodeHold",
    "RoleBook",
    "RunMark",
    "StandIns",
    "Testimony",
    "open_frame",
    "seal_frame",
];

fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_' || character == '-'
}

/// The text without comment marks and line breaks, so that a phrase over two lines is found too. Of
/// source files, only lines with comments or string literals.
fn joined(text: &str, is_source: bool) -> String {
    let line = |line: &str| {
        let line = line.trim();
        let comment = ["///", "//!", "//"].iter().find_map(|mark| line.strip_prefix(mark));
        let is_text = !is_source || comment.is_some() || line.contains('"') || line.ends_with('\\');
        is_text.then(|| comment.unwrap_or(line).trim().trim_end_matches('\\').to_owned())
    };
    text.lines().filter_map(line).collect::<Vec<_>>().join(" ")
}

/// Places of `phrase` in `text` as words of a sentence, not as part of a name in code.
fn find(text: &str, phrase: &str) -> Vec<String> {
    let is_counted = |(at, _): &(usize, &str)| {
        let before = &text[..*at];
        let after = &text[at + phrase.len()..];
        let is_name = |it: char| is_word(it) || matches!(it, '.' | '"' | '`' | ':' | '(' | '{');
        if before.ends_with(is_name)
            || after.starts_with(|it| is_word(it) || matches!(it, ':' | '"' | '`'))
        {
            return false;
        }
        let next = after.trim_start().split(|it| !is_word(it)).next().unwrap_or_default();
        match phrase {
            "once more" => !matches!(next, "than" | "often"),
            "so many" | "so much" | "so long" => {
                !COMPARISONS.contains(&next) && !before.trim_end().ends_with("only")
            }
            _ => true,
        }
    };
    let shown = |(at, _): (usize, &str)| text[at..].chars().take(60).collect();
    text.match_indices(phrase).filter(is_counted).map(shown).collect()
}

#[test]
fn phrases_with_a_plain_equivalent_do_not_occur() {
    let mut hits = Vec::new();
    for ending in [".rs", ".md"] {
        for (name, text) in sources::read(ending) {
            if name.ends_with("plain_words.rs") || name == "CHANGELOG.md" {
                continue;
            }
            let text = joined(&text, ending == ".rs").to_lowercase();
            for (phrase, plain) in PHRASES {
                if KEPT.contains(&(name.as_str(), phrase)) {
                    continue;
                }
                let found = find(&text, phrase);
                hits.extend(found.iter().map(|it| format!("{name}: \"{it}\": write {plain}")));
            }
        }
    }
    assert!(hits.is_empty(), "{}", hits.join("\n"));
}

#[test]
fn descriptions_of_types_begin_with_a_noun() {
    let mut hits = Vec::new();
    for (name, text) in sources::read(".rs") {
        let mut first: Option<&str> = None;
        for line in text.lines().map(str::trim_start) {
            if let Some(comment) = line.strip_prefix("///") {
                first.get_or_insert(comment.trim_start());
                continue;
            }
            if line.starts_with("#[") {
                continue;
            }
            let item = line.trim_start_matches("pub(crate) ").trim_start_matches("pub(super) ");
            let item = item.trim_start_matches("pub ").split(' ').next().unwrap_or_default();
            let described =
                first.take().filter(|_| matches!(item, "struct" | "enum" | "trait" | "mod"));
            hits.extend(
                described.filter(|it| begins_with_clause(it)).map(|it| format!("{name}: {it}")),
            );
        }
        let module = text.strip_prefix("//!").and_then(|it| it.lines().next()).map(str::trim_start);
        hits.extend(module.filter(|it| begins_with_clause(it)).map(|it| format!("{name}: {it}")));
    }
    assert!(hits.is_empty(), "{}", hits.join("\n"));
}

fn begins_with_clause(sentence: &str) -> bool {
    let word = sentence.split(|it: char| !it.is_alphabetic()).next().unwrap_or_default();
    CLAUSE_STARTS.contains(&word)
}

#[test]
fn test_names_are_subject_and_behaviour() {
    let mut hits = Vec::new();
    for (file, text) in sources::read(".rs") {
        let mut is_test = false;
        for line in text.lines().map(str::trim_start) {
            if line.starts_with("#[") {
                is_test |= line.starts_with("#[test]") || line.contains("::test");
                continue;
            }
            let Some((_, rest)) = line.split_once("fn ").filter(|_| is_test) else { continue };
            is_test = false;
            let name = rest.split('(').next().unwrap_or_default();
            let marks = ["slow_test_", "long_test_"];
            let name = marks.iter().find_map(|it| name.strip_prefix(it)).unwrap_or(name);
            if name.len() > TEST_NAME_MAX || TEST_NAME_STARTS.iter().any(|it| name.starts_with(it))
            {
                hits.push(format!("{file}: {name}"));
            }
        }
    }
    assert!(hits.is_empty(), "{}", hits.join("\n"));
}

#[test]
fn retired_names_stay_retired() {
    let mut hits = Vec::new();
    for (file, text) in sources::read(".rs") {
        if file.ends_with("plain_words.rs") {
            continue;
        }
        let names = text.split(|it: char| !(it.is_alphanumeric() || it == '_'));
        hits.extend(names.filter(|it| RETIRED.contains(it)).map(|it| format!("{file}: {it}")));
    }
    assert!(hits.is_empty(), "{}", hits.join("\n"));
}

#[test]
fn phrases_are_found_over_line_breaks_and_not_in_names() {
    let text = joined(
        "/// The run is written\n/// down once\n/// more than twice, so many that\nx.weather: 1",
        false,
    );
    assert_eq!(find(&text, "written down").len(), 1);
    assert!(
        ["once more", "so many", "weather"].iter().all(|it| find(&text, it).is_empty()),
        "{text}"
    );
    assert_eq!(find("after so many runs", "so many").len(), 1);
}
