//! Finds the faults in the nemesis entries of other tools' histories.
//!
//! Jepsen's nemesis is a process whose operations are all `info`. Each operation occurs twice: at
//! its start and at its end. Every test names its operations itself, so this module searches for
//! the words that Jepsen's own nemeses use. An operation without such a word is an unknown fault.

use super::nemesis_action::{NemesisAction, family, kind, nodes};
use super::times::{TimeField, Times};
use crate::released::fault::UNKNOWN;
use crate::{
    At, Fault, FaultFamily, FaultId, FaultRecord, Injection, Nanos, PlannedFault, Targets,
};

/// Maximum number of nemesis entries to keep.
const ENTRIES_MAX: usize = 2_000;

/// Maximum number of characters to keep of an entry's value.
const TEXT_MAX: usize = 160;

/// Entries of a nemesis.
#[derive(Debug, Default)]
pub(super) struct Nemesis {
    actions: Vec<NemesisAction>,
}

/// Unit of the events' times in the history. Nemesis entries get times in the same unit.
#[derive(Clone, Copy, Debug)]
pub(super) enum Axis<'a> {
    /// Nanoseconds. The second value is the time in the file that becomes 0.
    Time(&'a Times, Nanos),
    Lines,
    Events,
}

impl Axis<'_> {
    fn time(self, action: &NemesisAction) -> Option<Nanos> {
        match self {
            Axis::Time(times, zero) => Some(times.resolve(action.moment?).since(zero)),
            Axis::Lines => Some(Nanos(action.line)),
            Axis::Events => Some(Nanos(action.events as u64)),
        }
    }
}

/// Effect of a nemesis operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ActionEffect {
    Begin(FaultFamily),
    End(FaultFamily),
    Other,
}

/// Meaning of operations that are called only `start` and `stop`.
#[derive(Clone, Copy, Debug)]
struct StartAndStop {
    family: FaultFamily,
    /// True if `start` restarts killed nodes.
    is_restart: bool,
}

impl StartAndStop {
    /// Determines the family from the values of these operations. It is unknown unless they name
    /// exactly one.
    fn of(actions: &[NemesisAction]) -> StartAndStop {
        let named = |function: &str| {
            let own = actions.iter().filter(|action| action.function == function);
            let mut named = own.filter_map(|action| family(&action.value.to_lowercase()));
            let first = named.next()?;
            Some(if named.all(|other| other == first) { first } else { UNKNOWN })
        };
        let family = named("start").or_else(|| named("stop")).unwrap_or(UNKNOWN);
        let is_restart = actions.iter().any(|action| action.function == "kill");
        StartAndStop { family, is_restart }
    }

    fn effect(self, function: &str) -> ActionEffect {
        match function {
            "start" if self.is_restart => return ActionEffect::End(FaultFamily::Kill),
            "start" => return ActionEffect::Begin(self.family),
            "stop" => return ActionEffect::End(self.family),
            "heal" => return ActionEffect::End(FaultFamily::Partition),
            _ => {}
        }
        let has = |wanted: &[&str]| {
            let mut words = function.split(|letter: char| !letter.is_alphanumeric());
            words.any(|word| wanted.contains(&word))
        };
        let ends = has(&["stop", "reset", "heal", "end", "fast"]);
        match family(function) {
            _ if function.starts_with("check") => ActionEffect::Other,
            None if has(&["resume", "continue"]) => ActionEffect::End(FaultFamily::Pause),
            None if has(&["restart"]) => ActionEffect::End(FaultFamily::Kill),
            None if has(&["start"]) && has(&["node", "nodes", "db"]) => {
                ActionEffect::End(FaultFamily::Kill)
            }
            family if ends => ActionEffect::End(family.unwrap_or(UNKNOWN)),
            family => ActionEffect::Begin(family.unwrap_or(UNKNOWN)),
        }
    }
}

/// A fault under construction.
struct FaultDraft<'a> {
    record: FaultRecord,
    /// The entry that begins the fault, with its position among the nemesis entries.
    begun: (usize, &'a NemesisAction),
    /// The entry that confirms the start of the fault.
    confirmation: Option<&'a NemesisAction>,
    /// The last entry that ends the fault, with its position. True if it confirms an earlier end.
    ended: Option<(usize, &'a NemesisAction, bool)>,
}

impl<'a> FaultDraft<'a> {
    fn new(
        id: u32,
        family: FaultFamily,
        (place, action): (usize, &'a NemesisAction),
        time: Nanos,
    ) -> Self {
        let planned = PlannedFault {
            id: FaultId(id),
            family,
            kind: kind(family, action),
            targets: Targets::Nodes(nodes(&action.value)),
            at: At::Time(time),
            lasts: None,
        };
        let mut record = FaultRecord::planned(planned);
        record.begun = Some(time);
        FaultDraft { record, begun: (place, action), confirmation: None, ended: None }
    }

    /// Records the next entry if it confirms the start of the fault; otherwise returns false.
    fn confirm_start(&mut self, (place, action): (usize, &'a NemesisAction), time: Nanos) -> bool {
        let (begun, first) = self.begun;
        if self.confirmation.is_some() || begun + 1 != place || first.function != action.function {
            return false;
        }
        self.confirmation = Some(action);
        self.record.installed = Some(time);
        let planned = &mut self.record.planned;
        let named = nodes(&action.value);
        if !named.is_empty() {
            planned.targets = Targets::Nodes(named);
        }
        true
    }

    /// Records an entry that ends the fault or confirms its end.
    fn end(&mut self, (place, action): (usize, &'a NemesisAction), time: Nanos) {
        let is_new = match self.ended {
            None => true,
            Some((before, _, is_confirmed)) => !is_confirmed && before + 1 == place,
        };
        if is_new {
            self.ended = Some((place, action, self.ended.is_some()));
            self.record.healed = Some(time);
        }
    }

    fn finish(mut self, end: Nanos, first_ok: &impl Fn(usize) -> Option<Nanos>) -> FaultRecord {
        let record = &mut self.record;
        let begun = record.begun.unwrap_or(Nanos::ZERO);
        record.installed = record.installed.or(record.begun);
        let planned = &mut record.planned;
        let is_instant = matches!(planned.family, FaultFamily::Power | FaultFamily::DiskLoss)
            || (planned.is_unknown() && !self.begun.1.function.starts_with("start"));
        if record.healed.is_some() || !is_instant {
            planned.lasts = Some(record.healed.unwrap_or(end).since(begun));
        }
        let mut evidence = self.begun.1.to_string();
        if let Some(done) = self.confirmation.filter(|done| done.value != self.begun.1.value) {
            evidence = format!("{evidence}: {}", done.value);
        }
        record.injection = Some(Injection::Installed(evidence));
        if let Some((_, action, _)) = self.ended {
            record.healing = Some(Injection::Installed(action.to_string()));
            record.first_ok = first_ok(action.events);
        }
        let kind = planned.kind.on_nodes();
        if let (Some(kind), Targets::Nodes(nodes)) = (kind, &planned.targets)
            && !nodes.is_empty()
        {
            let (id, nodes) = (planned.id, nodes.clone());
            record.resolved = Some(Fault { id, kind, links: Vec::new(), nodes });
        }
        self.record
    }
}

impl Nemesis {
    /// Follows a removal of events. `moved` gives the new position for an old one.
    pub(super) fn move_events(&mut self, moved: &dyn Fn(usize) -> usize) {
        self.actions.iter_mut().for_each(|action| action.events = moved(action.events));
    }

    /// Adds an entry on `line` that follows `events` events. Ignores all entries after the first
    /// 2,000.
    pub(super) fn add(
        &mut self,
        (function, value): (&str, &str),
        moment: Option<TimeField>,
        line: u64,
        events: usize,
    ) {
        if self.actions.len() < ENTRIES_MAX {
            let function = function.to_lowercase();
            let value = value.chars().take(TEXT_MAX).collect();
            self.actions.push(NemesisAction { function, value, moment, line, events });
        }
    }

    /// Returns the faults in order of their start. `end` is the time of the last event; `first_ok`
    /// returns the time of the first `ok` at or after a position. O(entries · concurrent faults).
    pub(super) fn faults(
        &self,
        axis: Axis<'_>,
        end: Nanos,
        first_ok: impl Fn(usize) -> Option<Nanos>,
    ) -> Vec<FaultRecord> {
        let start_and_stop = StartAndStop::of(&self.actions);
        let mut faults: Vec<FaultDraft<'_>> = Vec::new();
        // Indexes of the faults in force, and of the faults that the last end entry healed.
        let (mut lasting, mut ended): (Vec<usize>, Vec<usize>) = (Vec::new(), Vec::new());
        let mut time = Nanos::ZERO;
        for action in self.actions.iter().enumerate() {
            time = axis.time(action.1).unwrap_or(time);
            match start_and_stop.effect(&action.1.function) {
                ActionEffect::Begin(family) => {
                    if faults.last_mut().is_some_and(|fault| fault.confirm_start(action, time)) {
                        continue;
                    }
                    lasting.push(faults.len());
                    faults.push(FaultDraft::new(faults.len() as u32 + 1, family, action, time));
                }
                ActionEffect::End(family) => {
                    let is_of = |fault: &usize| faults[*fault].record.planned.family == family;
                    let (now, rest): (Vec<_>, _) = lasting.iter().copied().partition(is_of);
                    if !now.is_empty() {
                        (ended, lasting) = (now, rest);
                    }
                    for fault in &ended {
                        if faults[*fault].record.planned.family == family {
                            faults[*fault].end(action, time);
                        }
                    }
                }
                ActionEffect::Other => {}
            }
        }
        faults.into_iter().map(|fault| fault.finish(end, &first_ok)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use FaultFamily::{Clock, Kill, Partition, Pause};

    /// Returns family, start, installation and healing of each fault. Each entry has its own line
    /// number as time.
    fn faults(entries: &[(&str, &str)]) -> Vec<(FaultFamily, u64, u64, Option<u64>)> {
        let mut nemesis = Nemesis::default();
        for (line, (function, value)) in (1..).zip(entries) {
            nemesis.add((function, value), None, line, 0);
        }
        let faults = nemesis.faults(Axis::Lines, Nanos(99), |_| None);
        let row = |it: &FaultRecord| {
            let (begun, installed) = (it.begun.unwrap().0, it.installed.unwrap().0);
            (it.planned.family, begun, installed, it.healed.map(|at| at.0))
        };
        faults.iter().map(row).collect()
    }

    #[test]
    fn start_and_confirmation_are_one_fault() {
        let entries = [
            ("start-partition", "majority"),
            ("start-partition", "[\"isolated\" [[\"n1\" [\"n2\"]]]]"),
            ("stop-partition", "nil"),
            ("stop-partition", "network-healed"),
            ("start-partition", "one"),
            ("stop-partition", "nil"),
        ];
        assert_eq!(faults(&entries), [(Partition, 1, 2, Some(4)), (Partition, 5, 5, Some(6))]);
    }

    #[test]
    fn a_start_after_a_kill_starts_nodes() {
        let entries = [("kill", "all"), ("kill", "done"), ("pause", "n1"), ("start", "all")];
        let more = [("start", "done"), ("resume", "all"), ("start", "all")];
        let all = [&entries[..], &more[..]].concat();
        assert_eq!(faults(&all), [(Kill, 1, 2, Some(5)), (Pause, 3, 3, Some(6))]);
    }

    #[test]
    fn the_value_of_a_start_determines_its_family() {
        assert_eq!(faults(&[("start", "nil"), ("stop", "nil")]), [(UNKNOWN, 1, 1, Some(2))]);
        let healed = [("start", "nil"), ("stop", "network-healed")];
        assert_eq!(faults(&healed), [(Partition, 1, 1, Some(2))]);
        let paused = [("start", "nil"), ("start", "[[\"n1\" \"paused\"]]"), ("stop", "nil")];
        assert_eq!(faults(&paused), [(Pause, 1, 2, Some(3))]);
    }

    #[test]
    fn clock_faults_last_until_the_reset() {
        let entries = [
            ("check-clock-offsets", "nil"),
            ("bump-clock", "[[\"n1\" 1500]]"),
            ("strobe-clock", "[[\"n2\" [[\"delta\" 20] [\"period\" 5]]]]"),
            ("reset-clock", "nil"),
            ("frobnicate", "nil"),
        ];
        assert_eq!(
            faults(&entries),
            [(Clock, 2, 2, Some(4)), (Clock, 3, 3, Some(4)), (UNKNOWN, 5, 5, None)]
        );
    }
}
