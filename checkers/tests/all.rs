//! Tests of all checkers. They are one program, which compiles the generic searches once.

// Shared by the tests.
mod objects;
mod oracle_report;
mod rig;

mod accounting;
mod containers;
mod isolation;
mod linearizability;
mod metamorphic;
mod models;
mod properties;
mod starts;
mod weaker;
