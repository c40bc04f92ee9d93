//! Generator whose operations are runs of test commands.

use tribunal_cluster::commands::TestCommand;
use tribunal_history::{Function, Nanos, NodeId, Operation, Outcome, Random, Seed, Value};
use tribunal_systems::{CommandTime, LoadCommand};
use tribunal_workloads::Generator;

/// Shortest time between two starts, so that a command which fails at once cannot take the
/// processors from a node that restarts.
const START_INTERVAL: Nanos = Nanos::from_millis(100);

/// Generator that starts the command which has waited longest, as far as its rules allow.
pub(super) struct CommandGenerator {
    /// Copies of the commands, in the order of their last start. One that runs once then leaves.
    queue: Vec<LoadCommand>,
    /// Command of each thread.
    running: Vec<Option<LoadCommand>>,
    /// Thread for the next command. Without turns, the thread that has just ended would always ask
    /// first, and only its node would be tested. Any thread may start the first command.
    turn: Option<usize>,
    required: Vec<Function>,
    probe: Option<Function>,
    random: Random,
    now: Nanos,
    next_start: Nanos,
}

impl CommandGenerator {
    /// Generator of these commands, of which there is at least one.
    pub(super) fn new(commands: &[LoadCommand], seed: Seed, threads: u32) -> CommandGenerator {
        let copies = commands.iter().flat_map(|it| std::iter::repeat_n(*it, it.copies as usize));
        let (mut queue, mut random) = (Vec::from_iter(copies), seed.child("commands").random());
        random.shuffle(&mut queue);
        // Faults wait only for the first command, and one that runs once must not miss them.
        queue.sort_by_key(|command| command.when != CommandTime::Once);
        let repeats = |it: &&LoadCommand| matches!(it.when, CommandTime::Load | CommandTime::Alone);
        CommandGenerator {
            queue,
            running: vec![None; threads as usize],
            turn: None,
            required: commands.iter().map(|it| it.function).collect(),
            probe: commands.iter().find(repeats).map(|it| it.function),
            random,
            now: Nanos::ZERO,
            next_start: Nanos::ZERO,
        }
    }

    /// Position in the queue of the first command that may start.
    fn due(&self) -> Option<usize> {
        let running = || self.running.iter().flatten();
        // Drivers do not pass a command that waits to run alone, or it would never run.
        let mut is_reserved = running().any(|it| it.when == CommandTime::Alone);
        self.queue.iter().position(|command| {
            let copies = running().filter(|it| it.function == command.function).count();
            let has_room = copies < command.copies as usize;
            match command.when {
                CommandTime::Anytime => has_room,
                CommandTime::Alone => {
                    is_reserved = true;
                    running().all(|it| it.when == CommandTime::Anytime)
                }
                _ => has_room && !is_reserved,
            }
        })
    }
}

fn operation(function: Function, random: &mut Random) -> Operation {
    Operation::new(function, Value::Nil, Value::Int(random.below(TestCommand::SEEDS) as i64))
}

impl Generator for CommandGenerator {
    fn advance(&mut self, now: Nanos) {
        self.now = now;
    }

    fn next(&mut self, thread: u32, _node: NodeId) -> Option<Operation> {
        let turn = self.turn.unwrap_or(thread as usize);
        let mut turns = (turn..self.running.len()).chain(0..turn);
        let free = turns.find(|it| self.running[*it].is_none())?;
        if free != thread as usize || self.now < self.next_start {
            return None;
        }
        let command = self.queue.remove(self.due()?);
        self.queue.extend((command.when != CommandTime::Once).then_some(command));
        self.running[free] = Some(command);
        self.turn = Some(self.random.below(self.running.len() as u64) as usize);
        self.next_start = self.now + START_INTERVAL;
        Some(operation(command.function, &mut self.random))
    }

    fn completed(&mut self, thread: u32, _operation: &Operation, _outcome: &Outcome) {
        if let Some(command) = self.running.get_mut(thread as usize) {
            *command = None;
        }
        // The next probe needs another seed, because tests may name their keys after it.
        self.random.bits();
    }

    fn final_reads(&self) -> Vec<Operation> {
        Vec::new()
    }

    fn probe(&self) -> Operation {
        operation(self.probe.unwrap_or(self.required[0]), &mut self.random.clone())
    }

    fn can_probe(&self) -> bool {
        self.probe.is_some()
    }

    fn required(&self) -> Vec<Function> {
        self.required.clone()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use CommandTime::{Alone, Anytime, Load};

    use super::*;

    #[test]
    fn commands_overlap_exactly_as_their_rules_allow() {
        let command = |(name, when, copies)| LoadCommand {
            function: Function::named(name),
            when,
            copies,
            within: Nanos::MAX,
        };
        let overlaps = |commands: &[LoadCommand]| {
            let mut generator = CommandGenerator::new(commands, Seed(1), 5);
            let (mut running, mut seen) = (BTreeMap::new(), BTreeSet::new());
            let mut random = Seed(2).random();
            for tick in 0..20_000 {
                generator.advance(START_INTERVAL.times(tick));
                let thread = random.below(5) as u32;
                if !running.contains_key(&thread) {
                    running.extend(generator.next(thread, NodeId(1)).map(|it| (thread, it)));
                } else if random.chance(1, 4) {
                    let done = running.remove(&thread).unwrap();
                    generator.completed(thread, &done, &Outcome::Ok(Value::Nil));
                }
                let mut names: Vec<_> = running.values().map(|it| it.function.as_str()).collect();
                names.sort_unstable();
                seen.insert(names.concat());
            }
            Vec::from_iter(seen)
        };
        let all = [("p", Load, 2), ("a", Anytime, 1), ("s", Alone, 1)].map(command);
        assert_eq!(overlaps(&all[..2]), ["", "a", "ap", "app", "p", "pp"]);
        assert_eq!(overlaps(&all), ["", "a", "ap", "app", "as", "p", "pp", "s"]);
    }
}
