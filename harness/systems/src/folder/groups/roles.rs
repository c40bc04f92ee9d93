//! Role queries for the nodes of a group.

use std::sync::Arc;

use tribunal_cluster::{Control, RoleSource};

use crate::folder::template::Values;

/// Control of one node, from that of its system: the node is asked at the role port of its group,
/// or not at all. In containers the cluster's address leads to that port already.
pub(in crate::folder) fn control(
    usual: &Control,
    values: &Values<'_>,
    in_container: bool,
) -> Control {
    let (Control::Roles(RoleSource(ask)), true) = (usual, super::are_named(values.groups)) else {
        return usual.clone();
    };
    let wanted = values.groups[values.group()].role_port;
    let ports = values.context.addresses.ports.iter();
    let mut own = ports.filter_map(|port| port.nodes.get(values.node.slot()).copied());
    let Some(port) = own.find(|port| Some(port.listen.port()) == wanted) else {
        return Control::None;
    };
    if in_container {
        return usual.clone();
    }
    let ask = Arc::clone(ask);
    Control::Roles(RoleSource(Arc::new(move |_| ask(port.address))))
}
