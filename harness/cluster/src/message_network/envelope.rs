//! One message as a line of JSON.

use serde::Deserialize;
use serde_json::Value;

use super::{Body, json_text, parse_json};

/// Maximum length of a message's description in diagrams, in characters.
const LABEL_CHARS_MAX: usize = 60;

/// Maximum number of characters that an error quotes from an invalid line.
const SHOWN_CHARS_MAX: usize = 60;

/// A parsed message.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(super) struct Envelope {
    pub(super) src: String,
    pub(super) dest: String,
    pub(super) body: Body,
}

impl Envelope {
    /// Parses a line.
    ///
    /// # Errors
    /// Returns the reason, with the beginning of the line.
    pub(super) fn parse(line: &[u8]) -> Result<Envelope, String> {
        parse_json(line).map_err(|error| {
            let text = String::from_utf8_lossy(line);
            let mut shown: String = text.trim().chars().take(SHOWN_CHARS_MAX).collect();
            if text.trim().chars().count() > SHOWN_CHARS_MAX {
                shown.push('…');
            }
            match error.is_data() {
                true => format!("a message needs src, dest and body ({error}): {shown}"),
                false => format!(
                    "this line is no message; print logs to standard error instead: {shown}"
                ),
            }
        })
    }

    /// Message as a line of JSON, including the line break.
    pub(super) fn line(src: &str, dest: &str, body: &Body) -> Vec<u8> {
        let message = serde_json::json!({ "src": src, "dest": dest, "body": body });
        let mut line = json_text(&message).into_bytes();
        line.push(b'\n');
        line
    }

    pub(super) fn kind(&self) -> &str {
        self.body.get("type").and_then(Value::as_str).unwrap_or_default()
    }

    /// Number of the request that this message answers.
    pub(super) fn answers(&self) -> Option<&Value> {
        self.body.get("in_reply_to").filter(|it| !it.is_null())
    }

    /// Short description for diagrams, such as `write key=1 value=5`.
    pub(super) fn label(&self) -> String {
        let mut label = self.kind().to_owned();
        for (name, value) in &self.body {
            if ["type", "msg_id", "in_reply_to"].contains(&name.as_str()) {
                continue;
            }
            if label.len() > LABEL_CHARS_MAX {
                break;
            }
            label.push_str(&format!(" {name}={}", json_text(value)));
        }
        if label.chars().count() > LABEL_CHARS_MAX {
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
        let line =
            br#"{"src":"c1","dest":"n0","body":{"type":"write","msg_id":3,"key":1,"value":"a"}}"#;
        let message = Envelope::parse(line).unwrap();
        assert_eq!(message.label(), "write key=1 value=\"a\"");
        assert_eq!((message.kind(), message.answers()), ("write", None));
        let all: Vec<u32> = (0..1_000).collect();
        let body = serde_json::json!({ "type": "gossip", "all": all, "in_reply_to": 3 });
        let Value::Object(body) = body else { unreachable!() };
        let long = Envelope { body, ..message };
        assert_eq!(long.label().chars().count(), LABEL_CHARS_MAX);
        assert_eq!(long.answers(), Some(&Value::from(3)));
        let again = Envelope::parse(&Envelope::line("c1", "n0", &long.body)).unwrap();
        assert_eq!(again, long);
    }

    #[test]
    fn wrong_lines_are_explained() {
        let error = |line: &str| Envelope::parse(line.as_bytes()).unwrap_err();
        let debug = error("starting up");
        assert_eq!(
            debug,
            "this line is no message; print logs to standard error instead: starting up"
        );
        assert!(error(r#"{"dest":"n1","body":{}}"#).starts_with("a message needs src, dest"));
        assert!(error(&"x".repeat(500)).ends_with("xx…"));
    }
}
