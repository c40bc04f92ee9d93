//! Start and heal of an own fault on one node.

mod arguments;
mod failpoint;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;
use tribunal_history::{FaultId, Nanos, NodeId, NodeState};

pub(in crate::live) use failpoint::Failpoint;

use super::patience::{LOOK_INTERVAL, Patience};
use super::{FaultRecipe, NodeFate, UNSURE_STATUS};
use crate::commands::{CommandEnd, CommandFn, CommandRunner, NodeCommand};
use crate::live::node_request::{NodeOutcome, NodeRequest, RequestKind};
use crate::live::node_supervisor::{NodeStatus, OwnStep};
use crate::{ActiveFaults, Cause, DriverEvent, DriverEvents};

/// Pause before a command or a start is repeated.
const REPEAT_PAUSE: Duration = Duration::from_millis(500);
/// Time for which a heal waits for a node that stays down while no other fault is in force.
const CRASHED_TIME: Duration = Duration::from_secs(5);
/// Exit statuses by which a shell says that it cannot execute a program.
const NOT_EXECUTED: [i32; 2] = [126, 127];
/// Number of characters from the end of a command's output in the evidence.
const OUTPUT_CHARS_MAX: usize = 300;

/// State of an own fault on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::live) enum Progress {
    /// There is nothing to heal.
    Absent,
    /// The command `start` may have had an effect.
    Unsure,
    InForce,
    /// The heal has failed.
    Stuck,
}

/// An own fault on one node.
pub(in crate::live) struct Conduct {
    pub(in crate::live) id: FaultId,
    pub(in crate::live) node: NodeId,
    pub(in crate::live) recipe: FaultRecipe,
    pub(in crate::live) point: Failpoint,
    pub(in crate::live) progress: Mutex<Progress>,
    pub(in crate::live) commands: Arc<CommandRunner>,
    /// Weak, because a supervisor ends with its last sender.
    pub(in crate::live) requests: mpsc::WeakUnboundedSender<NodeRequest>,
    pub(in crate::live) status: Arc<Mutex<NodeStatus>>,
    pub(in crate::live) others: Arc<Mutex<ActiveFaults>>,
    pub(in crate::live) driver_events: DriverEvents,
}

/// Reason why the steps ended early.
enum Halt {
    /// The system has refused the fault, and nothing has changed.
    Refused,
    Unsure,
}

/// Results of the steps so far.
type Evidence = Vec<String>;

impl Conduct {
    pub(in crate::live) fn progress(&self) -> Progress {
        *self.progress.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn reach(&self, progress: Progress) {
        *self.progress.lock().unwrap_or_else(PoisonError::into_inner) = progress;
    }

    fn state(&self) -> NodeState {
        self.status.lock().unwrap_or_else(PoisonError::into_inner).state
    }

    pub(in crate::live) async fn start(&self) -> NodeOutcome {
        let mut evidence = Evidence::new();
        if self.choose_argument(&mut evidence).await.is_err() {
            self.reach(Progress::Absent);
            return self.outcome(&Err(Halt::Refused), evidence);
        }
        let result = self.start_steps(&mut evidence).await;
        if let Err(Halt::Refused) = result {
            self.reach(Progress::Absent);
            if self.recipe.fate != NodeFate::Runs {
                let step = self.crash().map_or(OwnStep::Refuse, |_| OwnStep::Expect(None));
                // This step cannot fail while the run goes on.
                let _ = self.step(step, &mut evidence).await;
            }
        }
        self.outcome(&result, evidence)
    }

    pub(in crate::live) async fn heal(&self) -> NodeOutcome {
        let mut evidence = Evidence::new();
        let result = self.heal_steps(&mut evidence).await;
        self.reach(if result.is_ok() { Progress::Absent } else { Progress::Stuck });
        self.outcome(&result, evidence)
    }

    /// Runs `heal` once, if the run ends without the usual heal. Returns the reason of a failure.
    pub(in crate::live) async fn release(&self, within: Duration) -> Option<String> {
        let is_open = matches!(self.progress(), Progress::Unsure | Progress::InForce)
            && !self.lacks_argument();
        let mut command = self.commands.fill(self.steps().heal.as_ref().filter(|_| is_open)?);
        command.within = command.within.min(within);
        let failure = self.commands.run(command).await.success().err();
        failure.filter(|_| !self.crash().is_some_and(|crash| crash.is_over()))
    }

    fn outcome(&self, result: &Result<(), Halt>, mut evidence: Evidence) -> NodeOutcome {
        evidence.retain(|part| !part.is_empty());
        // A gate quotes only the beginning, so the failure comes first.
        if result.is_err() && evidence.len() > 1 {
            evidence[0].insert_str(0, "before that: ");
            evidence.rotate_right(1);
        }
        let parts =
            if evidence.is_empty() { "nothing to undo".into() } else { evidence.join("; ") };
        let text = format!("{}: {parts}", self.node);
        match result {
            Ok(()) => NodeOutcome::done(text),
            Err(Halt::Refused) => NodeOutcome::skipped(text),
            Err(Halt::Unsure) => NodeOutcome::unsure(text),
        }
    }

    async fn start_steps(&self, evidence: &mut Evidence) -> Result<(), Halt> {
        let recipe = self.steps();
        if !recipe.crash.is_empty() {
            self.expect_crash(evidence).await?;
        } else if recipe.fate != NodeFate::Runs {
            self.step(OwnStep::Excuse(recipe.name.clone()), evidence).await?;
        }
        self.run(recipe.start.as_ref(), true, evidence).await?;
        self.reach(Progress::InForce);
        if matches!(recipe.fate, NodeFate::Stops | NodeFate::Restarts) {
            self.step(OwnStep::Stop, evidence).await?;
        }
        if recipe.fate == NodeFate::Restarts {
            self.set_options(true, evidence).await?;
            self.bring_back(evidence).await?;
        }
        Ok(())
    }

    async fn heal_steps(&self, evidence: &mut Evidence) -> Result<(), Halt> {
        if self.progress() == Progress::Absent {
            return Ok(());
        }
        self.ask_if_fired(evidence).await;
        let recipe = self.steps();
        match (self.progress(), recipe.fate) {
            (_, NodeFate::Runs) => return self.run(recipe.heal.as_ref(), false, evidence).await,
            // To wipe a node that is still a member would be a fault that nobody asked for.
            (Progress::Unsure, _) if recipe.wipe => {
                evidence.push("not wiped and not healed, because `start` never succeeded".into());
                return Err(Halt::Unsure);
            }
            (Progress::InForce, fate) if recipe.wipe || recipe.options.is_some() => {
                self.step(OwnStep::Stop, evidence).await?;
                self.set_options(fate != NodeFate::Restarts, evidence).await?;
            }
            _ => {}
        }
        if recipe.wipe {
            self.step(OwnStep::Wipe, evidence).await?;
        }
        match self.crash() {
            Some(crash) => self.disarm(crash, evidence).await?,
            None => self.run(recipe.heal.as_ref(), false, evidence).await?,
        }
        self.bring_back(evidence).await?;
        self.run(recipe.when_ready.as_ref(), false, evidence).await
    }

    /// Gives later starts the options of the fault, or takes them away.
    async fn set_options(&self, are_on: bool, evidence: &mut Evidence) -> Result<(), Halt> {
        let Some((mut options, spec)) = self.recipe.options.clone() else { return Ok(()) };
        options.retain(|_| are_on);
        evidence.extend(options.iter().map(|(name, value)| format!("option {name}={value}")));
        self.step(OwnStep::Options(self.id, options, spec), evidence).await
    }

    async fn request(&self, step: OwnStep) -> NodeOutcome {
        let (answer, answered) = oneshot::channel();
        // The supervisor may first have to finish a start for another fault.
        let by = Instant::now() + self.recipe.start_timeout * 2;
        let request = NodeRequest { kind: RequestKind::Own(step), by, answer };
        // If the supervisor has ended, the answer's channel closes.
        let _ = self.requests.upgrade().map(|requests| requests.send(request).is_ok());
        answered.await.unwrap_or_else(|_| NodeOutcome::unsure("its supervisor has ended"))
    }

    async fn step(&self, step: OwnStep, evidence: &mut Evidence) -> Result<(), Halt> {
        let part = self.request(step).await;
        let text = part.injection.text();
        evidence.push(text.trim_start_matches(&format!("{}: ", self.node)).to_owned());
        if part.injection.is_installed() { Ok(()) } else { Err(Halt::Unsure) }
    }

    /// Starts the node if it is down, and waits until it is ready.
    async fn bring_back(&self, evidence: &mut Evidence) -> Result<(), Halt> {
        let (began, limit) = (Instant::now(), self.recipe.start_timeout);
        let mut patience = Patience::new(&self.others, limit);
        self.step(OwnStep::Start, evidence).await?;
        let mut last_try = Instant::now();
        while self.state() != NodeState::Running {
            // Nothing starts a node again that has crashed, and the limit may be minutes.
            let has_crashed = last_try.elapsed().min(patience.calm_time()) >= CRASHED_TIME;
            if patience.is_over() || has_crashed {
                let limit = if has_crashed { CRASHED_TIME } else { limit };
                let (state, limit) = (self.state(), Nanos::from(limit));
                evidence.push(format!("still {state} after {limit} without other faults"));
                return Err(Halt::Unsure);
            }
            patience.pause(LOOK_INTERVAL).await;
            if self.state() == NodeState::Down {
                patience.pause(REPEAT_PAUSE).await;
                let start = self.request(OwnStep::Start).await;
                if !start.injection.is_installed() {
                    return Err(Halt::Unsure);
                }
                if start.is_unchanged && self.state() == NodeState::Down {
                    continue;
                }
            }
            last_try = Instant::now();
        }
        evidence.push(format!("ready in {}", Nanos::from(began.elapsed())));
        Ok(())
    }

    fn report_harness_error(&self, detail: String) {
        let (node, state, cause) = (self.node, self.state(), Cause::Harness);
        let _ = self.driver_events.send(DriverEvent::Node { node, state, cause, detail });
    }

    /// Runs a command that changes nothing, once.
    async fn ask(&self, command: NodeCommand) -> CommandEnd {
        let mut patience = Patience::new(&self.others, command.within);
        let (end, was_disturbed) = patience.watch(self.commands.run(command)).await;
        if end.code.is_none_or(|code| NOT_EXECUTED.contains(&code))
            && !was_disturbed
            && !self.is_cut_off_by_crash(&end, false).await
        {
            self.report_harness_error(end.text());
        }
        end
    }

    /// Whether the fault leaves its node running, and has nothing to undo.
    fn is_plain_command(&self) -> bool {
        self.recipe.fate == NodeFate::Runs && self.steps().heal.is_none()
    }

    /// Runs a command, and repeats it if it must succeed.
    async fn run(
        &self,
        command: Option<&CommandFn>,
        is_start: bool,
        evidence: &mut Evidence,
    ) -> Result<(), Halt> {
        let Some(command) = command.map(|it| self.commands.fill(it)) else { return Ok(()) };
        let (mut patience, mut attempt) = (Patience::new(&self.others, command.within), 1);
        loop {
            let (end, was_disturbed) = patience.watch(self.commands.run(command.clone())).await;
            let result = match end.code.filter(|code| !NOT_EXECUTED.contains(code)) {
                Some(0) => Ok(()),
                _ if self.is_cut_off_by_crash(&end, is_start).await => Ok(()),
                // Another fault may block or kill a command.
                None if !was_disturbed => {
                    self.report_harness_error(end.text());
                    Err(Halt::Unsure)
                }
                // The fault may have ended the server or the connection in the middle of the work.
                Some(_) if was_disturbed && is_start && self.is_plain_command() => {
                    Err(Halt::Unsure)
                }
                // A later refusal says nothing about the attempt that was unsure.
                Some(code) if is_start && attempt == 1 && code != UNSURE_STATUS => {
                    Err(Halt::Refused)
                }
                _ if patience.is_over() || is_start && self.recipe.fate == NodeFate::Runs => {
                    Err(Halt::Unsure)
                }
                _ => {
                    patience.pause(REPEAT_PAUSE).await;
                    attempt += 1;
                    continue;
                }
            };
            evidence.push(one_line(&end, attempt));
            return result;
        }
    }
}

/// End of a command, and the end of its output.
fn one_line(end: &CommandEnd, attempt: u32) -> String {
    let output = end.last_lines.replace('\n', " | ");
    let output = match output.char_indices().nth_back(OUTPUT_CHARS_MAX) {
        Some((cut, _)) => format!(": …{}", &output[cut..]),
        None if output.is_empty() => output,
        None => format!(": {output}"),
    };
    let attempt = if attempt > 1 { format!(" in attempt {attempt}") } else { String::new() };
    format!("{}{attempt}{output}", end.words)
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_TIMEOUT: Duration = Duration::from_mins(5);

    /// Time after which a heal gives up a node that stays in this state, whatever is asked of it.
    async fn time_to_give_up(state: NodeState) -> Duration {
        let (requests, mut supervisor) = mpsc::unbounded_channel::<NodeRequest>();
        tokio::spawn(async move {
            while let Some(request) = supervisor.recv().await {
                let _ = request.answer.send(NodeOutcome::unchanged(""));
            }
        });
        let status = NodeStatus { state, admin: None, roles: None, is_wiped: false };
        let conduct = Conduct {
            id: FaultId(1),
            node: NodeId(1),
            recipe: FaultRecipe { start_timeout: START_TIMEOUT, ..FaultRecipe::default() },
            point: Failpoint::default(),
            progress: Mutex::new(Progress::InForce),
            commands: Arc::new(CommandRunner::without_host(NodeId(1))),
            requests: requests.downgrade(),
            status: Arc::new(Mutex::new(status)),
            others: Arc::default(),
            driver_events: mpsc::unbounded_channel().0,
        };
        let began = Instant::now();
        assert!(conduct.bring_back(&mut Evidence::new()).await.is_err());
        began.elapsed()
    }

    #[tokio::test(start_paused = true)]
    async fn a_heal_awaits_a_starting_node_but_not_a_crashed_one() {
        assert_eq!(time_to_give_up(NodeState::Starting).await.as_secs(), START_TIMEOUT.as_secs());
        assert_eq!(time_to_give_up(NodeState::Down).await.as_secs(), CRASHED_TIME.as_secs());
    }
}
