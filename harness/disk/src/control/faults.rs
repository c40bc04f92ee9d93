//! Disk faults in force, and their effect on each call.

use std::time::Duration;

use tribunal_history::{DiskFault, FaultId, FileSystem};

use crate::volume::Ino;

/// Fault in force.
#[derive(Clone, Copy)]
struct Active {
    id: FaultId,
    /// The fault, whose `skip` or `room` counts down.
    fault: DiskFault,
    delivered: u64,
    /// File whose next sync reports the error again.
    repeats_on: Option<Ino>,
}

/// Disk faults in force.
#[derive(Default)]
pub(crate) struct Faults {
    active: Vec<Active>,
    pub(crate) errors: u64,
}

impl Faults {
    pub(crate) fn set(&mut self, faults: &[(FaultId, DiskFault)]) {
        self.active.retain(|it| faults.iter().any(|(id, _)| *id == it.id));
        for &(id, fault) in faults {
            if !self.active.iter().any(|it| it.id == id) {
                self.active.push(Active { id, fault, delivered: 0, repeats_on: None });
            }
        }
    }

    pub(crate) fn delivered(&self, id: FaultId) -> u64 {
        self.active.iter().find(|it| it.id == id).map_or(0, |it| it.delivered)
    }

    /// Forgets the errors that open files have yet to report.
    pub(crate) fn forget_files(&mut self) {
        self.active.iter_mut().for_each(|it| it.repeats_on = None);
    }

    /// Asks each fault whether it fails a call, and counts the error.
    fn deliver(&mut self, strikes: &mut dyn FnMut(&mut Active) -> bool) -> bool {
        let mut fails = false;
        for active in &mut self.active {
            if strikes(active) {
                active.delivered += 1;
                fails = true;
            }
        }
        self.errors += u64::from(fails);
        fails
    }

    pub(crate) fn has_read_error(&self) -> bool {
        self.active.iter().any(|it| it.fault == DiskFault::ReadError)
    }

    pub(crate) fn fail_read(&mut self) -> bool {
        self.deliver(&mut |it| it.fault == DiskFault::ReadError)
    }

    pub(crate) fn fail_write(&mut self) -> bool {
        self.deliver(&mut |it| match &mut it.fault {
            DiskFault::WriteError { skip } => it.delivered == 0 && is_due(skip),
            _ => false,
        })
    }

    /// Returns the file system to imitate if this sync fails.
    pub(crate) fn fail_sync(&mut self, ino: Ino) -> Option<FileSystem> {
        let mut failed = None;
        self.deliver(&mut |it| {
            let DiskFault::SyncError { file_system, again, skip } = &mut it.fault else {
                return false;
            };
            let is_first = it.delivered == 0 && is_due(skip);
            let strikes = is_first || it.repeats_on == Some(ino);
            if strikes {
                it.repeats_on = (is_first && *again).then_some(ino);
                failed = Some(*file_system);
            }
            strikes
        });
        failed
    }

    /// Returns the additional duration of this sync.
    pub(crate) fn delay_sync(&mut self) -> Duration {
        let mut delay = Duration::ZERO;
        for active in &mut self.active {
            if let DiskFault::Slow { by } = active.fault {
                active.delivered += 1;
                delay += by.to_duration();
            }
        }
        delay
    }

    /// Free bytes; `u64::MAX` unless a fault limits them.
    fn room(&self) -> u64 {
        self.active.iter().fold(u64::MAX, |least, it| match it.fault {
            DiskFault::NoSpace { room } => least.min(room),
            _ => least,
        })
    }

    /// Takes space for `wanted` bytes. Returns the number that it got: if they do not fit, a part
    /// with `allows_part`, otherwise none.
    pub(crate) fn take_room(&mut self, wanted: u64, allows_part: bool) -> u64 {
        let fitting = wanted.min(self.room());
        let taken = if allows_part || fitting == wanted { fitting } else { 0 };
        self.deliver(&mut |it| match &mut it.fault {
            DiskFault::NoSpace { room } => std::mem::replace(room, *room - taken) < wanted,
            _ => false,
        });
        taken
    }
}

/// Counts a call, and returns true if none is left to skip.
fn is_due(skip: &mut u32) -> bool {
    std::mem::replace(skip, skip.saturating_sub(1)) == 0
}
