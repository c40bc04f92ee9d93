//! Ordered collections that are cheap to compile, for the private data of Tribunal's crates.
//!
//! `BTreeMap` adds about 14 kB of code for each pair of types, and the program has hundreds of
//! pairs. These types print, hash and serialise as the standard ones do.

mod map;
mod set;

pub use map::{Entry, Iter, SortedMap};
pub use set::SortedSet;
