//! Simulator: runs a cluster in virtual time.
//!
//! A simulated run uses the same protocol cores, record store, clients and interpreter as a live
//! run, in one thread and without a real clock or I/O. Equal seeds give equal runs, byte for byte,
//! because every random choice is a pure function of the seed and of the event it is drawn for
//! (`draw_seeds`).
//!
//! Start with [`simulate`], which executes one run. `world` contains the event loop; `nodes`,
//! `clients`, `network` and the `*_faults` modules handle its events.
//! [`tribunal_nodes::Invariants`] checks each node after each of its events. [`disk`] simulates the
//! disk below each node's store.
//!
//! Terms: a [*slot*](tribunal_history::NodeId::slot) is the index of a node. An *incarnation*
//! counts the starts of a node. A *link* is a directed path between two nodes, or between the
//! clients and a node. An *epoch* counts the connections on a link. *Conditions* are the delays,
//! losses and duplicates that occur without a fault.
//!
//! This crate is a part of the program; write your tests with `tribunal-runner`. Its released items
//! keep working. New ones are hidden and may change.

mod bursts;
mod clients;
mod clock_faults;
mod conditions;
mod crash_faults;
pub mod disk;
mod disk_fault_state;
mod disk_faults;
mod draw_seeds;
mod event;
mod faults;
mod membership;
mod message_log;
mod network;
mod node_events;
mod nodes;
mod observations;
mod packet_faults;
mod queue;
mod reached_marks;
mod running_node;
mod send_queue;
mod sim_client;
mod sim_link;
mod sim_node;
mod simulate;
mod trace;
mod violation;
mod world;

pub use conditions::{Conditions, Delay, SIM_OPTIONS, SimOptionError, Transport};
pub use message_log::MessageLogOptions;
pub use simulate::{NoWatch, SimOptions, Simulated, Watch, simulate, simulate_protocol};
pub use trace::{TRACE_STEP, Trace};
pub use violation::Violation;
