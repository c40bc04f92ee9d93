//! Reading in parts, with a judge that drops operations.

use tribunal_history::reading::{
    AfterPart, Parsed, PartJudge, ReadOptions, read_in_parts, read_literally,
};
use tribunal_history::{Amendment, EventKind};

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

    fn judge(&mut self, part: Parsed) -> AfterPart {
        self.parts += 1;
        let is_dropped = (0..part.history.len()).map(|at| (self.is_dropped)(&part, at)).collect();
        match self.parts < self.parts_max {
            true => AfterPart::Continue { is_dropped, events: 0 },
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
