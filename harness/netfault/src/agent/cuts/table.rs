//! The nftables table of one agent, and the messages that change it.

use std::ffi::{CStr, CString};

use netlink_bindings::nftables::{Chained, Nfgenmsg, ObjectType, TableFlags, VerdictCode};

use crate::agent::scope::ControlConnection;
use crate::protocol::Way;

/// Name and properties of a table.
#[derive(Clone)]
pub(in crate::agent) struct Table {
    pub(super) name: CString,
    /// Whether the namespace is somebody else's. The table then covers IPv6, and must be owned.
    pub(super) is_guest: bool,
    /// Whether only the agent's socket can change the table, and the kernel removes it when that
    /// socket is closed. Needs Linux 5.12.
    pub(super) is_owned: bool,
    pub(super) control: Option<ControlConnection>,
    /// Priority of its chains. A lower one gets a packet earlier.
    pub(super) priority: i32,
}

impl Table {
    /// Table in a namespace that was made for the agent.
    pub(in crate::agent) fn of_agent() -> Table {
        Table {
            name: c"tribunal".into(),
            is_guest: false,
            is_owned: true,
            control: None,
            priority: libc::NF_IP_PRI_FILTER,
        }
    }

    pub(in crate::agent) fn of_probe() -> Table {
        Table { name: numbered("tribunal-", std::process::id() as usize), ..Table::of_agent() }
    }

    pub(in crate::agent) fn of_guest(control: Option<ControlConnection>) -> Table {
        Table { is_guest: true, control, ..Table::of_probe() }
    }

    /// Second table of the same agent. It comes later, so that cuts still count their packets.
    pub(in crate::agent) fn for_silence(self) -> Table {
        let name = CString::new([self.name.as_bytes(), b"-power"].concat());
        let name = name.expect("invariant: our names have no zero byte");
        Table { name, priority: self.priority + 1, ..self }
    }

    /// Header of messages about the table.
    pub(super) fn header(&self) -> Nfgenmsg {
        let family = if self.is_guest { libc::NFPROTO_INET } else { libc::NFPROTO_IPV4 };
        Nfgenmsg { nfgen_family: family as u8, ..Nfgenmsg::default() }
    }

    /// The batch fails if the table exists, because it is then somebody else's.
    pub(super) fn create(&self, batch: &mut Chained) {
        let flags = if self.is_owned { TableFlags::Owner as u32 } else { 0 };
        let mut table = batch.request().set_create().set_excl().op_newtable_do(&self.header());
        table.encode().push_name(&self.name).push_flags(flags);
    }

    pub(super) fn remove(&self, batch: &mut Chained) {
        batch.request().op_deltable_do(&self.header()).encode().push_name(&self.name);
    }

    pub(super) fn add_counter(&self, batch: &mut Chained, name: &CStr) {
        let mut object = batch.request().set_create().op_newobj_do(&self.header());
        let object = object.encode().push_table(&self.name).push_name(name);
        let object = object.push_type(ObjectType::Counter as u32);
        object.nested_data_counter().push_packets(0).push_bytes(0);
    }

    /// Creates or empties a chain. With a `hook`, it gets all packets of that direction.
    pub(super) fn reset_chain(&self, batch: &mut Chained, name: &CStr, hook: Option<Way>) {
        {
            let mut chain = batch.request().set_create().op_newchain_do(&self.header());
            let chain = chain.encode().push_table(&self.name).push_name(name);
            if let Some(way) = hook {
                let hook =
                    if way == Way::In { libc::NF_INET_LOCAL_IN } else { libc::NF_INET_LOCAL_OUT };
                let chain = chain.push_type(c"filter").push_policy(VerdictCode::Accept as u32);
                chain.nested_hook().push_num(hook as u32).push_priority(self.priority);
            }
        }
        let mut rules = batch.request().op_delrule_do(&self.header());
        rules.encode().push_table(&self.name).push_chain(name);
    }
}

pub(super) fn numbered(name: &str, number: usize) -> CString {
    CString::new(format!("{name}{number}")).expect("invariant: our names have no zero byte")
}
