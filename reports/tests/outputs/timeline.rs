//! Uses the interactive timeline in a real browser.
//!
//! Without a browser the tests print SKIPPED, or fail if `TRIBUNAL_REQUIRE_BROWSER=1`.

use serde_json::json;
use tribunal_history::{
    Call, Completion, ErrorClass, Function, Nanos, NodeId, Operation, Outcome, ProcessId, Value,
    with_thousands,
};
use tribunal_reports::{first_violation, render_html_with_logs};

use crate::chromium::Browser;
use crate::synthetic;

/// Functions that act like a reader. Each returns the text that the reader then sees.
const READER: &str = r##"
const text = (selector) => document.querySelector(selector).textContent;
const canvas = document.querySelector("canvas");
const count = () => text("#timeline .count");
function set(name, value) {
  const field = document.querySelector(`#timeline [name="${name}"]`);
  field.value = value;
  field.dispatchEvent(new Event("input"));
  return count();
}
function click(selector) { document.querySelector(selector).click(); return count(); }
function press(key) { canvas.dispatchEvent(new KeyboardEvent("keydown", { key })); return text("#timeline .details"); }
function point(kind, share, y) {
  const box = canvas.getBoundingClientRect();
  const place = { clientX: box.left + box.width * share, clientY: box.top + y };
  canvas.dispatchEvent(new PointerEvent(kind, place));
  return text("#timeline .details");
}
function brush(from, to) { point("pointerdown", from, 40); point("pointerup", to, 40); return count(); }
function sweep() {
  const seen = new Set();
  for (let y = 0; y < canvas.clientHeight; y += 8) for (let x = 0.1; x < 1; x += 0.01) seen.add(point("pointermove", x, y));
  return [...seen].join("\n");
}
timelineReady"##;

#[track_caller]
fn sees(browser: &mut Browser, action: &str, wanted: &str) {
    let seen = browser.evaluate(action);
    assert!(
        seen.as_str().is_some_and(|it| it.contains(wanted)),
        "{action}: no {wanted:?} in {seen}"
    );
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_filters_links_keys_and_the_pointer_work() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let (mut trial, record) = synthetic::invalid(20, 200);
    // The counterexample is made up, so give it the places of real operations.
    let calls = record.history.calls();
    let of_key = calls.iter().filter(|call| record.history.value(call.key) == Value::Int(17));
    let witnesses = trial.findings.iter_mut().flat_map(|it| &mut it.witness);
    for (operation, call) in witnesses.flat_map(|it| &mut it.operations).zip(of_key) {
        (operation.index, operation.invoked) = (call.invoked, call.invoked_at);
        operation.completed = call.completed_at;
    }
    let finding = first_violation(&trial).unwrap();
    let (at, witness) = (finding.at.unwrap(), finding.witness.as_ref().unwrap());
    let hostile = "</script><img src=x onerror=alert(1)> lost the lease";
    let logs = [(at.since(Nanos(1_000)), NodeId(4), hostile.to_owned())];
    let file = browser.folder().join("page.html");
    std::fs::write(&file, render_html_with_logs(&trial, &record, &logs)).unwrap();
    browser.open(&file, 1_280, "light");
    browser.evaluate(READER);
    let browser = &mut browser;

    let of_all = |test: &dyn Fn(&Call) -> bool| {
        let count = calls.iter().filter(|call| test(call)).count() as u64;
        assert!(count > 0);
        format!("|{} of {} operations", with_thousands(count), with_thousands(calls.len() as u64))
    };
    let mut counts = |action: &str, test: &dyn Fn(&Call) -> bool| {
        sees(browser, &format!("'|' + {action}"), &of_all(test));
        browser.evaluate("click('.reset')");
    };
    counts("count()", &|_| true);
    counts("set('key', '17')", &|call| record.history.value(call.key) == Value::Int(17));
    counts("set('client', '3')", &|call| call.process.0 == 3);
    counts("set('node', 'n4')", &|call| call.node == Some(NodeId(4)));
    counts("set('function', 'cas')", &|call| call.function == Function::Cas);
    counts("set('outcome', 'info')", &|call| call.completion == Completion::Info);
    counts("click('#statistics [data-view=\"function=write&outcome=fail\"]')", &|call| {
        call.function == Function::Write && call.completion == Completion::Fail
    });

    // Every operation has the value, node and time that the history gives it.
    let last =
        calls.iter().rfind(|it| it.function == Function::Write && it.result().is_some()).unwrap();
    let number = calls.iter().position(|call| call == last).unwrap();
    let [key, value] = [last.key, last.argument].map(|id| record.history.value(id));
    let (node, began) = (last.node.unwrap(), last.invoked_at.0 / 1_000);
    let address = format!("location.hash = '#when&operation={number}'");
    let follow = format!(
        "new Promise((done) => {{ addEventListener('hashchange', () => done(text('.details'))); {address}; }})"
    );
    let wanted = format!(
        "write {key} ← {value} · client {} via {node} · ok · {}.{:06} s",
        last.process,
        began / 1_000_000,
        began % 1_000_000
    );
    sees(browser, &follow, &wanted);
    assert_ne!(browser.evaluate("press('ArrowLeft')"), browser.evaluate("press('ArrowRight')"));
    sees(browser, "text('.details')", &wanted);
    sees(browser, "press('Enter'), location.hash", &format!("#when&key={key}&operation={number}"));

    sees(browser, "click('.reset'), brush(0.5, 0.6), location.hash", "#when&from=");
    let zoomed = browser.evaluate("parseInt(count().replace(',', ''))").as_u64().unwrap();
    assert!((100..calls.len() as u64 / 5).contains(&zoomed), "{zoomed}");

    sees(browser, "click('.cause a'), text('.events')", hostile);
    sees(browser, "sweep()", "reports itself as leader");
    sees(browser, "click('.counterexample a'), location.hash", "#when&key=17&from=");
    let refused = usize::from(witness.refused[0].0);
    let name = tribunal_history::Witness::name(refused);
    sees(browser, "sweep()", &format!("{name}: {}", witness.operations[refused].label));
    assert_eq!(json!(browser.complaints(&file)), json!([]));
}

/// Prints the times of a large page. Run it with `--ignored --nocapture`.
#[test]
#[ignore = "measures speed"]
fn speed_with_a_million_operations() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let (trial, record) = synthetic::invalid(600, 3_200);
    let page = render_html_with_logs(&trial, &record, &[]);
    assert!(page.len() <= 16 << 20);
    let file = browser.folder().join("page.html");
    std::fs::write(&file, &page).unwrap();
    println!("{} operations, {} bytes", record.history.calls().len(), page.len());
    for _ in 0..5 {
        browser.open(&file, 1_280, "light");
        browser.evaluate(READER);
        let times = browser.evaluate(
            "const took = (act) => { const from = performance.now(); act(); return Math.round(performance.now() - from); };
             ({ ready: Math.round(performance.now()),
                painted: Math.round(performance.getEntriesByType('paint').at(-1)?.startTime),
                key: took(() => set('key', '17')), all: took(() => click('.reset')),
                outcome: took(() => set('outcome', 'ok')), zoom: took(() => brush(0.5, 0.6)) })",
        );
        println!("milliseconds: {times}");
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_page_shows_remarks_and_opens_at_a_lost_message() {
    let Some(mut browser) = Browser::start_or_skip() else { return };
    let (trial, mut record) = synthetic::invalid(20, 200);
    record.messages = Some(crate::messages::messages(200));
    let (history, client) = (&mut record.history, ProcessId(9_000));
    let (time, read) = (Nanos::from_secs(20), Operation::new(Function::Read, 1, Value::Nil));
    let rare = (0..50).map(|id| format!("request {id} failed"));
    for text in rare.chain(vec!["<b>leader changed".to_owned(); 3]) {
        history.invoke(time, client, Some(NodeId(1)), &read).unwrap();
        history.complete(time, client, &Outcome::Fail(ErrorClass::Rejected)).unwrap();
        let text = history.values_mut().intern_text(&text);
        history.add_remark(text, Some(NodeId(7)));
    }
    let file = browser.folder().join("page.html");
    std::fs::write(&file, render_html_with_logs(&trial, &record, &[])).unwrap();
    browser.open(&file, 1_280, "light");
    browser.evaluate(READER);
    let browser = &mut browser;
    let place = "{ const [lost, frame] = ['.lost', '.tall'].map((it) =>
        document.querySelector(it).getBoundingClientRect());
        String(lost.top > frame.top && lost.bottom < frame.bottom) }";
    sees(browser, place, "true");
    sees(browser, "text('#statistics')", "rejected, with rarer texts");
    sees(browser, "'|' + set('node', 'n7')", "|53 of");
    sees(browser, "'|' + click('#statistics [data-view*=changed]')", "|3 of");
    sees(browser, "press('ArrowRight')", "via n1, answered by n7 · fail: <b>leader changed");
}
