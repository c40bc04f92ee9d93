//! Running process of a node: core, durability gate, record store and clocks.

use tribunal_cluster::ClockOffset;
use tribunal_history::{ClockKind, Nanos, NodeId, Note};
use tribunal_nodes::commit::TransactionId;
use tribunal_nodes::store::RecordStore;
use tribunal_nodes::{
    ClientId, ClockFault, ClockModel, ClockOffsets, Config, Core, DRIFT_PPM_MAX, DRIFT_PPM_MIN,
    DurabilityGate, Effect, Effects, Event, EventContext, Response, TimerId, WriteId, WriteOp,
};

use crate::disk::SimDisk;

/// Planted bug: the node acts as if each write were durable at once. This driver implements the
/// bug, not the protocol cores.
const ACK_BEFORE_FSYNC: &str = "wal.ack_before_fsync";
/// Duration of a sync in a node with the bug `wal.ack_before_fsync`.
const LAZY_SYNC: Nanos = Nanos::from_secs(1);

/// Effect that the simulator performs for a node.
#[derive(Debug)]
pub(crate) enum NodeEffect<M> {
    Send(NodeId, M),
    Reply(ClientId, u64, Response),
    /// Begins a sync. `None` draws its duration from the conditions; a node with the planted bug
    /// sets a fixed duration.
    Sync(Option<Nanos>),
}

/// Effects and notes of one event.
#[derive(Debug)]
pub(crate) struct NodeOutput<M> {
    pub(crate) effects: Vec<NodeEffect<M>>,
    pub(crate) notes: Vec<Note>,
    /// Transactions that were committed (true) or aborted.
    pub(crate) ended: Vec<(TransactionId, bool)>,
}

impl<M> NodeOutput<M> {
    pub(crate) const fn new() -> NodeOutput<M> {
        NodeOutput { effects: Vec::new(), notes: Vec::new(), ended: Vec::new() }
    }
}

/// Running process of a node.
#[derive(Debug)]
pub(crate) struct RunningNode<C: Core> {
    pub(crate) core: C,
    out: Effects<C>,
    gate: DurabilityGate<C>,
    ready: Vec<Effect<C>>,
    store: RecordStore<SimDisk, C::Record>,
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

impl<C: Core> RunningNode<C> {
    /// Starts a node on a disk. If the node refuses to start, returns the disk and the reason.
    pub(crate) fn start(
        config: &Config,
        me: NodeId,
        disk: SimDisk,
        (now, wall): (Nanos, Nanos),
    ) -> Result<RunningNode<C>, Box<(SimDisk, String)>> {
        let (store, opened) = RecordStore::open_or_return(disk, config.segment_bytes)
            .map_err(|unopened| Box::new((unopened.0, unopened.1.to_string())))?;
        let core = match C::recover(config, me, opened.recovered) {
            Ok(core) => core,
            Err(refused) => return Err(Box::new((store.into_disk(), refused.to_string()))),
        };
        Ok(RunningNode {
            core,
            out: Effects::new(),
            gate: DurabilityGate::new(),
            ready: Vec::new(),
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
        self.store.store_mut().disk_mut()
    }

    /// Number of bytes that a power cut would lose.
    pub(crate) fn unsynced(&self) -> u64 {
        self.store.store().disk().unsynced()
    }

    /// Passes an event to the core.
    ///
    /// # Errors
    /// If the disk fails; the node must then stop.
    pub(crate) fn handle(
        &mut self,
        now: Nanos,
        entropy: u64,
        event: Event<C::Message>,
        output: &mut NodeOutput<C::Message>,
    ) -> Result<(), String> {
        let uptime = self.uptime(now);
        let (monotonic, wall) = (self.clock.monotonic(uptime), self.clock.wall(uptime));
        self.core.handle(EventContext { monotonic, wall, entropy }, event, &mut self.out);
        move_all(&mut self.out.notes, &mut output.notes);
        move_all(&mut self.out.ended, &mut output.ended);
        let mut effects = std::mem::take(&mut self.out.effects);
        for effect in effects.drain(..) {
            match self.gate.must_wait(&effect) {
                true => self.gate.hold(effect),
                false => self.execute(effect, output)?,
            }
        }
        self.out.effects = effects;
        if self.is_lazy && self.gate.durable_up_to() < self.out.last_write() {
            return self.durable(now, entropy, self.out.last_write(), output);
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
        output: &mut NodeOutput<C::Message>,
    ) -> Result<(), String> {
        let Some(target) = self.syncing.take() else { return Ok(()) };
        self.store.sync().map_err(|error| error.to_string())?;
        if !self.is_lazy {
            self.durable(now, entropy, target, output)?;
        }
        if self.out.last_write() > target {
            self.begin_sync(output);
        }
        Ok(())
    }

    fn durable(
        &mut self,
        now: Nanos,
        entropy: u64,
        write: WriteId,
        output: &mut NodeOutput<C::Message>,
    ) -> Result<(), String> {
        let mut ready = std::mem::take(&mut self.ready);
        self.gate.durable(write, &mut ready);
        ready.drain(..).try_for_each(|effect| self.execute(effect, output))?;
        self.ready = ready;
        self.handle(now, entropy, Event::Durable(write), output)
    }

    fn begin_sync(&mut self, output: &mut NodeOutput<C::Message>) {
        if self.syncing.is_none() {
            self.syncing = Some(self.out.last_write());
            output.effects.push(NodeEffect::Sync(self.is_lazy.then_some(LAZY_SYNC)));
        }
    }

    #[inline(always)]
    fn execute(
        &mut self,
        effect: Effect<C>,
        output: &mut NodeOutput<C::Message>,
    ) -> Result<(), String> {
        match effect {
            Effect::Write { ops, .. } => self.write(ops, output)?,
            Effect::Send { to, message, .. } => output.effects.push(NodeEffect::Send(to, message)),
            Effect::Reply { client, request, response, .. } => {
                output.effects.push(NodeEffect::Reply(client, request, response));
            }
            Effect::Timer { id, at } => self.set_timer(id, at),
        }
        Ok(())
    }

    #[inline(never)]
    fn write(
        &mut self,
        ops: Vec<WriteOp<C::Record>>,
        output: &mut NodeOutput<C::Message>,
    ) -> Result<(), String> {
        self.store.write(&ops).map_err(|error| error.to_string())?;
        self.begin_sync(output);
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

/// Appends the items of `from` to `to`, without a copy if one of them is empty.
fn move_all<T>(from: &mut Vec<T>, to: &mut Vec<T>) {
    match (from.is_empty(), to.is_empty()) {
        (true, _) => {}
        (false, true) => std::mem::swap(from, to),
        (false, false) => to.append(from),
    }
}
