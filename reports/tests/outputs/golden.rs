//! Snapshots of every output for five runs.

use tribunal_history::{ExpectedViolation, Finding, Record, Trial, Verdict};
use tribunal_reports::{Style, brief_terminal, junit, render_html, summary_markdown, terminal};

use crate::synthetic;

fn runs() -> [(&'static str, (Trial, Record)); 5] {
    [
        ("valid", synthetic::valid(20, 200)),
        ("invalid", synthetic::invalid(20, 200)),
        ("unknown", synthetic::unknown()),
        ("harness_error", synthetic::harness_error()),
        ("empty", synthetic::empty()),
    ]
}

#[test]
fn terminal_texts_match_their_snapshots() {
    for (name, (trial, record)) in runs() {
        insta::assert_snapshot!(
            format!("{name}_terminal"),
            terminal(&trial, &record, Style::PLAIN)
        );
    }
}

#[test]
fn markdown_matches_its_snapshots() {
    for (name, (trial, record)) in runs() {
        insta::assert_snapshot!(format!("{name}_markdown"), summary_markdown(&trial, &record));
    }
}

/// Compares the page without its style and script, which are separate files, and without its
/// policy, which contains their hashes. `timeline.rs` tests the compressed data.
#[test]
fn pages_match_their_snapshots() {
    for (name, (trial, record)) in runs() {
        let page = render_html(&trial, &record);
        let page = without(&without(&page, "<style>", "</style>"), "<script>", "</script>");
        let data = "id=\"run-data\">";
        let page = if page.contains(data) { without(&page, data, "</script>") } else { page };
        let policy = page.find("<meta http-equiv").expect("a policy");
        let after = policy + page[policy..].find('\n').expect("a line end") + 1;
        let page = format!("{}{}", &page[..policy], &page[after..]);
        insta::assert_snapshot!(format!("{name}_page"), page);
    }
}

fn without(page: &str, from: &str, to: &str) -> String {
    let start = page.find(from).expect("the element") + from.len();
    let end = start + page[start..].find(to).expect("its end");
    format!("{}{}", &page[..start], &page[end..])
}

#[test]
fn the_same_run_gives_the_same_bytes() {
    for (_, (trial, record)) in runs() {
        assert_eq!(render_html(&trial, &record), render_html(&trial, &record));
        let json = serde_json::to_string(&trial).unwrap();
        let stored: Trial = serde_json::from_str(&json).unwrap();
        assert_eq!(render_html(&trial, &record), render_html(&stored, &record));
    }
}

#[test]
fn a_pass_has_few_lines_and_claims_no_proof() {
    let (trial, record) = synthetic::valid(20, 200);
    let text = brief_terminal(&trial, &record, Style::PLAIN);
    assert!(text.lines().filter(|line| !line.is_empty()).count() <= 7, "{text}");
    assert!(text.contains("No violation found in"));
    assert!(!text.contains("is linearizable"));
    let page = render_html(&trial, &record);
    let h1 = &page[page.find("<h1>").unwrap()..page.find("</h1>").unwrap()];
    assert!(h1.starts_with("<h1>No violation found in "), "{h1}");
}

#[test]
fn the_brief_text_has_only_the_checks_that_failed() {
    let (trial, record) = synthetic::unknown();
    let [brief, whole] =
        [brief_terminal, terminal].map(|render| render(&trial, &record, Style::PLAIN));
    for check in trial.gates.iter().chain(&trial.health) {
        assert!(whole.contains(&check.name), "{whole}");
        assert_eq!(
            brief.contains(&check.name),
            check.passed == Some(false),
            "{}: {brief}",
            check.name
        );
    }
}

#[test]
fn colours_are_optional() {
    let (trial, record) = synthetic::invalid(5, 100);
    assert!(!terminal(&trial, &record, Style { color: false }).contains('\x1b'));
    assert!(
        terminal(&trial, &record, Style { color: true }).starts_with("\x1b[1;31mINVALID\x1b[0m")
    );
}

#[test]
fn an_allowed_violation_is_expected_with_its_reason() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    let is_violation = |finding: &Finding| finding.verdict == Verdict::Invalid;
    let (violations, rest): (Vec<_>, Vec<_>) = trial.findings.into_iter().partition(is_violation);
    let anomaly = violations[0].anomaly.clone();
    trial.findings = rest;
    trial.expected = violations
        .into_iter()
        .map(|finding| ExpectedViolation { finding, reason: "only <sessions> are promised".into() })
        .collect();
    trial.verdict = Verdict::Valid;
    trial.gates.clear();
    let text = terminal(&trial, &record, Style::PLAIN);
    assert!(text.starts_with("VALID") && text.contains("No unexpected violation found"), "{text}");
    assert!(text.contains("This is expected: only <sessions> are promised."), "{text}");
    assert!(text.contains(&format!("{anomaly} (expected)")), "{text}");
    let page = render_html(&trial, &record);
    assert!(page.contains("This is expected: only &#60;sessions&#62; are promised."));
    let junit = junit(&trial, &record);
    assert!(junit.contains("failures=\"0\"") && junit.contains("only &lt;sessions&gt;"), "{junit}");
}
