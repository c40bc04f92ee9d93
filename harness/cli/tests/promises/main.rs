//! Compatibility with the first release: programs written for its library still compile, and its
//! stored files can still be read. So can the formats that were added later.

#[path = "../ended/mod.rs"]
mod ended;
mod later_formats;
mod library;
mod stored;
mod support;
mod surface;
