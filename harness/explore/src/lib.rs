//! Model checking: explores all runs of a small cluster within small bounds, or many random runs.
//!
//! The explorer runs the protocol's real code, not a model of it. A node consists of its core, its
//! durability gate and its disk. It receives messages, its timers fire, its writes become durable,
//! and it loses power and recovers from its durable data. The explorer checks
//! [`tribunal_nodes::Invariants`] in every state.
//!
//! Start with [`search`], which visits every state, [`walk`], which draws random runs, and
//! [`replay`], which repeats a stored run. `explorer` defines the possible steps, `explored_node`
//! one node, and `model` the adapter to the model checker stateright. `docs/explore.md` is the
//! guide for users.
//!
//! This crate is a part of the program; write your tests with `tribunal-runner`. Its released items
//! keep working. New ones are hidden and may change.
//!
//! # Extent of a proof
//!
//! - A message may stay in flight forever, so loss needs no bound. Two equal messages in flight
//!   count as one; the bound `duplicates` allows a second delivery.
//! - Time does not exist. An active timer can fire at any moment, and a comparison with a timeout
//!   gives both results. So a proof holds for any clocks, and leases cannot be explored.
//! - A crash and the restart are one step, because a node that is down behaves like an isolated
//!   one. The simulator tests the guarantee of the store on which `disk` relies.
//! - The invariants' memory of earlier leaders and commits is part of the state. So a commit that
//!   becomes known later is also checked against leaders that are gone. A core that panics, or
//!   refuses its own disk, violates an invariant too.
//! - By default, commands reach only leaders and have no session. Forwarding, threads, codecs,
//!   sockets and the store's file format are not explored.
//!
//! # Reduction of states
//!
//! States that allow the same behaviour are merged:
//!
//! - Writes are renumbered from the last durable one, because nodes only compare the numbers.
//! - A disk is stored in the shortest form that recovers to the same state.
//! - An answer to a request of an earlier term than the receiver's durable one is dropped, because
//!   the receiver would ignore it.
//! - A message is not delivered if it changes nothing and causes no new message.
//!
//! Symmetry between nodes is not used, because protocols order configurations, votes and messages
//! by node number. States are identified by 64-bit digests, so among *n* states two collide with a
//! chance of about *n*² / 2⁶⁵. Nodes and messages are stored once and referred to by number, so
//! each step of a node is computed once and then looked up (`tables`).

mod bounds;
mod cluster_state;
mod disk;
mod erased;
mod explored_node;
mod explorer;
mod first_release;
mod invariant_state;
mod messages;
mod model;
mod packet;
mod replay;
mod search;
mod setup;
mod start;
mod step;
mod table;
mod tables;
mod trail;
mod walk;

pub use bounds::{BadBound, Bounds};
pub use invariant_state::Broken;
pub use messages::messages;
pub use replay::{NoReplay, Replayed, replay};
pub use search::{Ended, Limits, Progress, Search, Stop, search};
pub use setup::{BadSetup, Setup, Start};
pub use step::Step;
pub use trail::{NodeView, StepView, TRAIL_VERSION, Trail};
pub use walk::{Walked, Walks, walk};
