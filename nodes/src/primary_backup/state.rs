//! State of a server: application of entries, snapshots and their transfer.

use tribunal_history::{CoverageMark, NodeId, Note};

use super::core::RoleState;
use super::{Form, Message, PrimaryBackup, Record};
use crate::machine::{Machine, SnapshotError, decode, encode};
use crate::raft::log::Log;
use crate::raft::{Payload, Position};
use crate::snapshot_transfer::{Chunk, Snapshot, chunk};
use crate::{Config, Effects, WriteId, WriteOp};

/// Multiple of `compact-entries` up to which the log may grow while a backup receives a snapshot.
/// The snapshot must not change during the transfer.
const GROWTH_MAX: u64 = 16;

/// Decodes a snapshot: the position of its last entry, and the state machine.
///
/// # Errors
/// If the bytes are not a valid snapshot, or the snapshot is inconsistent.
pub(super) fn decode_snapshot<F: Form>(
    config: &Config,
    bytes: &[u8],
) -> Result<(Position, Machine), SnapshotError> {
    let (end, mut machine): (Position, Machine) = decode(bytes)?;
    if machine.applied() != end.index {
        return Err(SnapshotError::Contradiction("its state is not that of its last index"));
    }
    if PrimaryBackup::<F>::form_loses_changes() {
        machine.forget_answers();
    }
    Ok((end, machine.completed(config)?))
}

impl<F: Form> PrimaryBackup<F> {
    /// Applies the entries up to `index`. The primary keeps the answers to its commands.
    pub(super) fn apply(&mut self, index: u64, out: &mut Effects<Self>) {
        while self.machine.applied() < index {
            let next = self.machine.applied() + 1;
            let Some(entry) = self.log.entry(next).cloned() else { return };
            let (session, sequence) = entry.origin();
            out.note(Note::Applied { index: next, session, sequence });
            let Payload::Input(input) = &*entry.payload else {
                self.machine.skip(next);
                continue;
            };
            let applied = self.machine.apply(next, input);
            out.notes.extend(applied.mark.map(Note::Mark));
            let RoleState::Primary(leadership) = &mut self.role else { continue };
            let first = leadership.commands.front().map_or(u64::MAX, |command| command.index);
            let place = next.checked_sub(first).and_then(|place| usize::try_from(place).ok());
            if let Some(command) = place.and_then(|place| leadership.commands.get_mut(place)) {
                command.response = Some(applied.response);
            }
        }
    }

    /// Sends a backup the next chunk of the newest snapshot.
    pub(super) fn send_state(
        &mut self,
        to: NodeId,
        received: Option<(u64, u64)>,
        out: &mut Effects<Self>,
    ) {
        if self.saved.is_none() {
            self.compact(out);
        }
        let Some(Snapshot { index, bytes }) = &self.saved else { return };
        let offset = received.filter(|(of, _)| of == index).map_or(0, |(_, bytes)| bytes);
        if offset == 0 {
            out.note(Note::Mark(CoverageMark::SnapshotSent));
        }
        let Chunk { offset, last, bytes } = chunk(bytes, offset, self.config.chunk_bytes);
        let message = Message::State { view: self.view.number, index: *index, offset, last, bytes };
        // Waits for no write: the state contains only entries that are durable on this server.
        out.send_after(to, message, WriteId::NONE);
    }

    /// Replaces the state by a received snapshot. Returns false if the snapshot is unreadable; a
    /// later heartbeat requests it again.
    pub(super) fn install(&mut self, index: u64, bytes: Vec<u8>, out: &mut Effects<Self>) -> bool {
        let Ok((end, machine)) = decode_snapshot::<F>(&self.config, &bytes) else { return false };
        if end.index != index {
            return false;
        }
        self.machine = machine;
        self.committed = index;
        if self.log.position(index) == Some(end) {
            // The entries after the snapshot may be acknowledged, so they stay.
            self.log.compact(index);
        } else {
            self.log = Log::starting_at(end);
            self.durability.truncated(0);
        }
        out.note(Note::Mark(CoverageMark::SnapshotInstalled));
        out.note(Note::Committed { index });
        self.checkpoint(Snapshot { index, bytes: bytes.into() }, out);
        true
    }

    /// Replaces the applied part of the log by a snapshot once enough entries are applied.
    pub(super) fn compact_if_due(&mut self, out: &mut Effects<Self>) {
        let since = self.machine.applied() - self.saved.as_ref().map_or(0, |saved| saved.index);
        let limit = self.config.compact_entries.max(1);
        let is_in_transfer = match &self.role {
            RoleState::Primary(leadership) => {
                leadership.backups.values().any(|peer| peer.receives_state)
            }
            _ => false,
        };
        if since >= if is_in_transfer { limit.saturating_mul(GROWTH_MAX) } else { limit } {
            self.compact(out);
            out.note(Note::Mark(CoverageMark::Compacted));
        }
    }

    /// Saves a snapshot. The last `compact_entries / 4` applied entries remain in memory for
    /// backups that are slightly behind.
    fn compact(&mut self, out: &mut Effects<Self>) {
        let index = self.machine.applied();
        let Some(end) = self.log.position(index) else { return };
        let bytes = encode(&(end, &self.machine)).into();
        let kept = self.config.compact_entries / 4;
        self.log.compact(index.saturating_sub(kept).max(self.log.base().index));
        self.checkpoint(Snapshot { index, bytes }, out);
    }

    /// Replaces the whole content of the disk by a snapshot, the views, and the entries after the
    /// snapshot.
    fn checkpoint(&mut self, snapshot: Snapshot, out: &mut Effects<Self>) {
        let mut tail = vec![Record::View(self.view.clone())];
        tail.extend(self.next_view.iter().map(|(_, view)| Record::View(view.clone())));
        tail.extend(self.election_record());
        let entries = self.log.entries().filter(|(index, _)| *index > snapshot.index);
        tail.extend(entries.map(|(index, entry)| Record::Entry {
            index,
            entry: entry.clone(),
            committed: self.committed,
        }));
        let write = out.write(vec![WriteOp::Checkpoint { snapshot: snapshot.bytes.clone(), tail }]);
        self.durability.issued(write, self.log.last().index);
        self.saved = Some(snapshot);
    }
}
