//! Reads YAML with anchors, merge keys and the tags of Compose. Numbers stay text.

use std::collections::BTreeMap;

use saphyr_parser::{Event, Parser, ScalarStyle, ScanError, Span, StrInput};
use serde_json::{Map, Value};

/// Prefix of a key that stands beside each key with `!reset` or `!override`.
pub(super) const REPLACES: char = '!';

/// Maximum depth of lists and maps.
const DEPTH_MAX: usize = 64;

/// Maximum size of all values that anchors and aliases copy.
const COPIED_BYTES_MAX: usize = 16 << 20;

/// Maximum number of bytes that are read again after [`indented`].
const REPEATED_BYTES_MAX: usize = 16 << 20;

/// Documents of a text.
pub(super) fn parse(text: &str) -> Result<Vec<Value>, ScanError> {
    let (mut text, mut repeated) = (text.trim_start_matches('\u{feff}').to_owned(), 0);
    loop {
        let parser = Parser::new_from_str(&text);
        let error = match (Reader { parser, anchors: BTreeMap::new(), copied: 0 }).documents() {
            Ok(documents) => return Ok(documents),
            Err(error) => error,
        };
        repeated += text.len();
        text = indented(&text, &error).filter(|_| repeated < REPEATED_BYTES_MAX).ok_or(error)?;
    }
}

/// The text with more indentation at the error. Unlike the standard, Compose accepts any
/// indentation within brackets and quotes, where it has no meaning.
fn indented(text: &str, error: &ScanError) -> Option<String> {
    let lines = text.split_inclusive('\n').take(error.marker().line().checked_sub(1)?);
    let (before, rest) = text.split_at(lines.map(str::len).sum());
    let space = " ".repeat(DEPTH_MAX);
    // The parser has no types for its errors.
    match error.info() {
        "invalid indentation" | "invalid indentation in flow construct" => {
            (!rest.starts_with(&space)).then(|| format!("{before}{space}{rest}"))
        }
        "invalid indentation in quoted scalar" => {
            let mut characters = rest.char_indices().skip(error.marker().col()).peekable();
            let (_, quote) = characters.next()?;
            let end = loop {
                let (at, next) = characters.next()?;
                let is_doubled = next == quote && characters.peek().is_some_and(|it| it.1 == quote);
                if quote == '"' && next == '\\' || quote == '\'' && is_doubled {
                    characters.next();
                } else if next == quote {
                    break at;
                }
            };
            let inside = rest[..end].replace('\n', &format!("\n{space}"));
            (inside.len() > end).then(|| format!("{before}{inside}{}", &rest[end..]))
        }
        _ => None,
    }
}

struct Reader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: BTreeMap<usize, Value>,
    copied: usize,
}

impl<'a> Reader<'a> {
    fn documents(mut self) -> Result<Vec<Value>, ScanError> {
        let mut documents = Vec::new();
        while let Some(event) = self.parser.next_event() {
            if let (Event::DocumentStart(_), _) = event?
                && let Some(first) = self.next_inside()?
            {
                documents.push(self.value(first, 0)?);
            }
        }
        Ok(documents)
    }

    /// The next event, unless it ends a list or a map.
    fn next_inside(&mut self) -> Result<Option<(Event<'a>, Span)>, ScanError> {
        let event = self.parser.next_event().transpose()?;
        Ok(event.filter(|it| !matches!(it.0, Event::SequenceEnd | Event::MappingEnd)))
    }

    fn value(&mut self, first: (Event<'a>, Span), depth: usize) -> Result<Value, ScanError> {
        let error = |message| ScanError::new_str(first.1.start, message);
        let is_alias = matches!(first.0, Event::Alias(_));
        let (value, anchor) = match first.0 {
            _ if depth > DEPTH_MAX => return Err(error("lists and maps are nested too deeply")),
            Event::Scalar(text, ScalarStyle::Plain, anchor, None) => match &*text {
                "" | "~" | "null" | "Null" | "NULL" => (Value::Null, anchor),
                "true" | "True" | "TRUE" => ("true".into(), anchor),
                "false" | "False" | "FALSE" => ("false".into(), anchor),
                text => (text.into(), anchor),
            },
            Event::Scalar(text, _, anchor, _) => (text.into(), anchor),
            Event::SequenceStart(anchor, _) => {
                let mut list = Vec::new();
                while let Some(next) = self.next_inside()? {
                    list.push(self.value(next, depth + 1)?);
                }
                (list.into(), anchor)
            }
            Event::MappingStart(anchor, _) => (self.map(depth + 1)?.into(), anchor),
            Event::Alias(anchor) => {
                let value = self.anchors.get(&anchor).cloned();
                (value.ok_or_else(|| error("an anchor contains itself"))?, 0)
            }
            _ => return Err(error("a value is missing")),
        };
        if is_alias || anchor != 0 {
            self.copied = self.copied.saturating_add(size(&value, depth));
            if self.copied > COPIED_BYTES_MAX {
                return Err(error("the aliases stand for more than 16 MiB or 64 levels"));
            }
        }
        self.anchors.extend((anchor != 0).then(|| (anchor, value.clone())));
        Ok(value)
    }

    fn map(&mut self, depth: usize) -> Result<Map<String, Value>, ScanError> {
        let (mut own, mut merged) = (Map::new(), Map::new());
        while let Some(key) = self.next_inside()? {
            let at = key.1.start;
            let (Value::String(key), Some(next)) = (self.value(key, depth)?, self.next_inside()?)
            else {
                return Err(ScanError::new_str(at, "a key is no text"));
            };
            let tag = match &next.0 {
                Event::Scalar(.., Some(tag))
                | Event::SequenceStart(_, Some(tag))
                | Event::MappingStart(_, Some(tag)) => tag.suffix.clone(),
                _ => String::new(),
            };
            let value = self.value(next, depth)?;
            if key == "<<" {
                for part in if let Value::Array(parts) = value { parts } else { vec![value] } {
                    let Value::Object(mut part) = part else {
                        return Err(ScanError::new_str(at, "only maps can be merged by <<"));
                    };
                    part.append(&mut merged);
                    merged = part;
                }
                continue;
            }
            if tag == "reset" || tag == "override" {
                own.insert(format!("{REPLACES}{key}"), Value::Null);
            }
            own.extend((tag != "reset").then_some((key, value)));
        }
        merged.retain(|key, _| !own.contains_key(&format!("{REPLACES}{key}")));
        merged.append(&mut own);
        Ok(merged)
    }
}

/// Rough number of bytes in memory; the largest number if the value lies too deep.
fn size(value: &Value, depth: usize) -> usize {
    let (own, inner) = (size_of::<Value>(), |it| size(it, depth + 1));
    match value {
        _ if depth > DEPTH_MAX => usize::MAX,
        Value::Array(list) => list.iter().map(inner).fold(own, usize::saturating_add),
        Value::Object(map) => {
            map.iter().flat_map(|it| [it.0.len(), inner(it.1)]).fold(own, usize::saturating_add)
        }
        _ => own + value.as_str().map_or(0, str::len),
    }
}

/// Elements of a list; none for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Entries of a map; none for any other value.
pub(super) fn entries(value: &Value) -> Vec<(&str, &Value)> {
    let all = value.as_object().into_iter().flatten().map(|(key, value)| (key.as_str(), value));
    all.filter(|it| !it.0.starts_with(REPLACES)).collect()
}

/// A single value; empty for any other value.
pub(super) fn scalar(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Whether a switch is on.
pub(super) fn is_on(value: &Value) -> bool {
    super::words::is_listed("true yes y on", scalar(value))
}
