//! One message as a line of JSON.

use std::borrow::Cow;
use std::io::Write as _;

use super::raw_json::{RawJson, compact, string};

/// Maximum length of a message's description in diagrams, in characters.
const LABEL_CHARS_MAX: usize = 60;

/// Maximum number of characters that an error quotes from an invalid line.
const SHOWN_CHARS_MAX: usize = 60;

/// A parsed message.
#[derive(Debug)]
pub(super) struct Envelope<'a> {
    pub(super) src: Cow<'a, str>,
    pub(super) dest: Cow<'a, str>,
    /// The body, as its sender wrote it.
    pub(super) body: &'a str,
    /// Names of the body's fields, and the texts of their values.
    fields: Vec<(Cow<'a, str>, &'a str)>,
}

impl<'a> Envelope<'a> {
    /// Parses a line. As in Maelstrom, a missing or `null` body is an empty one, the last of two
    /// equal names counts, and the sender's `id` and all text after the message are ignored.
    ///
    /// # Errors
    /// Returns the reason, with the beginning of the line.
    pub(super) fn parse(line: &'a str) -> Result<Envelope<'a>, String> {
        let (mut src, mut dest, mut body, mut fields) = (None, None, "{}", Vec::new());
        let whole = RawJson(line).object(&mut |name, json| {
            match &*name {
                "src" => src = string(json.value()?),
                "dest" => dest = string(json.value()?),
                "body" if json.ahead().starts_with('{') => {
                    fields.clear();
                    body = json.object(&mut |name, json| {
                        fields.push((name, json.value()?));
                        Some(())
                    })?;
                }
                "body" => (body, fields) = (json.value()?, Vec::new()),
                _ => _ = json.value()?,
            }
            Some(())
        });
        let body = if ["null", "[]", "\"\""].contains(&body) { "{}" } else { body };
        let reason = match (whole, src, dest) {
            (None, ..) => "this line is no message; print logs to standard error instead",
            (_, None, _) => "a message needs src, dest and body (src must be a string)",
            (_, _, None) => "a message needs src, dest and body (dest must be a string)",
            (_, Some(src), Some(dest)) if body.starts_with('{') => {
                return Ok(Envelope { src, dest, body, fields });
            }
            _ => "a message needs src, dest and body (body must be an object)",
        };
        let shown: String = line.trim().chars().take(SHOWN_CHARS_MAX).collect();
        let more = if shown.len() < line.trim().len() { "…" } else { "" };
        Err(format!("{reason}: {shown}{more}"))
    }

    /// Message as a line of JSON, including the line break.
    pub(super) fn line(id: u64, src: &str, dest: &str, body: &str) -> Vec<u8> {
        let mut line = Vec::with_capacity(body.len() + 64);
        // Writing to memory cannot fail.
        let _ = write!(line, "{{\"id\":{id},\"src\":");
        let _ = serde_json::to_writer(&mut line, src);
        line.extend_from_slice(b",\"dest\":");
        let _ = serde_json::to_writer(&mut line, dest);
        let _ = writeln!(line, ",\"body\":{body}}}");
        line
    }

    /// Text of a field of the body, unless it is missing or `null`.
    pub(super) fn field(&self, name: &str) -> Option<&'a str> {
        let (_, value) = self.fields.iter().rfind(|(known, _)| known == name)?;
        (*value != "null").then_some(*value)
    }

    pub(super) fn kind(&self) -> Cow<'a, str> {
        self.field("type").and_then(string).unwrap_or_default()
    }

    /// Short description for diagrams, such as `write key=1 value=5`.
    pub(super) fn label(&self) -> String {
        let mut label = String::with_capacity(LABEL_CHARS_MAX);
        label.push_str(&self.kind());
        let mut fields: Vec<_> = self.fields.iter().collect();
        fields.retain(|(name, _)| !["type", "msg_id", "in_reply_to"].contains(&&**name));
        if fields.len() > 1 {
            fields.sort();
        }
        for (name, value) in fields {
            if label.len() > LABEL_CHARS_MAX {
                break;
            }
            label.extend([" ", name, "="]);
            label.extend(compact(value).take(LABEL_CHARS_MAX));
        }
        if label.len() > LABEL_CHARS_MAX && label.chars().count() > LABEL_CHARS_MAX {
            label = label.chars().take(LABEL_CHARS_MAX - 1).chain(['…']).collect();
        }
        label
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_described_by_type_and_content() {
        let label = |body: &str| {
            let line = String::from_utf8(Envelope::line(0, "c1", "n0", body)).unwrap();
            Envelope::parse(&line).unwrap().label()
        };
        let write = r#"{"type":"write","msg_id":3,"value": ["a\" b", 2],"key":1}"#;
        assert_eq!(label(write), r#"write key=1 value=["a\" b",2]"#);
        let long = label(&format!(r#"{{"type":"gossip","all":{:?}}}"#, [7; 1_000]));
        assert_eq!(long.chars().count(), LABEL_CHARS_MAX);
    }

    #[test]
    fn lines_that_maelstrom_accepts_are_messages() {
        for (line, body) in [
            (r#"{"src":"n0","dest":"n1"}"#, "{}"),
            (r#"{"id":7,"src":"n0","dest":"n1","body":null} and more"#, "{}"),
            (r#" { "body" : {"b":1e999, "a":1} ,"src":"n0","dest":"n1"}"#, r#"{"b":1e999, "a":1}"#),
            (r#"{"src":"n9","src":"n\u0030","dest":"n1","body":{"type":5}}"#, r#"{"type":5}"#),
        ] {
            let message = Envelope::parse(line).unwrap();
            assert_eq!((&*message.src, &*message.dest, message.body), ("n0", "n1", body));
        }
    }

    #[test]
    fn a_mutated_line_is_accepted_only_if_its_body_is_json() {
        let line = r#"{"src":"n0","dest":"n1","body":{"type":"é\n","a":[1.5,{"b":null}],"c":2}}"#;
        for (at, old) in line.char_indices() {
            for new in ["", "\"", "\\", ",", ":", "{", "}", "[", "]", " ", "0", "é", "\u{c}"] {
                let line = [&line[..at], new, &line[at + old.len_utf8()..]].concat();
                if let Ok(Envelope { body, .. }) = Envelope::parse(&line) {
                    assert!(serde_json::from_str::<serde_json::Value>(body).is_ok(), "{line}");
                }
            }
        }
    }

    #[test]
    fn wrong_lines_are_explained() {
        let error = |line: &str| Envelope::parse(line).unwrap_err();
        assert_eq!(
            error("starting up"),
            "this line is no message; print logs to standard error instead: starting up"
        );
        assert!(error(r#"{"dest":"n1","body":{}}"#).starts_with("a message needs src, dest"));
        assert!(error(r#"{"src":"n0","dest":"n1","body":3}"#).contains("must be an object"));
        assert!(error(&"x".repeat(500)).ends_with("xx…"));
    }
}
