//! Generator whose operations a user's program proposes.

use std::cell::{OnceCell, RefCell};

use tribunal_history::{Function, Nanos, NodeId, Object, Operation, Outcome, Value};
use tribunal_systems::{OwnProgram, RunningProgram};
use tribunal_workloads::{Generator, GeneratorOptions, has_function};

use super::json_form::{JsonForm, list};

pub(super) struct GeneratorProgram {
    /// The program, or its failure.
    running: RefCell<Result<RunningProgram, String>>,
    /// `None` for an object of the user.
    object: Option<Object>,
    /// Key of all operations, if the run waits for the copies of one key to agree.
    only_key: Option<Value>,
    required: Vec<Function>,
    probe: Operation,
    now: Nanos,
    /// Outcomes since the last message. They go with the next one, which saves an exchange.
    outcomes: RefCell<Vec<Value>>,
    final_reads: OnceCell<Vec<Operation>>,
}

impl GeneratorProgram {
    pub(super) fn start(
        program: &OwnProgram,
        object: Option<Object>,
        options: &GeneratorOptions,
    ) -> GeneratorProgram {
        let mut generator = GeneratorProgram {
            running: RefCell::new(program.start()),
            object,
            only_key: None,
            required: Vec::new(),
            probe: Operation::new(Function::Read, Value::Nil, Value::Nil),
            now: Nanos::ZERO,
            outcomes: RefCell::default(),
            final_reads: OnceCell::new(),
        };
        // 53 bits are exact in every language.
        let seed = Value::Int((options.seed.child("generator").0 >> 11) as i64);
        let fields = [("seed", seed), ("clients", Value::Int(options.concurrency.into()))];
        let started = generator.ask("start", &fields, &|answer| {
            let functions = list(answer, "functions")?.iter().map(|it| generator.function(it));
            let functions: Vec<_> = functions.collect::<Result<Vec<_>, _>>()?;
            if functions.is_empty() {
                return Err("`functions` is empty".into());
            }
            Ok((
                functions,
                generator.operation(answer.field("probe").ok_or("`probe` is missing")?)?,
            ))
        });
        if let Some(started) = started {
            (generator.required, generator.probe) = started;
        }
        let has_one_key = options.has_one_key || object.is_some_and(Object::is_eventual);
        generator.only_key = has_one_key.then(|| generator.probe.key.clone());
        generator
    }

    fn ask<T>(
        &self,
        kind: &str,
        fields: &[(&str, Value)],
        read: &dyn Fn(&Value) -> Result<T, String>,
    ) -> Option<T> {
        let mut running = self.running.borrow_mut();
        let program = running.as_mut().ok()?;
        let answer = program.ask(kind, fields, &|| false).and_then(|answer| {
            read(&answer).map_err(|why| program.no_answer(&answer.to_json(), &why))
        });
        let answer = answer.map_err(|why| program.blame(&why));
        answer.map_err(|failure| *running = Err(failure)).ok()
    }

    fn function(&self, name: &Value) -> Result<Function, String> {
        let function = Function::try_named(name.as_text().ok_or("a function must be a text")?)?;
        match self.object.filter(|object| !has_function(*object, function)) {
            Some(object) => Err(format!("the object '{object}' has no function '{function}'")),
            None => Ok(function),
        }
    }

    fn operation(&self, json: &Value) -> Result<Operation, String> {
        if let Some((name, _)) = json.fields().find(|it| !["f", "key", "value"].contains(&it.0)) {
            return Err(format!("an operation has `f`, `key` and `value`, but no `{name}`"));
        }
        let form = JsonForm::of(self.object.is_none());
        let value = |name| form.value(json.field(name).unwrap_or(&Value::Nil));
        let function = self.function(json.field("f").ok_or("an operation needs `f`")?)?;
        let key = self.only_key.clone().map_or_else(|| value("key"), Ok)?;
        Ok(Operation { function, key, value: value("value")? })
    }

    fn take_outcomes(&self) -> (&'static str, Value) {
        ("outcomes", Value::array(self.outcomes.take()))
    }
}

impl Generator for GeneratorProgram {
    fn advance(&mut self, now: Nanos) {
        self.now = now;
    }

    fn next(&mut self, client: u32, node: NodeId) -> Option<Operation> {
        let fields = [
            ("client", Value::Int(client.into())),
            ("node", Value::text(node.to_string())),
            ("time", Value::Int(self.now.0 as i64)),
            self.take_outcomes(),
        ];
        self.ask("next", &fields, &|answer| {
            let proposed = answer.field("operation").ok_or("`operation` is missing")?;
            (!proposed.is_nil()).then(|| self.operation(proposed)).transpose()
        })?
    }

    fn completed(&mut self, client: u32, operation: &Operation, outcome: &Outcome) {
        if self.final_reads.get().is_some() {
            return;
        }
        let (form, name) = (JsonForm::of(self.object.is_none()), operation.function.as_str());
        let (kind, result) = match outcome {
            Outcome::Ok(result) => ("ok", Some(form.result(name, &operation.value, result))),
            Outcome::Fail(_) => ("fail", None),
            Outcome::Info(_) => ("info", None),
        };
        let mut fields = vec![
            ("client", Value::Int(client.into())),
            ("type", Value::text(kind)),
            ("f", Value::text(name)),
            ("key", form.json(&operation.key)),
            ("value", form.json(&operation.value)),
        ];
        fields.extend(result.map(|result| ("result", result)));
        self.outcomes.get_mut().push(Value::object(&fields));
    }

    fn final_reads(&self) -> Vec<Operation> {
        let read = |answer: &Value| {
            list(answer, "operations")?
                .iter()
                .map(|json| self.operation(json))
                .collect::<Result<Vec<_>, _>>()
        };
        let ask = || self.ask("final", &[self.take_outcomes()], &read).unwrap_or_default();
        self.final_reads.get_or_init(ask).clone()
    }

    fn probe(&self) -> Operation {
        self.probe.clone()
    }

    fn required(&self) -> Vec<Function> {
        self.required.clone()
    }

    fn failure(&self) -> Option<String> {
        self.running.borrow().as_ref().err().cloned()
    }
}
