//! Holds at the entries of functions. A probe stops each thread that enters, until the hold is met.
//!
//! A process gets the probes just before it runs, and a probe that no hold needs any more goes at
//! its next entry. Until a thread is held, none of this changes the run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use nix::time::clock_getcpuclockid;
use nix::unistd::Pid;
use tribunal_history::{Hold, HoldPlace, Nanos, NodeId};

use super::counts;
use crate::code::plain_name;
use crate::supervisor::World;
use crate::supervisor::code::Entered;
use crate::{HeldThread, HostId};

/// Processor time after which a spin lock with a bound may take the holder of its lock for stuck.
const HARMLESS_SPIN_MAX: Nanos = Nanos::from_millis(100);

#[derive(Default)]
pub(super) struct FunctionHolds {
    /// In order of time. Their `nth` counts down, and is 0 once they are met.
    all: Vec<Hold>,
    /// Number of those whose time has come.
    due: usize,
    /// For each program that has run during the load, the named functions by their addresses.
    names: BTreeMap<usize, BTreeMap<u64, String>>,
    /// Functions whose first instructions allow no probe, or none that stays.
    unfit: BTreeSet<String>,
    /// Time of the latest counted entry, and the entries at that time by node and function.
    latest: (Nanos, BTreeMap<(NodeId, String), u32>),
}

impl FunctionHolds {
    pub(super) fn new(mut all: Vec<Hold>) -> FunctionHolds {
        all.sort_by_key(|it| it.at);
        for hold in &mut all {
            if let HoldPlace::Function(name) = &mut hold.place {
                *name = plain_name(name);
            }
        }
        FunctionHolds { all, ..FunctionHolds::default() }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.all.is_empty()
    }

    fn name(&self, program: usize, address: u64) -> Option<&str> {
        self.names.get(&program)?.get(&address).map(String::as_str)
    }

    fn note_unfit(&mut self, program: usize, address: u64) {
        self.unfit.extend(self.name(program, address).map(str::to_owned));
    }

    /// Returns the number of this entry among those that its node has made at this time.
    fn number_of(&mut self, entered: &Entered, now: Nanos) -> Option<u32> {
        let name = self.name(entered.program, entered.address)?.to_owned();
        if self.latest.0 != now {
            self.latest = (now, BTreeMap::new());
        }
        let count = self.latest.1.entry((entered.node, name)).or_default();
        *count += 1;
        Some(*count)
    }

    /// Positions of the holds that wait for this entry.
    fn waiting_for(&self, entered: &Entered) -> Vec<usize> {
        let Some(name) = self.name(entered.program, entered.address) else { return Vec::new() };
        let waits = |it: &Hold| is_open(it, entered.node) && it.function() == Some(name);
        (0..self.due).filter(|at| waits(&self.all[*at])).collect()
    }
}

fn is_open(hold: &Hold, node: NodeId) -> bool {
    hold.nth > 0 && counts(hold, Nanos::MAX, node)
}

/// Whether a further hold would make the recent ones a pause, or a wait that a watchdog may notice.
/// Nobody can plan when holds meet their functions, and one request may pass all of them.
fn adds_up(earlier: &[HeldThread], (node, now): (NodeId, Nanos), duration: Nanos) -> bool {
    let recent = earlier.iter().rev().take_while(|it| now < it.began + Hold::WINDOW);
    let sum = |is_counted: &dyn Fn(&HeldThread) -> bool| {
        Nanos(recent.clone().filter(|it| is_counted(it)).map(|it| it.lasted.0).sum())
    };
    let (brief, own) = (sum(&|it| it.lasted <= Hold::BRIEF_MAX), sum(&|it| it.node == node));
    duration <= Hold::BRIEF_MAX && brief + duration > Hold::BRIEF_SUM_MAX
        || fills_window(own, duration)
}

/// A single hold may be as long as its plan says.
fn fills_window(earlier: Nanos, duration: Nanos) -> bool {
    earlier > Nanos::ZERO && earlier < Hold::WINDOW && earlier + duration >= Hold::WINDOW
}

impl World {
    /// Gives the process of a thread that is about to run the probes of the holds that are due.
    #[inline]
    pub(in crate::supervisor) fn prepare_function_holds(&mut self, id: Pid) {
        let was_held = std::mem::take(&mut self.thread(id).was_held_at_entry);
        if !self.holds.are_on || self.holds.functions.is_empty() {
            return;
        }
        self.add_due_probes(id);
        // Its entry has been counted already.
        if was_held && let Some(entered) = self.entered(id) {
            self.keep_probe(id, &entered);
        }
    }

    fn add_due_probes(&mut self, id: Pid) -> Option<()> {
        let (process, node) = (self.thread(id).process, self.thread(id).host.node()?);
        let (holds, now) = (&mut self.holds.functions, self.origin.history_time(self.now));
        holds.due = holds.all.partition_point(|it| it.at <= now);
        let code = &mut self.processes.get_mut(&process)?.code;
        let program = code.program?;
        let names = holds.names.entry(program).or_insert_with(|| {
            let wanted = holds.all.iter().filter_map(Hold::function).collect();
            self.code.functions_of(program).named(&wanted)
        });
        let new = &holds.all[std::mem::replace(&mut code.holds_seen, holds.due)..holds.due];
        let new = new.iter().filter(|it| is_open(it, node));
        let new: BTreeSet<&str> = new.filter_map(Hold::function).collect();
        (!new.is_empty()).then_some(())?;
        let addresses = names.iter().filter(|(_, name)| new.contains(name.as_str()));
        let addresses: Vec<u64> = addresses.map(|it| *it.0).collect();
        let is_written = self.write_probes(process, &addresses).is_some();
        for address in addresses {
            if !is_written || !self.has_had_probe(program, address) {
                self.holds.functions.note_unfit(program, address);
            }
        }
        Some(())
    }

    /// Whether holds name the function at this address of a program.
    pub(in crate::supervisor) fn is_held_function(&self, program: usize, address: u64) -> bool {
        self.holds.functions.name(program, address).is_some()
    }

    /// Whether a hold counts this entry.
    pub(in crate::supervisor) fn awaits_entry(&self, entered: &Entered) -> bool {
        self.holds.are_on && !self.holds.functions.waiting_for(entered).is_empty()
    }

    /// Counts the entry of a thread, whose probe is gone. Returns the longest hold that it meets.
    pub(in crate::supervisor) fn count_entry(
        &mut self,
        id: Pid,
        entered: &Entered,
    ) -> Option<usize> {
        self.holds.are_on.then_some(())?;
        let process = self.thread(id).process;
        let (holds, at) = (&mut self.holds.functions, self.origin.history_time(self.now));
        let nth = holds.number_of(entered, at)?;
        let mut met = holds.waiting_for(entered);
        met.retain(|at| {
            holds.all[*at].nth -= 1;
            holds.all[*at].nth == 0
        });
        // A hold without a duration only tries whether the program notices its probe.
        met.retain(|it| holds.all[*it].duration > Nanos::ZERO);
        met.retain(|it| !adds_up(&self.ending.holds, (entered.node, at), holds.all[*it].duration));
        // To the program, the holds before and after a pause are one wait.
        let recent = || Nanos(self.recent_holds(process).map(|it| it.lasted.0).sum());
        met.retain(|it| !fills_window(recent(), self.holds.functions.all[*it].duration));
        let holds = &self.holds.functions;
        let longest = met.into_iter().max_by_key(|at| holds.all[*at].duration);
        let node = Some(entered.node);
        self.ending.functions.met.extend(longest.map(|it| Hold {
            at,
            node,
            nth,
            ..holds.all[it].clone()
        }));
        match longest {
            None => self.keep_probe(id, entered),
            Some(_) if self.awaits_entry(entered) => _ = entered.put_probe_back(id),
            Some(_) => {}
        }
        longest
    }

    /// Takes a thread past the first instruction of a function, if other holds need the probe.
    fn keep_probe(&mut self, id: Pid, entered: &Entered) {
        if !self.awaits_entry(entered) {
            return;
        }
        self.remove_probe(id, entered);
        let is_there = |it: Entered| it.address == entered.address;
        let has_passed = self.step_once(id).is_some() && !self.entered(id).is_some_and(is_there);
        if !has_passed || entered.put_probe_back(id).is_none() {
            // The instruction faults or repeats, so the thread must meet it without the probe.
            let holds = &mut self.holds.functions;
            holds.waiting_for(entered).into_iter().for_each(|at| holds.all[at].nth = 0);
            holds.note_unfit(entered.program, entered.address);
        }
    }

    /// Begins the hold that [`World::count_entry`] has returned.
    pub(in crate::supervisor) fn hold_at_entry(&mut self, id: Pid, hold: usize) {
        let Hold { place, duration, .. } = &self.holds.functions.all[hold];
        self.begin_hold(id, place.to_string(), Hold::DURATION_MAX.min(*duration));
        self.thread(id).was_held_at_entry = true;
    }

    /// Threads of this host that wait at the entry of a function.
    fn held_at_entries(&self, host: HostId) -> Vec<Pid> {
        let is_held =
            |id: &Pid| self.threads[id].was_held_at_entry && self.threads[id].host == host;
        self.holds.kept.keys().copied().filter(is_held).collect()
    }

    /// Lets a thread `run` to its next stop, and notes whether it may have spun for a lock that a
    /// held thread has. No virtual time passes while it spins, so the hold seems longer to it.
    pub(in crate::supervisor) fn watching_for_spin<T>(
        &mut self,
        id: Pid,
        run: impl FnOnce(&mut World) -> T,
    ) -> T {
        let (host, process) = (self.thread(id).host, self.thread(id).process);
        let held: Vec<usize> =
            self.held_at_entries(host).iter().map(|it| self.holds.kept[it]).collect();
        // No other thread of the process runs meanwhile.
        let used = || Some(Duration::from(clock_getcpuclockid(process).ok()?.now().ok()?));
        let before = if held.is_empty() { None } else { used() };
        let result = run(self);
        let spent = before.and_then(|before| used()?.checked_sub(before)).unwrap_or_default();
        for hold in held {
            let hold = &mut self.ending.holds[hold];
            let harmless = hold.lasted.clamp(Hold::BRIEF_MAX, HARMLESS_SPIN_MAX);
            hold.has_spinner |= spent > harmless.to_duration();
        }
        result
    }

    /// Ends all holds at functions if one keeps a thread of this host, where another thread has
    /// begun to loop. It probably spins for a lock, and each further waiter would take as long.
    pub(in crate::supervisor) fn give_up_function_holds(&mut self, host: HostId) {
        for id in self.held_at_entries(host) {
            self.holds.functions.all.iter_mut().for_each(|it| it.nth = 0);
            self.end_hold(id);
        }
    }

    pub(in crate::supervisor) fn list_unusable_functions(&mut self) {
        let FunctionHolds { all, names, unfit, .. } = &self.holds.functions;
        let mut missing: BTreeSet<&str> = all.iter().filter_map(Hold::function).collect();
        for name in names.values().flat_map(BTreeMap::values) {
            missing.remove(name.as_str());
        }
        let listed = &mut self.ending.functions;
        listed.missing = missing.into_iter().map(str::to_owned).collect();
        let is_met = |name: &str| listed.met.iter().any(|it| it.function() == Some(name));
        listed.unfit = unfit.iter().filter(|it| !is_met(it)).cloned().collect();
    }
}
