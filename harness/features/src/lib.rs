//! Features that let `cargo run` and `cargo test --workspace` share their compiled crates.
//!
//! Cargo compiles a crate again, with all that depend on it, when its features change. This crate
//! has no code. Its manifest asks for the features that the tests add, and it is a default member
//! of the workspace, so `cargo run` has them from the start.
//!
//! The program does not depend on it, so `cargo install` and `cargo build --package tribunal` leave
//! these features out.
