//! Format of `[[group]]`.

use std::collections::BTreeMap;

use serde::Deserialize;
use toml::Spanned;

use crate::folder::container::ContainerTable;
use crate::folder::file::{File, Nodes, Process, Text};

/// Nodes of one kind.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::folder) struct GroupTable {
    pub(super) name: Text,
    pub(super) nodes: Option<Spanned<Size>>,
    pub(super) votes: Option<bool>,
    pub(super) serves: Option<bool>,
    pub(super) harmed: Option<bool>,
    #[serde(default)]
    pub(super) after: Vec<Text>,
    pub(super) image: Option<String>,
    pub(super) container: Option<Spanned<ContainerTable>>,
    #[serde(default)]
    pub(super) ports: BTreeMap<String, Spanned<u16>>,
    #[serde(rename = "role-port")]
    pub(super) role_port: Option<Text>,
    #[serde(default, rename = "file")]
    pub(super) files: Vec<File>,
    #[serde(rename = "process")]
    pub(super) processes: Option<Spanned<Vec<Process>>>,
}

/// Number of nodes in a group.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(untagged, expecting = "`nodes` is a number, or { min = 1, max = 5, default = 3 }")]
pub(super) enum Size {
    Fixed(u16),
    Range(Nodes),
}
