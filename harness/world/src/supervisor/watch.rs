//! Carries out `Looking`: a repetition whose supervisor also records.
//!
//! Until the world stops for good, nothing here may take virtual time, draw from a seed, start a
//! thread or touch a node's disk. The controller does not know of the recording.

mod arguments;
mod listing;
mod signatures;
mod standstill;
mod traffic;

use std::fs::{self, File};
use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;

use nix::sys::ptrace;
use nix::unistd::Pid;
use tribunal_cluster::Secrets;

use super::World;
use super::call::Call;
use crate::network::Capture;
use crate::sys::tracing;
use crate::{HostId, Looking, RUN_FOLDER, SIGHTS_FILE, Sights, Until, WorldOptions};
use listing::Listing;
use traffic::Traffic;

pub(crate) struct Watch {
    looking: Looking,
    secrets: Secrets,
    nodes: u16,
    /// Channel to the outside, and the supervisor's id there.
    channel: OwnedFd,
    outer_id: u32,
    capture_file: Option<File>,
    copy_folder: Option<File>,
    traffic: Option<Traffic>,
    listing: Option<Listing>,
    sights: Sights,
}

impl Watch {
    /// Opens what the world's own folders will hide. `None` if there is nothing to watch.
    pub(crate) fn open(
        options: &WorldOptions,
        channel: &OwnedFd,
    ) -> io::Result<Option<Box<Watch>>> {
        let looking = &options.looking;
        if looking.is_idle() {
            return Ok(None);
        }
        let outer_id = fs::read_link("/proc/self")?.to_string_lossy().parse();
        Ok(Some(Box::new(Watch {
            looking: looking.clone(),
            secrets: Secrets::new(&options.secrets),
            nodes: options.nodes,
            channel: channel.try_clone()?,
            outer_id: outer_id.map_err(io::Error::other)?,
            capture_file: looking.packets.as_ref().map(|it| File::create(&it.0)).transpose()?,
            copy_folder: looking.files.as_ref().map(File::open).transpose()?,
            traffic: None,
            listing: None,
            sights: Sights::default(),
        })))
    }

    fn end_traffic(&mut self, world: &mut World) {
        if let Some(traffic) = self.traffic.take() {
            (self.sights.exchanges, self.sights.replies) = traffic.finish(world);
        }
    }

    fn write_sights(&mut self, world: &mut World) -> io::Result<()> {
        self.end_traffic(world);
        let sights = &mut self.sights;
        sights.time = world.origin.history_time(world.now);
        if let Some(listing) = self.listing.take() {
            (sights.calls, sights.calls_left_out) = listing.finish();
        }
        if let Some(capture) = world.network.tap.capture.take() {
            let named = |error| io::Error::other(format!("cannot write the capture: {error}"));
            (sights.packets, sights.packets_left_out) = capture.finish().map_err(named)?;
        }
        fs::write(Path::new(RUN_FOLDER).join(SIGHTS_FILE), serde_json::to_vec(sights)?)
    }
}

impl World {
    /// Lends the watch to `work`, if there is one, together with the rest of the world.
    #[inline]
    fn with_watch<T>(&mut self, work: impl FnOnce(&mut World, &mut Watch) -> T) -> Option<T> {
        let mut watch = self.watch.take()?;
        let result = work(self, &mut watch);
        self.watch = Some(watch);
        Some(result)
    }

    /// Begins to record, now that the history's time is known.
    pub(super) fn begin_watch(&mut self) {
        self.with_watch(|world, watch| {
            let (Looking { traffic, packets, calls, .. }, secrets) =
                (&watch.looking, &watch.secrets);
            watch.traffic = traffic.as_ref().map(|span| Traffic::begin(world, span, secrets));
            watch.listing = calls.map(|(node, from)| Listing::new(node, from, secrets));
            let capture = watch.capture_file.take().zip(packets.as_ref());
            world.network.tap.capture =
                capture.map(|(file, (_, from))| Capture::new(file, world.origin, *from));
        });
    }

    /// Comes before anything happens at a new time. It does not return if the world stops here.
    pub(super) fn watch_time(&mut self) {
        self.with_watch(|world, watch| {
            if let Some(Until::Time(until)) = watch.looking.until
                && world.now > world.origin.world_time(until)
            {
                world.now = world.origin.world_time(until);
                world.network.advance(world.now);
                world.stand_still(watch, None);
            }
            if watch.traffic.as_ref().is_some_and(|it| it.is_over(world.now)) {
                watch.end_traffic(world);
            }
        });
    }

    /// Comes before each run of a call's handler.
    pub(super) fn watch_call(&mut self, call: &Call) {
        self.watch_time();
        self.with_watch(|world, watch| {
            watch.traffic.iter_mut().for_each(|it| it.note_call(world, call));
            watch.listing.iter_mut().for_each(|it| it.note_call(world, call));
        });
    }

    pub(super) fn watch_send(&mut self, call: &Call, to: Option<HostId>, data: &[u8]) {
        self.with_watch(|world, watch| watch.traffic.as_mut()?.note_send(world, call, to?, data));
    }

    /// Comes when a call has entered the trace. It does not return if the world stops here.
    pub(super) fn watch_result(&mut self, call: &Call, result: Option<i64>) {
        self.with_watch(|world, watch| {
            watch.traffic.iter_mut().for_each(|it| it.note_result(world, call, result));
            watch.listing.iter_mut().for_each(|it| it.note_result(world, call.thread, result));
            if watch.looking.until == Some(Until::Call(world.trace.calls)) {
                world.stand_still(watch, Some(call));
            }
        });
    }

    /// Lets a thread run. One whose calls are listed also stops at their beginnings and ends.
    pub(super) fn resume_watched(&mut self, id: Pid, signal: i32) {
        let listed = self.with_watch(|world, watch| {
            let listing = watch.listing.as_mut().filter(|it| it.covers(world, id))?;
            listing.note_signal(world, id, signal);
            Some(())
        });
        match listed.flatten() {
            Some(()) => tracing::resume_to_edge(id, signal),
            None => tracing::resume(id, signal),
        }
    }

    /// Lists such a stop and ends it, unnoticed by the turn. False if nobody has asked for it.
    pub(super) fn passes_edge(&mut self, id: Pid) -> bool {
        // The list must have the calls without a stop first.
        self.repeat_log(id);
        let passed = self.with_watch(|world, watch| {
            watch.listing.as_mut()?.note_edge(world, id);
            ptrace::syscall(id, None).ok()
        });
        passed.flatten().is_some()
    }

    pub(super) fn end_watch(&mut self) -> io::Result<()> {
        self.watch.take().map_or(Ok(()), |mut watch| watch.write_sights(self))
    }
}
