//! Depth-first search: extends one order as far as possible, then returns to the last choice.

use super::Exhausted;
use super::antichain::Antichain;
use super::configuration::{Configuration, ConfigurationList};
use super::meter::bytes;
use super::race::{Ended, Search};
use super::space::{Candidate, Preference, Space};
use super::timeline::{Event, Timeline};
use super::trail::{Path, Trail};
use super::window::Window;

/// Value in [`DepthFirst::listed`] of a configuration in which no candidate was tried.
const FRESH: u32 = u32::MAX;
/// Value in [`DepthFirst::listed`] of a configuration in which only [`Space::opening`] was tried.
const OPENED: u32 = u32::MAX - 1;

/// Depth-first search with an explicit stack.
pub(super) struct DepthFirst {
    preference: Preference,
    window: Window,
    antichain: Antichain,
    path: Path,
    /// Configurations on the way to the current one.
    stack: ConfigurationList,
    /// For each configuration of `stack`, the position in `candidates` at which its own candidates
    /// begin; or [`FRESH`] or [`OPENED`].
    listed: Vec<u32>,
    /// Candidates not tried yet; the last entry is tried next.
    candidates: Vec<Candidate>,
    now: Configuration,
    /// Whether `now` is a new configuration that was not examined yet.
    is_new: bool,
    /// Latest event that a configuration reached, or at which a doomed item ends
    /// ([`Space::doomed_end`]).
    reached: u32,
}

impl DepthFirst {
    /// A search that starts before the first end of an item.
    pub(super) fn new(
        space: &mut Space<'_>,
        preference: Preference,
    ) -> Result<DepthFirst, Exhausted> {
        space.meter.allocate(Window::bytes(&space.timeline))?;
        let (mut now, mut path) = (space.start()?, Path::default());
        space.walk(&mut now, &mut path, false)?;
        Ok(DepthFirst {
            preference,
            window: Window::new(&space.timeline),
            antichain: Antichain::new(space.timeline.layout),
            path,
            stack: ConfigurationList::default(),
            listed: Vec::new(),
            candidates: Vec::new(),
            now,
            is_new: true,
            reached: 0,
        })
    }

    /// Examines a new configuration, and puts it on the stack unless it is doomed or dominated.
    fn arrive(&mut self, space: &mut Space<'_>) -> Result<(), Exhausted> {
        self.is_new = false;
        self.reached = self.reached.max(self.now.head.event);
        space.meter.state()?;
        space.record_progress(&self.now, &self.path);
        self.window.seek(&space.timeline, self.now.head.event);
        if let Some(end) = space.doomed_end(&self.now, &self.window) {
            self.reached = self.reached.max(end);
            return Ok(());
        }
        if self.antichain.admit(&self.now, &space.crash_counts, &mut space.meter)?.is_some() {
            self.stack.push(&self.now, &mut space.meter)?;
            space.meter.push(&mut self.listed, FRESH)?;
        }
        Ok(())
    }

    /// Next candidate of the configuration on top of the stack, which the caller has copied to
    /// `now`. Removes the configuration and returns `None` if it has no candidate left.
    fn next(&mut self, space: &mut Space<'_>, target: u32) -> Result<Option<Candidate>, Exhausted> {
        let top = self.listed.len() - 1;
        self.window.seek(&space.timeline, self.now.head.event);
        if self.listed[top] == FRESH {
            self.listed[top] = OPENED;
            if let Some(opening) = space.opening(&self.now, target, self.preference, &self.window) {
                return Ok(Some(opening));
            }
        }
        if self.listed[top] == OPENED {
            self.listed[top] = self.candidates.len() as u32;
            let into = &mut self.candidates;
            space.candidates(&self.now, target, self.preference, &self.window, into)?;
        }
        if self.candidates.len() > self.listed[top] as usize {
            return Ok(self.candidates.pop());
        }
        self.listed.truncate(top);
        self.stack.truncate(top);
        Ok(None)
    }
}

impl Search for DepthFirst {
    fn run(&mut self, space: &mut Space<'_>, states: u64) -> Result<Option<Ended>, Exhausted> {
        let until = space.meter.states().saturating_add(states);
        while space.meter.states() < until {
            if self.is_new {
                if self.now.head.event >= space.goal {
                    return Ok(Some(Ended::AtGoal(self.path.steps(self.now.head.tip))));
                }
                self.arrive(space)?;
            }
            let Some(top) = self.stack.len().checked_sub(1) else {
                return Ok(Some(Ended::Blocked(self.reached)));
            };
            self.stack.load(top, &mut self.now);
            let Event::End(target) = space.timeline.events[self.now.head.event as usize] else {
                unreachable!("a configuration stands before an end")
            };
            let Some(candidate) = self.next(space, target)? else { continue };
            let (now, path) = (&mut self.now, &mut self.path);
            if space.apply(now, candidate, target, &self.window, path)? {
                space.walk(now, path, false)?;
                self.is_new = true;
            }
        }
        Ok(None)
    }

    fn bytes(&self, timeline: &Timeline) -> usize {
        Window::bytes(timeline)
            + self.antichain.bytes()
            + self.path.bytes()
            + self.stack.bytes()
            + bytes(&self.listed)
            + bytes(&self.candidates)
    }
}
