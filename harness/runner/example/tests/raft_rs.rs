//! Registers on the crate `raft` (raft-rs), which runs unchanged in the simulator.

use std::collections::BTreeMap;
use std::time::Duration;

use protobuf::Message as _;
use raft::StateRole;
use raft::prelude::{Config, Entry, HardState, Message, RawNode};
use raft::storage::MemStorage;
use tribunal_runner::*;

/// First byte of a record on the disk.
const ENTRY: u8 = 0;
const HARD_STATE: u8 = 1;

/// Mistakes in the use of the library.
#[derive(Clone, Copy, PartialEq)]
enum Bug {
    /// A leader reads its own state, although another node may lead by now.
    LocalReads,
    /// A leader appends its entries in memory only.
    LeaderSkipsDisk,
}

struct Replica {
    raft: RawNode<MemStorage>,
    values: BTreeMap<Value, Value>,
    bug: Option<Bug>,
    /// Election timeout in ticks, and the term for which it was drawn.
    timeout: (usize, u64),
}

impl Replica {
    fn start(disk: Vec<Vec<u8>>, io: &mut Io<Message>, bug: Option<Bug>) -> Replica {
        let voters = io.nodes().map(|node| u64::from(node.0));
        let store = MemStorage::new_with_conf_state((voters, []));
        for record in disk {
            let (mut store, bytes) = (store.wl(), &record[1..]);
            match record[0] {
                ENTRY => store.append(&[Entry::parse_from_bytes(bytes).unwrap()]).unwrap(),
                _ => store.set_hardstate(HardState::parse_from_bytes(bytes).unwrap()),
            }
        }
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let raft = RawNode::new(&Config::new(io.me().0.into()), store, &logger).unwrap();
        Replica { raft, values: BTreeMap::new(), bug, timeout: (0, u64::MAX) }
    }

    fn leads_with(&self, bug: Bug) -> bool {
        self.bug == Some(bug) && self.raft.raft.state == StateRole::Leader
    }

    /// Writes, sends and applies what the library has made ready. `Io` holds messages and replies
    /// back until the records before them are synced.
    fn advance(&mut self, io: &mut Io<Message>) {
        while self.raft.has_ready() {
            let mut ready = self.raft.ready();
            self.raft.store().wl().append(ready.entries()).unwrap();
            for entry in ready.entries().iter().filter(|_| !self.leads_with(Bug::LeaderSkipsDisk)) {
                io.write([vec![ENTRY], entry.write_to_bytes().unwrap()].concat());
            }
            if let Some(state) = ready.hs() {
                io.write([vec![HARD_STATE], state.write_to_bytes().unwrap()].concat());
                self.raft.store().wl().set_hardstate(state.clone());
            }
            let messages = [ready.take_messages(), ready.take_persisted_messages()];
            let committed = ready.take_committed_entries();
            let mut rest = self.raft.advance(ready);
            for message in messages.into_iter().flatten().chain(rest.take_messages()) {
                io.send(NodeId(message.to as u16), message);
            }
            for entry in committed.into_iter().chain(rest.take_committed_entries()) {
                // The first entry of each leader is empty.
                if let Ok((id, operation)) = serde_json::from_slice(&entry.data) {
                    io.reply(id, self.apply(operation));
                }
            }
            self.raft.advance_apply();
        }
        let leads = self.raft.raft.state == StateRole::Leader;
        io.role(if leads { Role::Leader } else { Role::Follower }, self.raft.raft.term);
    }

    fn apply(&mut self, Operation { function, key, value }: Operation) -> Outcome {
        let register = self.values.entry(key).or_default();
        if let (Function::Cas, Some((expected, new))) = (function, value.as_pair()) {
            let seen = register.clone();
            if seen == *expected {
                *register = new.clone();
            }
            return Outcome::Ok(Value::pair(seen, new.clone()));
        }
        if function == Function::Write {
            *register = value;
        }
        Outcome::Ok(register.clone())
    }
}

impl Node for Replica {
    type Message = Message;

    fn request(&mut self, id: u64, operation: Operation, io: &mut Io<Message>) {
        if operation.function == Function::Read && self.leads_with(Bug::LocalReads) {
            return io.reply(id, self.apply(operation));
        }
        if self.raft.propose(Vec::new(), serde_json::to_vec(&(id, operation)).unwrap()).is_err() {
            io.reply(id, Outcome::Fail(ErrorClass::NoLeader));
        }
        self.advance(io);
    }

    fn receive(&mut self, _from: NodeId, message: Message, io: &mut Io<Message>) {
        // The library drops a forwarded proposal if there is no leader; its client then times out.
        let _ = self.raft.step(message);
        self.advance(io);
    }

    fn tick(&mut self, io: &mut Io<Message>) {
        // The library draws its election timeout from the thread's generator, so replace it.
        if self.timeout.1 != self.raft.raft.term {
            self.timeout = (io.random().between(20, 39) as usize, self.raft.raft.term);
        }
        self.raft.raft.set_randomized_election_timeout(self.timeout.0);
        self.raft.tick();
        self.advance(io);
    }

    fn label(message: &Message) -> String {
        format!("{:?}", message.msg_type)
    }
}

fn test(bug: Option<Bug>) -> Test {
    let nodes = SimulatedNodes::new("raft-rs", move |disk, io| Replica::start(disk, io, bug));
    Test::new(nodes).seed(1)
}

#[test]
fn raft_rs_is_linearizable_and_deterministic() -> Result<(), Failure> {
    test(None).set("verify", true).run()?.assert_valid();
    test(None).nodes(5).nemesis("partition,power,pause,clock").runs(10)?.assert_valid();
    Ok(())
}

#[test]
fn mistakes_in_its_use_are_found_shrunk_and_replayed() -> Result<(), Failure> {
    for bug in [Bug::LocalReads, Bug::LeaderSkipsDisk] {
        let failed = test(Some(bug)).runs(100)?.worst().expect("a failing seed");
        let small = test(Some(bug)).shrink(failed, Duration::from_secs(20))?;
        println!("{small}");
        assert_eq!(small.status(), Status::Invalid);
        test(Some(bug)).replay(&small)?;
    }
    Ok(())
}
