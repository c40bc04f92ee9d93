//! Counters on the first node, to which all nodes forward, under partitions and power cuts.

use tribunal_runner::*;

#[derive(Clone, Debug)]
enum Message {
    Forward(u64, Operation),
    Done(u64, Value),
}

struct Counters {
    /// The key of each addition.
    added: Vec<Vec<u8>>,
    has_bug: bool,
}

impl Node for Counters {
    type Message = Message;

    fn request(&mut self, id: u64, operation: Operation, io: &mut Io<Message>) {
        io.send(NodeId(1), Message::Forward(id, operation));
    }

    fn receive(&mut self, from: NodeId, message: Message, io: &mut Io<Message>) {
        match message {
            Message::Forward(id, Operation { function: Function::Add, key, value }) => {
                if self.has_bug {
                    io.send(from, Message::Done(id, value.clone()));
                }
                self.added.push(key.to_string().into());
                io.write(key.to_string().into());
                io.send(from, Message::Done(id, value)); // leaves once the record is synced
            }
            Message::Forward(id, read) => {
                let key = read.key.to_string().into_bytes();
                let count = self.added.iter().filter(|it| **it == key).count();
                io.send(from, Message::Done(id, Value::Int(count as i64)));
            }
            Message::Done(id, value) => io.reply(id, Outcome::Ok(value)),
        }
    }
}

pub(crate) fn test(has_bug: bool) -> Test {
    let nodes = SimulatedNodes::new("mine", move |disk, _io| Counters { added: disk, has_bug });
    Test::new(nodes).workload("counter").nemesis("partition,power").rate(50).seed(1)
}

#[test]
fn only_an_early_answer_loses_additions() -> Result<(), Failure> {
    test(false).runs(20)?.assert_valid();
    let failed = test(true).runs(1_000)?.worst().expect("a failing seed");
    let small = test(true).shrink(&failed, std::time::Duration::from_secs(10))?;
    assert_eq!(small.status(), Status::Invalid, "{small}");
    test(true).replay(&small) // the same events again
}
