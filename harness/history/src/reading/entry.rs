//! One entry of a history: a map with the field names of Jepsen.

use super::edn::short;
use super::forms::Forms;
use super::lexer::{TextKind, Token};
use super::number;
use super::source::{ReadFailure, SyntaxProblem};
use super::times::TimeField;
use crate::operations::values::Renumbering;
use crate::{ConsumerMark, EventKind, Function, NodeId, ValueId, Values};

/// Fields of an entry; `None` for missing fields.
#[derive(Debug)]
pub(super) struct Entry {
    /// Line on which the entry begins.
    pub(super) line: u64,
    pub(super) process: ProcessField,
    pub(super) kind: Kind,
    pub(super) function: Option<Function>,
    /// Key of the operation; nil if the file contains an explicit nil.
    pub(super) key: Option<ValueId>,
    /// Name of an ignored field that probably contains the key.
    pub(super) misnamed_key: Option<&'static str>,
    pub(super) value: Option<ValueId>,
    /// Reason why the value cannot be used, if it is invalid.
    pub(super) invalid: Option<Box<SyntaxProblem>>,
    pub(super) time: Option<TimeField>,
    pub(super) index: Option<i64>,
    pub(super) node: Option<NodeId>,
    /// Error of the operation as interned text; nil if there is none.
    pub(super) error: ValueId,
    /// The client's own text of the error, interned; nil if there is none.
    pub(super) error_text: ValueId,
    pub(super) answered_by: Option<NodeId>,
    /// True if the entry has Maelstrom's `:final? true`.
    pub(super) is_final: bool,
    pub(super) consumer_mark: Option<ConsumerMark>,
    /// Format version in the header of Tribunal's own files.
    pub(super) version: Option<i64>,
    /// Whether Tribunal's header says that the object is a user's.
    pub(super) has_own_object: bool,
}

impl Entry {
    /// Creates an entry without fields.
    pub(super) const fn new(line: u64) -> Entry {
        Entry {
            line,
            process: ProcessField::Missing,
            kind: Kind::Missing,
            function: None,
            key: None,
            misnamed_key: None,
            value: None,
            invalid: None,
            time: None,
            index: None,
            node: None,
            error: ValueId::NIL,
            error_text: ValueId::NIL,
            answered_by: None,
            is_final: false,
            consumer_mark: None,
            version: None,
            has_own_object: false,
        }
    }

    /// Gives the values that the direct reader has read their ids in another table.
    #[inline]
    pub(super) fn renumber(&mut self, ids: &Renumbering) {
        if let Some(Function::Other(name)) = &mut self.function {
            *name = ids.of(*name);
        }
        (self.key, self.value) = (self.key.map(|it| ids.of(it)), self.value.map(|it| ids.of(it)));
        (self.error, self.error_text) = (ids.of(self.error), ids.of(self.error_text));
    }

    /// Notes the name of a field that is skipped. Without their keys, all operations would be
    /// judged as those of one object, which makes most valid histories invalid.
    #[inline]
    pub(super) fn note_ignored(&mut self, name: &[u8]) {
        let usual = ["k", "K", "Key", "KEY", "register", "object"];
        let found = || usual.into_iter().find(|usual| usual.as_bytes() == name);
        self.misnamed_key = self.misnamed_key.or_else(found);
    }
}

/// Value of an entry's field `process`.
#[derive(Debug)]
pub(super) enum ProcessField {
    Missing,
    /// Number of a client.
    Number(i64),
    /// A keyword such as `:nemesis`. Clients have numbers, so the process is not a client.
    Keyword(String),
    /// A string that is not a number.
    Text(String),
    /// Neither a number nor a name.
    Invalid,
}

impl ProcessField {
    /// Interprets a string, which may contain a client's number.
    pub(super) fn of_string(text: &str) -> ProcessField {
        match number::canonical(text) {
            Some(number) => ProcessField::Number(number),
            None => ProcessField::Text(short(text)),
        }
    }
}

/// Value of an entry's field `type`.
#[derive(Debug)]
pub(super) enum Kind {
    Missing,
    Known(EventKind),
    Unknown(String),
}

impl Kind {
    /// Parses the name of a type, with or without a leading colon.
    pub(super) fn of(name: &str) -> Kind {
        match name.trim_start_matches(':') {
            "invoke" => Kind::Known(EventKind::Invoke),
            "ok" => Kind::Known(EventKind::Ok),
            "fail" => Kind::Known(EventKind::Fail),
            "info" => Kind::Known(EventKind::Info),
            other => Kind::Unknown(short(other)),
        }
    }
}

/// Returns the function with this name, with or without a leading colon.
pub(super) fn function(name: &str, values: &mut Values) -> Function {
    let name = name.trim_start_matches(':');
    match Function::from_name(name) {
        Some(function) => function,
        None => Function::Other(values.intern_text(name)),
    }
}

/// Function that the last token names. That of a user's object gets the id that it had in its run.
fn function_of(forms: &Forms<'_>, values: &mut Values) -> Function {
    let name = forms.text.trim_start_matches(':');
    let own = forms.has_own_object.then(|| Function::try_named(name).ok()).flatten();
    own.unwrap_or_else(|| function(name, values))
}

/// Names of all fields that are read.
const FIELD_NAMES: [&str; 16] = [
    "process",
    "type",
    "f",
    "value",
    "key",
    "time",
    "index",
    "node",
    "error",
    "error_text",
    "answered_by",
    "final?",
    "seek-to-beginning?",
    "rebalance-log",
    "tribunal_history",
    "own_object",
];

/// Reads an entry after its opening brace. Fields with unknown names are skipped.
pub(super) fn entry(forms: &mut Forms<'_>, values: &mut Values) -> Result<Entry, ReadFailure> {
    let mut entry = Entry::new(forms.source.mark_line());
    let mut seen = [false; FIELD_NAMES.len()];
    loop {
        let name = match forms.token()? {
            Token::Close(b'}') => return Ok(entry),
            Token::Close(_) => return Err(forms.source.bad("expected '}'")),
            Token::End => return Err(ReadFailure::Ended),
            Token::Text(TextKind::Keyword | TextKind::String) => {
                entry.note_ignored(forms.text.as_bytes());
                FIELD_NAMES.iter().position(|name| *name == forms.text)
            }
            // The previous entry is probably not closed. Report the error here instead of treating
            // the rest of the file as part of that entry.
            _ => return Err(forms.source.bad("expected a field name or the entry's end")),
        };
        if let Some(name) = name
            && std::mem::replace(&mut seen[name], true)
        {
            return Err(forms
                .source
                .bad(format!("'{}' occurs twice in this entry", FIELD_NAMES[name])));
        }
        let value = match forms.token()? {
            Token::Close(_) => {
                return Err(forms.source.bad("the last field of this entry has no value"));
            }
            Token::End => return Err(ReadFailure::Ended),
            token => token,
        };
        let Some(name) = name else {
            forms.skip(value)?;
            continue;
        };
        field(forms, values, &mut entry, FIELD_NAMES[name], value)?;
    }
}

/// Reads an entry in the form `[process type f value]` after its first element. Older versions of
/// Knossos write this form.
pub(super) fn tuple(
    forms: &mut Forms<'_>,
    values: &mut Values,
    (process, closes): (Token, u8),
) -> Result<Entry, ReadFailure> {
    let mut entry = Entry::new(forms.source.mark_line());
    let mut next = process;
    for name in ["process", "type", "f", "value"] {
        match next {
            Token::Close(byte) if byte == closes && name == "value" => return Ok(entry),
            Token::Close(_) => {
                let reason = "this entry is too short; write [process type f value]";
                return Err(forms.source.bad(reason));
            }
            Token::End => return Err(ReadFailure::Ended),
            token => field(forms, values, &mut entry, name, token)?,
        }
        next = forms.token()?;
    }
    match next {
        Token::Close(byte) if byte == closes => Ok(entry),
        Token::End => Err(ReadFailure::Ended),
        _ => {
            let reason = "this entry is too long; write [process type f value]";
            Err(forms.source.bad(reason))
        }
    }
}

/// Reads the field whose value begins with `first`.
fn field(
    forms: &mut Forms<'_>,
    values: &mut Values,
    entry: &mut Entry,
    name: &str,
    first: Token,
) -> Result<(), ReadFailure> {
    match (name, first) {
        ("value", _) => {
            let value = forms.value(first, values)?;
            entry.invalid = forms.invalid.take();
            entry.value = entry.invalid.is_none().then_some(value);
        }
        ("key", _) => {
            entry.key = Some(forms.value(first, values)?);
            if let Some(invalid) = forms.invalid.take() {
                return Err(ReadFailure::Bad(invalid));
            }
        }
        ("type" | "f", Token::Text(TextKind::Invalid)) => {
            return Err(forms.source.bad(forms.text.clone()));
        }
        ("process", Token::Int(number)) => entry.process = ProcessField::Number(number),
        ("process", Token::Text(TextKind::Keyword)) => {
            entry.process = ProcessField::Keyword(short(&forms.text));
        }
        ("process", Token::Text(TextKind::String)) => {
            entry.process = ProcessField::of_string(&forms.text);
        }
        ("process", _) => {
            entry.process = ProcessField::Invalid;
            forms.skip(first)?;
        }
        ("type", Token::Text(_)) => entry.kind = Kind::of(&forms.text),
        ("f", Token::Text(_)) => entry.function = Some(function_of(forms, values)),
        ("own_object", Token::Text(_)) => entry.has_own_object = forms.text == "true",
        ("time", Token::Int(number)) => entry.time = Some(TimeField::Whole(number)),
        ("time", Token::Text(_)) => entry.time = TimeField::parse(&forms.text),
        ("index", Token::Int(number)) => entry.index = Some(number),
        ("index", Token::Text(_)) => entry.index = number::canonical(&forms.text),
        ("tribunal_history", Token::Int(number)) => entry.version = Some(number),
        ("tribunal_history", Token::Text(_)) => entry.version = number::canonical(&forms.text),
        ("final?", Token::Text(_)) => entry.is_final = forms.text == "true",
        ("seek-to-beginning?", Token::Text(_)) if forms.text == "true" => {
            entry.consumer_mark = Some(ConsumerMark::Rewound);
        }
        ("rebalance-log", _) => {
            let events = forms.value(first, values)?;
            // Only the partitions count, so an unreadable value beside them is no error.
            forms.invalid = None;
            let mark = ConsumerMark::of_rebalances(events, values);
            entry.consumer_mark = entry.consumer_mark.or(mark);
        }
        ("node", Token::Text(_)) => entry.node = forms.text.parse().ok(),
        ("answered_by", Token::Text(TextKind::String)) => {
            entry.answered_by = forms.text.parse().ok()
        }
        ("error_text", Token::Text(TextKind::String)) => {
            entry.error_text = values.intern_text(&forms.text)
        }
        ("error", Token::Nil | Token::Text(TextKind::Invalid)) => {}
        ("error", Token::Text(_)) => entry.error = values.intern_text(&forms.text),
        ("error", _) => {
            // Only the text of the error is kept, so its parts need not be interned in the history.
            let mut parts = Values::new();
            let error = forms.value(first, &mut parts)?;
            entry.error = values.intern_text(&parts.show(error));
        }
        _ => forms.skip(first)?,
    }
    Ok(())
}
