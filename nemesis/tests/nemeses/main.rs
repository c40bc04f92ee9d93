//! Tests of the nemeses through their public interface.

mod aims;
mod catalogue;
mod groups;
mod members;
mod packets;
mod programs;
mod resolution;
mod schedules;
