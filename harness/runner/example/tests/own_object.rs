//! Seats that are held, confirmed and released: own functions, JSON values and an own model.

use std::collections::BTreeMap;
use std::time::Duration;

use tribunal_runner::history::Random;
use tribunal_runner::*;

const FUNCTIONS: [&str; 4] = ["hold", "confirm", "release", "look"];

fn taken(by: &Value, is_sold: bool) -> Value {
    Value::object(&[("by", by.clone()), ("sold", Value::truth(is_sold))])
}

/// The model: one seat, which is nil while it is free.
struct Seat;

impl OwnModel for Seat {
    fn init(&self) -> Value {
        Value::Nil
    }

    fn step(
        &self,
        seat: &Value,
        f: &str,
        value: &Value,
        result: Option<&Value>,
    ) -> Result<Next, String> {
        let by = value.field("by").unwrap_or(&Value::Nil);
        let (next, wanted) = match f {
            "look" => (seat.clone(), seat.clone()),
            "hold" if seat.is_nil() => (taken(by, false), Value::truth(true)),
            "confirm" if *seat == taken(by, false) => (taken(by, true), Value::truth(true)),
            "release" if seat.field("by") == Some(by) => (Value::Nil, Value::truth(true)),
            _ => (seat.clone(), Value::truth(false)),
        };
        Ok(Next::returning(next, &wanted, result))
    }

    fn is_read(&self, f: &str) -> bool {
        f == "look"
    }
}

/// The workload: customers who compete for three seats.
struct Customers(Random);

impl Customers {
    fn new(options: &GeneratorOptions) -> Customers {
        Customers(options.seed.child("customers").random())
    }
}

impl Generator for Customers {
    fn next(&mut self, client: u32, _node: NodeId) -> Option<Operation> {
        let function = Function::named(self.0.pick(&FUNCTIONS)?);
        let value = Value::object(&[("by", Value::Int(client.into()))]);
        Some(Operation::new(function, self.0.below(3) as i64, value))
    }

    fn completed(&mut self, _client: u32, _operation: &Operation, _outcome: &Outcome) {}

    fn final_reads(&self) -> Vec<Operation> {
        (0..3).map(|seat| Operation { key: seat.into(), ..self.probe() }).collect()
    }

    fn probe(&self) -> Operation {
        Operation::new(Function::named("look"), 0, Value::Nil)
    }
}

/// The system. With `confirms_any`, it does not look at who holds a seat.
struct BoxOffice {
    seats: BTreeMap<Value, (Value, bool)>,
    confirms_any: bool,
}

impl Node for BoxOffice {
    type Message = ();

    fn request(&mut self, id: u64, Operation { function, key, value }: Operation, io: &mut Io<()>) {
        let by = value.field("by").cloned().unwrap_or_default();
        let result = match (function.as_str(), self.seats.get_mut(&key)) {
            ("look", seat) => seat.map_or(Value::Nil, |(who, is_sold)| taken(who, *is_sold)),
            ("hold", None) => Value::truth(self.seats.insert(key, (by, false)).is_none()),
            ("confirm", Some((who, is_sold))) if *who == by || self.confirms_any => {
                Value::truth(!std::mem::replace(is_sold, true))
            }
            ("release", Some((who, _))) if *who == by => {
                Value::truth(self.seats.remove(&key).is_some())
            }
            _ => Value::truth(false),
        };
        io.reply(id, Outcome::Ok(result));
    }

    fn receive(&mut self, _from: NodeId, (): (), _io: &mut Io<()>) {}
}

fn test(confirms_any: bool) -> Test {
    let start = move |_, _: &mut Io<()>| BoxOffice { seats: BTreeMap::new(), confirms_any };
    let workload = OwnWorkload::on_own_object("seats", &FUNCTIONS, Customers::new).model(Seat);
    let test = Test::new(SimulatedNodes::new("box-office", start)).workload(workload);
    test.nodes(1).nemesis("pause").time_limit(Duration::from_secs(10)).seed(1)
}

#[test]
fn a_correct_box_office_is_valid() -> Result<(), Failure> {
    test(false).runs(3)?.assert_valid();
    Ok(())
}

#[test]
fn a_wrong_sale_is_found_shrunk_and_replayed() -> Result<(), Failure> {
    let failed = test(true).run()?;
    let witness = failed.trial().violations().find_map(|finding| finding.witness.as_ref());
    assert!(witness.is_some_and(|witness| witness.core <= 3), "{failed}");
    let small = test(true).shrink(&failed, Duration::from_secs(60))?;
    assert_eq!(small.record().history.calls().len(), 2, "{small}");
    assert!(small.to_string().contains("must return false"), "{small}");
    test(true).replay(&small)?;
    Ok(())
}
