//! Records of the steps that led to a configuration. They become the legal order that a search
//! returns.

use super::Exhausted;
use super::configuration::Head;
use super::meter::{Meter, bytes};
use super::timeline::Timeline;
use crate::linearizability::operations::Span;

/// Tip of a configuration to which no step has led yet.
const ROOT: u32 = 0;

/// Smallest number of nodes at which a [`Tree`] is cleaned up.
const SWEEP_MIN: usize = 1 << 14;

/// Flag of a step: the low bits are the number of an absorbed item.
const ABSORBED: u32 = 1 << 30;
/// Flag of a step: the low bits are the number of a class.
const CRASHED: u32 = 1 << 31;

/// One step: an item placed, an absorbed item skipped, or a crashed operation used.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Step(u32);

impl Step {
    /// Step in which the item takes effect.
    pub(super) const fn place(item: u32) -> Step {
        Step(item)
    }

    /// Step that skips an absorbed item: it took effect just before the last blind operation.
    pub(super) const fn absorb(item: u32) -> Step {
        Step(item | ABSORBED)
    }

    /// Step in which the next crashed operation of this class takes effect.
    pub(super) const fn crash(class: u32) -> Step {
        Step(class | CRASHED)
    }
}

/// Storage of steps. A configuration stores the number of its last step: its *tip*.
pub(super) trait Trail {
    /// Adds a step after a tip, and returns the new tip.
    fn add(&mut self, tip: u32, step: Step, meter: &mut Meter<'_>) -> Result<u32, Exhausted>;

    /// Steps up to a tip, in order.
    fn steps(&self, tip: u32) -> Vec<Step>;

    fn bytes(&self) -> usize;
}

/// Steps of one configuration, for the depth-first search. Adding a step after an earlier tip
/// removes the steps that came after that tip.
#[derive(Default)]
pub(super) struct Path {
    steps: Vec<Step>,
}

impl Trail for Path {
    fn add(&mut self, tip: u32, step: Step, meter: &mut Meter<'_>) -> Result<u32, Exhausted> {
        self.steps.truncate(tip as usize);
        meter.push(&mut self.steps, step)?;
        Ok(tip + 1)
    }

    fn steps(&self, tip: u32) -> Vec<Step> {
        self.steps[..tip as usize].to_vec()
    }

    fn bytes(&self) -> usize {
        bytes(&self.steps)
    }
}

/// Steps of many configurations, for the breadth-first search. Each step links to the one before
/// it. Whenever the tree has doubled, the steps that no configuration needs are removed.
pub(super) struct Tree {
    /// Pairs of a tip and the step after it. The tip of node `i` is `i + 1`.
    nodes: Vec<(u32, Step)>,
    sweep_at: usize,
}

impl Tree {
    pub(super) const fn new() -> Tree {
        Tree { nodes: Vec::new(), sweep_at: SWEEP_MIN }
    }

    /// Removes the steps that lead to none of these configurations, if the tree has doubled since
    /// the last time. This takes O(nodes) time, which is O(1) for each step added.
    pub(super) fn sweep(
        &mut self,
        lists: [&mut [Head]; 2],
        meter: &mut Meter<'_>,
    ) -> Result<(), Exhausted> {
        if self.nodes.len() < self.sweep_at {
            return Ok(());
        }
        let transient = (self.nodes.len() + 1) * size_of::<u32>();
        meter.allocate(transient)?;
        // New position of each tip. The first pass only marks the tips to keep.
        let mut places = vec![ROOT; self.nodes.len() + 1];
        for head in lists.iter().flat_map(|heads| heads.iter()) {
            let mut tip = head.tip;
            while tip != ROOT && places[tip as usize] == ROOT {
                places[tip as usize] = tip;
                tip = self.nodes[tip as usize - 1].0;
            }
        }
        let mut kept = 0;
        for tip in 1..places.len() {
            if places[tip] != ROOT {
                // Each step comes after its predecessor in the list, so the predecessor has already
                // moved.
                let (before, step) = self.nodes[tip - 1];
                self.nodes[kept] = (places[before as usize], step);
                kept += 1;
                places[tip] = kept as u32;
            }
        }
        for head in lists.into_iter().flat_map(|heads| heads.iter_mut()) {
            head.tip = places[head.tip as usize];
        }
        self.nodes.truncate(kept);
        self.sweep_at = (kept * 2).max(SWEEP_MIN);
        meter.release(transient);
        Ok(())
    }
}

impl Trail for Tree {
    fn add(&mut self, tip: u32, step: Step, meter: &mut Meter<'_>) -> Result<u32, Exhausted> {
        if self.nodes.len() >= u32::MAX as usize - 1 {
            return Err(Exhausted::Bytes);
        }
        meter.push(&mut self.nodes, (tip, step))?;
        Ok(self.nodes.len() as u32)
    }

    fn steps(&self, mut tip: u32) -> Vec<Step> {
        let mut steps = Vec::new();
        while tip != ROOT {
            let (before, step) = self.nodes[tip as usize - 1];
            steps.push(step);
            tip = before;
        }
        steps.reverse();
        steps
    }

    fn bytes(&self) -> usize {
        bytes(&self.nodes)
    }
}

/// Converts steps into an order of positions among the operations.
///
/// An absorbed item that was skipped is placed just before the last blind operation that precedes
/// the skip. The item was open there, is legal in every state, and the blind operation overwrites
/// its effect. The k-th use of a class is its k-th member, if that member began before the first
/// end of the operations placed later. Takes O(n) time.
///
/// # Errors
/// Returns the classes that were used more often than they had members at that point, ascending.
pub(super) fn order(
    timeline: &Timeline,
    operations: &[Span],
    steps: &[Step],
) -> Result<Vec<usize>, Vec<u32>> {
    let mut uses = vec![0; timeline.classes.len()];
    // Number of an item and `None`, or number of a use and its class.
    let mut placed: Vec<(u32, Option<u32>)> = Vec::with_capacity(steps.len());
    let mut moved: Vec<(usize, u32)> = Vec::new();
    let mut last_blind = 0;
    for Step(step) in steps {
        let number = step & !(ABSORBED | CRASHED);
        if step & CRASHED != 0 {
            if timeline.classes[number as usize].is_blind {
                last_blind = placed.len();
            }
            placed.push((uses[number as usize], Some(number)));
            uses[number as usize] += 1;
        } else if step & ABSORBED != 0 {
            moved.push((last_blind, number));
        } else {
            if timeline.is_blind(timeline.items[number as usize].slot) {
                last_blind = placed.len();
            }
            placed.push((number, None));
        }
    }
    let placed = with_moved(placed, &moved);
    let (mut order, mut over) = (Vec::with_capacity(placed.len()), Vec::new());
    let mut first_end = u64::MAX;
    for (number, class) in placed.into_iter().rev() {
        let Some(class) = class else {
            let position = timeline.items[number as usize].position as usize;
            first_end = first_end.min(operations[position].end);
            order.push(position);
            continue;
        };
        match timeline.classes[class as usize].members.get(number as usize) {
            Some(member) if operations[*member as usize].begin <= first_end => {
                order.push(*member as usize);
            }
            _ => over.push(class),
        }
    }
    over.sort_unstable();
    over.dedup();
    order.reverse();
    if over.is_empty() { Ok(order) } else { Err(over) }
}

type Placed = Vec<(u32, Option<u32>)>;

/// Inserts each moved item before the entry with its position; the positions ascend.
fn with_moved(placed: Placed, moved: &[(usize, u32)]) -> Placed {
    if moved.is_empty() {
        return placed;
    }
    let mut all = Vec::with_capacity(placed.len() + moved.len());
    let mut moved = moved.iter().peekable();
    for (at, entry) in placed.into_iter().enumerate() {
        while let Some((_, item)) = moved.next_if(|(before, _)| *before == at) {
            all.push((*item, None));
        }
        all.push(entry);
    }
    all
}
