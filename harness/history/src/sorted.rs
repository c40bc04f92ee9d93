//! Ordered collections and sorts that are cheap to compile, for Tribunal's own crates.
//!
//! `BTreeMap` adds about 14 kB of code for each pair of types, and the program has hundreds of
//! pairs. These types print, hash and serialise as the standard ones do.

mod map;
mod set;
mod sort;

pub use map::{Entry, Iter, SortedMap};
pub use set::SortedSet;
pub use sort::*;
