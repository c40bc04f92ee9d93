//! Cuts links with nftables rules. All rules are in one table, and one transaction replaces them.
//!
//! The rules are the receiver's. Tribunal's own nodes send only on connections that they have
//! opened, so a cut between them covers only the port for peers. Other servers also answer on
//! incoming connections, so their cuts cover all packets from one node to the other.

mod rule;
mod table;

use std::collections::BTreeMap;
use std::ffi::{CStr, CString};
use std::net::Ipv4Addr;

use netlink_bindings::nftables::{Chained, ObjData, ObjectType, Request};
use netlink_bindings::traits::NetlinkChained;
use netlink_socket2::{NetlinkSocket, ReplyError};
use tribunal_history::{Link, NodeId};

use super::netlink::{self, AckLast};
use super::scope::Scope;
use crate::protocol::{Cut, CutFate, Path, Way};
pub(super) use rule::Rule;
use rule::{BATCH, push_exceptions, push_jump};
pub(super) use table::Table;
use table::numbered;

/// Maximum number of simultaneous cuts.
pub(super) const CUTS_MAX: usize = 128;

/// Maximum number of rules in one batch. The kernel accepts about 200.
const BATCH_RULES_MAX: usize = 128;

const CHAINS: [(Way, &CStr); 2] = [(Way::In, c"input"), (Way::Out, c"output")];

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
    table: Table,
    /// Which of two series of chains gets the next rules that do not fit in one batch: 0 or 1.
    idle_series: usize,
    /// Packets and bytes that were counted in tables that no longer exist.
    past_tallies: BTreeMap<Link, Tally>,
    /// Names of the table's counters by link; `None` without a table.
    counters: Option<BTreeMap<Link, CString>>,
    in_force: Vec<Rule>,
}

impl Cuts {
    /// Opens a socket, and tests whether the kernel accepts a rule of each [`CutFate`].
    ///
    /// # Errors
    /// Returns the reason if the kernel or the permissions of this process do not allow cuts.
    pub(super) fn open(table: Table) -> Result<Cuts, String> {
        let mut cuts = Cuts::untested(table);
        let trial = [CutFate::Drop, CutFate::Reset, CutFate::Refuse].map(|fate| {
            let link = Link::requests(NodeId(1));
            let path = Path { link, way: Way::In, peer: Ipv4Addr::new(192, 0, 2, 1), port: 9 };
            Rule::all(&Cut { path, fate }, &Scope::default(), false)[0]
        });
        if cuts.set(&trial).is_err() {
            // A new socket has no unread errors.
            cuts = Cuts::untested(Table { is_owned: false, ..cuts.table });
            cuts.set(&trial)?;
        }
        cuts.set(&[])?;
        if cuts.table.is_guest && !cuts.table.is_owned {
            return Err("nftables: before Linux 5.12, cuts would outlast a killed agent".into());
        }
        cuts.past_tallies.clear();
        Ok(cuts)
    }

    fn untested(table: Table) -> Cuts {
        let (socket, past_tallies) = (NetlinkSocket::new(), BTreeMap::new());
        Cuts { socket, table, idle_series: 0, past_tallies, counters: None, in_force: Vec::new() }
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
    pub(super) fn tallies(&mut self) -> Result<BTreeMap<Link, Tally>, String> {
        let live = self.read_counters().map_err(|error| reason(&error))?;
        let mut sums = self.past_tallies.clone();
        add(&mut sums, &live);
        Ok(sums)
    }

    /// Rules that do not fit in the last batch go into chains that no packet reaches before it.
    fn replace(&mut self, rules: &[Rule]) -> Result<(), ReplyError> {
        let (last, others) = rules.split_at(rules.len().min(BATCH_RULES_MAX));
        let mut prepared = Vec::new();
        for part in others.chunks(BATCH_RULES_MAX) {
            let number = 2 * prepared.len() + self.idle_series;
            let chains = [numbered("input", number), numbered("output", number)];
            self.add_rules(part, [&chains[0], &chains[1]], &|table, batch| {
                chains.iter().for_each(|chain| table.reset_chain(batch, chain, None));
            })?;
            prepared.push(chains);
        }
        self.add_rules(last, CHAINS.map(|it| it.1), &|table, batch| {
            for (position, (way, chain)) in CHAINS.into_iter().enumerate() {
                table.reset_chain(batch, chain, Some(way));
                push_exceptions(batch, table, chain, way);
                prepared.iter().for_each(|to| push_jump(batch, table, chain, &to[position]));
            }
        })?;
        self.idle_series ^= 1;
        Ok(())
    }

    /// Sends one batch: table and counters if they are new, the messages of `begin`, and the rules.
    fn add_rules(
        &mut self,
        rules: &[Rule],
        [input, output]: [&CStr; 2],
        begin: &dyn Fn(&Table, &mut Chained),
    ) -> Result<(), ReplyError> {
        let mut counters = self.counters.clone().unwrap_or_default();
        let mut fresh = Vec::new();
        for link in rules.iter().map(|rule| rule.cut.path.link) {
            let name = numbered("link", counters.len());
            counters.entry(link).or_insert_with(|| {
                fresh.push(name.clone());
                name
            });
        }
        let is_new = self.counters.is_none();
        self.transact(&|table, batch| {
            if is_new {
                table.create(batch);
            }
            fresh.iter().for_each(|name| table.add_counter(batch, name));
            begin(table, batch);
            for rule in rules {
                let chain = if rule.cut.path.way == Way::In { input } else { output };
                rule.push(batch, table, chain, &counters[&rule.cut.path.link]);
            }
        })?;
        self.counters = Some(counters);
        Ok(())
    }

    fn clear(&mut self) -> Result<(), ReplyError> {
        if self.counters.is_none() {
            return Ok(());
        }
        self.transact(&|table, batch| {
            for (way, chain) in CHAINS {
                table.reset_chain(batch, chain, Some(way));
            }
        })?;
        // From here on, no cut is in force. If a later step fails, the table and its counters
        // remain until the next cut ends.
        self.in_force.clear();
        let live = self.read_counters()?;
        self.transact(&Table::remove)?;
        add(&mut self.past_tallies, &live);
        self.counters = None;
        Ok(())
    }

    /// Current values of the table's counters.
    fn read_counters(&mut self) -> Result<BTreeMap<Link, Tally>, ReplyError> {
        let Some(counters) = self.counters.clone() else { return Ok(BTreeMap::new()) };
        for _ in 0..LISTINGS_MAX {
            let named = list_counters(&mut self.socket, &self.table)?;
            let live: BTreeMap<Link, Tally> = counters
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

    /// Sends one batch and waits until the kernel has committed or rejected it.
    fn transact(&mut self, fill: &dyn Fn(&Table, &mut Chained)) -> Result<(), ReplyError> {
        let mut batch = Chained::new(self.socket.reserve_seq(0));
        batch.request().op_batch_begin_do(&BATCH);
        fill(&self.table, &mut batch);
        batch.request().op_batch_end_do(&BATCH);
        let batch = AckLast::new(batch.finalize());
        self.socket.reserve_seq(batch.chain_len() as u32);
        self.socket.request_chained(&batch)?.recv_all()
    }
}

/// Removes the tables that an earlier agent left, if any.
///
/// # Errors
/// Returns the kernel's error.
pub(super) fn remove_leftovers() -> Result<(), String> {
    // A kernel without nftables has no table.
    let is_missing = |code| matches!(code, Some(libc::ENOENT | libc::EPROTONOSUPPORT));
    let remove = |table| match Cuts::untested(table).transact(&Table::remove) {
        Err(error) if is_missing(netlink::code(&error)) => Ok(()),
        done => done.map_err(|error| reason(&error)),
    };
    remove(Table::of_agent()).and(remove(Table::of_agent().for_silence()))
}

fn list_counters(
    socket: &mut NetlinkSocket,
    table: &Table,
) -> Result<BTreeMap<CString, Tally>, ReplyError> {
    let mut request = Request::new().op_getobj_dump(&table.header());
    request.encode().push_table(&table.name).push_type(ObjectType::Counter as u32);
    let mut reply = socket.request(&request)?;
    let mut named = BTreeMap::new();
    while let Some(object) = reply.recv() {
        let (_, object) = object?;
        // The kernel filters by table since 4.11. On older kernels, this check excludes the
        // counters of other tables.
        if object.get_table()? != table.name.as_c_str() {
            continue;
        }
        if let ObjData::Counter(counter) = object.get_data()? {
            let tally = Tally { packets: counter.get_packets()?, bytes: counter.get_bytes()? };
            named.insert(object.get_name()?.to_owned(), tally);
        }
    }
    Ok(named)
}

fn add(sums: &mut BTreeMap<Link, Tally>, more: &BTreeMap<Link, Tally>) {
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
        Some(libc::EOPNOTSUPP) => "; the kernel lacks nftables for this address family",
        Some(libc::ENOENT) => "; the kernel lacks a part of nftables, or the table is gone",
        Some(libc::EMSGSIZE) => "; too many cuts for one message",
        _ => "",
    };
    format!("nftables: {}{cause}", error.to_string().replace(" (no extended ack)", ""))
}
