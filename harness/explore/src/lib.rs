//! Model checking: explores all runs of a small cluster within small bounds, or many random runs.
//!
//! The explorer runs the protocol's real code, not a model of it. A node consists of its core, its
//! durability gate and its disk. It receives messages, its timers fire, its writes become durable,
//! and it loses power and recovers from its durable data. The explorer checks
//! [`tribunal_nodes::Invariants`] in every state.
//!
//! Start with [`search`], which visits every state, [`walk`], which draws random runs, and
//! [`replay`], which repeats a stored run. `explorer` defines the possible steps, `explored_node`
//! one node, and `model` the adapter to the model checker stateright. For the extent of the
//! exploration, see `docs/explore.md`.
//!
//! This crate is a part of the program; write your tests with `tribunal-runner`. Its released items
//! keep working. New ones are hidden and may change.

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
