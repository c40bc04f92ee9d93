//! Tests of the generators through their public interface.

mod broker;
mod mixes;
mod scripts;
mod stand_in;
