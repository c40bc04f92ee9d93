//! The message diagram: its size is bounded, it reports omitted messages, and it escapes labels.

use tribunal_history::{Message, MessageFate, Messages, Nanos, NodeId};
use tribunal_reports::render_html;

use crate::synthetic;

const FATES: [MessageFate; 7] = [
    MessageFate::Came,
    MessageFate::UnderWay,
    MessageFate::Lost,
    MessageFate::Held,
    MessageFate::Cut,
    MessageFate::Damaged,
    MessageFate::Repeated,
];

pub(crate) fn messages(count: u64) -> Messages {
    let message = |number: u64| Message {
        from: (!number.is_multiple_of(9)).then_some(NodeId(1 + (number % 5) as u16)),
        to: Some(NodeId(1 + ((number + 2) % 5) as u16)),
        sent: Nanos::from_millis(3_000 + number),
        ended: (!number.is_multiple_of(4)).then(|| Nanos::from_millis(3_004 + number)),
        label: format!("append {number}</title><script>"),
        term: Some(3),
        fate: FATES[number as usize % FATES.len()],
    };
    let messages = (0..count).map(message).collect();
    Messages { until: Nanos::from_millis(3_377), left_out: 5, messages }
}

fn page(count: u64) -> String {
    let (trial, mut record) = synthetic::invalid(20, 200);
    record.messages = Some(messages(count));
    render_html(&trial, &record)
}

#[test]
fn each_message_has_an_arrow_and_a_table_row() {
    let page = page(100);
    let section = &page[page.find("<section id=\"messages\">").expect("the section")..];
    let section = &section[..section.find("</section>").expect("its end")];
    assert_eq!(section.matches("<path class=\"message").count(), 100 + heads());
    assert_eq!(section.matches("<tr><td class=\"num\">").count(), 100);
    assert!(section.contains("100 messages from 3.000 s to 3.377 s."), "{section}");
    assert!(section.contains("Not shown: 5 earlier messages."));
    for fate in FATES {
        assert!(section.contains(&format!("<td>{}</td>", fate.as_str())), "{fate:?}");
    }
    assert!(!section.contains("<script"));
    // The diagram also shows the operations of the counterexample in this interval.
    assert!(section.contains("F begins: read 17 → 4198") && section.contains("F ends"));

    fn heads() -> usize {
        (0..100).filter(|number| FATES[number % FATES.len()].came()).count()
    }
}

#[test]
fn the_violation_is_marked_after_all_earlier_events() {
    let page = page(100);
    let diagram = &page[page.find("<svg id=\"space-time\"").expect("the diagram")..];
    let diagram = &diagram[..diagram.find("</svg>").expect("its end")];
    let height = |text: &str| -> f64 {
        let place = diagram.find(text).unwrap_or_else(|| panic!("no {text}"));
        let element = &diagram[diagram[..place].rfind("<text").expect("a text")..];
        let y = element.split(" y=\"").nth(1).and_then(|it| it.split('"').next());
        y.expect("a height").parse().expect("a number")
    };
    let marked = height(">✗ 3.377000 s: stale read of key 17<");
    assert!(height("F ends") < marked && height("append 99") < marked);
    assert!(page.contains("<span>clients</span><span>n1</span>"), "names stay in view");
}

#[test]
fn a_diagram_is_bounded_and_counts_omitted_messages() {
    let page = page(5_000);
    let rows = page.matches("<td class=\"code\">append ").count();
    assert_eq!(rows, 240);
    assert!(page.contains("Not shown: 4,765 earlier messages."));
    assert!(page.len() < 1 << 20, "{} bytes", page.len());
}

#[test]
fn without_messages_there_is_no_section() {
    let (trial, record) = synthetic::invalid(20, 200);
    assert!(!render_html(&trial, &record).contains("id=\"messages\""));
}

#[test]
fn a_partition_and_the_request_of_the_wrong_read_are_marked() {
    let (trial, mut record) = synthetic::invalid(20, 200);
    let read = trial.findings[0].witness.as_ref().unwrap().operations.last().unwrap();
    let request =
        Message { from: None, to: read.node, sent: read.invoked, ..messages(1).messages.remove(0) };
    let mut page = |count| {
        let messages = vec![Message { label: "get".into(), ..request.clone() }; count];
        record.messages =
            Some(Messages { until: Nanos::from_millis(3_377), left_out: 0, messages });
        render_html(&trial, &record)
    };
    assert!(page(1).contains(">F · clients → n4: get") && page(1).contains(">partition #1: {"));
    assert!(!page(2).contains("F · clients"), "either may be the request");
}
