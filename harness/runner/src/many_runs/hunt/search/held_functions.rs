//! Functions that the loads of a hunt have entered, at which its holds can therefore wait.
//!
//! A burst of requests without faults sorts them. Holds at a function that it never enters wait
//! from the start of a load with faults. Those at a function of only one half of the burst wait for
//! one of its first entries. Those at the other functions are spread over the load.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tribunal_history::{Hold, Random};

/// Largest number of functions.
const FUNCTIONS_MAX: usize = 20_000;

/// Frequency with which loads enter a function.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Frequency {
    /// No burst of requests has entered it. It needs a fault, a command or more time.
    Rare,
    /// In only one half of a burst, like code for an empty table or a new connection.
    Once,
    /// In both halves of a burst.
    Steady,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct HeldFunctions {
    /// Each name with the number of its holds so far.
    all: BTreeMap<String, (Frequency, u32)>,
    /// Workloads of which a burst has been recounted.
    recounted: BTreeSet<String>,
}

impl HeldFunctions {
    pub(super) fn has_any(&self) -> bool {
        !self.all.is_empty()
    }

    pub(super) fn has_recount(&self, workload: &str) -> bool {
        self.recounted.contains(workload)
    }

    pub(super) fn add(&mut self, name: &str, frequency: Frequency) {
        if let Some((known, _)) = self.all.get_mut(name) {
            *known = frequency.max(*known);
        } else if self.all.len() < FUNCTIONS_MAX && Hold::can_name(name) {
            self.all.insert(name.to_owned(), (frequency, 0));
        }
    }

    /// Takes the functions of the two halves of a burst.
    pub(super) fn add_recount(&mut self, workload: &str, [first, second]: [BTreeSet<&str>; 2]) {
        self.recounted.insert(workload.to_owned());
        first.union(&second).for_each(|it| self.add(it, Frequency::Once));
        first.intersection(&second).for_each(|it| self.add(it, Frequency::Steady));
    }

    pub(super) fn count(&mut self, holds: &[Hold]) {
        for name in holds.iter().filter_map(Hold::function) {
            self.all.get_mut(name).into_iter().for_each(|it| it.1 = it.1.saturating_add(1));
        }
    }

    /// Adds what another shard knows. Both may have begun with the same counts.
    pub(super) fn absorb(&mut self, other: HeldFunctions) {
        self.recounted.extend(other.recounted);
        for (name, (frequency, holds)) in other.all {
            self.add(&name, frequency);
            self.all.get_mut(&name).into_iter().for_each(|it| it.1 = it.1.max(holds));
        }
    }

    /// This frequency if a function has it, and otherwise the highest that one has.
    pub(super) fn nearest(&self, wanted: Frequency) -> Frequency {
        let known = self.all.values().map(|it| it.0);
        known.max_by_key(|it| (*it == wanted, *it)).unwrap_or(wanted)
    }

    /// Up to `count` functions of this frequency, in a drawn order. Those with the fewest holds
    /// come first, and so those that were just reached.
    pub(super) fn draw(&self, wanted: Frequency, count: usize, random: &mut Random) -> Vec<&str> {
        let alike = self.all.iter().filter(|(_, (frequency, _))| *frequency == wanted);
        // Runs that are planned side by side see the same counts, and must still differ.
        let mut rank = |holds: u32| (u64::from(holds) << 20) + random.below(2 << 20);
        let mut ranked: Vec<_> = alike.map(|(name, it)| (rank(it.1), name.as_str())).collect();
        ranked.sort_unstable();
        ranked.into_iter().take(count).map(|it| it.1).collect()
    }
}

#[cfg(test)]
mod tests {
    use tribunal_history::{HoldOrigin, HoldPlace, Nanos, Seed};

    use super::*;

    fn drawn(functions: &HeldFunctions, frequency: Frequency, count: usize) -> BTreeSet<&str> {
        functions.draw(frequency, count, &mut Seed(1).random()).into_iter().collect()
    }

    #[test]
    fn a_recount_tells_how_often_a_function_runs() {
        let mut functions = HeldFunctions::default();
        for name in ["compact", "connect", "put", "two\nlines"] {
            functions.add(name, Frequency::Rare);
        }
        assert_eq!(functions.nearest(Frequency::Once), Frequency::Rare);
        functions.add_recount("set", [["connect", "put"].into(), ["put"].into()]);
        functions.add("put", Frequency::Rare);
        let all = [Frequency::Rare, Frequency::Once, Frequency::Steady];
        let expected = ["compact", "connect", "put"].map(|it| BTreeSet::from([it]));
        assert_eq!(all.map(|it| drawn(&functions, it, 9)), expected);
    }

    #[test]
    fn a_new_function_comes_before_those_that_were_held() {
        let mut functions = HeldFunctions::default();
        for number in 0..50 {
            let place = HoldPlace::Function(format!("old{number}"));
            let (at, duration) = (Nanos::ZERO, Nanos(1));
            let hold = Hold { at, from: HoldOrigin::Load, node: None, place, nth: 1, duration };
            functions.add(hold.function().unwrap(), Frequency::Rare);
            functions.count(&[hold.clone(), hold]);
        }
        functions.add("recent", Frequency::Rare);
        assert_eq!(drawn(&functions, Frequency::Rare, 1), ["recent"].into());
    }
}
