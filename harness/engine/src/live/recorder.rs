//! Record of a live run, in memory and on disk.

use std::collections::BTreeMap;

use serde::Serialize;
use tribunal_cluster::Entry;
use tribunal_history::{
    Dropped, FaultId, FaultRecord, History, HistoryError, Record, ValueId, jsonl,
};

use super::remarks::Details;
use crate::judge::Window;
use crate::store::{LineFile, RunFolder, StoreError};

/// Size at which the buffered history is written to its file.
const BUFFER_BYTES: usize = 64 * 1024;

/// Record in memory, and the files to which each new entry is appended.
pub(super) struct Recorder {
    folder: RunFolder,
    record: Record,
    faults: BTreeMap<FaultId, FaultRecord>,
    history: Sink,
    fault_lines: Sink,
    node_lines: Sink,
    error: Option<StoreError>,
}

/// File of JSON lines with its write buffer. `file` is `None` after an error.
struct Sink {
    name: &'static str,
    file: Option<LineFile>,
    buffer: Vec<u8>,
}

impl Sink {
    fn open(folder: &RunFolder, name: &'static str) -> Result<Sink, StoreError> {
        Ok(Sink { name, file: Some(LineFile::create(folder, name)?), buffer: Vec::new() })
    }

    fn line<T: Serialize>(&mut self, value: &T) {
        serde_json::to_writer(&mut self.buffer, value).expect("invariant: records are plain data");
        self.buffer.push(b'\n');
    }

    fn flush(&mut self) -> Result<(), StoreError> {
        if self.buffer.is_empty() {
            return Ok(());
        }
        let written = match &mut self.file {
            Some(file) => file.append(&self.buffer),
            None => Ok(()),
        };
        self.buffer.clear();
        written.map_err(|source| {
            // The failed write may have left an incomplete line. Write nothing after it: readers
            // accept an incomplete line only at the end of the file.
            self.file = None;
            StoreError::write(self.name, source)
        })
    }
}

impl Recorder {
    pub(super) fn create(folder: &RunFolder) -> Recorder {
        let mut error = None;
        let mut open = |name| match Sink::open(folder, name) {
            Ok(sink) => sink,
            Err(problem) => {
                error = Some(problem);
                Sink { name, file: None, buffer: Vec::new() }
            }
        };
        let mut history = open(folder.history_name());
        let (fault_lines, node_lines) = (open("faults.jsonl"), open("nodes.jsonl"));
        let mut record = Record::default();
        match folder.test_file() {
            Ok(test) => record.set_test(test),
            Err(problem) => error = Some(problem),
        }
        history.buffer.extend_from_slice(jsonl::header(&record.history).as_bytes());
        Recorder {
            folder: folder.clone(),
            record,
            faults: BTreeMap::new(),
            history,
            fault_lines,
            node_lines,
            error,
        }
    }

    /// Returns true if a write has failed.
    pub(super) const fn failed(&self) -> bool {
        self.error.is_some()
    }

    /// History so far.
    pub(super) const fn history(&self) -> &History {
        &self.record.history
    }

    /// Record so far.
    pub(super) fn record_so_far(&mut self) -> &Record {
        self.record.faults = self.faults.values().cloned().collect();
        &self.record
    }

    /// Removes the marked operations from memory. `dropped` has counted them.
    pub(super) fn drop_operations(&mut self, is_dropped: &[bool], dropped: &Dropped) {
        if self.record.history.dropped().is_none() {
            // Without the mark, a killed run is read whole, with the same results.
            drop(self.folder.mark_as_long());
        }
        self.record.history = self.record.history.without(is_dropped).0;
        self.record.history.set_dropped(dropped.clone());
    }

    /// Leaves only what a checker can judge without the dropped operations. No entry may follow.
    pub(super) fn remove_closed_keys(&mut self, window: &Window) {
        window.remove_closed_keys(&mut self.record);
    }

    /// Adds an entry. A completion also gets the client's remark.
    pub(super) fn record(&mut self, entry: Entry, details: &Details) {
        let added = match entry {
            Entry::Invoke { time, process, node, operation } => {
                self.record.history.invoke(time, process, Some(node), &operation)
            }
            Entry::Complete { time, process, outcome } => {
                let history = &mut self.record.history;
                history.complete(time, process, &outcome).inspect(|_| {
                    let text = details.error_text.as_ref();
                    let text = text.map(|text| history.values_mut().intern_text(text));
                    history.add_remark(text.unwrap_or(ValueId::NIL), details.answered_by);
                    if details.is_given_up {
                        history.mark_given_up();
                    }
                    if let Some(result) = &details.partial_result {
                        history.add_partial_result(result);
                    }
                })
            }
            Entry::Fault(fault) => {
                self.fault_lines.line(&fault);
                self.faults.insert(fault.planned.id, *fault);
                return;
            }
            Entry::Node(event) => {
                self.node_lines.line(&event);
                self.record.node_events.push(event);
                return;
            }
        };
        self.event_added(added);
        if self.history.buffer.len() >= BUFFER_BYTES {
            self.flush();
        }
    }

    fn event_added(&mut self, added: Result<u32, HistoryError>) {
        match added {
            Ok(position) => {
                jsonl::write_event(&self.record.history, position, &mut self.history.buffer);
            }
            Err(problem) => {
                self.error.get_or_insert(StoreError::Event(problem));
            }
        }
    }

    /// Writes the buffers to the files, so that their content survives the end of this process.
    pub(super) fn flush(&mut self) {
        for sink in [&mut self.history, &mut self.fault_lines, &mut self.node_lines] {
            if let Err(problem) = sink.flush() {
                self.error.get_or_insert(problem);
            }
        }
    }

    /// Flushes the buffers and returns the record, with the first error.
    pub(super) fn finish(mut self) -> (Record, Option<StoreError>) {
        self.flush();
        if let Some(Err(source)) = self.history.file.take().map(LineFile::close) {
            self.error.get_or_insert(StoreError::write(self.history.name, source));
        }
        self.record.faults = self.faults.into_values().collect();
        (self.record, self.error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_write_closes_the_file() {
        let full = std::fs::OpenOptions::new().write(true).open("/dev/full").unwrap();
        let mut sink =
            Sink { name: "history.jsonl", file: Some(LineFile::Plain(full)), buffer: Vec::new() };
        sink.line(&1);
        assert!(sink.flush().is_err(), "the device is full");
        assert!(sink.file.is_none() && sink.buffer.is_empty());
        sink.line(&2);
        assert!(sink.flush().is_ok(), "the error is reported once");
    }
}
