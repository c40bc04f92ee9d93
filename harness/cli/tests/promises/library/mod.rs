//! Program written against the library of the first release (b96bb9f), where it compiled and
//! passed. It must do the same with every later version.
//!
//! **Code may only be added to this folder.** If a change breaks a line here, change the library so
//! that the line works again, never the line.

mod agent;
mod checker;
mod exhaustive;
mod literals;
mod model;
mod notation;
mod objects;
mod online;
