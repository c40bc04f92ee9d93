//! Keeps the record of a live run within its limits of memory.
//!
//! The driver records and monitors a run itself until the history fills its window. From then on a
//! thread of its own records, judges the record in parts and drops operations, so that no check
//! delays a client.

use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tribunal_checkers::{Budget, Isolation};
use tribunal_cluster::Entry;
use tribunal_history::{Check, GateKind, History, Nanos, Record, with_thousands};

use super::recorder::Recorder;
use super::remarks::Details;
use super::{OnlineMonitors, OnlineViolation};
use crate::judge::Window;
use crate::store::StoreError;

/// Number of entries that go to the thread together.
const BATCH_ENTRIES: usize = 1 << 10;
/// Number of batches that may wait for the thread. After these, the driver waits too.
const BATCHES_MAX: usize = 1 << 10;
/// Number of events between two measurements of the history.
const MEASURE_INTERVAL: usize = 1 << 12;
/// Time limit for judging one part.
const PART_TIME_MAX: Duration = Duration::from_secs(60);
/// Shortest time between two parts that are judged only to end the load at a violation.
const ALARM_INTERVAL_MIN: Duration = Duration::from_secs(5);
/// Such parts take at most this fraction of the time.
const ALARM_SHARE: u32 = 10;

/// Limits of the history that a run keeps in memory. With the default, it keeps all.
#[derive(Default)]
pub struct MemoryLimits {
    /// `None` if no operation may be dropped.
    pub window: Option<Window>,
    /// Memory of the history in bytes at which the load ends.
    pub history_bytes_max: Option<u64>,
    /// The same for the memory that a check of transactions will need.
    pub check_bytes_max: Option<u64>,
}

/// Record and monitors of a live run.
pub(super) struct Recording {
    pub(super) monitors: OnlineMonitors,
    place: Place,
    /// Window that the history has not filled yet.
    window: Option<Window>,
    /// Whether the load has ended, or has been told to.
    is_load_over: bool,
    /// Number of operations with which a limit ended the load.
    full_at: Option<u64>,
}

enum Place {
    Driver(Box<MeasuredRecord>),
    Thread {
        batch: Vec<Message>,
        batches: SyncSender<Vec<Message>>,
        state: SharedState,
        thread: JoinHandle<Option<MeasuredRecord>>,
    },
}

enum Message {
    Entry(Entry, Details),
    EndOfLoad,
}

/// State of the record that the driver acts on.
#[derive(Clone, Default)]
struct State {
    has_failed: bool,
    /// Number of operations with which the history reached a limit.
    full_at: Option<u64>,
    violation: Option<OnlineViolation>,
}

type SharedState = Arc<Mutex<State>>;

/// Record with its size.
struct MeasuredRecord {
    recorder: Recorder,
    history_bytes_max: Option<u64>,
    check_bytes_max: Option<u64>,
    /// Memory that a check of the measured transactions needs.
    check_bytes: u64,
    /// Length of the history at the last measurement.
    measured: usize,
    state: State,
}

impl Recording {
    pub(super) fn new(
        recorder: Recorder,
        monitors: OnlineMonitors,
        limits: MemoryLimits,
    ) -> Recording {
        let MemoryLimits { window, history_bytes_max, check_bytes_max } = limits;
        let state = State::default();
        let record = MeasuredRecord {
            recorder,
            history_bytes_max,
            check_bytes_max,
            check_bytes: 0,
            measured: 0,
            state,
        };
        Recording {
            monitors,
            place: Place::Driver(Box::new(record)),
            window,
            is_load_over: false,
            full_at: None,
        }
    }

    /// Adds an entry. Returns true if the load must end now.
    pub(super) fn record(&mut self, now: Nanos, entry: Entry, details: Details) -> bool {
        let Place::Driver(record) = &mut self.place else {
            self.send(Message::Entry(entry, details));
            return false;
        };
        self.monitors.note(&entry);
        record.record(entry, &details);
        let history = record.recorder.history();
        let must_end_load = self.monitors.look(now, history);
        // After a violation nothing could be dropped.
        let is_due = |window: &mut Window| history.len() > window.first_length();
        if let Some(window) = self.window.take_if(is_due)
            && self.monitors.violation().is_none()
        {
            self.move_to_thread(window);
        }
        must_end_load
    }

    /// Keeps all operations from now on, because figures of the recovery need them.
    pub(super) fn end_load(&mut self) {
        (self.window, self.is_load_over) = (None, true);
        self.send(Message::EndOfLoad);
    }

    fn send(&mut self, message: Message) {
        let Place::Thread { batch, .. } = &mut self.place else { return };
        batch.push(message);
        if batch.len() >= BATCH_ENTRIES {
            self.flush();
        }
    }

    /// Lets the entries so far reach their files.
    pub(super) fn flush(&mut self) {
        match &mut self.place {
            Place::Driver(record) => record.flush(),
            // Only a panic ends the thread early, and `finish` reports that.
            Place::Thread { batch, batches, .. } => drop(batches.send(std::mem::take(batch))),
        }
    }

    fn state(&self) -> State {
        match &self.place {
            Place::Driver(record) => record.state.clone(),
            Place::Thread { state, .. } => {
                state.lock().unwrap_or_else(PoisonError::into_inner).clone()
            }
        }
    }

    /// Whether a write has failed.
    pub(super) fn has_failed(&self) -> bool {
        self.state().has_failed
    }

    /// Returns true once, if the history has reached a limit or a part has a violation at which the
    /// load must end.
    pub(super) fn must_end_load(&mut self) -> bool {
        let State { full_at, violation, .. } = self.state();
        let must_end = violation.is_some_and(|it| self.monitors.raise(it)) || full_at.is_some();
        if self.is_load_over || !must_end {
            return false;
        }
        (self.is_load_over, self.full_at) = (true, full_at);
        true
    }

    /// Moves the record to a thread. It stays here, and whole, if no thread starts.
    #[expect(clippy::disallowed_methods, reason = "only live runs use the thread")]
    fn move_to_thread(&mut self, window: Window) {
        let ((batches, received), (handed, taken)) = (sync_channel(BATCHES_MAX), channel());
        let state = SharedState::default();
        let (shared, is_prompt) = (Arc::clone(&state), self.monitors.ends_load());
        let work = move || {
            Some(record_in_parts(taken.recv().ok()?, window, is_prompt, &received, &shared))
        };
        let Ok(thread) = std::thread::Builder::new().name("recorder".into()).spawn(work) else {
            return;
        };
        let on_thread = Place::Thread { batch: Vec::new(), batches, state, thread };
        if let Place::Driver(record) = std::mem::replace(&mut self.place, on_thread) {
            drop(handed.send(*record));
        }
        self.monitors.retire();
    }

    /// Returns the record, the first error of its files, and rows of the health table.
    pub(super) fn finish(mut self) -> (Record, Option<StoreError>, OnlineMonitors, Vec<Check>) {
        self.flush();
        let record = match self.place {
            Place::Driver(record) => *record,
            Place::Thread { batches, thread, .. } => {
                drop(batches);
                let record = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
                record.expect("invariant: the thread got the record")
            }
        };
        if let Some(violation) = record.state.violation {
            self.monitors.raise(violation);
        }
        let (record, error) = record.recorder.finish();
        let rows = rows(&record.history, self.full_at);
        (record, error, self.monitors, rows)
    }
}

impl MeasuredRecord {
    fn record(&mut self, entry: Entry, details: &Details) {
        self.recorder.record(entry, details);
        let history = self.recorder.history();
        // Measuring takes time in proportion to the history.
        if history.len() < self.measured + MEASURE_INTERVAL.max(self.measured / 64) {
            return;
        }
        let new = &history.events()[std::mem::replace(&mut self.measured, history.len())..];
        if self.check_bytes_max.is_some() {
            self.check_bytes += Isolation::least_bytes(new, history.values());
        }
        let is_full = self.check_bytes_max.is_some_and(|max| self.check_bytes >= max)
            || self.history_bytes_max.is_some_and(|max| history.bytes() as u64 > max);
        self.state.full_at = self.state.full_at.or(is_full.then_some(history.len() as u64 / 2));
    }

    fn flush(&mut self) {
        self.recorder.flush();
        self.state.has_failed = self.recorder.failed();
    }

    /// Judges the record so far and drops operations. Returns the length of the next part.
    fn judge_part(&mut self, window: &mut Window, began: Instant) -> usize {
        let record = self.recorder.record_so_far();
        let budget = Budget { stop: &|| began.elapsed() > PART_TIME_MAX, ..Budget::DEFAULT };
        let judged = window.judge(record, Nanos::MAX, &budget);
        if let (Some((checker, finding)), Some(last)) =
            (judged.violation, record.history.events().last())
        {
            let event = record.history.number_of(record.history.len() as u32 - 1);
            let violation =
                OnlineViolation { checker, time: last.time, event, words: finding.summary };
            self.state.violation.get_or_insert(violation);
        }
        if judged.is_dropped.contains(&true) {
            self.recorder.drop_operations(&judged.is_dropped, window.dropped());
            (self.measured, self.check_bytes) = (0, 0);
        }
        self.recorder.history().len() + judged.events
    }
}

/// Records all entries until their channel closes. With `is_prompt` it judges every few seconds.
#[expect(clippy::disallowed_methods, reason = "only live runs use the clock")]
fn record_in_parts(
    mut record: MeasuredRecord,
    mut window: Window,
    is_prompt: bool,
    batches: &Receiver<Vec<Message>>,
    state: &SharedState,
) -> MeasuredRecord {
    let (mut due, mut alarm_due, mut is_in_load) = (0, Instant::now(), true);
    for batch in batches {
        for message in batch {
            match message {
                Message::Entry(entry, details) => record.record(entry, &details),
                Message::EndOfLoad => is_in_load = false,
            }
        }
        record.flush();
        let began = Instant::now();
        let is_due = record.recorder.history().len() >= due || is_prompt && began >= alarm_due;
        if is_due && is_in_load {
            due = record.judge_part(&mut window, began);
            alarm_due = Instant::now() + ALARM_INTERVAL_MIN.max(began.elapsed() * ALARM_SHARE);
        }
        *state.lock().unwrap_or_else(PoisonError::into_inner) = record.state.clone();
    }
    record.recorder.remove_closed_keys(&window);
    record
}

fn rows(history: &History, full_at: Option<u64>) -> Vec<Check> {
    let dropped = history.dropped().map(|dropped| {
        let count = with_thousands(dropped.operations());
        GateKind::JudgedInParts.row(format!("{count} legal operations; the file has them"))
    });
    let full = full_at.map(|operations| {
        let figure =
            format!("the load ended early, with {} operations", with_thousands(operations));
        GateKind::FitsInMemory.check(false, figure, MemoryLimits::REMEDY)
    });
    dropped.into_iter().chain(full).collect()
}

impl MemoryLimits {
    /// Name of the row of a run whose history reached a limit.
    pub const FULL: &str = Check::FITS_IN_MEMORY;
    /// Remedy for a history that reaches a limit.
    pub const REMEDY: &str = "lower --rate, or make several shorter runs with --runs";
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Function, NodeId, Operation, Outcome, ProcessId, Value};

    use super::*;
    use crate::store::RunFolder;

    /// Records up to 10,000 transactions. Returns the number after which the load had to end, and
    /// the rows.
    fn record_until_full(limits: MemoryLimits, has_load_ended: bool) -> (Option<i64>, Vec<Check>) {
        let store = tempfile::tempdir().unwrap();
        let recorder = Recorder::create(&RunFolder::create(store.path(), "run").unwrap());
        let mut recording =
            Recording::new(recorder, OnlineMonitors::new(Vec::new(), false), limits);
        if has_load_ended {
            recording.end_load();
        }
        let full = (0..10_000).find(|number| {
            let step = Value::List([Value::text("w"), Value::Int(0), Value::Int(*number)].into());
            let (time, process, steps) = (Nanos::ZERO, ProcessId(0), Value::List([step].into()));
            let operation = Operation::new(Function::Txn, Value::Nil, steps.clone());
            let invocation = Entry::Invoke { time, process, node: NodeId(1), operation };
            for entry in
                [invocation, Entry::Complete { time, process, outcome: Outcome::Ok(steps) }]
            {
                recording.record(time, entry, Details::default());
            }
            recording.must_end_load()
        });
        (full, recording.finish().3)
    }

    #[test]
    fn each_limit_ends_the_load_and_fails_a_row() {
        let of_history =
            || MemoryLimits { history_bytes_max: Some(500_000), ..MemoryLimits::default() };
        let of_check = MemoryLimits { check_bytes_max: Some(1_000_000), ..MemoryLimits::default() };
        for limits in [of_history(), of_check] {
            let (full, rows) = record_until_full(limits, false);
            assert!(full.is_some_and(|it| (2_000..8_000).contains(&it)), "{full:?}");
            assert_eq!((&*rows[0].name, rows[0].passed), (MemoryLimits::FULL, Some(false)));
        }
        assert_eq!(record_until_full(of_history(), true), (None, Vec::new()));
        assert_eq!(record_until_full(MemoryLimits::default(), false), (None, Vec::new()));
    }
}
