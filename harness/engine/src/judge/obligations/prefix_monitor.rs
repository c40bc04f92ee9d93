//! Monitor that passes the record to a [`PrefixJudge`], on the same thread or on another one.

use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, OnceLock};

use tribunal_checkers::{Alarm, Monitor, Watching};
use tribunal_history::{FaultRecord, History, NodeEvent};

use super::prefix_judge::{Addition, NamedAlarm, PrefixJudge};

/// Monitor for all checkers of a run.
pub(super) struct PrefixMonitor {
    place: Place,
    /// Number of events that the judge has received.
    followed: usize,
    /// Checker that raised the alarm; empty before.
    checker: &'static str,
    left_to_the_end: Vec<&'static str>,
}

/// Place at which the judge works.
enum Place {
    Here(Box<PrefixJudge>),
    /// The channel holds at most the additions that arrive during one judgement.
    Thread(Sender<Addition>, Arc<OnceLock<NamedAlarm>>),
    /// The judge has raised its alarm, or its thread did not start.
    Nowhere,
}

impl PrefixMonitor {
    pub(super) fn new(judge: PrefixJudge, is_live: bool) -> PrefixMonitor {
        let mut left_to_the_end = judge.left_to_the_end();
        let place = if is_live { on_own_thread(judge) } else { Place::Here(Box::new(judge)) };
        if matches!(place, Place::Nowhere) {
            left_to_the_end = vec!["every checker without a monitor, for lack of a thread"];
        }
        PrefixMonitor { place, followed: 0, checker: "", left_to_the_end }
    }

    fn add(&mut self, addition: Addition) {
        match &mut self.place {
            Place::Here(judge) => judge.add(addition),
            // The thread stops receiving after its alarm.
            Place::Thread(additions, _) => drop(additions.send(addition)),
            Place::Nowhere => {}
        }
    }
}

/// Starts a thread that ends after its alarm or when the place is dropped, even during a judgement.
#[expect(clippy::disallowed_methods, reason = "only live runs use the thread")]
fn on_own_thread(mut judge: PrefixJudge) -> Place {
    let ((additions, received), alarm) = (channel(), Arc::new(OnceLock::new()));
    let place = Place::Thread(additions, Arc::clone(&alarm));
    let work = move || {
        let is_dropped = || Arc::strong_count(&alarm) == 1;
        while let Ok(first) = received.recv() {
            judge.add(first);
            received.try_iter().for_each(|addition| judge.add(addition));
            if let Some(found) = judge.judge_if_due(&is_dropped) {
                alarm.get_or_init(|| found);
                return;
            }
        }
    };
    std::thread::Builder::new().name("judge".into()).spawn(work).map_or(Place::Nowhere, |_| place)
}

impl Monitor for PrefixMonitor {
    fn checker(&self) -> &'static str {
        self.checker
    }

    fn follow(&mut self, history: &History) -> Option<Alarm> {
        for event in history.events().iter().skip(self.followed) {
            let values = [event.key, event.value, event.error].map(|id| history.value(id));
            self.add(Addition::Event(*event, values));
        }
        self.followed = history.len();
        let (checker, alarm) = match &mut self.place {
            Place::Here(judge) => judge.judge_if_due(&|| false)?,
            Place::Thread(_, alarm) => alarm.get()?.clone(),
            Place::Nowhere => return None,
        };
        (self.checker, self.place) = (checker, Place::Nowhere);
        Some(alarm)
    }

    fn follow_fault(&mut self, fault: &FaultRecord) {
        self.add(Addition::Fault(Box::new(fault.clone())));
    }

    fn follow_node(&mut self, event: &NodeEvent) {
        self.add(Addition::Node(event.clone()));
    }

    fn left_to_the_end(&self) -> &[&'static str] {
        &self.left_to_the_end
    }

    fn state(&self) -> Watching {
        Watching { operations: self.followed / 2, ..Watching::default() }
    }
}
