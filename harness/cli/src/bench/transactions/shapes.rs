//! Generates transactions that read causally closed snapshots of registers.

use serde::{Deserialize, Serialize};
use tribunal_history::{Random, Seed};

use super::plume::{Step, Transaction};

/// Largest length of a history. With it, the count of each session fits a [`Clock`].
pub(super) const TRANSACTIONS_MAX: u32 = 1_000_000;
const KEYS: u32 = 10_000;
const STEPS_MAX: u64 = 5;
const SESSIONS: u32 = 20;
/// Number of sessions that AWDIT's generator has for as many steps as the suite's default.
const MANY_SESSIONS: u32 = 775;
/// Largest number of writers of each session that a stale snapshot lacks.
const LAG_MAX: u64 = 40;

/// Kind of history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(in crate::bench) enum Shape {
    /// Every read sees the last write in the file.
    Serial,
    /// Snapshots lack the last writers of other sessions.
    Stale,
    /// As `Stale`, with one fractured read in the middle.
    Fractured,
    /// As `Stale`, but the file has one session after the other.
    BySession,
    /// Each read chooses among all versions that causality allows.
    ManySessions,
}

/// Number of the writers of each session that a snapshot has.
type Clock = Vec<u16>;

/// Transaction that writes: its session, and its place among the writers of that session, from 1.
type Writer = (usize, u16);

/// Store that keeps every version.
struct Store {
    shape: Shape,
    random: Random,
    /// Last snapshot of each session.
    seen: Vec<Clock>,
    /// For each session, the empty snapshot and that of each writer, which includes the writer.
    clocks: Vec<Vec<Clock>>,
    /// Writers of each key. The n-th wrote the value n.
    versions: Vec<Vec<Writer>>,
}

impl Shape {
    pub(super) const ALL: [Shape; 5] =
        [Shape::Serial, Shape::Stale, Shape::Fractured, Shape::BySession, Shape::ManySessions];

    pub(super) const fn name(self) -> &'static str {
        match self {
            Shape::Serial => "serial",
            Shape::Stale => "stale",
            Shape::Fractured => "fractured",
            Shape::BySession => "by-session",
            Shape::ManySessions => "many-sessions",
        }
    }

    pub(super) fn generate(self, count: u32, seed: Seed) -> Vec<Transaction> {
        let sessions = if self == Shape::ManySessions { MANY_SESSIONS } else { SESSIONS } as usize;
        let mut store = Store {
            shape: self,
            random: seed.random(),
            seen: vec![vec![0; sessions]; sessions],
            clocks: vec![vec![vec![0; sessions]]; sessions],
            versions: vec![Vec::new(); KEYS as usize],
        };
        let mut all: Vec<Transaction> = (0..count).map(|_| store.transaction()).collect();
        let middle = all.len() / 2;
        match self {
            Shape::BySession => all.sort_by_key(|transaction| transaction.session),
            Shape::Fractured => drop(all.splice(middle..middle, fractured_read())),
            _ => {}
        }
        all
    }
}

/// Two writers of two further keys, and a reader that sees the second and then misses it.
fn fractured_read() -> [Transaction; 3] {
    let both = |session, is_write, values: [u32; 2]| {
        let steps = (KEYS..).zip(values).map(|(key, value)| Step { is_write, key, value });
        Transaction { session, is_committed: true, steps: steps.collect() }
    };
    [both(0, true, [1, 1]), both(0, true, [2, 2]), both(SESSIONS, false, [2, 1])]
}

impl Store {
    fn transaction(&mut self) -> Transaction {
        let session = self.random.below(self.seen.len() as u64) as usize;
        let mut steps = self.draw_steps();
        self.advance(session, &steps);
        let place = self.clocks[session].len() as u16;
        for step in &mut steps {
            if step.is_write {
                self.versions[step.key as usize].push((session, place));
                self.seen[session][session] = place;
            }
            step.value = self.visible(session, step.key);
        }
        if steps.iter().any(|step| step.is_write) {
            self.clocks[session].push(self.seen[session].clone());
        }
        Transaction { session: session as u32, is_committed: true, steps }
    }

    /// Steps on different keys, without values. With many sessions, four of five are reads, and
    /// four of five choose among a fifth of the keys.
    fn draw_steps(&mut self) -> Vec<Step> {
        let (is_skewed, random) = (self.shape == Shape::ManySessions, &mut self.random);
        let mut steps: Vec<Step> = Vec::new();
        for _ in 0..random.between(1, STEPS_MAX) {
            let keys = if is_skewed && random.chance(4, 5) { KEYS / 5 } else { KEYS };
            let key = random.below(keys.into()) as u32;
            let is_write = random.chance(1, if is_skewed { 5 } else { 2 });
            if steps.iter().all(|step| step.key != key) {
                steps.push(Step { is_write, key, value: 0 });
            }
        }
        steps
    }

    /// Chooses the snapshot of the session's next transaction.
    fn advance(&mut self, session: usize, steps: &[Step]) {
        if self.shape != Shape::ManySessions {
            let lag = if self.shape == Shape::Serial { 0 } else { LAG_MAX };
            for other in 0..self.seen.len() {
                let last = self.clocks[other].len() as u64 - 1;
                let place = last.saturating_sub(self.random.between(0, lag));
                self.see(session, (other, place as u16));
            }
            return;
        }
        for read in steps.iter().filter(|step| !step.is_write) {
            let (oldest, all) =
                (self.visible(session, read.key), &self.versions[read.key as usize]);
            let chosen = self.random.between(oldest.into(), all.len() as u64) as usize;
            if let Some(&writer) = all[..chosen].last() {
                self.see(session, writer);
            }
        }
    }

    /// Adds a writer with all that it saw to the session's snapshot.
    fn see(&mut self, session: usize, (other, place): Writer) {
        let (seen, clock) = (&mut self.seen[session], &self.clocks[other][usize::from(place)]);
        if seen[other] < place {
            seen.iter_mut().zip(clock).for_each(|(own, new)| *own = (*own).max(*new));
        }
    }

    /// Last value of the key in the session's snapshot.
    fn visible(&self, session: usize, key: u32) -> u32 {
        let is_seen = |(other, place): &Writer| *place <= self.seen[session][*other];
        self.versions[key as usize].iter().rposition(is_seen).map_or(0, |index| index as u32 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_the_file_explains_only_the_serial_shape() {
        for shape in Shape::ALL {
            let (mut last, mut stale) = (vec![0; KEYS as usize + 2], 0);
            let all = shape.generate(3_000, Seed(1));
            for step in all.iter().flat_map(|it| &it.steps) {
                match step.is_write {
                    true => last[step.key as usize] = step.value,
                    false => stale += u32::from(last[step.key as usize] != step.value),
                }
            }
            // The lag makes about one in a hundred of the 4,500 reads stale.
            assert!(if shape == Shape::Serial { stale == 0 } else { stale > 30 }, "{shape:?}");
            assert!(all == shape.generate(3_000, Seed(1)) && all != shape.generate(3_000, Seed(2)));
        }
    }
}
