//! `history.jsonl`: one event per line, in the order the recorder saw them.
//!
//! The first line is `{"tribunal_history":1}`. See `docs/design/history-rules.md`.

use std::io::Read;

use serde::Serialize;

use crate::reading::PartJudge;
use crate::{History, NodeId, Value};

/// First line of a history file, including its line end.
pub const HEADER: &str = "{\"tribunal_history\":1}\n";

/// First line of this history's file. That of a user's object says that values are any JSON.
pub const fn header(history: &History) -> &'static str {
    if history.has_own_object() { "{\"tribunal_history\":1,\"own_object\":true}\n" } else { HEADER }
}

/// Version of the format that this code writes and reads.
pub const VERSION: u64 = 1;

pub use crate::reading::{Parsed, ReadError};

#[derive(Serialize)]
struct WrittenLine<'a> {
    index: u32,
    time: u64,
    process: u32,
    #[serde(rename = "type")]
    kind: &'static str,
    f: &'a str,
    key: &'a Value,
    value: &'a Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<NodeId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error_text: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    answered_by: Option<NodeId>,
}

/// Appends the event at `position` of `history` to `out`, as one line including its line end.
pub fn write_event(history: &History, position: u32, out: &mut Vec<u8>) {
    let event = &history.events()[position as usize];
    let line = WrittenLine {
        index: history.number_of(position),
        time: event.time.0,
        process: event.process.0,
        kind: event.kind.as_str(),
        f: history.function_name(event.function),
        key: &history.value(event.key),
        value: &history.value(event.value),
        node: event.node,
        error: history.error(event),
        error_text: history.values().text(history.error_text(position)),
        answered_by: history.answered_by(position),
    };
    if history.has_own_object() {
        // `serde_json` cannot write every number, so the values replace two nulls.
        let values = format!(r#""key":{},"value":{}"#, line.key.to_json(), line.value.to_json());
        let line = WrittenLine { key: &Value::Nil, value: &Value::Nil, ..line };
        let line = serde_json::to_string(&line).expect("invariant: memory takes every line");
        out.extend(line.replacen(r#""key":null,"value":null"#, &values, 1).bytes());
    } else {
        serde_json::to_writer(&mut *out, &line).expect("invariant: memory takes every line");
    }
    out.push(b'\n');
}

/// Returns the whole history as the bytes of a file.
pub fn to_bytes(history: &History) -> Vec<u8> {
    let mut out = header(history).as_bytes().to_vec();
    for position in 0..history.len() as u32 {
        write_event(history, position, &mut out);
    }
    out
}

/// Reads the history of a run. An unfinished last line is dropped with a warning; any other damage
/// is an error. For histories of unknown origin use [`crate::reading::read`].
///
/// # Errors
/// If the file cannot be read, a line is not an event, or an event does not follow from the earlier
/// events.
pub fn read(from: impl Read) -> Result<Parsed, ReadError> {
    crate::reading::read_ours(from, None)
}

/// As [`read`], and shows the history to `judge` whenever it has grown enough.
///
/// # Errors
/// As [`read`].
#[doc(hidden)]
pub fn read_in_parts(from: impl Read, judge: &mut dyn PartJudge) -> Result<Parsed, ReadError> {
    crate::reading::read_ours(from, Some(judge))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ErrorClass, Function, Nanos, Operation, Outcome, ProcessId};

    fn sample() -> History {
        let mut history = History::new();
        let write = Operation::new(Function::Cas, 5, Value::pair(Value::Int(1), Value::Int(2)));
        history.invoke(Nanos(10), ProcessId(3), Some(NodeId(2)), &write).unwrap();
        let read = Operation::new(Function::Read, 5, Value::Nil);
        history.invoke(Nanos(11), ProcessId(4), Some(NodeId(1)), &read).unwrap();
        history.complete(Nanos(12), ProcessId(3), &Outcome::Info(ErrorClass::Timeout)).unwrap();
        history.complete(Nanos(13), ProcessId(4), &Outcome::Ok(Value::Int(2))).unwrap();
        history
    }

    #[test]
    fn written_histories_read_back() {
        let bytes = to_bytes(&sample());
        let text = String::from_utf8(bytes.clone()).unwrap();
        let second = text.lines().nth(1).unwrap();
        assert_eq!(
            second,
            r#"{"index":0,"time":10,"process":3,"type":"invoke","f":"cas","key":5,"value":[1,2],"node":"n2"}"#
        );
        let parsed = read(&bytes[..]).unwrap();
        assert_eq!(to_bytes(&parsed.history), bytes);
        assert!(parsed.warnings.is_empty());
    }

    #[test]
    fn both_readers_keep_the_remarks_of_clients() {
        let remark = r#""error":"rejected","error_text":"not \"primary\"","answered_by":"n12"}"#;
        // The direct reader leaves an entry with the field `final?` to the general one.
        for field in ["", r#""final?":false,"#] {
            let invocation = r#"{"process":0,"type":"invoke","f":"read"}"#;
            let text = format!("{invocation}\n{{\"process\":0,\"type\":\"fail\",{field}{remark}\n");
            let history = read(text.repeat(3).as_bytes()).unwrap().history;
            let copy = history.amended(|_| crate::Amendment::Keep).0;
            assert_eq!(String::from_utf8(to_bytes(&copy)).unwrap().matches(remark).count(), 3);
        }
    }

    #[test]
    fn a_client_without_a_number_is_an_error() {
        let line = |process: &str| {
            format!(r#"{{"type":"invoke","f":"read","process":{process},"value":null}}"#) + "\n"
        };
        let read_both = |process: &str| read((line("0") + &line(process)).as_bytes());
        for nemesis in [r#""nemesis""#, r#"":nemesis""#] {
            assert_eq!(read_both(nemesis).unwrap().history.len(), 1);
        }
        for client in [r#""w3""#, r#""""#, "null", "1.5"] {
            let error = read_both(client).unwrap_err().to_string();
            assert!(error.contains("line 2"), "{client}: {error}");
        }
    }

    #[test]
    fn an_unfinished_last_line_is_cut() {
        let bytes = to_bytes(&sample());
        for cut in 1..40 {
            let parsed = read(&bytes[..bytes.len() - cut]).unwrap();
            let whole = cut == 1;
            assert_eq!(parsed.warnings.is_empty(), whole, "cut {cut}");
            assert_eq!(parsed.history.len(), if whole { 4 } else { 3 });
        }
    }

    #[test]
    fn an_error_names_the_damaged_line() {
        let mut text = String::from_utf8(to_bytes(&sample())).unwrap();
        text = text.replace("\"type\":\"info\"", "\"type\":\"maybe\"");
        let error = read(text.as_bytes()).unwrap_err().to_string();
        assert_eq!(error, "line 4: type 'maybe' is not invoke, ok, fail or info");
        assert!(matches!(read(&b""[..]), Err(ReadError::Empty { .. })));
        assert!(matches!(read(&b"{\"tribunal_history\":9}\n"[..]), Err(ReadError::Version(9))));
        assert!(read(&b"\x00\xff\n\n{}"[..]).is_err());
    }

    #[test]
    fn histories_of_other_tools_need_no_header() {
        let text = r#"{"type":"invoke","f":"frob","value":[1,null],"process":0,"time":-5}
{"type":"info","f":"start","process":"nemesis","value":null}
{"type":"ok","f":"frob","value":[1,2],"process":0,"error":["odd",1]}
"#;
        let parsed = read(text.as_bytes()).unwrap();
        assert_eq!(parsed.history.len(), 2);
        let event = parsed.history.events()[1];
        assert_eq!(parsed.history.function_name(event.function), "frob");
        assert_eq!(parsed.history.error(&event), Some("[\"odd\" 1]"));
    }
}
