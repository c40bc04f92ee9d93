//! Verdicts and counterexamples of random models with choices, against trying every order.

use std::sync::Arc;

use tribunal_runner::checkers::{Budget, Checker, OwnLinearizable};
use tribunal_runner::history::{Call, Nanos, ProcessId, Random, Record, Seed, Verdict};
use tribunal_runner::*;

const FUNCTIONS: [&str; 4] = ["look", "a", "b", "c"];

/// Machine with four states, whose steps follow from the seed.
#[derive(Clone, Copy)]
struct Machine(Seed);

impl Machine {
    /// Pairs of next state and result.
    fn steps(self, state: &Value, function: &str) -> Vec<(Value, Value)> {
        let mut random = self.0.child(&format!("{state} {function}")).random();
        let choices = 0..random.between(1, 2);
        let mut below = |limit| Value::Int(random.below(limit) as i64);
        let step = |_| (if function == "look" { state.clone() } else { below(4) }, below(3));
        choices.map(step).collect()
    }

    fn after(self, state: &Value, function: &str, result: Option<&Value>) -> Vec<Value> {
        let steps = self.steps(state, function).into_iter();
        steps.filter(|it| result.is_none_or(|result| *result == it.1)).map(|it| it.0).collect()
    }

    fn has_order(self, state: &Value, calls: &[Call], record: &Record) -> bool {
        let first_end = calls.iter().map(|call| call.completed).min().unwrap_or(u32::MAX);
        first_end == u32::MAX
            || calls.iter().filter(|call| call.invoked < first_end).any(|call| {
                let rest: Vec<Call> = calls.iter().filter(|it| *it != call).copied().collect();
                let result = call.result().map(|id| record.history.value(id));
                let states = self.after(state, call.function.as_str(), result.as_ref());
                states.iter().any(|next| self.has_order(next, &rest, record))
            })
    }

    /// History of three clients, with some unknown outcomes and some wrong results.
    fn record(self, random: &mut Random) -> Record {
        let (mut record, mut state) = (Record::default(), self.init());
        let mut open = [None, None, None];
        for time in 0..20 {
            let (client, now) = (&mut open[random.below(3) as usize], Nanos(time.into()));
            if let Some((process, outcome)) = client.take() {
                record.history.complete(now, process, &outcome).unwrap();
                continue;
            }
            let function = *random.pick(&FUNCTIONS).unwrap();
            let result;
            (state, result) = random.pick(&self.steps(&state, function)).unwrap().clone();
            let outcome = match random.below(10) {
                0 => Outcome::Info(ErrorClass::Timeout),
                1..=3 => Outcome::Ok(Value::Int(random.below(3) as i64)),
                _ => Outcome::Ok(result),
            };
            let operation = Operation::new(Function::named(function), 0, Value::Nil);
            record.history.invoke(now, ProcessId(time), None, &operation).unwrap();
            *client = Some((ProcessId(time), outcome));
        }
        record
    }
}

impl OwnModel for Machine {
    fn init(&self) -> Value {
        Value::Int(0)
    }

    fn step(
        &self,
        state: &Value,
        f: &str,
        _: &Value,
        result: Option<&Value>,
    ) -> Result<Next, String> {
        Ok(Next::states(self.after(state, f, result)))
    }

    fn is_read(&self, function: &str) -> bool {
        function == "look"
    }
}

#[test]
fn the_first_impossible_result_is_found_and_shown() {
    let mut invalid = 0;
    for seed in 0..2_000 {
        let machine = Machine(Seed(seed));
        let record = machine.record(&mut Seed(seed).random());
        let has_order_until = |end: u32| {
            let begun = record.history.calls().into_iter().filter(|call| call.invoked < end);
            let open =
                |it: Call| Call::begun(it.invoked, &record.history.events()[it.invoked as usize]);
            let calls: Vec<_> =
                begun.map(|it| if it.completed > end { open(it) } else { it }).collect();
            machine.has_order(&machine.init(), &calls, &record)
        };
        let found = &OwnLinearizable::new(Arc::new(machine)).check(&record, &Budget::DEFAULT)[0];
        let impossible = (0..20).find(|end| !has_order_until(*end));
        assert_eq!(
            found.verdict,
            impossible.map_or(Verdict::Valid, |_| Verdict::Invalid),
            "{seed}"
        );
        if let Some(end) = impossible {
            let mut shown = found.witness.as_ref().unwrap().operations.iter();
            assert!(shown.any(|it| it.completed == Some(Nanos(end.into()))), "{seed}: {found:#?}");
            invalid += 1;
        }
    }
    assert!((400..1_600).contains(&invalid), "{invalid}");
}
