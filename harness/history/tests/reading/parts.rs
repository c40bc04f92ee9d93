//! Reading in parts, with a judge that drops operations.

use tribunal_history::reading::{
    AfterPart, Parsed, Part, PartJudge, ReadOptions, read_in_parts, read_literally,
};
use tribunal_history::{Amendment, EventKind, jsonl};

use crate::{describe, fixture, fixture_names};

/// Drops the operations that `is_dropped` names, after every entry.
struct Dropper<'a> {
    is_dropped: &'a dyn Fn(&Parsed, usize) -> bool,
    parts: usize,
    parts_max: usize,
}

impl PartJudge for Dropper<'_> {
    fn first_length(&self) -> usize {
        0
    }

    fn judge(&mut self, part: Part<'_>) -> AfterPart {
        let part = part.to_parsed();
        self.parts += 1;
        let is_dropped = (0..part.history.len()).map(|at| (self.is_dropped)(&part, at)).collect();
        match self.parts < self.parts_max {
            true => AfterPart::Continue { is_dropped, opened: Vec::new(), events: 0 },
            false => AfterPart::Stop,
        }
    }
}

#[test]
fn the_remaining_events_are_those_of_the_whole_file() {
    let is_read = |parsed: &Parsed, position: usize| {
        let event = parsed.history.events()[position];
        event.kind == EventKind::Invoke && event.function.is_read()
    };
    let (options, mut dropped) = (ReadOptions::default(), 0);
    let without_reads = |mut parsed: Parsed| {
        let fate =
            |at: u32| if is_read(&parsed, at as usize) { Amendment::Drop } else { Amendment::Keep };
        let (history, kept) = parsed.history.amended(fate);
        let lines: Vec<u32> = kept.iter().map(|at| parsed.lines[*at as usize]).collect();
        parsed.history = history;
        (describe(&parsed), lines)
    };
    for name in fixture_names() {
        let bytes = fixture(&name);
        let Ok(whole) = read_literally(&bytes[..], &options, &|| false) else { continue };
        let mut judge = Dropper { is_dropped: &is_read, parts: 0, parts_max: usize::MAX };
        let rest = read_in_parts(&bytes[..], &options, &|| false, &mut judge).unwrap();
        let operations = rest.history.calls().len() as u64 + rest.notes.dropped;
        assert_eq!(operations, whole.history.calls().len() as u64, "{name}");
        dropped += rest.notes.dropped;
        assert_eq!(without_reads(rest), without_reads(whole), "{name}");
    }
    assert!(dropped > 10, "{dropped}");
}

#[test]
fn a_judge_can_end_the_reading_before_a_mistake() {
    let text = "0 :invoke :write 1\n0 :ok :write 1\n0 :ok :write 2\n";
    let mut judge = Dropper { is_dropped: &|_, _| false, parts: 0, parts_max: 2 };
    let parsed = read_in_parts(text.as_bytes(), &ReadOptions::default(), &|| false, &mut judge);
    assert_eq!(parsed.unwrap().history.len(), 2);
}

/// Judge that drops nothing, and lets the reader store plain steps.
struct OfIsolation;

impl PartJudge for OfIsolation {
    fn first_length(&self) -> usize {
        usize::MAX
    }

    fn judges_isolation(&self) -> bool {
        true
    }

    fn judge(&mut self, _: Part<'_>) -> AfterPart {
        AfterPart::Stop
    }
}

#[test]
fn plain_steps_have_the_values_of_interned_ones() {
    let line = |number: usize| {
        let steps = [
            format!(r#"[["w",{number},1],["r",7,null]]"#),
            format!(
                r#"[ ["r", "k{}", 3] , ["append",1,{number}],["r",1,[["w",1,2]]]]"#,
                number % 9
            ),
            r#"[["w",1,2],["w",1,2],["w",1,2],["rp",["keys",0,8],null]]"#.to_owned(),
            "[]".to_owned(),
        ];
        let (kind, steps) = (["invoke", "ok"][number % 2], &steps[number / 2 % 4]);
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"txn\",\"value\":{steps}}}\n")
    };
    // Long enough for other threads to parse most of it.
    let (text, options) = ((0..40_000).map(line).collect::<String>(), ReadOptions::default());
    let plain =
        read_in_parts(text.as_bytes(), &options, &|| false, &mut OfIsolation).unwrap().history;
    let interned = read_literally(text.as_bytes(), &options, &|| false).unwrap().history;
    assert!(jsonl::to_bytes(&plain) == jsonl::to_bytes(&interned));
    let steps = plain.values().list(plain.events()[39_996].value).unwrap();
    assert_ne!(plain.events()[39_996].value, plain.events()[39_997].value, "the steps are plain");
    assert_eq!(plain.values().shared_list(steps[0]).map(|it| &**it), plain.values().list(steps[1]));
}
