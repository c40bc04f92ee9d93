//! Cores behind trait objects, so that the runtime and the simulator are compiled once and not for
//! each protocol. Only this module knows a core's types. It is for Tribunal's own drivers, and may
//! change in any release.

mod compiled;
mod core;
mod message;
mod protocol;

pub use self::core::{AnyCore, AnyRecord, CoreOutput, ReadyEffect};
pub use compiled::{CompiledCore, CoreFunctions};
pub use message::AnyMessage;
pub use protocol::{Protocol, Unrecovered};
