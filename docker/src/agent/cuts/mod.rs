//! Cuts links with nftables rules. All rules are in one table, and one transaction replaces them.

mod rule;

use std::ffi::{CStr, CString};
use std::net::Ipv4Addr;

use netlink_bindings::nftables::{Chained, ObjData, ObjectType, Request, VerdictCode};
use netlink_bindings::traits::NetlinkChained;
use netlink_socket2::{NetlinkSocket, ReplyError};
use tribunal_history::sorted::SortedMap;
use tribunal_history::{Link, NodeId};

use super::netlink::{self, AckLast};
use crate::protocol::{Cut, CutFate, Path, Way};
pub(super) use rule::Rule;
use rule::{BATCH, IPV4};

/// Maximum number of simultaneous cuts. The kernel accepts about 250 rules of cuts in one message.
pub(super) const CUTS_MAX: usize = 128;

const TABLE: &CStr = c"tribunal";
const INPUT: &CStr = c"input";
const OUTPUT: &CStr = c"output";

/// Maximum number of attempts to get a listing that contains every counter.
const LISTINGS_MAX: usize = 3;

/// Number of packets and bytes that cuts stopped on one link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Tally {
    pub(super) packets: u64,
    pub(super) bytes: u64,
}

/// Cuts in the network namespace of the thread that calls [`Cuts::open`].
///
/// The table has a named counter for each link that was cut since the table was created. All rules
/// of the link use this counter, and it remains when the rules are replaced, so every packet is
/// counted. When the last cut ends, the rules are removed first, then the counters are read, then
/// the table is removed.
pub(super) struct Cuts {
    socket: NetlinkSocket,
    /// Packets and bytes that were counted in tables that no longer exist.
    past_tallies: SortedMap<Link, Tally>,
    /// Names of the table's counters by link; `None` without a table.
    counters: Option<SortedMap<Link, CString>>,
    in_force: Vec<Rule>,
}

impl Cuts {
    /// Opens a socket, removes the table of an earlier agent, and tests whether the kernel accepts
    /// a rule of each [`CutFate`].
    ///
    /// # Errors
    /// Returns the reason if the kernel or the permissions of this process do not allow cuts.
    pub(super) fn open() -> Result<Cuts, String> {
        let mut cuts = Cuts::untested();
        cuts.remove_table().map_err(|error| reason(&error))?;
        let trial = [CutFate::Drop, CutFate::Reset, CutFate::Refuse].map(|fate| {
            let link = Link::requests(NodeId(1));
            let path = Path { link, way: Way::In, peer: Ipv4Addr::new(192, 0, 2, 1), port: 9 };
            Rule { cut: Cut { path, fate }, spares_resets: false }
        });
        cuts.set(&trial)?;
        cuts.set(&[])?;
        cuts.past_tallies.clear();
        Ok(cuts)
    }

    fn untested() -> Cuts {
        let (socket, past_tallies) = (NetlinkSocket::new(), SortedMap::new());
        Cuts { socket, past_tallies, counters: None, in_force: Vec::new() }
    }

    /// Replaces all rules with `rules` in one transaction, so that no packet passes between the old
    /// and the new rules.
    ///
    /// # Errors
    /// Returns the kernel's error. The old rules are then still in force, unless `rules` is empty:
    /// then they may already be removed.
    pub(super) fn set(&mut self, rules: &[Rule]) -> Result<(), String> {
        if rules == self.in_force {
            return Ok(());
        }
        let done = if rules.is_empty() { self.clear() } else { self.replace(rules) };
        done.map_err(|error| reason(&error))?;
        self.in_force = rules.to_vec();
        Ok(())
    }

    /// Packets and bytes that were cut on each link since [`Cuts::open`].
    ///
    /// # Errors
    /// Returns the kernel's error.
    pub(super) fn tallies(&mut self) -> Result<SortedMap<Link, Tally>, String> {
        let live = self.read_counters().map_err(|error| reason(&error))?;
        let mut sums = self.past_tallies.clone();
        add(&mut sums, &live);
        Ok(sums)
    }

    fn replace(&mut self, rules: &[Rule]) -> Result<(), ReplyError> {
        let mut counters = self.counters.clone().unwrap_or_default();
        let mut fresh = Vec::new();
        for link in rules.iter().map(|rule| rule.cut.path.link) {
            let name = format!("link{}", counters.len());
            counters.entry(link).or_insert_with(|| {
                let name = CString::new(name).expect("invariant: a number has no zero byte");
                fresh.push(name.clone());
                name
            });
        }
        let is_new = self.counters.is_none();
        self.transact(|batch| {
            if is_new {
                new_table(batch);
            }
            fresh.iter().for_each(|name| new_counter(batch, name));
            for chain in [INPUT, OUTPUT] {
                new_chain(batch, chain);
                empty_chain(batch, chain);
            }
            for rule in rules {
                let chain = match rule.cut.path.way {
                    Way::In => INPUT,
                    Way::Out => OUTPUT,
                };
                rule.push(batch, (TABLE, chain), &counters[&rule.cut.path.link]);
            }
        })?;
        self.counters = Some(counters);
        Ok(())
    }

    fn clear(&mut self) -> Result<(), ReplyError> {
        if self.counters.is_none() {
            return Ok(());
        }
        self.transact(|batch| {
            for chain in [INPUT, OUTPUT] {
                new_chain(batch, chain);
                empty_chain(batch, chain);
                batch.request().op_delchain_do(&IPV4).encode().push_table(TABLE).push_name(chain);
            }
        })?;
        // From here on, no cut is in force. If a later step fails, the table and its counters
        // remain until the next cut ends.
        self.in_force.clear();
        let live = self.read_counters()?;
        self.remove_table()?;
        add(&mut self.past_tallies, &live);
        self.counters = None;
        Ok(())
    }

    /// Current values of the table's counters.
    fn read_counters(&mut self) -> Result<SortedMap<Link, Tally>, ReplyError> {
        let Some(counters) = self.counters.clone() else { return Ok(SortedMap::new()) };
        for _ in 0..LISTINGS_MAX {
            let named = list_counters(&mut self.socket)?;
            let live: SortedMap<Link, Tally> = counters
                .iter()
                .filter_map(|(link, name)| Some((*link, *named.get(name)?)))
                .collect();
            if live.len() == counters.len() {
                return Ok(live);
            }
        }
        Err(std::io::Error::other(
            "counters of the nftables table tribunal are missing: another program removed them",
        ))?
    }

    /// Removes the table. Creates it first, because removing a missing table is an error.
    fn remove_table(&mut self) -> Result<(), ReplyError> {
        self.transact(|batch| {
            batch.request().set_create().op_newtable_do(&IPV4).encode().push_name(TABLE);
            batch.request().op_deltable_do(&IPV4).encode().push_name(TABLE);
        })
    }

    /// Sends one batch and waits until the kernel has committed or rejected it.
    fn transact(&mut self, fill: impl FnOnce(&mut Chained)) -> Result<(), ReplyError> {
        let mut batch = Chained::new(self.socket.reserve_seq(0));
        batch.request().op_batch_begin_do(&BATCH);
        fill(&mut batch);
        batch.request().op_batch_end_do(&BATCH);
        let batch = AckLast::new(batch.finalize());
        self.socket.reserve_seq(batch.chain_len() as u32);
        self.socket.request_chained(&batch)?.recv_all()
    }
}

/// Removes the table that an earlier agent left, if there is one.
///
/// # Errors
/// Returns the kernel's error.
pub(super) fn remove_leftovers() -> Result<(), String> {
    let mut cuts = Cuts::untested();
    match cuts.remove_table() {
        // A kernel without nftables has no table.
        Err(error) if netlink::code(&error) == Some(libc::EPROTONOSUPPORT) => Ok(()),
        done => done.map_err(|error| reason(&error)),
    }
}

fn list_counters(socket: &mut NetlinkSocket) -> Result<SortedMap<CString, Tally>, ReplyError> {
    let mut request = Request::new().op_getobj_dump(&IPV4);
    request.encode().push_table(TABLE).push_type(ObjectType::Counter as u32);
    let mut reply = socket.request(&request)?;
    let mut named = SortedMap::new();
    while let Some(object) = reply.recv() {
        let (_, object) = object?;
        // The kernel filters by table since 4.11. On older kernels, this check excludes the
        // counters of other tables.
        if object.get_table()? != TABLE {
            continue;
        }
        if let ObjData::Counter(counter) = object.get_data()? {
            let tally = Tally { packets: counter.get_packets()?, bytes: counter.get_bytes()? };
            named.insert(object.get_name()?.to_owned(), tally);
        }
    }
    Ok(named)
}

fn new_table(batch: &mut Chained) {
    batch.request().set_create().op_newtable_do(&IPV4).encode().push_name(TABLE);
}

fn new_counter(batch: &mut Chained, name: &CStr) {
    let mut object = batch.request().set_create().op_newobj_do(&IPV4);
    let object = object.encode().push_table(TABLE).push_name(name);
    let object = object.push_type(ObjectType::Counter as u32);
    object.nested_data_counter().push_packets(0).push_bytes(0);
}

fn new_chain(batch: &mut Chained, name: &CStr) {
    let hook = if name == INPUT { libc::NF_INET_LOCAL_IN } else { libc::NF_INET_LOCAL_OUT };
    let mut chain = batch.request().set_create().op_newchain_do(&IPV4);
    let chain = chain.encode().push_table(TABLE).push_name(name).push_type(c"filter");
    let chain = chain.push_policy(VerdictCode::Accept as u32);
    chain.nested_hook().push_num(hook as u32).push_priority(libc::NF_IP_PRI_FILTER);
}

fn empty_chain(batch: &mut Chained, name: &CStr) {
    batch.request().op_delrule_do(&IPV4).encode().push_table(TABLE).push_chain(name);
}

fn add(sums: &mut SortedMap<Link, Tally>, more: &SortedMap<Link, Tally>) {
    for (link, tally) in more {
        let sum = sums.entry(*link).or_default();
        sum.packets += tally.packets;
        sum.bytes += tally.bytes;
    }
}

/// Describes the kernel's error and its probable cause.
fn reason(error: &ReplyError) -> String {
    let cause = match netlink::code(error) {
        Some(libc::EPERM) => "; the process lacks CAP_NET_ADMIN",
        Some(libc::EPROTONOSUPPORT | libc::EINVAL) => "; the kernel lacks nftables (nf_tables)",
        Some(libc::EOPNOTSUPP) => "; the kernel lacks nftables for IPv4",
        Some(libc::ENOENT) => "; the kernel lacks a part of nftables, or the table is gone",
        Some(libc::EMSGSIZE) => "; too many cuts for one message",
        _ => "",
    };
    format!("nftables: {}{cause}", error.to_string().replace(" (no extended ack)", ""))
}
