//! Monitors that check the history during a run and report violations before its end.

use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};

use serde::{Deserialize, Deserializer, Serialize};
use tribunal_checkers::{Alarm, Monitor, Watching};
use tribunal_cluster::Entry;
use tribunal_history::{Check, History, Nanos};

/// Monitors of a run and their first violation.
pub struct OnlineMonitors {
    monitors: Vec<Box<dyn Monitor>>,
    /// Ends the load after the first violation.
    ends_load: bool,
    violation: Option<OnlineViolation>,
    /// Largest measured number of values and operations in the monitors' memory.
    most_items: usize,
    /// Number of calls of [`OnlineMonitors::look`].
    looked: u64,
    /// Whether the checks of a long run's parts have taken the place of the monitors.
    is_retired: bool,
}

/// Violation that a monitor reported during a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OnlineViolation {
    /// Name of the monitor's checker.
    // With the plain name of the type, serde would borrow from its input.
    #[serde(deserialize_with = "checker_name")]
    pub checker: &'static std::primitive::str,
    /// Time since the start of the run.
    pub time: Nanos,
    /// Position of the event that completed the violation.
    pub event: u32,
    /// Description of the violation.
    pub words: String,
}

/// Extent to which monitors have followed a run so far.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watched {
    /// Number of keys that are checked only after the run.
    pub keys_given_up: usize,
}

/// Number of calls between two measurements of the monitors' size.
const MEASURE_INTERVAL: u64 = 256;

impl OnlineMonitors {
    /// Creates the monitors. With `ends_load`, the first violation ends the load.
    pub fn new(monitors: Vec<Box<dyn Monitor>>, ends_load: bool) -> OnlineMonitors {
        OnlineMonitors {
            monitors,
            ends_load,
            violation: None,
            most_items: 0,
            looked: 0,
            is_retired: false,
        }
    }

    /// Passes an entry about a fault or a node to the monitors, and ignores other entries.
    pub fn note(&mut self, entry: &Entry) {
        for monitor in &mut self.monitors {
            match entry {
                Entry::Fault(fault) => monitor.follow_fault(fault),
                Entry::Node(event) => monitor.follow_node(event),
                _ => {}
            }
        }
    }

    /// Passes new events of the history to the monitors. Returns true if the load should end now.
    pub fn look(&mut self, now: Nanos, history: &History) -> bool {
        let had_violation = self.violation.is_some();
        for monitor in &mut self.monitors {
            if let Some(alarm) = monitor.follow(history)
                && self.violation.is_none()
            {
                let (checker, words) = (monitor.checker(), describe(&alarm, history));
                self.violation =
                    Some(OnlineViolation { checker, time: now, event: alarm.event, words });
            }
        }
        self.looked += 1;
        if self.looked.is_multiple_of(MEASURE_INTERVAL) {
            let held: usize = self.monitors.iter().map(|m| memory_items(&m.state())).sum();
            self.most_items = self.most_items.max(held);
        }
        self.ends_load && !had_violation && self.violation.is_some()
    }

    /// Ends the monitors, because the history will lose operations that they refer to.
    pub(super) fn retire(&mut self) {
        self.monitors.clear();
        self.is_retired = true;
    }

    /// Takes a violation that the check of a part has found. Returns true if it ends the load.
    pub(super) fn raise(&mut self, violation: OnlineViolation) -> bool {
        self.violation.get_or_insert(violation);
        self.ends_load
    }

    /// Whether the first violation ends the load.
    pub(super) const fn ends_load(&self) -> bool {
        self.ends_load
    }

    /// First reported violation.
    pub const fn violation(&self) -> Option<&OnlineViolation> {
        self.violation.as_ref()
    }

    /// Extent to which the monitors have followed the run; `None` without a monitor that follows
    /// all its checkers.
    pub fn watched(&self) -> Option<Watched> {
        let whole = self.monitors.iter().filter(|monitor| monitor.left_to_the_end().is_empty());
        let given_up = whole.map(|monitor| monitor.state().given_up);
        let given_up = given_up.reduce(|a, b| a + b).or(self.is_retired.then_some(0));
        given_up.map(|keys_given_up| Watched { keys_given_up })
    }

    /// Row of the health table; `None` without monitors.
    pub fn row(&self) -> Option<Check> {
        let states: Vec<Watching> = self.monitors.iter().map(|monitor| monitor.state()).collect();
        let mut figure = match (&self.violation, states.iter().find_map(|state| state.why.as_ref()))
        {
            (None, _) if self.is_retired => "no violation; judged in parts".to_owned(),
            (None, _) if states.is_empty() => return None,
            (Some(violation), _) => format!("violation at {}: {}", violation.time, violation.words),
            (None, Some(why)) => {
                let keys: usize = states.iter().map(|state| state.given_up).sum();
                format!("no violation; {keys} keys are checked only after the run ({why})")
            }
            (None, None) => format!("no violation; at most {} values in memory", self.most_items),
        };
        let left = self.monitors.iter().map(|it| it.left_to_the_end()).find(|it| !it.is_empty());
        if let (None, Some(left)) = (&self.violation, left) {
            figure += &format!("; judged only after the run: {}", left.join(", "));
        }
        let (name, remedy) = ("watched as it ran".to_owned(), String::new());
        Some(Check { name, passed: None, figure, remedy, shared: false })
    }
}

const fn memory_items(state: &Watching) -> usize {
    state.values + state.operations
}

fn describe(alarm: &Alarm, history: &History) -> String {
    if alarm.key.is_nil() {
        return alarm.why.clone();
    }
    format!("key {}: {}", history.values().show(alarm.key), alarm.why)
}

/// Reads the name of a checker. Each of the few names is allocated once, and never freed.
fn checker_name<'de, D: Deserializer<'de>>(input: D) -> Result<&'static str, D::Error> {
    static NAMES: Mutex<BTreeSet<&str>> = Mutex::new(BTreeSet::new());
    let name = String::deserialize(input)?;
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    let name = names.get(name.as_str()).copied().unwrap_or_else(|| name.leak());
    names.insert(name);
    Ok(name)
}
