//! Cluster of nodes in containers.
//!
//! Each node's network namespace belongs to an [`agent`], a process in a separate container. The
//! agent cuts links and applies packet faults inside the namespace, and they stay in force when the
//! node is killed and started again. Controller and agent communicate over [`protocol`].
//!
//! The engine publishes the ports for clients, the admin channel and the agent on 127.0.0.1. Agents
//! and admin channels require a token, which is new for each run; a node does not know those of the
//! agents. An agent that has lost its controller heals all faults and ends. The node shares its
//! process namespace, and ends with it.
//!
//! This crate is a part of the program; write your tests with `tribunal-runner`. Its released items
//! keep working. New ones are hidden and may change.

mod address_book;
mod assertions;
mod boot;
mod client_view;
mod commands;
mod containers;
mod disk_keeper;
mod docker_host;
mod engine;
mod equipment;
mod fixed_addresses;
mod image;
mod job;
mod labels;
mod limits;
mod network;
mod process;
mod settings;
#[doc(hidden)]
#[deprecated(note = "use `tribunal_netfault`")]
pub mod shared;
mod shared_volumes;
mod survey;
mod sweep;
mod watcher;

pub use agent_client::AgentClient;
pub use containers::TOKEN_VARIABLE;
#[doc(hidden)]
pub use disk_keeper::{DISK_KEEPER_COMMAND, run_disk_keeper};
#[doc(hidden)]
pub use docker_host::docker_cluster_of;
pub use docker_host::{DockerCluster, DockerHost, DockerOptions, docker_cluster};
pub use engine::{API_MIN, Engine};
#[doc(hidden)]
pub use image::program_files;
pub use image::{Image, ObjectsError, REPOSITORY, remove_images};
pub use labels::{IMAGE_LABEL, MARK_LABEL, NODE_LABEL, RUN_LABEL, agent_name, node_name};
pub use limits::{LIMIT_OPTIONS, LimitError, Limits};
pub use survey::{Survey, survey};
pub use sweep::{clean, left_of};
pub use tribunal_netfault::{agent, agent_client, protocol};
