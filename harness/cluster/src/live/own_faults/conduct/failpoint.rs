//! Own faults that only set a point in their target, which may fire later and crash it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tribunal_history::Argument;

use super::{Conduct, Evidence, FaultRecipe, Halt, LOOK_INTERVAL, NOT_EXECUTED, one_line};
use crate::Secrets;
use crate::commands::CommandEnd;
use crate::live::expected_crash::ExpectedCrash;
use crate::live::node_supervisor::OwnStep;

/// Longest time from the end of a command to the line of a crash that had begun before.
const CRASH_DELAY_MAX: Duration = Duration::from_secs(1);

/// State of a fault's point on one node.
#[derive(Default)]
pub(in crate::live) struct Failpoint {
    pub(super) argument: Option<Argument>,
    /// The chosen argument. It outlives the fault.
    pub(in crate::live) line: Arc<OnceLock<String>>,
    /// Steps with that argument.
    pub(super) recipe: OnceLock<FaultRecipe>,
    crash: OnceLock<ExpectedCrash>,
    /// Whether the command `fired` has succeeded.
    is_confirmed: AtomicBool,
    is_disarmed: AtomicBool,
}

impl Failpoint {
    pub(in crate::live) fn new(argument: Option<Argument>) -> Failpoint {
        Failpoint { argument, ..Failpoint::default() }
    }
}

impl Conduct {
    /// The crash that the fault expects now.
    pub(super) fn crash(&self) -> Option<&ExpectedCrash> {
        self.point.crash.get().filter(|_| !self.point.is_disarmed.load(Ordering::Relaxed))
    }

    /// Whether the point has fired; `None` if the success of `start` is the only evidence.
    pub(in crate::live) fn has_fired(&self) -> Option<bool> {
        (self.recipe.fired.is_some() || !self.recipe.crash.is_empty()).then(|| {
            self.point.is_confirmed.load(Ordering::Relaxed)
                || self.point.crash.get().is_some_and(|crash| crash.evidence().is_some())
        })
    }

    pub(super) async fn expect_crash(&self, evidence: &mut Evidence) -> Result<(), Halt> {
        let FaultRecipe { name, start, crash: texts, .. } = self.steps();
        // A password such as `postgres` may be a part of a text, and logs have it masked.
        let secrets = start.as_ref().map(|it| Secrets::new(&self.commands.fill(it).secrets));
        let masked = texts.iter().filter_map(|text| Some(secrets.as_ref()?.mask(text)));
        let texts = texts.iter().cloned().chain(masked).collect();
        let crash = self.point.crash.get_or_init(|| ExpectedCrash::new(texts)).clone();
        self.step(OwnStep::Expect(Some((name.clone(), crash))), evidence).await
    }

    /// Whether a command may have failed only because its target had ended. A `start` has done its
    /// work only if that end is the expected one.
    pub(super) async fn is_cut_off_by_crash(&self, end: &CommandEnd, is_start: bool) -> bool {
        let has_run = end.code.is_none_or(|code| !NOT_EXECUTED.contains(&code));
        let Some(crash) = self.crash().filter(|_| has_run) else { return false };
        await_late(crash).await;
        if is_start { crash.line().is_some() } else { crash.is_over() }
    }

    /// Runs `fired`. This comes before `heal`, which may reset a counter.
    pub(super) async fn ask_if_fired(&self, evidence: &mut Evidence) {
        let (Some(command), Some(false)) = (&self.steps().fired, self.has_fired()) else { return };
        let end = self.ask(self.commands.fill(command)).await;
        self.point.is_confirmed.store(end.code == Some(0), Ordering::Relaxed);
        evidence.push(one_line(&end, 1));
    }

    /// Clears the point, and ends the expectation of its crash.
    pub(super) async fn disarm(
        &self,
        crash: &ExpectedCrash,
        evidence: &mut Evidence,
    ) -> Result<(), Halt> {
        let (heal, mut steps) = (self.steps().heal.as_ref(), Evidence::new());
        let result = async {
            self.complete_crash(crash, &mut steps).await?;
            // Also after the crash, because a file may set the point for the next start.
            self.run(heal, false, &mut steps).await?;
            await_late(crash).await;
            self.complete_crash(crash, &mut steps).await
        }
        .await;
        evidence.push(crash.evidence().unwrap_or_else(|| "no crash".into()));
        evidence.append(&mut steps);
        result?;
        if heal.is_none() && !crash.is_over() {
            evidence.push("the point is still set; add a command `heal` that clears it".into());
            return Err(Halt::Unsure);
        }
        self.point.is_disarmed.store(true, Ordering::Relaxed);
        self.step(OwnStep::Expect(None), evidence).await
    }

    /// Kills a target that has announced its crash and still runs: a panic may end only a thread.
    async fn complete_crash(
        &self,
        crash: &ExpectedCrash,
        evidence: &mut Evidence,
    ) -> Result<(), Halt> {
        if crash.is_dying() { self.step(OwnStep::Stop, evidence).await } else { Ok(()) }
    }
}

/// Waits for a crash that may be under way.
async fn await_late(crash: &ExpectedCrash) {
    let until = Instant::now() + CRASH_DELAY_MAX;
    while !crash.is_over() && Instant::now() < until {
        sleep(LOOK_INTERVAL).await;
    }
}
