//! Text for a contradiction between the pairs of a relation.

use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::{Nanos, Witness};

use super::argument_builder::ArgumentBuilder;
use super::phrase::plural;
use super::read_sources::ReadSources;
use super::relation::{Hop, Pair, Relation, Why};
use crate::structures::adjacent::Adjacent;

/// Contradiction that excludes every order of the operations, or of the versions of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Contradiction {
    /// This access read a value that no operation wrote.
    Nowhere(u32),
    /// These hops form a cycle.
    Cycle(Vec<Hop>),
    /// The first access writes the key and precedes the second, but the second read the initial
    /// value.
    Unwritten(u32, u32),
    /// The first access writes the key, the second overwrites it, and the third follows both but
    /// read the value of the first.
    Overwritten(u32, u32, u32),
}

/// Contradiction with the relation and the read sources that it refers to.
pub(crate) struct Proof<'a> {
    pub read_sources: &'a ReadSources<'a>,
    pub relation: &'a Relation<'a>,
    pub contradiction: &'a Contradiction,
}

/// Parts of a finding that a proof provides.
pub(crate) struct Proven {
    /// Anomaly class.
    pub anomaly: &'static str,
    /// Name of the affected key; empty if the contradiction involves several.
    pub subject: String,
    /// Headline, which follows a colon in the summary.
    pub headline: String,
    /// Completion time of the last operation involved.
    pub at: Option<Nanos>,
    /// Counterexample.
    pub witness: Witness,
}

impl Proof<'_> {
    /// Text and counterexample for the contradiction. O(n + pairs) for each of its few lines.
    pub(crate) fn describe(&self) -> Proven {
        let mut argument = ArgumentBuilder::of(&self.read_sources.trace);
        let last = match self.contradiction {
            Contradiction::Nowhere(reader) => *reader as usize,
            Contradiction::Unwritten(_, reader) | Contradiction::Overwritten(_, _, reader) => {
                *reader as usize
            }
            Contradiction::Cycle(hops) => hops
                .iter()
                .map(|hop| self.relation.ends(*hop).1)
                .max_by_key(|access| self.read_sources.trace.call(*access).invoked)
                .unwrap_or_default(),
        };
        argument.blame(self.call(last));
        let at = self.read_sources.trace.call(last).completed_at;
        let incoming = self.relation.incoming();
        let (anomaly, headline, conclusion) = match self.contradiction {
            Contradiction::Nowhere(reader) => self.nowhere(*reader as usize),
            Contradiction::Unwritten(write, reader) => {
                self.show_path(&incoming, (*write, *reader), u32::MAX, &mut argument);
                self.unwritten(*write as usize, *reader as usize)
            }
            Contradiction::Overwritten(old, new, reader) => {
                self.show_path(&incoming, (*old, *new), u32::MAX, &mut argument);
                self.show_path(&incoming, (*new, *reader), u32::MAX, &mut argument);
                self.overwritten((*old as usize, *new as usize), *reader as usize)
            }
            Contradiction::Cycle(hops) => self.cycle(&incoming, hops, &mut argument),
        };
        let count = self.read_sources.trace.len();
        let calls: Vec<usize> = conclusion.1.iter().map(|access| self.call(*access)).collect();
        let witness =
            argument.witness((&conclusion.0, &calls), &self.read_sources.trace.initial(), count);
        let subject = match self.contradiction {
            Contradiction::Cycle(_) => String::new(),
            _ => self.key(last),
        };
        Proven { anomaly, subject, headline, at, witness }
    }

    fn call(&self, access: usize) -> usize {
        self.read_sources.trace.accesses[access].call as usize
    }

    fn key(&self, access: usize) -> String {
        self.read_sources.trace.key_name(self.read_sources.trace.accesses[access].key)
    }

    fn process(&self, access: usize) -> String {
        format!("process {}", self.read_sources.trace.call(access).process)
    }

    fn nowhere(&self, reader: usize) -> (&'static str, String, (String, Vec<usize>)) {
        let headline =
            format!("{} was read with a value that no operation wrote", self.key(reader));
        let line = "@ saw a value that no operation wrote: a contradiction";
        (VALUE_FROM_NOWHERE, headline, (line.to_owned(), vec![reader]))
    }

    fn unwritten(
        &self,
        write: usize,
        reader: usize,
    ) -> (&'static str, String, (String, Vec<usize>)) {
        let key = self.key(reader);
        let headline = format!("{key} was seen unwritten after a write to it");
        let line = "so @ comes before @, which saw the key as it was before any write: a \
            contradiction";
        ("write not seen", headline, (line.to_owned(), vec![write, reader]))
    }

    fn overwritten(
        &self,
        (old, new): (usize, usize),
        reader: usize,
    ) -> (&'static str, String, (String, Vec<usize>)) {
        let headline = format!("{} was seen with an overwritten value", self.key(reader));
        let line = "so @ comes after @ and before @, which saw what @ wrote and not what @ wrote: \
            a contradiction";
        let calls = vec![new, old, reader, old, new];
        ("overwritten value seen", headline, (line.to_owned(), calls))
    }

    fn cycle(
        &self,
        incoming: &Adjacent,
        hops: &[Hop],
        argument: &mut ArgumentBuilder<'_>,
    ) -> (&'static str, String, (String, Vec<usize>)) {
        self.show_hops(incoming, hops, argument);
        let has = |wanted: fn(Why) -> bool| {
            hops.iter().any(|hop| match hop {
                Hop::Session(..) => false,
                Hop::Pair(number) => wanted(self.relation.pairs[*number as usize].why),
            })
        };
        let (anomaly, headline) = if has(|why| matches!(why, Why::Replaced(_) | Why::Unwritten)) {
            ("no common order", "would each come before the next, in a circle")
        } else if has(|why| matches!(why, Why::Overwritten(_))) {
            ("writes in two orders", "would each come before the next, in a circle")
        } else {
            ("causality cycle", "each depend on the one before, in a circle")
        };
        let headline = format!("{} {headline}", plural(hops.len() as u64, "operation"));
        let calls: Vec<usize> = hops.iter().map(|hop| self.relation.ends(*hop).0).collect();
        let names = vec!["@"; calls.len() + 1].join(", then ");
        let mut around = calls.clone();
        around.extend(calls.first());
        (anomaly, headline, (format!("so {names}: a contradiction"), around))
    }

    /// Adds the steps of a path to the argument, with the reason for each pair.
    fn show_path(
        &self,
        incoming: &Adjacent,
        (from, to): (u32, u32),
        limit: u32,
        argument: &mut ArgumentBuilder<'_>,
    ) {
        if let Some(hops) = self.relation.path(incoming, from as usize, to as usize, limit) {
            self.show_hops(incoming, &hops, argument);
        }
    }

    /// Adds hops to the argument, each after the hops that justify it. An explicit stack replaces
    /// recursion: it visits the grounds of a pair first, then the pair.
    fn show_hops(&self, incoming: &Adjacent, hops: &[Hop], argument: &mut ArgumentBuilder<'_>) {
        let mut todo: Vec<(Hop, bool)> = hops.iter().rev().map(|hop| (*hop, false)).collect();
        while let Some((hop, grounds_shown)) = todo.pop() {
            if argument.is_full() {
                break;
            }
            let Hop::Pair(number) = hop else {
                self.add_hop(hop, argument);
                continue;
            };
            if grounds_shown {
                self.add_hop(hop, argument);
                continue;
            }
            todo.push((hop, true));
            let Pair { from, to, why } = self.relation.pairs[number as usize];
            let grounds = match why {
                Why::ReadsFrom | Why::Unwritten => None,
                Why::Overwritten(reader) => Some((from, reader)),
                Why::Replaced(written) => Some((written, to)),
            };
            let path = grounds.and_then(|(from, to)| {
                self.relation.path(incoming, from as usize, to as usize, number)
            });
            todo.extend(path.into_iter().flatten().rev().map(|hop| (hop, false)));
        }
    }

    fn add_hop(&self, hop: Hop, argument: &mut ArgumentBuilder<'_>) {
        let (from, to) = self.relation.ends(hop);
        let (one, other) = (self.call(from), self.call(to));
        let Hop::Pair(number) = hop else {
            let process = self.process(from);
            argument.add_line(&format!("@ came before @ in {process};"), &[one, other]);
            return;
        };
        let key = self.key(from);
        match self.relation.pairs[number as usize].why {
            Why::ReadsFrom => argument.add_line("@ saw what @ wrote;", &[other, one]),
            Why::Overwritten(reader) => {
                let reader = self.call(reader as usize);
                argument.add_line_with(
                    "@ comes before @, which saw what @ wrote, so @ comes before @ as writes of ",
                    &format!("{key};"),
                    &[one, reader, other, one, other],
                );
            }
            Why::Replaced(written) => {
                let written = self.call(written as usize);
                argument.add_line_with(
                    "@ comes before @, which replaced it, so @, which saw what @ wrote, comes \
                     before @ on ",
                    &format!("{key};"),
                    &[written, other, one, written, other],
                );
            }
            Why::Unwritten => argument.add_line_with(
                "@ saw the key as it was before any write, so it comes before @ on ",
                &format!("{key};"),
                &[one, other],
            ),
        }
    }
}
