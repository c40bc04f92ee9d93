//! Parts of the namespace cluster that the virtual cluster shares.

pub use crate::channel::{child_signals, pair, receive, send};
pub use crate::controller::id_maps::write as write_id_maps;
pub use crate::hub::devices::ETHERNET;
pub use crate::hub::host_names::text as host_names;
pub use crate::hub::idle_networks::IdleNetworks;
pub use crate::hub::networks::own_namespace;
pub use crate::init::isolation::mount_proc;
pub use crate::init::shared_memory::{KeptEntries, entries_with};
pub use crate::refusal::{Refusal, Step};
pub use crate::unsafe_calls::{fork, reap};
