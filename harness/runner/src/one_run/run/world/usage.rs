//! Row that says which programs have made a world slow.

use tribunal_history::{Check, GateKind, with_thousands};
use tribunal_world::{Ending, ProcessorUse};

/// Number of programs that the row names.
const NAMED_MAX: usize = 5;

pub(super) fn row(ending: &Ending) -> Check {
    let describe = |ProcessorUse { program, time, calls, busiest }: &ProcessorUse| {
        let thread =
            busiest.as_ref().map(|(time, id, name)| format!(", {time} in thread {id} ({name})"));
        format!(
            "{program}: {time} and {} calls{}",
            with_thousands(*calls),
            thread.unwrap_or_default()
        )
    };
    let programs = ending.usage.iter().take(NAMED_MAX).map(describe);
    let supervisor = format!("the supervisor, for all calls: {}", ending.supervisor_time);
    GateKind::ProcessorUse.row(Vec::from_iter(programs.chain([supervisor])).join("; "))
}
