//! Reads the files of a run whenever they change.

use std::collections::BTreeMap;
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use nix::sys::inotify::{AddWatchFlags, InitFlags, Inotify, WatchDescriptor};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::{FILE_NAME, FollowedFile, Tally, Writer};

/// Pause after each round of reads, so that a flood leaves time for the other tasks.
const REST: Duration = Duration::from_millis(1);
/// Interval between reads of a file that the kernel refuses to watch.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

pub(super) struct Reader {
    pub(super) tally: Tally,
    /// Open files by their folders.
    files: BTreeMap<PathBuf, Entry>,
    /// `None` if the user has used up the instances of inotify.
    inotify: Option<Inotify>,
    wake: Arc<Notify>,
}

struct Entry {
    file: FollowedFile,
    watch: Option<WatchDescriptor>,
    has_more: bool,
}

impl Reader {
    /// Starts a task that ends with the reader.
    pub(super) fn start(tally: Tally) -> Arc<Mutex<Reader>> {
        let ((inotify, events), wake) = (open_inotify().unzip(), Arc::new(Notify::new()));
        let reader = Reader { tally, files: BTreeMap::new(), inotify, wake: Arc::clone(&wake) };
        let reader = Arc::new(Mutex::new(reader));
        tokio::spawn(read_changes(Arc::downgrade(&reader), events, wake));
        reader
    }

    pub(super) fn follow(&mut self, folder: &Path, file: FollowedFile) {
        let kinds =
            AddWatchFlags::IN_MODIFY | AddWatchFlags::IN_OPEN | AddWatchFlags::IN_CLOSE_WRITE;
        let add = |it: &Inotify| it.add_watch(&folder.join(FILE_NAME), kinds);
        let watch = self.inotify.as_ref().and_then(|it| add(it).ok());
        if watch.is_none() {
            self.wake.notify_one();
        }
        self.files.insert(folder.to_owned(), Entry { file, watch, has_more: false });
    }

    /// Notes that Tribunal has killed the programs of the files in these folders.
    pub(super) fn note_kill(&mut self, is_killed: impl Fn(&Path) -> bool) {
        for (folder, entry) in &mut self.files {
            entry.file.is_killed |= is_killed(folder);
            entry.file.is_of_running_node &= !entry.file.is_killed;
        }
    }

    /// Notes whether the programs of the files in these folders are those of a running node.
    pub(super) fn note_running(&mut self, is_wanted: impl Fn(&Path) -> bool, is_running: bool) {
        for (_, entry) in self.files.iter_mut().filter(|(folder, _)| is_wanted(folder)) {
            entry.file.is_of_running_node = is_running;
        }
    }

    /// Reads the rest of the file in `folder`, if there is one, and forgets it.
    pub(super) fn close(&mut self, folder: &Path) -> Option<Writer> {
        let Entry { file, watch, .. } = self.files.remove(folder)?;
        // Otherwise the kernel ends the watch with the last user of the file, at a real time.
        let _ = self.inotify.as_ref().zip(watch).map(|(inotify, watch)| inotify.rm_watch(watch));
        Some(file.finish(&mut self.tally))
    }

    pub(super) fn close_all(&mut self) {
        for folder in Vec::from_iter(self.files.keys().cloned()) {
            self.close(&folder);
        }
    }

    /// Reads a part of each changed file. Returns the time after which a round is due in any case.
    fn read_round(&mut self) -> Option<Duration> {
        let events = self.inotify.as_ref().and_then(|it| it.read_events().ok()).unwrap_or_default();
        let are_lost = events.iter().any(|it| it.mask.contains(AddWatchFlags::IN_Q_OVERFLOW));
        for Entry { file, watch, has_more } in self.files.values_mut() {
            let has_changed = watch.is_none_or(|watch| events.iter().any(|it| it.wd == watch));
            let has =
                |kind| events.iter().any(|it| Some(it.wd) == *watch && it.mask.contains(kind));
            file.was_opened |= has(AddWatchFlags::IN_OPEN);
            file.was_changed |= has(AddWatchFlags::IN_MODIFY);
            file.was_closed |= has(AddWatchFlags::IN_CLOSE_WRITE);
            *has_more = (*has_more || has_changed || are_lost) && file.read_part(&mut self.tally);
        }
        if !events.is_empty() || self.files.values().any(|it| it.has_more) {
            return Some(REST);
        }
        self.files.values().any(|it| it.watch.is_none()).then_some(POLL_INTERVAL)
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.wake.notify_one();
    }
}

fn open_inotify() -> Option<(Inotify, AsyncFd<OwnedFd>)> {
    let inotify = Inotify::init(InitFlags::IN_NONBLOCK | InitFlags::IN_CLOEXEC).ok()?;
    let copy = inotify.as_fd().try_clone_to_owned().ok()?;
    // SAFETY: the registration owns its descriptor, which stays open and never changes.
    let events = unsafe { AsyncFd::register_with_interest(copy, Interest::READABLE) };
    Some((inotify, events.ok()?))
}

async fn read_changes(
    reader: Weak<Mutex<Reader>>,
    events: Option<AsyncFd<OwnedFd>>,
    wake: Arc<Notify>,
) {
    let round =
        |it: Arc<Mutex<Reader>>| it.lock().unwrap_or_else(PoisonError::into_inner).read_round();
    while let Some(pause) = reader.upgrade().map(round) {
        match (pause, &events) {
            (Some(pause), _) => sleep(pause).await,
            (None, None) => wake.notified().await,
            (None, Some(events)) => tokio::select! {
                biased;
                () = wake.notified() => {}
                // The next rounds go on until no event is left.
                Ok(mut guard) = events.readable() => guard.clear_ready(),
            },
        }
    }
}
