//! Clients of a run whose operations a program performs.

use std::collections::BTreeSet;
use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};
use tribunal_cluster::assertions::Assertions;
use tribunal_cluster::{BoxFuture, LEDGER_FILE, Ledger, Logs};
use tribunal_history::{ErrorClass, NodeId, Operation, Outcome, ProcessId};

use super::ClientProgram;
use super::child::{Child, Exchange};
use super::message::{Answer, AnswerKind, Request, partial_result};
use crate::Remark;
use crate::foreign::{Caller, Callers, ClientSetUp};

/// Time limit for the message `setup`, including the start of the program. All clients start at
/// once, and a virtual machine needs seconds.
const SETUP_TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for the first message `open`, including the start of the program.
const FIRST_OPEN_TIMEOUT: Duration = Duration::from_secs(30);

/// Time that a started program has to connect to its first node. It ends long before
/// [`FIRST_OPEN_TIMEOUT`], so that the program can report the reason of a failure.
const FIRST_CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Time between the latest answer of the program and the deadline of an operation, so that the
/// answer is received in time.
const ANSWER_MARGIN: Duration = Duration::from_millis(50);

/// Time that a program may be late before it is killed. On a busy machine, a process can wait for
/// seconds until it runs.
const LATE_MAX: Duration = Duration::from_secs(10);

/// Maximum number of client errors that a run reports.
const ERRORS_MAX: usize = 10;

/// Makes the clients of a run, and stores idle child processes for later clients.
pub(crate) struct JsonCallers(Arc<Shared>);

struct Shared {
    program: ClientProgram,
    state: Mutex<State>,
    /// Wakes clients that wait for a child.
    has_changed: Notify,
}

#[derive(Default)]
struct State {
    idle: Vec<Child>,
    /// Logs of the clients, and the value of `RUN_VARIABLE` for child processes; `None` before the
    /// preparation.
    run: Option<(Logs, Option<String>)>,
    /// Address of any node, which identifies the network of the run.
    endpoint: Option<SocketAddr>,
    assertions: Option<Assertions>,
    /// Errors of the program itself, not of the system under test.
    errors: BTreeSet<String>,
    is_closed: bool,
    /// Number of children whose answers are late.
    late: usize,
    /// For each of those that were killed, the time from which it was late.
    replaced: Vec<Instant>,
}

impl fmt::Debug for JsonCallers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JsonCallers").field("program", &self.0.program.program).finish()
    }
}

impl JsonCallers {
    pub(crate) fn new(program: ClientProgram) -> JsonCallers {
        JsonCallers(Arc::new(Shared {
            program,
            state: Mutex::default(),
            has_changed: Notify::new(),
        }))
    }
}

impl Shared {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns an idle child, or starts one. `None` if as many children as there are clients have
    /// not answered yet, because further processes would slow these down.
    fn idle_or_new_child(&self) -> std::io::Result<Option<Child>> {
        let (run, endpoint, assertions) = {
            let mut state = self.state();
            if let Some(child) = state.idle.pop() {
                return Ok(Some(child));
            }
            if state.late >= self.program.clients as usize {
                return Ok(None);
            }
            (state.run.clone(), state.endpoint, state.assertions.clone())
        };
        let (logs, owner) = run.ok_or_else(|| std::io::Error::other("it is not prepared"))?;
        let mut program = self.program.clone();
        let file = assertions.map(|it| it.outside("a client", &program.secrets, &mut program.env));
        let mut child = Child::start(&program, owner.as_deref(), endpoint, logs.stderr())?;
        child.assertion_file = file;
        Ok(Some(child))
    }

    /// Waits for an idle child.
    async fn child(&self) -> std::io::Result<Child> {
        loop {
            // Create this future before looking for a child, so that no notification is missed.
            let has_changed = self.has_changed.notified();
            if let Some(child) = self.idle_or_new_child()? {
                return Ok(child);
            }
            has_changed.await;
        }
    }

    fn report(&self, error: &std::io::Error) {
        let mut state = self.state();
        if state.errors.len() < ERRORS_MAX && !state.is_closed {
            state.errors.insert(format!("the client program: {error}"));
        }
    }

    /// Stores a child for the next client. A child that has not answered its latest request first
    /// gets some time to do so.
    fn give_back(self: &Arc<Shared>, mut child: Child) {
        match child.exchange() {
            Exchange::Done => return self.keep_idle(child),
            // Dropping the child ends it.
            Exchange::Sending => return,
            Exchange::Asked => {}
        }
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        self.state().late += 1;
        let late_since = Instant::now();
        let shared = Arc::clone(self);
        runtime.spawn(async move {
            let is_started = child.has_answered();
            let limit = if is_started { LATE_MAX } else { FIRST_OPEN_TIMEOUT };
            match timeout(limit, child.answer()).await {
                Ok(Ok(_late)) => shared.keep_idle(child),
                Ok(Err(error)) => shared.report(&error),
                // It may wait on a connection that a fault has left silent. Its operation has
                // ended as `info`, and the next client starts another child.
                Err(_) if is_started => shared.state().replaced.push(late_since),
                Err(_) => shared.report(&std::io::Error::other(no_first_answer())),
            }
            shared.state().late -= 1;
            shared.has_changed.notify_waiters();
        });
    }

    fn keep_idle(&self, child: Child) {
        let mut state = self.state();
        // Each client needs at most one child.
        if !state.is_closed && state.idle.len() < self.program.clients as usize {
            state.idle.push(child);
            self.has_changed.notify_waiters();
        }
    }

    /// Starts a child and connects it to a node.
    async fn first_open(&self, node: NodeId, endpoint: SocketAddr) -> Result<Child, String> {
        let mut child = self.child().await.map_err(|error| self.cannot_start(&error))?;
        let open = |id| self.open(id, (ProcessId(0), node), endpoint, FIRST_CONNECT_TIMEOUT);
        match timeout(FIRST_OPEN_TIMEOUT, child.ask(open)).await {
            Ok(Ok(Answer { kind: AnswerKind::Ok, .. })) => Ok(child),
            Ok(Ok(Answer { error, .. })) => {
                Err(format!("the client program cannot connect to {node} at {endpoint}: {error}"))
            }
            Ok(Err(error)) => Err(format!("the client program: {error}")),
            Err(_) => Err(format!("the client program: {}", no_first_answer())),
        }
    }

    fn cannot_start(&self, error: &std::io::Error) -> String {
        format!("cannot start the client program {}: {error}", self.program.program)
    }

    fn open(
        &self,
        id: u64,
        (process, node): (ProcessId, NodeId),
        endpoint: SocketAddr,
        limit: Duration,
    ) -> Request<'_> {
        Request::Open {
            id,
            process: process.0,
            node: node.to_string(),
            endpoint,
            workload: &self.program.workload,
            timeout_ms: millis(limit),
            options: self.program.options(),
        }
    }

    async fn set_up(&self, endpoint: SocketAddr) -> Result<(), String> {
        let mut child = self.child().await.map_err(|error| self.cannot_start(&error))?;
        let request = |id| Request::Setup {
            id,
            endpoint,
            workload: &self.program.workload,
            timeout_ms: millis(SETUP_TIMEOUT),
            options: self.program.options(),
        };
        match timeout(SETUP_TIMEOUT, child.ask(request)).await {
            Ok(Ok(Answer { kind: AnswerKind::Ok, .. })) => {
                self.keep_idle(child);
                Ok(())
            }
            Ok(Ok(Answer { error, .. })) => Err(format!("`setup` failed: {error}")),
            Ok(Err(error)) => Err(format!("the client program: {error}")),
            Err(_) => Err(format!("`setup` took more than {} s", SETUP_TIMEOUT.as_secs())),
        }
    }

    async fn prepare(self: Arc<Shared>, set_up: ClientSetUp) -> Result<(), String> {
        let ClientSetUp { nodes, folder } = set_up;
        let log_folder = folder.join("clients");
        std::fs::create_dir_all(&log_folder).map_err(|error| error.to_string())?;
        let logs = Logs::create(&log_folder).map_err(|error| error.to_string())?;
        let ledger = folder.join(LEDGER_FILE);
        let mark = Ledger::read(&ledger).ok().map(|it| it.mark);
        // A virtual world has the folder at another path. The mark would make its runs differ.
        let mark = mark.filter(|it| it.ledger.canonicalize().ok() == ledger.canonicalize().ok());
        let owner = mark.map(|it| it.to_value());
        self.state().run = Some((logs, owner));
        let Some((_, first)) = nodes.first().copied() else { return Ok(()) };
        self.state().endpoint = Some(first);
        if self.program.has_setup {
            self.set_up(first).await?;
        }
        let places = nodes.iter().cycle().take(self.program.clients as usize);
        let opened = join_all(places.map(|(node, endpoint)| self.first_open(*node, *endpoint)));
        for child in opened.await {
            self.keep_idle(child?);
        }
        Ok(())
    }
}

impl Callers for JsonCallers {
    fn set_assertions(&self, assertions: &Assertions) {
        self.0.state().assertions = Some(assertions.clone());
    }

    fn has_setup(&self) -> bool {
        self.0.program.has_setup
    }

    fn prepare(&self, set_up: ClientSetUp) -> BoxFuture<'static, Result<(), String>> {
        Box::pin(Arc::clone(&self.0).prepare(set_up))
    }

    fn caller(&self, process: ProcessId, node: NodeId, endpoint: SocketAddr) -> Box<dyn Caller> {
        let shared = Arc::clone(&self.0);
        Box::new(JsonCaller {
            shared,
            place: (process, node),
            endpoint,
            child: None,
            remark: Remark::default(),
        })
    }

    fn replaced(&self) -> Vec<Instant> {
        self.0.state().replaced.clone()
    }

    fn close(&self) -> BoxFuture<'_, Vec<String>> {
        let (idle, errors) = {
            let mut state = self.0.state();
            state.is_closed = true;
            (std::mem::take(&mut state.idle), std::mem::take(&mut state.errors))
        };
        Box::pin(async move {
            join_all(idle.into_iter().map(Child::end)).await;
            errors.into_iter().collect::<Vec<_>>()
        })
    }
}

/// Client of one process.
struct JsonCaller {
    shared: Arc<Shared>,
    place: (ProcessId, NodeId),
    endpoint: SocketAddr,
    /// Child that is connected to the node; `None` before the first operation.
    child: Option<Child>,
    remark: Remark,
}

impl JsonCaller {
    /// Connects a child to the node. If this fails, the operation was not sent, so it certainly has
    /// no effect.
    async fn connect(&mut self, by: Instant) -> Result<(), Outcome> {
        let child = self.shared.child().await.map_err(|error| {
            self.shared.report(&error);
            self.remark.explain(Outcome::Fail(ErrorClass::ConnectionRefused), &error)
        })?;
        // Store the child before asking it. If this future is dropped, the drop of the client then
        // gives the child back.
        let child = self.child.insert(child);
        let limit = time_to_answer(by);
        let (place, endpoint) = (self.place, self.endpoint);
        let asked = child.ask(|id| self.shared.open(id, place, endpoint, limit)).await;
        match asked {
            Ok(Answer { kind: AnswerKind::Ok, .. }) => return Ok(()),
            Ok(Answer { error, .. }) => {
                self.log("open", "fail", &error);
                if let Some(child) = self.child.take() {
                    self.shared.give_back(child);
                }
            }
            Err(error) => {
                self.shared.report(&error);
                self.remark.error_text = Some(error.to_string());
                self.child = None;
            }
        }
        Err(Outcome::Fail(ErrorClass::ConnectionRefused))
    }

    async fn perform(&mut self, operation: &Operation, by: Instant) -> Outcome {
        if self.child.is_none()
            && let Err(outcome) = self.connect(by).await
        {
            return outcome;
        }
        let Some(child) = &mut self.child else {
            return Outcome::Fail(ErrorClass::ConnectionRefused);
        };
        let Operation { function, key, value } = operation;
        let timeout_ms = millis(time_to_answer(by));
        let request = |id| Request::Invoke { id, f: *function, key, value, timeout_ms };
        let mut answer = child.ask(request).await;
        if let Ok(answer) = &mut answer {
            self.remark.answered_by = answer.answered_by.take();
            self.remark.is_given_up = answer.given_up;
            let results = answer.value.as_ref().filter(|_| answer.kind != AnswerKind::Ok);
            self.remark.partial_result = results.and_then(|it| partial_result(value, it));
        }
        match answer {
            Ok(Answer { kind: AnswerKind::Ok, value: result, .. }) => {
                Outcome::Ok(result.unwrap_or_else(|| value.clone()))
            }
            Ok(Answer { kind: AnswerKind::Fail, error, .. }) => {
                self.log(&operation.to_string(), "fail", &error);
                Outcome::Fail(ErrorClass::Rejected)
            }
            Ok(Answer { kind: AnswerKind::Info, error, .. }) => {
                self.log(&operation.to_string(), "info", &error);
                Outcome::Info(ErrorClass::ConnectionLost)
            }
            Err(error) => {
                self.shared.report(&error);
                self.child = None;
                self.remark.explain(Outcome::Info(ErrorClass::Protocol), &error)
            }
        }
    }

    /// Notes the error in an answer, and writes all of it to the log of the clients.
    fn log(&mut self, operation: &str, kind: &str, error: &str) {
        self.remark.error_text = Some(error.to_owned());
        if let Some((logs, _)) = &self.shared.state().run {
            let (process, node) = self.place;
            let line = format!("process {} on {node}: {operation}: {kind}: {error}\n", process.0);
            let log = logs.stdout(None).without_secrets(&self.shared.program.secrets);
            log.take_in(line.as_bytes());
            log.finish();
        }
    }
}

impl Caller for JsonCaller {
    fn invoke<'a>(&'a mut self, operation: &'a Operation) -> BoxFuture<'a, Outcome> {
        let by = Instant::now() + self.shared.program.operation_timeout.to_duration();
        Box::pin(self.perform(operation, by))
    }

    fn take_remark(&mut self) -> Remark {
        std::mem::take(&mut self.remark)
    }
}

impl Drop for JsonCaller {
    fn drop(&mut self) {
        if let Some(child) = self.child.take() {
            self.shared.give_back(child);
        }
    }
}

/// Error of a program that has never answered.
fn no_first_answer() -> String {
    format!("it did not answer its first message `open` within {} s", FIRST_OPEN_TIMEOUT.as_secs())
}

/// Time in which the program must answer, if the operation ends at `by`.
fn time_to_answer(by: Instant) -> Duration {
    let left = by.saturating_duration_since(Instant::now());
    left.saturating_sub(ANSWER_MARGIN).max(Duration::from_millis(1))
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
