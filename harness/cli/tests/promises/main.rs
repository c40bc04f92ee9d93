//! Compatibility with earlier releases: programs written for their library still compile, and their
//! stored files can still be read. So can the formats that were added between releases.

#[path = "../ended/mod.rs"]
mod ended;
mod forwards;
mod fourth_release;
mod later_formats;
mod library;
#[expect(dead_code, reason = "no promise needs Docker")]
#[path = "../prerequisites/mod.rs"]
mod prerequisites;
mod release;
mod results;
mod stored;
mod support;
mod surface;
mod third_release;
