//! Order in which the calls commit. A call commits between its invocation and its end, and after
//! every call whose message it polled.

use super::class::{Case, Class, Dependency, Tallies};
use super::contents::Facts;
use super::steps::NONE;

/// Progress of the depth-first search at one call.
#[derive(Clone, Copy)]
struct Visit {
    /// Next of its messages in `Steps::polled`; [`NONE`] if it polled none.
    next: u32,
    /// Event before which the call cannot commit.
    earliest: u32,
    /// Polled message that sets `earliest`; [`NONE`] if the call's own invocation does.
    because: u32,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    New,
    OnPath,
    Done,
}

struct Search<'a> {
    facts: Facts<'a>,
    senders: &'a [u32],
    visits: Vec<Visit>,
    /// Calls that wait for the writer of their next message; each writer follows its reader.
    path: Vec<u32>,
}

/// All calls in an order of commits, each as early as possible. Counts the polls that allow no such
/// order. `senders` has the send of each slot. O(n log n).
pub(super) fn commit_order(facts: Facts<'_>, senders: &[u32], tallies: &mut Tallies) -> Vec<u32> {
    let steps = facts.steps;
    let visit = |earliest| Visit { next: NONE, earliest, because: NONE, state: State::New };
    let mut visits: Vec<Visit> = steps.key_calls.calls.iter().map(|it| visit(it.invoked)).collect();
    for (at, message) in steps.polled.iter().enumerate().rev() {
        visits[message.call as usize].next = at as u32;
    }
    let mut order = Vec::with_capacity(visits.len());
    let mut search = Search { facts, senders, visits, path: Vec::new() };
    for root in 0..search.visits.len() as u32 {
        if search.visits[root as usize].state == State::New {
            search.path.push(root);
        }
        while let Some(reader) = search.path.last().copied() {
            let visit = &mut search.visits[reader as usize];
            visit.state = State::OnPath;
            if steps.polled.get(visit.next as usize).is_some_and(|it| it.call == reader) {
                search.follow(reader, tallies);
            } else {
                visit.state = State::Done;
                search.path.pop();
                order.push(reader);
            }
        }
    }
    // The sort is stable, so a writer stays before a reader that commits at the same event.
    order.sort_by_key(|call| search.visits[*call as usize].earliest);
    order
}

impl Search<'_> {
    /// Dependency that a polled message makes; `None` if the message has no send.
    fn dependency(&self, at: u32) -> Option<Dependency> {
        let steps = self.facts.steps;
        let message = steps.polled.get(at as usize)?;
        let slot = self.facts.slots.of_polled[at as usize];
        let writer = steps.sends.get(self.senders[slot as usize] as usize)?.call;
        Some(Dependency { reader: message.call, writer, value: message.value })
    }

    /// Descends to the writer of the reader's next message, or goes on to the message after it.
    fn follow(&mut self, reader: u32, tallies: &mut Tallies) {
        let at = self.visits[reader as usize].next;
        if let Some(dependency) = self.dependency(at) {
            let (steps, writer) = (self.facts.steps, self.visits[dependency.writer as usize]);
            let ended = steps.ended[reader as usize];
            let class = match writer.state {
                State::New => return self.path.push(dependency.writer),
                State::OnPath if dependency.writer == reader => Some(Class::PrecommittedRead),
                State::OnPath => Some(Class::Cycle),
                State::Done if steps.call(dependency.writer).invoked > ended => {
                    Some(Class::Nowhere)
                }
                State::Done => (writer.earliest > ended).then_some(Class::RealTimeCycle),
            };
            let visit = &mut self.visits[reader as usize];
            match class {
                // A proof may be long, so only the first one is made.
                Some(class) if tallies.count(class) > 0 => tallies.add(class),
                Some(class) => {
                    let slot = self.facts.slots.of_polled[at as usize];
                    let partition = self.facts.slots.all[slot as usize].partition;
                    tallies.enter(class, partition, reader, self.case(class, dependency));
                }
                None if writer.earliest > visit.earliest => {
                    (visit.earliest, visit.because) = (writer.earliest, at);
                }
                None => {}
            }
        }
        self.visits[reader as usize].next += 1;
    }

    /// Proof that the dependency `first` is impossible.
    fn case(&self, class: Class, first: Dependency) -> Case {
        if class == Class::Nowhere {
            return Case::Unsent { value: first.value, call: Some(first.writer) };
        }
        let following = |last: &Dependency| {
            let writer = self.visits[last.writer as usize];
            match class {
                _ if last.writer == first.reader => None,
                Class::RealTimeCycle => self.dependency(writer.because),
                _ => self.dependency(writer.next),
            }
        };
        Case::Chain(std::iter::successors(Some(first), following).collect::<Vec<_>>())
    }
}
