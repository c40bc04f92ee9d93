//! Running process of a node: core, durability gate, record store and clocks.

use tribunal_cluster::ClockOffset;
use tribunal_history::{ClockKind, Nanos, NodeId};
use tribunal_nodes::erased::{AnyCore, AnyMessage, CoreOutput, Protocol, ReadyEffect};
use tribunal_nodes::store::Store;
use tribunal_nodes::{
    ClockFault, ClockModel, ClockOffsets, Config, DRIFT_PPM_MAX, DRIFT_PPM_MIN, Event,
    EventContext, TimerId, WriteId,
};

use crate::disk::SimDisk;

/// Planted bug: the node acts as if each write were durable at once. This driver implements the
/// bug, not the protocol cores.
const ACK_BEFORE_FSYNC: &str = "wal.ack_before_fsync";
/// Duration of a sync in a node with the bug `wal.ack_before_fsync`.
const LAZY_SYNC: Nanos = Nanos::from_secs(1);

/// Sync that a node begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NewSync {
    /// Number of the core's effects that precede it.
    pub(crate) position: usize,
    /// `None` draws the duration from the conditions; a node with the planted bug sets it.
    pub(crate) duration: Option<Nanos>,
}

/// Effects and notes of one event.
#[derive(Debug, Default)]
pub(crate) struct NodeOutput {
    /// The node executes writes and timers, and leaves messages and replies to the world.
    pub(crate) of_core: CoreOutput,
    /// An event begins at most one sync, because only a later event ends it.
    pub(crate) sync: Option<NewSync>,
}

/// Running process of a node.
#[derive(Debug)]
pub(crate) struct RunningNode {
    pub(crate) core: Box<dyn AnyCore>,
    store: Store<SimDisk>,
    clock: ClockModel,
    /// Virtual time of the start.
    started: Nanos,
    timers: Vec<(TimerId, Nanos)>,
    /// Deadline from which [`RunningNode::next_timer`] was last computed; `None` if an earlier
    /// timer was set or a clock has changed since.
    known_deadline: Option<Nanos>,
    /// Last write that the sync in progress covers.
    syncing: Option<WriteId>,
    /// True with the planted bug `wal.ack_before_fsync`.
    is_lazy: bool,
}

impl RunningNode {
    /// Starts a node on a disk. If the node refuses to start, returns the disk and the reason.
    pub(crate) fn start(
        protocol: &Protocol,
        config: &Config,
        me: NodeId,
        disk: SimDisk,
        (now, wall): (Nanos, Nanos),
    ) -> Result<RunningNode, Box<(SimDisk, String)>> {
        let (store, opened) = Store::open_or_return(disk, config.segment_bytes)
            .map_err(|unopened| Box::new((unopened.0, unopened.1.to_string())))?;
        let core = match (protocol.recover)(config, me, opened.recovered) {
            Ok(core) => core,
            Err(refused) => return Err(Box::new((store.into_disk(), refused.to_string()))),
        };
        Ok(RunningNode {
            core,
            store,
            clock: ClockModel::new(wall),
            started: now,
            timers: Vec::new(),
            known_deadline: None,
            syncing: None,
            is_lazy: config.bugs.has(ACK_BEFORE_FSYNC),
        })
    }

    /// Ends the process and returns its disk.
    pub(crate) fn into_disk(self) -> SimDisk {
        self.store.into_disk()
    }

    pub(crate) const fn disk_mut(&mut self) -> &mut SimDisk {
        self.store.disk_mut()
    }

    /// Number of bytes that a power cut would lose.
    pub(crate) fn unsynced(&self) -> u64 {
        self.store.disk().unsynced()
    }

    /// Passes an event to the core.
    ///
    /// # Errors
    /// If the disk fails; the node must then stop.
    #[inline(always)]
    pub(crate) fn handle(
        &mut self,
        now: Nanos,
        entropy: u64,
        event: Event<AnyMessage>,
        output: &mut NodeOutput,
    ) -> Result<(), String> {
        let uptime = self.uptime(now);
        let (monotonic, wall) = (self.clock.monotonic(uptime), self.clock.wall(uptime));
        let first = output.of_core.effects.len();
        self.core.handle(EventContext { monotonic, wall, entropy }, event, &mut output.of_core);
        if output.of_core.effects.len() > first {
            self.execute(first, output)?;
        }
        if self.is_lazy && self.core.durable_up_to() < self.core.last_write() {
            return self.durable(now, entropy, self.core.last_write(), output);
        }
        Ok(())
    }

    /// Term of the node, if it would answer a read by its lease alone now.
    pub(crate) fn term_of_lease(&self, now: Nanos) -> Option<u64> {
        let uptime = self.uptime(now);
        let (monotonic, wall) = (self.clock.monotonic(uptime), self.clock.wall(uptime));
        let log = self.core.as_log()?;
        log.has_lease(EventContext { monotonic, wall, entropy: 0 }).then(|| log.term())
    }

    /// Ends the sync in progress: the writes that preceded it are durable.
    ///
    /// # Errors
    /// If the disk fails; the node must then stop.
    pub(crate) fn synced(
        &mut self,
        now: Nanos,
        entropy: u64,
        output: &mut NodeOutput,
    ) -> Result<(), String> {
        let Some(target) = self.syncing.take() else { return Ok(()) };
        self.store.sync().map_err(|error| error.to_string())?;
        if !self.is_lazy {
            self.durable(now, entropy, target, output)?;
        }
        if self.core.last_write() > target {
            self.begin_sync(output.of_core.effects.len(), &mut output.sync);
        }
        Ok(())
    }

    // `handle` and this call each other, so only one of them can be inlined.
    #[inline(never)]
    fn durable(
        &mut self,
        now: Nanos,
        entropy: u64,
        write: WriteId,
        output: &mut NodeOutput,
    ) -> Result<(), String> {
        // Only messages and replies wait, so there is nothing to execute.
        self.core.release(write, &mut output.of_core);
        self.handle(now, entropy, Event::Durable(write), output)
    }

    fn begin_sync(&mut self, position: usize, sync: &mut Option<NewSync>) {
        if self.syncing.is_none() {
            self.syncing = Some(self.core.last_write());
            *sync = Some(NewSync { position, duration: self.is_lazy.then_some(LAZY_SYNC) });
        }
    }

    /// Executes the writes and timers among the core's effects, from position `first` on.
    fn execute(&mut self, first: usize, output: &mut NodeOutput) -> Result<(), String> {
        for (position, effect) in (first..).zip(&output.of_core.effects[first..]) {
            match effect {
                ReadyEffect::Write(_, ops) => {
                    self.store.write_records(ops).map_err(|error| error.to_string())?;
                    self.begin_sync(position, &mut output.sync);
                }
                ReadyEffect::Timer(id, at) => self.set_timer(*id, *at),
                ReadyEffect::Send(..) | ReadyEffect::Reply(..) => {}
            }
        }
        Ok(())
    }

    fn set_timer(&mut self, id: TimerId, at: Option<Nanos>) {
        self.known_deadline.take_if(|known| at.is_some_and(|at| at < *known));
        let known = self.timers.iter().position(|(timer, _)| *timer == id);
        match (known, at) {
            (Some(known), Some(at)) => self.timers[known].1 = at,
            (None, Some(at)) => self.timers.push((id, at)),
            (Some(known), None) => drop(self.timers.swap_remove(known)),
            (None, None) => {}
        }
    }

    /// Virtual time at which the next timer is due.
    pub(crate) fn next_timer(&mut self) -> Option<Nanos> {
        self.known_deadline = self.timers.iter().map(|(_, at)| *at).min();
        Some(self.started + self.clock.when(self.known_deadline?))
    }

    /// Returns true if a timer may be due before the last result of [`RunningNode::next_timer`].
    pub(crate) const fn may_be_due_sooner(&self) -> bool {
        self.known_deadline.is_none()
    }

    /// Removes and returns the earliest timer that is due.
    pub(crate) fn take_due(&mut self, now: Nanos) -> Option<TimerId> {
        let shown = self.clock.monotonic(self.uptime(now));
        let due = self.timers.iter().filter(|(_, at)| *at <= shown);
        let id = due.min_by_key(|(id, at)| (*at, *id))?.0;
        self.set_timer(id, None);
        Some(id)
    }

    /// Offsets of the node's clocks from virtual time.
    pub(crate) fn offsets(&self, now: Nanos) -> ClockOffsets {
        self.clock.offsets(self.uptime(now))
    }

    /// Applies a clock fault. Returns the reason if the clock cannot apply it.
    pub(crate) fn change_clock(&mut self, now: Nanos, fault: ClockFault) -> Result<(), String> {
        self.known_deadline = None;
        self.clock.apply(self.uptime(now), fault).map_err(|refused| refused.to_string())
    }

    /// Ends all clock faults, then applies the given offsets of the faults that remain in force.
    pub(crate) fn heal_clocks(&mut self, now: Nanos, remaining: &[ClockOffset]) {
        self.known_deadline = None;
        self.clock.heal(self.uptime(now));
        for off in remaining {
            let clock = off.clock;
            // A heal keeps the offset of the monotonic clock, and each process starts this clock at
            // 0. So only the wall clock needs its offset again.
            if clock == ClockKind::Wall && off.offset_ns != 0 {
                let jump = ClockFault::Jump { clock, by_ns: off.offset_ns };
                // The sum of several faults can exceed the range of a clock. The clock then keeps
                // its current offset.
                let _ = self.change_clock(now, jump);
            }
            if off.ppm != 0 {
                let ppm = off.ppm.clamp(DRIFT_PPM_MIN, DRIFT_PPM_MAX);
                let _ = self.change_clock(now, ClockFault::Drift { clock, ppm });
            }
        }
    }

    /// Virtual time since the start of the process.
    fn uptime(&self, now: Nanos) -> Nanos {
        now.since(self.started)
    }
}
