//! Answers to the controller's requests.

use std::io;

use nix::sys::statvfs::statvfs;
use serde::Serialize;
use tribunal_cluster::NodeOutage;
use tribunal_history::{Branch, Nanos, NodeId, WorldTiming};

use super::World;
use super::call::Call;
use super::holds::Holds;
use crate::ids::Origin;
use crate::layout::{COMMON_FOLDER, TEMPORARY_FOLDERS};
use crate::protocol::Request;
use crate::{Gap, GapKind, HostId};

/// Share of a file system below which the free part may be too small for a node's next file.
const FULL_BELOW_ONE_IN: u64 = 8;

impl World {
    /// Carries out a [`Request`]. The answer is a `Result` with a text as its error.
    pub(super) fn answer_request(&mut self, call: &Call, request: &[u8]) -> Vec<u8> {
        let request = match serde_json::from_slice(request) {
            Ok(request) => request,
            Err(error) => return encode::<()>(Err(error.into())),
        };
        match request {
            Request::Open { nodes, machines, elapsed } => {
                self.origin = Origin::before(self.now, elapsed);
                self.begin_watch();
                self.network.set_hosts(nodes);
                return encode(machines.map_or(Ok(()), |it| self.open_machines(nodes, &it)));
            }
            Request::SetTiming(timing) => self.set_timing(timing),
            Request::SetLoad(is_running) => self.set_load(is_running),
            Request::NextChild(member) => self.set_next_child(call.thread, member),
            Request::SetOutage { node, program, to } => {
                return encode(Ok(self.set_outage(node, program, to)));
            }
            Request::EndOfDaemons(member) => return encode(Ok(self.end_of_daemons(member))),
            Request::SetLink((from, to), state) => self.network.set_link(self.now, from, to, state),
            Request::LimitLink((from, to), port) => self.network.limit_link(from, to, port),
            Request::Counters((from, to)) => return encode(Ok(self.network.counters(from, to))),
            Request::SetSilent(node, is_silent) => {
                self.network.set_silent(self.now, HostId(node.0), is_silent);
            }
            Request::Mount(node) => return encode(self.mount_disk(node)),
            Request::Order(node, order) => return encode(self.give_order(node, order)),
            Request::State(node) => return encode(self.machine_state(node)),
            Request::Observe { pipe, actions } => {
                return encode(self.observe(call, pipe, &actions));
            }
        }
        encode(Ok(()))
    }

    fn set_timing(&mut self, timing: WorldTiming) {
        for Branch { at, seed } in timing.branches {
            self.branches.add(self.origin.world_time(at), seed);
        }
        self.holds = Holds::new(timing.holds);
    }

    /// Returns the number of processes. No thread runs between the first and the last.
    fn set_outage(&mut self, node: NodeId, program: Option<u32>, to: NodeOutage) -> usize {
        let host = HostId(node.0);
        let processes = self.processes_of(host, program);
        if to.is_down() {
            self.note_crash(&processes);
            self.expect_kills(&processes);
            self.update_machine(host);
            self.note_full_folders(host);
        }
        for process in &processes {
            match to {
                NodeOutage::Killed | NodeOutage::PowerCut => self.kill_process(*process),
                NodeOutage::Paused => self.set_paused(*process, true),
                NodeOutage::Free => self.set_paused(*process, false),
            }
        }
        processes.len()
    }

    /// Our limit must not count against a node. The controller kills the rest of a node that has
    /// ended by itself, so this follows every end.
    fn note_full_folders(&mut self, host: HostId) {
        for folder in [COMMON_FOLDER].into_iter().chain(TEMPORARY_FOLDERS) {
            let Ok(space) = statvfs(folder) else { continue };
            if space.blocks_free() < space.blocks() / FULL_BELOW_ONE_IN || space.files_free() == 0 {
                let size = (space.blocks() * space.fragment_size()) >> 20;
                let what = format!("a nearly full {folder}, which has {size} MiB");
                let gap = self.new_gap(host, GapKind::Inexact, what);
                // Nobody has watched the folder fill up, so it may have been full at any time.
                self.add_gap(Gap { first: Nanos::ZERO, is_shared: true, ..gap });
            }
        }
    }
}

fn encode<T: Serialize>(answer: io::Result<T>) -> Vec<u8> {
    // The controller takes an empty answer as an error.
    serde_json::to_vec(&answer.map_err(|error| error.to_string())).unwrap_or_default()
}
