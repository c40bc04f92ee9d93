//! Choice of the window with which a long run of a workload is judged.

use tribunal_engine::{Obligations, Window};
use tribunal_history::{Object, Plan};
use tribunal_workloads::{GeneratorOptions, KeyDistribution, Workload};

/// Largest number of lists in use at a time, each half as often as the one before, at which the
/// rarest is finished within a usual window. Until then it keeps all later transactions.
const EXPONENTIAL_KEYS_MAX: u32 = 12;

/// Window of this many operations for a run on registers or lists.
pub(crate) fn window(
    obligations: Obligations,
    operations: u64,
    plan: &Plan,
    workload: &Workload,
) -> Option<Window> {
    if workload.object != Object::MultiList {
        return Window::new(obligations, operations, plan.time_limit);
    }
    let options = GeneratorOptions::read(plan.seed, plan.concurrency, &plan.options).ok()?;
    let shape = options.transactions;
    let keys_finish = plan.mix.is_none()
        && (shape.distribution != KeyDistribution::Exponential
            || options.active_keys() <= EXPONENTIAL_KEYS_MAX);
    Window::of_lists(obligations, operations, plan.time_limit, shape.writes_per_key)
        .filter(|_| keys_finish)
}
