//! State machine: an object, its client sessions, and the position of the last applied input.

use serde::{Deserialize, Serialize};
use tribunal_history::{CoverageMark, Operation, Value};

use super::codec::SnapshotError;
use super::sessions::Admission;
use super::{Answer, Input, Sessions, State};
use crate::bugs::OUTSIDE_SNAPSHOT;
use crate::{Config, Refusal, Response};

/// Result of applying one input.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Answer for the client.
    pub response: Response,
    /// Coverage mark reached by the input, if any.
    pub mark: Option<CoverageMark>,
}

/// Replicated state: equal on all nodes after the same inputs.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Machine {
    applied: u64,
    state: State,
    sessions: Sessions,
    /// Whether repeated commands are recognized; false with the planted bug `session.none`.
    #[serde(skip)]
    deduplicates: bool,
    /// State before the last command, with the planted bug `txn.outside_snapshot`.
    #[serde(skip)]
    previous: Option<Box<State>>,
}

impl Machine {
    /// Creates the state before the first input.
    pub fn new(config: &Config) -> Machine {
        Machine {
            applied: 0,
            state: State::new(config),
            sessions: Sessions::new(config.sessions),
            deduplicates: deduplicates(config),
            previous: config.bugs.has(OUTSIDE_SNAPSHOT.name).then(|| State::new(config).into()),
        }
    }

    /// Position of the last applied input; 0 before the first.
    pub fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns this machine without its sessions, for the planted bug `snapshot.no_sessions`.
    pub(crate) fn without_sessions(self, config: &Config) -> Machine {
        Machine { sessions: Sessions::new(config.sessions), ..self }
    }

    /// Forgets the answers to the last commands. A system that can give one session to two clients
    /// calls this after reading a snapshot, which does not say whose answers it has.
    pub(crate) fn forget_answers(&mut self) {
        self.sessions.forget_answers();
    }

    /// Applies an operation past the sessions, for the planted bug `apply.replay_twice`.
    pub(crate) fn execute_again(&mut self, operation: &Operation) {
        let _ = self.state.apply(self.applied, operation);
    }

    /// State of the object.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Answers a read from the applied state.
    pub fn read(&self, operation: &Operation) -> Response {
        self.state.read(operation).into()
    }

    /// Table of open sessions.
    pub fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    /// Skips the next position, whose log entry has no input for the state machine.
    ///
    /// # Panics
    /// If `index` is not the next position.
    pub fn skip(&mut self, index: u64) {
        assert_eq!(index, self.applied + 1, "positions are applied in order, each once");
        self.applied = index;
    }

    /// Applies the input at the next position.
    ///
    /// # Panics
    /// If `index` is not the next position.
    pub fn apply(&mut self, index: u64, input: &Input) -> Applied {
        self.skip(index);
        match input {
            Input::OpenSession => {
                let mark = self.sessions.open(index).then_some(CoverageMark::SessionDropped);
                Applied { response: Response::Session(index), mark }
            }
            Input::Command { session, sequence, operation } => {
                self.command(*session, *sequence, operation)
            }
            Input::Internal(command) => {
                let result = self.state.apply_internal(index, command);
                let response =
                    result.map_or(Response::Refused(Refusal::Rejected), Response::Internal);
                Applied { response, mark: None }
            }
            Input::Read(operation) => Applied { response: self.read(operation), mark: None },
        }
    }

    fn command(&mut self, session: u64, sequence: u64, operation: &Operation) -> Applied {
        let admission = match self.sessions.admit(self.applied, (session, sequence), operation) {
            // The planted bug `session.none`: a repeated command is applied again.
            Admission::Repeated(_) if !self.deduplicates => Admission::New,
            admission => admission,
        };
        match admission {
            Admission::Refused(refusal) => {
                Applied { response: Response::Refused(refusal), mark: None }
            }
            Admission::Repeated(response) => {
                Applied { response, mark: Some(CoverageMark::DuplicateAnswered) }
            }
            Admission::New => {
                let response = Response::from(self.execute(operation));
                self.sessions.keep((session, sequence), operation, response.clone());
                Applied { response, mark: None }
            }
        }
    }

    fn execute(&mut self, operation: &Operation) -> Answer {
        let Some(previous) = &mut self.previous else {
            return self.state.apply(self.applied, operation);
        };
        // The planted bug `txn.outside_snapshot`: the last step of a transaction sees the state
        // before the previous command.
        let old =
            std::mem::replace(&mut **previous, self.state.clone()).apply(self.applied, operation);
        match (self.state.apply(self.applied, operation)?, old) {
            (Some(Value::List(steps)), Ok(Some(Value::List(old)))) if steps.len() > 1 => {
                let all_but_last = &steps[..steps.len() - 1];
                Ok(Some(Value::List(all_but_last.iter().chain(old.last()).cloned().collect())))
            }
            (answer, _) => Ok(answer),
        }
    }

    /// Restores the parts of a decoded machine that a snapshot does not contain.
    ///
    /// # Errors
    /// If the snapshot is inconsistent or contains another object than `config` names.
    pub fn completed(mut self, config: &Config) -> Result<Machine, SnapshotError> {
        if !self.sessions.complete(config.sessions) {
            return Err(SnapshotError::Contradiction("two sessions were last used by one entry"));
        }
        if std::mem::discriminant(&self.state) != std::mem::discriminant(&State::new(config)) {
            return Err(SnapshotError::Contradiction("it holds another object than the cluster"));
        }
        self.deduplicates = deduplicates(config);
        self.previous = config.bugs.has(OUTSIDE_SNAPSHOT.name).then(|| self.state.clone().into());
        Ok(self)
    }
}

fn deduplicates(config: &Config) -> bool {
    !config.bugs.has("session.none")
}

#[cfg(test)]
mod tests {
    use tribunal_history::{BugSet, Function, NodeId};

    use super::super::{decode, encode};
    use super::*;

    fn config(sessions: u32) -> Config {
        Config { sessions, ..Config::new(vec![NodeId(1)]) }
    }

    fn read(machine: &Machine) -> Value {
        let Response::Done(Some(value)) =
            machine.read(&Operation::new(Function::Get, 1, Value::Nil))
        else {
            panic!("no answer")
        };
        value
    }

    fn append(session: u64, sequence: u64, text: &str) -> Input {
        let operation = Operation::new(Function::Append, 1, Value::text(text));
        Input::Command { session, sequence, operation }
    }

    fn refused(refusal: Refusal) -> Applied {
        Applied { response: Response::Refused(refusal), mark: None }
    }

    #[test]
    fn another_client_with_the_same_session_gets_no_answer() {
        let mut machine = Machine::new(&config(4));
        machine.apply(1, &Input::OpenSession);
        machine.apply(2, &append(1, 1, "a"));
        assert_eq!(machine.apply(3, &append(1, 1, "b")), refused(Refusal::UnknownSession));
    }

    #[test]
    fn a_repeated_command_is_applied_once_and_an_older_one_never() {
        let mut machine = Machine::new(&config(4));
        assert_eq!(machine.apply(1, &Input::OpenSession).response, Response::Session(1));
        let first = machine.apply(2, &append(1, 1, "a"));
        let again = machine.apply(3, &append(1, 1, "a"));
        assert_eq!(again.response, first.response);
        assert_eq!(again.mark, Some(CoverageMark::DuplicateAnswered));
        machine.apply(4, &append(1, 2, "b"));
        assert_eq!(machine.apply(5, &append(1, 1, "a")), refused(Refusal::StaleSequence));
        assert_eq!(machine.apply(6, &append(1, 0, "z")), refused(Refusal::StaleSequence));
        assert_eq!(read(&machine), Value::text("ab"));
    }

    #[test]
    fn a_repeated_refused_command_gets_the_same_answer() {
        let mut machine = Machine::new(&config(4));
        machine.apply(1, &Input::OpenSession);
        let operation = Operation::new(Function::Append, 1, Value::Int(3));
        let input = Input::Command { session: 1, sequence: 1, operation };
        assert_eq!(machine.apply(2, &input), refused(Refusal::Rejected));
        assert_eq!(machine.apply(3, &input).mark, Some(CoverageMark::DuplicateAnswered));
    }

    #[test]
    fn an_unknown_session_is_refused() {
        let mut machine = Machine::new(&config(4));
        assert_eq!(machine.apply(1, &append(9, 1, "a")), refused(Refusal::UnknownSession));
        assert_eq!(machine.apply(2, &append(9, 1, "a")), refused(Refusal::UnknownSession));
        assert!(machine.sessions().is_empty());
    }

    #[test]
    fn the_least_recently_used_session_is_dropped_first() {
        let mut machine = Machine::new(&config(2));
        machine.apply(1, &Input::OpenSession);
        machine.apply(2, &Input::OpenSession);
        machine.apply(3, &append(1, 1, "a"));
        assert_eq!(machine.apply(4, &Input::OpenSession).mark, Some(CoverageMark::SessionDropped));
        assert_eq!(machine.apply(5, &append(2, 1, "b")), refused(Refusal::UnknownSession));
        assert_eq!(machine.apply(6, &append(1, 2, "c")).response, Response::Done(None));
        assert_eq!(machine.sessions().len(), 2);
    }

    #[test]
    fn a_snapshot_keeps_the_sessions() {
        let mut machine = Machine::new(&config(2));
        machine.apply(1, &Input::OpenSession);
        machine.apply(2, &append(1, 1, "a"));
        let bytes = encode(&machine);
        let back: Machine = decode(&bytes).unwrap();
        let mut back = back.completed(&config(2)).unwrap();
        assert_eq!(back, machine);
        assert_eq!(back.apply(3, &append(1, 1, "a")).mark, Some(CoverageMark::DuplicateAnswered));
    }

    #[test]
    fn a_command_with_a_forgotten_answer_is_not_applied_again() {
        let mut machine = Machine::new(&config(2));
        machine.apply(1, &Input::OpenSession);
        machine.apply(2, &append(1, 1, "a"));
        machine.forget_answers();
        assert_eq!(machine.apply(3, &append(1, 1, "a")).response, Response::Unknown);
        assert_eq!(machine.apply(4, &append(1, 2, "b")).response, Response::Done(None));
        assert_eq!(read(&machine), Value::text("ab"));
    }

    #[test]
    fn damaged_snapshots_are_refused() {
        let bytes = encode(&Machine::new(&config(2)));
        assert!(matches!(decode::<Machine>(&[]), Err(SnapshotError::Empty)));
        assert!(matches!(decode::<Machine>(&[9]), Err(SnapshotError::Version(9))));
        let longer = [&bytes[..], &[0]].concat();
        assert!(matches!(decode::<Machine>(&longer), Err(SnapshotError::Trailing(1))));
        let shorter = &bytes[..bytes.len() - 1];
        assert!(matches!(decode::<Machine>(shorter), Err(SnapshotError::Malformed(_))));
    }

    #[test]
    fn the_planted_bug_applies_a_repeated_command_twice() {
        let bugs = BugSet::new(["session.none"], crate::raft::INFO.bugs).unwrap();
        let mut machine = Machine::new(&Config { bugs, ..config(2) });
        machine.apply(1, &Input::OpenSession);
        machine.apply(2, &append(1, 1, "a"));
        machine.apply(3, &append(1, 1, "a"));
        assert_eq!(read(&machine), Value::text("aa"));
    }
}
