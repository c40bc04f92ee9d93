//! Names of functions that a workload defines.
//!
//! The id of such a function is a digest of its name, so it is the same in every history and
//! process. The table only leads back from the id to the name.

use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Deserializer, Serializer};

use crate::{Digest, ValueId};

/// Maximum number of names in one process.
const NAMES_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 40;

static NAMES: Mutex<Vec<(ValueId, &'static str)>> = Mutex::new(Vec::new());

pub(super) fn id(name: &str) -> Result<ValueId, &'static str> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if !(1..=NAME_BYTES_MAX).contains(&name.len()) || !name.bytes().all(is_plain) {
        return Err("the name of a function has 1 to 40 letters, digits, '-', '_' and '.'");
    }
    // The id of a small integer is never that of a text in a history.
    let id = ValueId::small((Digest::of(name.as_bytes()).0 % 0x7fff_ffff) as u32);
    let id = id.expect("invariant: the remainder is small");
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    match names.iter().find(|(known, _)| *known == id) {
        Some((_, known)) if *known == name => {}
        Some(_) => return Err("the name of another function has the same digest; rename this one"),
        None if names.len() == NAMES_MAX => return Err("there are more than 1,000 functions"),
        None => names.push((id, name.to_owned().leak())),
    }
    Ok(id)
}

pub(super) fn name(id: ValueId) -> Option<&'static str> {
    let names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    names.iter().find(|(known, _)| *known == id).map(|(_, name)| *name)
}

pub(super) fn serialize<S: Serializer>(id: &ValueId, to: S) -> Result<S::Ok, S::Error> {
    let unnamed = || serde::ser::Error::custom("only its history has the name of this function");
    to.serialize_str(name(*id).ok_or_else(unnamed)?)
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<ValueId, D::Error> {
    id(&String::deserialize(from)?).map_err(serde::de::Error::custom)
}
