//! Watches for the first read of a file. Stopping at every `read` would slow the whole node.

use std::fs::File;
use std::io::Read;

use crate::sys::{self, FileId};

/// Largest number of files that are watched at once.
const WATCHES_MAX: usize = 256;

#[derive(Default)]
pub(super) struct Reads {
    /// Queue of inotify. Few nodes need one, and a user may have only few.
    events: Option<File>,
    watches: Vec<(i32, FileId)>,
}

impl Reads {
    /// Watches a file. `None` if that is not possible.
    pub(super) fn watch(&mut self, path: &str, id: FileId) -> Option<()> {
        self.events = self.events.take().or_else(|| sys::file_events().ok());
        let events = self.events.as_ref().filter(|_| self.watches.len() < WATCHES_MAX)?;
        let number = sys::watch(events, path, libc::IN_ACCESS | libc::IN_ONESHOT).ok()?;
        self.watches.retain(|it| it.0 != number);
        self.watches.push((number, id));
        Some(())
    }

    pub(super) fn watched(&self) -> impl Iterator<Item = FileId> {
        self.watches.iter().map(|it| it.1)
    }

    pub(super) fn is_watched(&self, id: FileId) -> bool {
        self.watches.iter().any(|it| it.1 == id)
    }

    /// Takes the next file that was read.
    pub(super) fn take(&mut self) -> Option<FileId> {
        loop {
            // An event of a file has no name.
            let mut event = [[0; 4]; 4];
            let mut events = self.events.as_ref().filter(|_| !self.watches.is_empty())?;
            events.read_exact(event.as_flattened_mut()).ok()?;
            let (number, mask) = (i32::from_ne_bytes(event[0]), u32::from_ne_bytes(event[1]));
            if let Some(index) = self.watches.iter().position(|it| it.0 == number) {
                let (_, id) = self.watches.swap_remove(index);
                if mask & libc::IN_ACCESS != 0 {
                    return Some(id);
                }
            }
        }
    }
}
