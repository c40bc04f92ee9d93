//! Properties of every page: it is offline, bounded and accessible.

use std::sync::LazyLock;

use tribunal_history::{
    FaultRecord, Finding, Injection, LogExcerpt, NodeEvent, NodeId, Record, Setting, Trial,
    WitnessStep,
};
use tribunal_reports::{render_html, summary_markdown, terminal};

use crate::markup;
use crate::synthetic;

static PAGES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let runs = [
        synthetic::valid(20, 200),
        synthetic::invalid(20, 200),
        synthetic::unknown(),
        synthetic::harness_error(),
        synthetic::empty(),
        largest_run(),
    ];
    runs.iter().map(|(trial, record)| render_html(trial, record)).collect()
});

/// A run with the largest possible number of everything.
fn largest_run() -> (Trial, Record) {
    let (mut trial, mut record) = synthetic::invalid(600, 50);
    let finding = trial.findings[0].clone();
    trial.findings = (0..40).map(|_| crowded(finding.clone())).collect();
    let fault = record.faults[0].clone();
    let many = |position: u32| FaultRecord {
        injection: Some(Injection::Installed("evidence ".repeat(100))),
        ..{
            let mut fault = fault.clone();
            fault.planned.id.0 = position;
            fault
        }
    };
    record.faults.extend((8..3_000).map(many));
    let setting = Setting { name: "x".into(), value: "v".repeat(10_000), origin: "flag".into() };
    trial.settings = vec![setting; 500];
    trial.environment.facts = vec![("fact".into(), "f".repeat(10_000)); 500];
    trial.commands = vec![("label".into(), "c".repeat(10_000)); 500];
    trial.gates = vec![trial.gates[0].clone(); 500];
    trial.health = vec![trial.health[0].clone(); 500];
    trial.exits = vec![trial.exits[0].clone(); 5_000];
    record.log_matches = vec![record.log_matches[0].clone(); 5_000];
    let log = LogExcerpt { tail: vec!["line ".repeat(300); 300], ..trial.logs[0].clone() };
    trial.logs = vec![log; 50];
    trial.plan.nodes = u16::MAX;
    let events: Vec<NodeEvent> = record.node_events.clone();
    record.node_events = std::iter::repeat_n(events, 300).flatten().collect();
    (trial, record)
}

/// A finding with a witness that exceeds all limits.
fn crowded(mut finding: Finding) -> Finding {
    let witness = finding.witness.as_mut().expect("a witness");
    let operation = witness.operations[0].clone();
    witness.operations = (0..60)
        .map(|index| {
            let mut operation = operation.clone();
            operation.index = index;
            operation.process.0 = index;
            operation
        })
        .collect();
    let step = |operation| WitnessStep { operation, state: "s".repeat(4_000) };
    witness.order = (0..60).map(step).collect();
    witness.words = vec!["word ".repeat(200); 500];
    finding
}

#[test]
fn a_page_loads_nothing_else() {
    for page in PAGES.iter() {
        assert!(!page.contains("http://") && !page.contains("https://"));
        for tag in markup::tags(page) {
            for (name, value) in &tag.attributes {
                assert!(name != "src" && name != "style" && !name.starts_with("on"), "{name}");
                assert!(name != "href" || value.starts_with('#'), "{value}");
            }
            let foreign = ["img", "iframe", "link", "object", "embed", "base", "form", "use"];
            assert!(!foreign.contains(&tag.name.as_str()), "{}", tag.name);
        }
        assert!(page.contains("default-src &#39;none&#39;") || page.contains("default-src 'none'"));
    }
}

#[test]
fn the_size_of_a_page_is_bounded() {
    let (trial, record) = largest_run();
    let page = render_html(&trial, &record);
    let elements = markup::tags(&page).len();
    assert!(elements <= 4_000, "{elements} elements");
    assert!(page.len() <= 3 << 20, "{} bytes", page.len());
    assert!(page.contains("Left out:") && page.contains("more faults in the table of faults"));
    let markdown = summary_markdown(&trial, &record);
    assert!(markdown.len() <= 64 << 10, "{} bytes", markdown.len());
    let text = terminal(&trial, &record, tribunal_reports::Style::PLAIN);
    assert!(text.len() <= 16 << 10, "{} bytes", text.len());
}

#[test]
fn the_violation_follows_the_verdict() {
    let sections = |(trial, record): (Trial, Record)| -> Vec<String> {
        let page = render_html(&trial, &record);
        let tags = markup::tags(&page);
        let sections = tags.into_iter().filter(|tag| tag.name == "section");
        let ids = sections.flat_map(|tag| tag.attributes).filter(|it| it.0 == "id");
        ids.map(|(_, id)| id).take(3).collect()
    };
    assert_eq!(sections(synthetic::demo()), ["verdict", "counterexample-1", "when"]);
    assert_eq!(sections(synthetic::invariant()), ["verdict", "when", "details"]);
    assert_eq!(sections(synthetic::valid(5, 50)), ["verdict", "when", "details"]);
}

#[test]
fn a_history_without_a_run_has_no_seed_and_no_folder() {
    let (mut trial, record) = synthetic::invalid(5, 50);
    trial.plan.cluster = "none".into();
    let page = render_html(&trial, &record);
    for absent in ["Other files in the folder", "The seed fixes", "raft on none"] {
        assert!(!page.contains(absent), "{absent}");
    }
    assert!(page.contains("a recorded history · "));
}

#[test]
fn every_drawing_has_a_title_and_a_description() {
    for page in PAGES.iter() {
        for tag in markup::tags(page).iter().filter(|tag| tag.name == "svg") {
            let drawing = &page[tag.at..tag.at + page[tag.at..].find("</svg>").unwrap()];
            let title = drawing.find("<title id=").expect("a title");
            let description = drawing.find("<desc id=").expect("a description");
            assert!(title < description && !drawing.contains("></desc>"));
            assert!(drawing.contains("role=\"img\""));
        }
    }
}

#[test]
fn heading_levels_are_complete_and_ids_are_unique() {
    for page in PAGES.iter() {
        let tags = markup::tags(page);
        let headings: Vec<&str> = tags
            .iter()
            .map(|tag| tag.name.as_str())
            .filter(|it| ["h1", "h2", "h3"].contains(it))
            .collect();
        assert_eq!(headings[0], "h1");
        assert!(headings[1..].iter().all(|it| *it == "h2"));
        let mut ids: Vec<&str> = Vec::new();
        for tag in &tags {
            ids.extend(tag.attributes.iter().filter(|it| it.0 == "id").map(|it| it.1.as_str()));
        }
        let count = ids.len();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), count);
    }
}

#[test]
fn a_page_is_complete_without_its_script() {
    let (trial, record) = synthetic::invalid(20, 200);
    let page = render_html(&trial, &record);
    let controls = page.find("<div id=\"timeline\" hidden>").unwrap();
    let after = controls + page[controls..].find("<details>").unwrap();
    let page = &format!("{}{}", &page[..controls], &page[after..page.find("<script").unwrap()]);
    for text in ["needs 4198, state is 4207", "Let:", "4198 → 4207", "{n1 n2 n3 | n4 n5}"] {
        assert!(page.contains(text), "{text}");
    }
    for tag in markup::tags(page) {
        let hidden = tag.attributes.iter().any(|(name, _)| name == "hidden");
        let control = tag.attributes.iter().any(|(_, value)| value == "stepper");
        assert!(!hidden || tag.name == "button" || control, "{} is hidden", tag.name);
        assert!(
            hidden
                || tag.name != "button"
                || page[tag.at..].starts_with("<button type=\"button\" class=\"back\"")
                || page[tag.at..].starts_with("<button type=\"button\" class=\"forth\"")
        );
    }
}

#[test]
fn the_script_is_small_and_safe() {
    let page = &PAGES[0];
    let script = &page[page.find("<script>").unwrap()..page.rfind("</script>").unwrap()];
    assert!(script.len() <= 48_000, "{}", script.len());
    for banned in ["innerHTML", "outerHTML", "insertAdjacent", "document.write", "eval(", "fetch("]
    {
        assert!(!script.contains(banned), "{banned}");
    }
    assert!(!script.contains("</") && !include_str!("../../assets/page.css").contains("</"));
}

#[test]
fn nodes_without_name_do_not_break_a_page() {
    let (mut trial, mut record) = synthetic::valid(5, 50);
    trial.plan.nodes = 0;
    for event in &mut record.node_events {
        if let NodeEvent::State { node, .. } = event {
            *node = NodeId(0);
        }
    }
    assert!(render_html(&trial, &record).contains("</html>"));
}

#[test]
fn operations_outside_the_order_have_their_own_text() {
    let (mut trial, record) = synthetic::invalid(20, 200);
    let (ended, rests) = ("the order ends before it", "part of the contradiction");
    let page = render_html(&trial, &record);
    assert!(page.contains(ended) && !page.contains(rests));
    // Accounting checkers give no order, only operations that contradict each other.
    for witness in trial.findings.iter_mut().filter_map(|finding| finding.witness.as_mut()) {
        witness.order.clear();
    }
    let page = render_html(&trial, &record);
    assert!(page.contains(rests) && !page.contains(ended));
}

#[test]
fn every_link_leads_to_a_section_of_the_page() {
    for page in PAGES.iter() {
        let tags = markup::tags(page);
        let values =
            |name| tags.iter().flat_map(|tag| &tag.attributes).filter(move |it| it.0 == name);
        assert!(values("href").count() >= 6);
        for (_, link) in values("href") {
            assert!(values("id").any(|(_, id)| *id == link[1..]), "{link}");
        }
    }
}
