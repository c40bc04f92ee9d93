//! Reads histories in all supported formats: those of Tribunal, Jepsen, elle-cli, Porcupine and
//! Plume, compressed or not.
//!
//! [`read`] detects the format by the first bytes and reads the rest as a stream. Missing fields
//! (times, indexes, values that a completion does not repeat) are filled in and counted in
//! [`Notes`]. An invalid entry is a [`ReadError`] with its line. With [`ReadOptions::lenient`] it
//! is a warning, and its operation gets an unknown outcome. See `docs/design/history-rules.md`.
//!
//! A file of another tool may leave open whether its values contain keys ([`KeysInValues`]), and
//! whether a write's answer is its value ([`Answers`]). [`read`] takes the likelier meaning.
//! [`read_literally`] leaves both questions to its caller, who can judge each meaning.
//!
//! ```text
//! bytes ─ unpack ─ Source ─┬─ Lexer (EDN, JSON) ─ Forms ── Entry ─┬─ Assembler ─ History, Notes
//!                          ├─ Scanner (ordinary entries) ─ Entry ─┤
//!                          └─ lines of a log ───────────── Entry ─┘
//! ```
//!
//! Memory is bounded: besides the history, a reader stores one entry of at most [`FORM_BYTES_MAX`]
//! bytes, and the few blocks of a long file that other threads parse meanwhile. No parser
//! recurses more than 16 lists deep. Time is linear in the length of the input.
//! With [`read_in_parts`], the caller can drop operations from the history on the way.

mod ahead;
mod answers;
mod assemble;
mod completion;
mod decimal;
mod detect;
mod direct;
mod edn;
mod encoding;
mod entry;
mod error;
mod forms;
mod indexes;
mod json;
mod keys;
mod lexer;
mod lines;
mod log;
mod nemesis;
mod nemesis_action;
mod notes;
pub(crate) mod number;
mod options;
mod parts;
mod plume;
mod read;
mod scanner;
mod source;
mod steps;
mod stream;
mod text;
mod times;
mod unnamed;
mod unpack;
mod usual_step;

pub use answers::{Answers, Written, fill_in_elements};
#[doc(hidden)]
pub use completion::repeats_its_argument;
pub use detect::Format;
#[doc(hidden)]
pub use encoding::with_look_alike;
pub use encoding::{TextError, decode_text};
pub use error::ReadError;
pub use keys::{KeysInValues, split_keys};
pub use notes::Notes;
pub use options::ReadOptions;
pub use parts::{AfterPart, Part, PartJudge};
pub use read::{Parsed, read, read_in_parts, read_literally, read_own_object};
pub use source::FORM_BYTES_MAX;
pub use steps::are_steps;
pub use unpack::Packing;

pub(crate) use read::read_ours;

use edn::short;
