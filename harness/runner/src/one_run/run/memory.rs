//! Limits of the memory of a live run: which operations it may drop, and when its load must end.

use tribunal_checkers::Budget;
use tribunal_engine::{MemoryLimits, RunFolder, StoreError, Window};
use tribunal_history::{
    FaultFamily, FaultProfile, Function, Object, Record, Trial, with_thousands,
};
use tribunal_systems::Foreign;

use crate::one_run::environment;
use crate::one_run::plan::PreparedTest;
use crate::one_run::workload::window::window;

/// Fraction of the machine's memory for the history. Checks and the page need much more.
const HISTORY_SHARE: u64 = 8;
/// Fraction of the machine's memory for one check.
const CHECK_SHARE: u64 = 4;
/// Memory of a typical operation in the history, and of a typical transaction in its check.
const OPERATION_BYTES: u64 = 150;
const TRANSACTION_BYTES: u64 = 450;

/// Memory that the history of a run may use, in bytes.
pub(super) fn history_bytes() -> Option<u64> {
    environment::memory_bytes().map(|bytes| bytes / HISTORY_SHARE)
}

/// Memory that the check after a run may use, in bytes.
pub(crate) fn check_bytes() -> u64 {
    environment::memory_bytes().map_or(0, |bytes| bytes / CHECK_SHARE).max(Budget::DEFAULT.bytes)
}

/// Limits of a run. Warns if its plan will probably reach one.
pub(super) fn limits(prepared: &PreparedTest) -> MemoryLimits {
    let has_transactions =
        matches!(prepared.workload.object, Object::MultiList | Object::MultiRegister);
    let limits = MemoryLimits {
        window: window_of(prepared),
        history_bytes_max: history_bytes(),
        // The final reads need the rest.
        check_bytes_max: has_transactions.then(|| check_bytes() / 5 * 4),
    };
    let of_check = limits.check_bytes_max.map(|bytes| bytes / TRANSACTION_BYTES);
    let most =
        limits.history_bytes_max.map(|it| it / OPERATION_BYTES).into_iter().chain(of_check).min();
    let plan = &prepared.plan;
    let planned = plan.rate.saturating_mul(plan.time_limit.as_millis()) / 1_000;
    if let Some(most) = most.filter(|most| planned > *most)
        && limits.window.is_none()
    {
        prepared.context.say(format!(
            "warning: this run keeps all its operations in memory, which has room for about {} of \
             the {} planned ones, and its load ends there; {}",
            with_thousands(most),
            with_thousands(planned),
            MemoryLimits::REMEDY
        ));
    }
    limits
}

/// `None` unless the clients only read and write registers, or append to lists, with values that
/// never repeat.
fn window_of(prepared: &PreparedTest) -> Option<Window> {
    use Function::{Cas, Get, Put, Read, Write};
    let workload = &prepared.workload;
    let has_registers = matches!(workload.object, Object::Register | Object::Map)
        && workload.functions.iter().all(|it| matches!(it, Read | Write | Cas | Get | Put))
        && !workload.has_own_model()
        && prepared.has_unique_values();
    let is_plain = (has_registers || workload.object == Object::MultiList)
        && prepared.test().own.is_empty()
        // Such a run is judged outside its world, from its files.
        && !prepared.cluster.is_virtual()
        // Grades need every operation.
        && prepared.system.programs().and_then(Foreign::messages).is_none();
    let mut faults = FaultProfile::planned(&prepared.plan.schedule.faults);
    // A stalled machine counts as a pause.
    faults.insert(FaultFamily::Pause);
    let obligations = is_plain.then(|| prepared.obligations(faults))?;
    window(obligations, prepared.window, &prepared.plan, workload)
}

/// Reads from the run's file what the checkers need of the dropped operations.
///
/// # Errors
/// If the file cannot be read, or these operations do not fit into memory.
pub(super) fn restore(
    record: &mut Record,
    folder: &RunFolder,
    trial: &Trial,
    prepared: &PreparedTest,
) -> Result<(), StoreError> {
    if prepared.workload.object != Object::MultiList {
        let bytes_max = history_bytes().unwrap_or(u64::MAX);
        return folder.restore_doubted_keys(record, trial.plan.time_limit, bytes_max);
    }
    if let Some(window) = record.history.dropped().and_then(|_| window_of(prepared)) {
        let budget = Budget { bytes: check_bytes(), ..Budget::DEFAULT };
        record.history = folder.judged_record(trial, window, &budget)?.0.history;
    }
    Ok(())
}
