//! Linearizability by a model that is a user's program.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tribunal_checkers::{Budget, Checker, Next, OwnLinearizable, OwnModel};
use tribunal_history::anomalies::NOT_LINEARIZABLE;
use tribunal_history::properties::LINEARIZABLE;
use tribunal_history::{Finding, Record, Value};
use tribunal_reports::clean;
use tribunal_systems::{OwnProgram, RunningProgram};

use super::json_form::{JsonForm, list, optional_list};
use super::judges::{TEXT_CHARS_MAX, broken, stopped};

/// Time between two looks at the budget.
const STOP_INTERVAL: Duration = Duration::from_millis(50);
/// Time in which a stopped search may still explain a violation that it has found.
const GRACE: Duration = Duration::from_secs(2);

/// Checker that starts the program for each history.
pub(super) struct ModelProgram(pub OwnProgram, pub JsonForm);

impl Checker for ModelProgram {
    fn name(&self) -> &'static str {
        LINEARIZABLE
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![NOT_LINEARIZABLE]
    }

    fn check(&self, record: &Record, budget: &Budget) -> Vec<Finding> {
        let model = match self.start(budget) {
            Ok(model) => Arc::new(model),
            Err(_) if (budget.stop)() => return stopped(LINEARIZABLE, &self.0),
            Err(failure) => return broken(LINEARIZABLE, failure),
        };
        let found = search(&model, record, budget);
        match found.iter().find(|finding| finding.anomaly == Finding::BROKEN) {
            None => found,
            Some(_) if model.is_stopped.load(Ordering::Relaxed) => stopped(LINEARIZABLE, &self.0),
            Some(finding) => broken(LINEARIZABLE, model.program().blame(&finding.summary)),
        }
    }
}

impl ModelProgram {
    fn start(&self, budget: &Budget) -> Result<Started, String> {
        let mut program = self.0.start()?;
        let read = |answer: &Value| -> Result<_, String> {
            let state = answer.field("state").ok_or("`state` is missing")?;
            Ok((state.clone(), optional_list(answer, "reads")?.to_vec()))
        };
        let mut ask = || {
            let answer = program.ask("start", &[], budget.stop)?;
            read(&answer).map_err(|why| program.no_answer(&answer.to_json(), &why))
        };
        let started = ask().and_then(|first| {
            (ask()? == first).then_some(first).ok_or("it answers differently to `start`".into())
        });
        let (initial, reads) = started.map_err(|why| program.blame(&why))?;
        let (program, is_stopped) = (Mutex::new(program), AtomicBool::new(false));
        Ok(Started { program, form: self.1, initial, reads, is_stopped })
    }
}

/// Searches while another thread watches the budget: the search looks at it only after many steps,
/// and each step may take seconds.
fn search(model: &Arc<Started>, record: &Record, budget: &Budget) -> Vec<Finding> {
    std::thread::scope(|scope| {
        let (_searching, ended) = channel::<()>();
        scope.spawn(move || {
            let goes_on_for = |time| ended.recv_timeout(time) == Err(RecvTimeoutError::Timeout);
            while goes_on_for(STOP_INTERVAL) && !(budget.stop)() {}
            model.is_stopped.store(goes_on_for(GRACE), Ordering::Relaxed);
        });
        OwnLinearizable::new(model.clone()).needing_successes().check(record, budget)
    })
}

struct Started {
    program: Mutex<RunningProgram>,
    form: JsonForm,
    initial: Value,
    reads: Vec<Value>,
    is_stopped: AtomicBool,
}

impl Started {
    fn program(&self) -> MutexGuard<'_, RunningProgram> {
        self.program.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl OwnModel for Started {
    fn init(&self) -> Value {
        self.initial.clone()
    }

    fn step(
        &self,
        state: &Value,
        function: &str,
        value: &Value,
        result: Option<&Value>,
    ) -> Result<Next, String> {
        let (f, json) = (Value::text(function), self.form.json(value));
        let mut fields = vec![("state", state.clone()), ("f", f), ("value", json)];
        fields.extend(result.map(|result| ("result", self.form.result(function, value, result))));
        let mut program = self.program();
        let answer = program.ask("step", &fields, &|| self.is_stopped.load(Ordering::Relaxed))?;
        let why = answer.field("why").and_then(Value::as_text).unwrap_or_default();
        match list(&answer, "states") {
            Ok([]) => Ok(Next::refused(clean(&program.mask(why), TEXT_CHARS_MAX))),
            Ok(states) => Ok(Next::states(states.to_vec())),
            Err(why) => Err(program.no_answer(&answer.to_json(), &why)),
        }
    }

    fn is_read(&self, function: &str) -> bool {
        self.reads.iter().any(|name| name.as_text() == Some(function))
    }
}
