//! Silence of a node without power: it answers nothing, and then has forgotten its connections.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::breaks::Breaks;
use super::cuts::{CUTS_MAX, Cuts, Rule, Table};
use super::scope::{ControlConnection, Scope};
use crate::protocol::Path;

/// Silence in the network namespace of the calling thread. It has its own table, so link faults
/// and their counters are independent of it.
pub struct Silence {
    table: Table,
    control: Option<ControlConnection>,
    /// `None` before the first silence. Some kernels cannot break connections.
    opened: Option<(Cuts, Option<Breaks>)>,
    /// Remote addresses that get no answer, each with the local port.
    ends: BTreeSet<(IpAddr, u16)>,
}

impl Silence {
    pub(super) fn of_agent() -> Silence {
        let table = Table::of_agent().for_silence();
        Silence { table, control: None, opened: None, ends: BTreeSet::new() }
    }

    /// Silence on somebody else's host. It spares `control`, and ends with this value.
    pub fn of_guest(control: Option<ControlConnection>) -> Silence {
        Silence { table: Table::of_guest(control).for_silence(), control, ..Silence::of_agent() }
    }

    /// Silences both directions of `paths`. Without paths, ends the silence. Idempotent.
    ///
    /// # Errors
    /// Returns the kernel's error.
    pub fn set(&mut self, paths: &[Path], scope: &Scope) -> Result<(), String> {
        if paths.len() > CUTS_MAX {
            return Err(format!("{} silent paths are wanted; {CUTS_MAX} at most", paths.len()));
        }
        if self.opened.is_none() && !paths.is_empty() {
            self.opened = Some((Cuts::open(self.table.clone())?, Breaks::open(self.control).ok()));
        }
        let Some((cuts, breaks)) = &mut self.opened else { return Ok(()) };
        // The kernel would send the data and FINs of killed processes. Destroy their sockets while
        // the rules still drop the resets.
        let breaks = breaks.as_mut().filter(|_| paths.is_empty());
        let forgotten = breaks.map_or(Ok(()), |it| it.destroy_orphans(&self.ends));
        cuts.set(&paths.iter().flat_map(|it| Rule::silencing(*it, scope)).collect::<Vec<_>>())?;
        self.ends = paths.iter().flat_map(|it| scope.ends(it)).collect();
        forgotten
    }
}
