//! The loop that accepts a node's mounts, one after the other, and serves them.

use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Instant;
use std::{fs, io};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::eventfd::{EfdFlags, EventFd};
use tribunal_history::Seed;

use super::handover;
use super::session::Session;
use crate::control::{Control, lock};
use crate::volume::{Parked, PastCuts, Stored, Volume};
use crate::{Cut, Damage, Deferred, DiskOptions};

/// Largest number of queued requests or offers that the end of a session handles.
pub(super) const DRAINED_MAX: usize = 4096;

/// Server of one disk. `state` is locked before `control`.
pub(crate) struct Server {
    pub(crate) control: Arc<Mutex<Control>>,
    state: Mutex<State>,
    listener: UnixListener,
    folder: PathBuf,
    wakeup: EventFd,
    options: DiskOptions,
    seed: Seed,
}

struct State {
    stored: Stored,
    session: Option<Session>,
    /// Volume of a node that ended without a power cut, and the time of its boot.
    parked: Option<(Parked, Instant)>,
    past_cuts: PastCuts,
    /// Connection of a process that is about to offer a mount.
    caller: Option<Arc<UnixStream>>,
    /// Seed of power cuts and damage.
    fault_seed: Seed,
    cuts: u64,
    damages: u64,
}

impl State {
    /// Takes the volume with the time of its boot. A session first serves the writes of mapped
    /// pages that ended processes left in its queue.
    fn take_volume(&mut self) -> Option<(Volume, Instant)> {
        let Some(mut session) = self.session.take() else {
            let (parked, booted_at) = self.parked.take()?;
            // The next mount reports a tree that cannot be read.
            return Some((parked.resume(&self.stored).ok()?, booted_at));
        };
        session.drain();
        session.volume.forget_all();
        Some((session.volume, session.booted_at))
    }

    /// Returns the files of a node that is down, and makes them durable.
    fn unmounted(&mut self) -> io::Result<&mut Stored> {
        if self.session.as_ref().is_some_and(|session| session.device.is_some()) {
            return Err(io::Error::other("the data directory is mounted; stop the node first"));
        }
        if let Some(mut session) = self.session.take() {
            self.stored.store(&mut session.volume);
        }
        self.parked = None;
        Ok(&mut self.stored)
    }
}

impl Server {
    pub(crate) fn new(
        backing: &Path,
        folder: &Path,
        options: DiskOptions,
        seed: Seed,
    ) -> io::Result<Server> {
        fs::create_dir_all(backing)?;
        fs::create_dir_all(folder)?;
        let stored = Stored::new(backing);
        Ok(Server {
            control: Arc::default(),
            state: Mutex::new(State {
                stored,
                session: None,
                parked: None,
                past_cuts: PastCuts::default(),
                caller: None,
                fault_seed: seed,
                cuts: 0,
                damages: 0,
            }),
            wakeup: EventFd::from_flags(EfdFlags::EFD_CLOEXEC | EfdFlags::EFD_NONBLOCK)?,
            listener: handover::listen(folder)?,
            folder: folder.to_owned(),
            options,
            seed,
        })
    }

    pub(crate) fn reseed(&self, seed: Seed) {
        lock(&self.state).fault_seed = seed;
    }

    pub(crate) fn sync_all(&self) {
        let mut state = lock(&self.state);
        state.parked = None;
        if let Some(session) = &mut state.session {
            session.advance();
            session.volume.sync_all();
        }
    }

    pub(crate) fn catch_up(&self) {
        lock(&self.state).session.iter_mut().for_each(Session::drain);
    }

    pub(crate) fn finish(&self, deferred: Deferred) -> Option<Result<(), Errno>> {
        let mut state = lock(&self.state);
        let Some(session) = &mut state.session else { return Some(Err(Errno::EIO)) };
        session.drain();
        session.finish_deferred(deferred.id)
    }

    /// Makes the loop look at its state again.
    pub(crate) fn wake(&self) {
        // A full counter wakes it too.
        let _ = self.wakeup.write(1);
    }

    /// Serves until the disk is closed. After a failure, calls and mounts fail instead of waiting.
    pub(crate) fn run(&self) {
        // The default slack would double a short delay of a sync.
        let _ = nix::sys::prctl::set_timerslack(1000);
        let outcome = catch_unwind(AssertUnwindSafe(|| self.serve()));
        if let Err(error) = outcome.unwrap_or_else(|_| Err(io::Error::other("it panicked"))) {
            let what = format!("the server of the data directory failed: {error}");
            lock(&self.control).note_gap(what, true);
        }
        let _ = fs::remove_file(self.folder.join(handover::SOCKET_NAME));
        let mut state = lock(&self.state);
        (state.session, state.parked) = (None, None);
        self.dismiss_callers(&mut state);
    }

    fn serve(&self) -> io::Result<()> {
        let mut is_readable = false;
        while !lock(&self.control).is_closed {
            let mut state = lock(&self.state);
            if is_readable {
                match &mut state.session {
                    Some(session) if session.device.is_some() => drop(session.serve_one()),
                    _ => self.accept(&mut state)?,
                }
            }
            let due = state.session.as_mut().and_then(Session::answer_due);
            let device = state.session.as_ref().and_then(|session| session.device.clone());
            let caller = state.caller.clone();
            drop(state);
            let source = device.as_ref().map(AsFd::as_fd).or(caller.as_ref().map(AsFd::as_fd));
            is_readable = self.wait(source.unwrap_or(self.listener.as_fd()), due)?;
        }
        Ok(())
    }

    /// Waits for `source`, a wakeup or `due`. Returns true if `source` is ready.
    fn wait(&self, source: BorrowedFd, due: Option<Instant>) -> io::Result<bool> {
        let mut polled = [source, self.wakeup.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        let timeout = due.map(|due| due.saturating_duration_since(Instant::now()).into());
        match ppoll(&mut polled, timeout, None) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(errno.into()),
        }
        if polled[1].any() == Some(true) {
            self.wakeup.read()?;
        }
        Ok(polled[0].any() != Some(false))
    }

    /// Takes the next step towards a session, without waiting.
    fn accept(&self, state: &mut State) -> io::Result<()> {
        let Some(caller) = state.caller.take() else {
            match self.listener.accept() {
                Ok((caller, _)) => state.caller = Some(Arc::new(caller)),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(error) => return Err(error),
            }
            return Ok(());
        };
        let (device, mount_point) = match handover::receive(&caller) {
            Ok(offer) => offer,
            Err(Errno::EPIPE | Errno::ECONNRESET) => return Ok(()),
            Err(errno) => return Err(errno.into()),
        };
        let mut control = lock(&self.control);
        control.faults.forget_files();
        // The kill of an earlier start must not fail the calls of this one.
        if control.holds.released_at.take().is_some() {
            (control.holds.cut_at, control.holds.held) = (None, None);
        }
        let now = control.now();
        state.stored.found_at = control.supervised.is_some().then(|| control.wall_time());
        drop(control);
        let resumed =
            state.parked.take().and_then(|it| Some((it.0.resume(&state.stored).ok()?, it.1)));
        let stored = state.unmounted()?;
        let load = || stored.load(self.options, mount_point).map(|it| (it, now));
        match resumed.map_or_else(load, Ok) {
            Ok((volume, booted_at)) => {
                let (control, delay) = (self.control.clone(), self.options.sync_delay);
                let seed = self.seed.child("listings");
                state.session = Some(Session::new(device, volume, booted_at, seed, control, delay));
                handover::answer(&caller, "");
            }
            Err(failure) => {
                let what = format!("cannot read the data directory: {}", io::Error::from(failure));
                lock(&self.control).note_gap(what.clone(), true);
                handover::answer(&caller, &what);
            }
        }
        Ok(())
    }

    fn dismiss_callers(&self, state: &mut State) {
        state.caller = None;
        self.listener.incoming().take(DRAINED_MAX).map_while(Result::ok).for_each(drop);
    }

    pub(crate) fn settle(&self, is_power_cut: bool) -> io::Result<Cut> {
        let mut state = lock(&self.state);
        self.dismiss_callers(&mut state);
        let volume = state.take_volume();
        let holds = std::mem::take(&mut lock(&self.control).holds);
        self.wake();
        state.cuts += u64::from(is_power_cut);
        let Some((mut volume, booted_at)) = volume else { return Ok(Cut::default()) };
        if !is_power_cut {
            state.stored.store(&mut volume);
            match volume.park(&self.folder) {
                Ok(parked) => state.parked = Some((parked, booted_at)),
                Err(error) => {
                    let what = format!("a restart made unsynced data durable: {error}");
                    lock(&self.control).note_gap(what, false);
                }
            }
            return Ok(Cut::default());
        }
        let at = holds.cut_at.or(holds.released_at).unwrap_or_else(|| lock(&self.control).now());
        let mut random = state.fault_seed.child_at("cut", state.cuts).random();
        let cut =
            volume.cut(at.saturating_duration_since(booted_at), &mut state.past_cuts, &mut random);
        state.stored.store(&mut volume);
        cut.map_err(io::Error::from).inspect_err(|error| {
            lock(&self.control).note_gap(format!("a power cut failed halfway: {error}"), true);
        })
    }

    /// Ends the mount, for a test that makes the cut itself.
    #[cfg(test)]
    pub(crate) fn take_volume(&self) -> Volume {
        lock(&self.state).take_volume().unwrap().0
    }

    #[cfg(test)]
    pub(crate) fn with_volume<T>(&self, read: impl FnOnce(&mut Volume) -> T) -> T {
        read(&mut lock(&self.state).session.as_mut().unwrap().volume)
    }

    pub(crate) fn damage(&self, damage: Damage) -> io::Result<Vec<String>> {
        let mut state = lock(&self.state);
        state.damages += 1;
        let mut random = state.fault_seed.child_at("damage", state.damages).random();
        state.unmounted()?.damage(damage, &mut random)
    }

    pub(crate) fn repair(&self) -> io::Result<bool> {
        lock(&self.state).unmounted()?.repair()
    }
}
