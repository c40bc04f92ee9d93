//! Breadth-first search: examines all configurations before the first end of an operation, then all
//! before the next end.

use super::Exhausted;
use super::antichain::Antichain;
use super::configuration::{Configuration, ConfigurationList};
use super::meter::{Meter, bytes};
use super::race::{Ended, Search};
use super::space::{Candidate, Preference, Space};
use super::timeline::{Event, Timeline};
use super::trail::{Trail, Tree};
use super::window::Window;

/// Configurations before the same end of an operation, without those that another one dominates.
struct Frontier {
    configurations: ConfigurationList,
    antichain: Antichain,
    /// Entry in the antichain of each configuration.
    entries: Vec<u32>,
}

impl Frontier {
    fn new(timeline: &Timeline) -> Frontier {
        Frontier {
            configurations: ConfigurationList::default(),
            antichain: Antichain::new(timeline.layout),
            entries: Vec::new(),
        }
    }

    fn admit(&mut self, now: &Configuration, space: &mut Space<'_>) -> Result<(), Exhausted> {
        if let Some(entry) = self.antichain.admit(now, &space.crash_counts, &mut space.meter)? {
            self.configurations.push(now, &mut space.meter)?;
            space.meter.push(&mut self.entries, entry)?;
        }
        Ok(())
    }

    fn clear(&mut self, meter: &mut Meter<'_>) {
        self.configurations.truncate(0);
        self.antichain.clear(meter);
        self.entries.clear();
    }

    const fn bytes(&self) -> usize {
        self.configurations.bytes() + self.antichain.bytes() + bytes(&self.entries)
    }
}

/// Breadth-first search. It goes through the history once and keeps only the configurations before
/// the current end and the next. So it needs little memory, and soon shows that no order is legal.
pub(super) struct BreadthFirst {
    window: Window,
    tree: Tree,
    here: Frontier,
    next: Frontier,
    /// Number of configurations in `here` that were examined.
    examined: usize,
    candidates: Vec<Candidate>,
    now: Configuration,
    after: Configuration,
    /// Whether no item ends before the goal, so that the search succeeds at once.
    starts_at_goal: bool,
    /// Latest event that a configuration reached, or at which a doomed item ends
    /// ([`Space::doomed_end`]).
    reached: u32,
}

impl BreadthFirst {
    /// A search that starts before the first end.
    pub(super) fn new(space: &mut Space<'_>) -> Result<BreadthFirst, Exhausted> {
        space.meter.allocate(Window::bytes(&space.timeline))?;
        let (mut now, mut tree) = (space.start()?, Tree::new());
        let mut here = Frontier::new(&space.timeline);
        let starts_at_goal = space.walk(&mut now, &mut tree, true)?.is_none();
        here.admit(&now, space)?;
        Ok(BreadthFirst {
            window: Window::new(&space.timeline),
            tree,
            here,
            next: Frontier::new(&space.timeline),
            examined: 0,
            candidates: Vec::new(),
            after: now.clone(),
            now,
            starts_at_goal,
            reached: 0,
        })
    }

    /// Continues with the configurations before the next end; returns false if there are none.
    fn next_end(&mut self, space: &mut Space<'_>) -> Result<bool, Exhausted> {
        std::mem::swap(&mut self.here, &mut self.next);
        self.next.clear(&mut space.meter);
        self.examined = 0;
        let heads = [&mut *self.here.configurations.heads, &mut []];
        self.tree.sweep(heads, &mut space.meter)?;
        Ok(self.here.configurations.len() > 0)
    }

    /// Tries every step from the current configuration; returns true if one reaches the goal.
    fn expand(&mut self, space: &mut Space<'_>, target: u32) -> Result<bool, Exhausted> {
        let preference = Preference::Target;
        self.candidates.clear();
        let into = &mut self.candidates;
        space.candidates(&self.now, target, preference, &self.window, into)?;
        let opening = space.opening(&self.now, target, preference, &self.window);
        let listed = std::mem::take(&mut self.candidates);
        for candidate in opening.into_iter().chain(listed.iter().rev().copied()) {
            self.after.copy_from(&self.now);
            let (after, tree) = (&mut self.after, &mut self.tree);
            if space.apply(after, candidate, target, &self.window, tree)? && self.enter(space)? {
                return Ok(true);
            }
        }
        self.candidates = listed;
        Ok(false)
    }

    /// Adds the configuration after a step to `here`, or to `next` if the item that ends is placed.
    /// Returns true if the configuration reaches the goal.
    fn enter(&mut self, space: &mut Space<'_>) -> Result<bool, Exhausted> {
        let Event::End(target) = space.timeline.events[self.after.head.event as usize] else {
            unreachable!("a configuration stands before an end")
        };
        if !self.after.is_placed(space.timeline.items[target as usize].slot) {
            self.here.admit(&self.after, space)?;
            return Ok(false);
        }
        space.pass(&mut self.after, target);
        let is_goal = space.walk(&mut self.after, &mut self.tree, true)?.is_none();
        if !is_goal {
            self.next.admit(&self.after, space)?;
        }
        Ok(is_goal)
    }
}

impl Search for BreadthFirst {
    fn run(&mut self, space: &mut Space<'_>, states: u64) -> Result<Option<Ended>, Exhausted> {
        let until = space.meter.states().saturating_add(states);
        if self.starts_at_goal {
            return Ok(Some(Ended::AtGoal(self.tree.steps(self.now.head.tip))));
        }
        while space.meter.states() < until {
            if self.examined == self.here.configurations.len() {
                if !self.next_end(space)? {
                    return Ok(Some(Ended::Blocked(self.reached)));
                }
                continue;
            }
            let at = self.examined;
            self.examined += 1;
            if self.here.antichain.is_replaced(self.here.entries[at]) {
                continue;
            }
            self.here.configurations.load(at, &mut self.now);
            let Event::End(target) = space.timeline.events[self.now.head.event as usize] else {
                unreachable!("a configuration stands before an end")
            };
            let is_goal = if self.now.is_placed(space.timeline.items[target as usize].slot) {
                space.meter.work(8);
                self.after.copy_from(&self.now);
                self.enter(space)?
            } else {
                space.meter.state()?;
                space.record_progress(&self.now, &self.tree);
                self.window.seek(&space.timeline, self.now.head.event);
                self.reached = self.reached.max(self.now.head.event);
                match space.doomed_end(&self.now, &self.window) {
                    Some(end) => {
                        self.reached = self.reached.max(end);
                        false
                    }
                    None => self.expand(space, target)?,
                }
            };
            if is_goal {
                return Ok(Some(Ended::AtGoal(self.tree.steps(self.after.head.tip))));
            }
        }
        Ok(None)
    }

    fn bytes(&self, timeline: &Timeline) -> usize {
        Window::bytes(timeline)
            + self.tree.bytes()
            + self.here.bytes()
            + self.next.bytes()
            + bytes(&self.candidates)
    }
}
