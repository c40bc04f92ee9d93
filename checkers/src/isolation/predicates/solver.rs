//! Search for an order of vertices, and values of flags, that satisfy clauses.
//!
//! The solver always has a whole order. Its caller names a clause that this order violates, and the
//! solver makes the literal true that moves vertices least. If earlier choices rule out every
//! literal, it learns a clause from them and takes choices back, as solvers for satisfiability do.
//! That leaves the order as it is, so a contradiction costs nothing in other parts of the history.

use std::collections::{BTreeSet, HashMap};

use foldhash::fast::FixedState;

use super::order::Order;
use crate::isolation::groups::NONE;

/// Memory in bytes for each fact with its edges, for each inference, and for each member of a list.
const FACT_BYTES: u64 = 96;
const INFERENCE_BYTES: u64 = 96;
const MEMBER_BYTES: u64 = 32;
/// Memory in bytes for each added flag, with the caller's entry for it.
const FLAG_BYTES: u64 = 64;

/// Place of each vertex, and value of each flag.
#[derive(Clone)]
pub(super) struct Layout {
    pub places: Vec<u32>,
    pub flags: Vec<bool>,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Literal {
    /// The first vertex comes before the second.
    Before(u32, u32),
    Flag(u32, bool),
}

/// Literals of which at least one must be true.
#[derive(Clone)]
pub(super) struct Clause {
    pub literals: Vec<Literal>,
    pub ground: Ground,
}

/// Reason why a clause must hold.
#[derive(Clone, Copy)]
pub(super) enum Ground {
    /// A rule of the level about writes.
    Writes,
    /// The look with this number.
    Look(u32),
    /// The learned clause with this number.
    Lesson(u32),
}

/// Clause, and the facts that rule out all its literals or all but one.
struct Inference {
    ground: Ground,
    facts: Vec<u32>,
}

/// Literal that was made true. A fact depends only on facts with lower numbers.
#[derive(Clone, Copy)]
struct Fact {
    literal: Literal,
    /// Depth of the last choice that it depends on; 0 if there is none.
    depth: u32,
    /// [`NONE`] for a choice.
    inference: u32,
}

/// Learned clause, with the inferences that prove it.
struct Lesson {
    literals: Vec<Literal>,
    inferences: Vec<u32>,
}

pub(super) struct Solver {
    pub order: Order,
    pub flags: Vec<bool>,
    /// For each flag, the first vertex at which it matters.
    owners: Vec<u32>,
    /// For each flag, the number of places by which setting it will move a vertex.
    pub costs: Vec<u32>,
    /// For each flag, the fact in force about it, or [`NONE`].
    fixed_by: Vec<u32>,
    facts: Vec<Fact>,
    /// Facts in force at each depth.
    in_force: Vec<Vec<u32>>,
    inferences: Vec<Inference>,
    lessons: Vec<Lesson>,
    /// Lessons that name each vertex, or one of its flags.
    lessons_of: HashMap<u32, Vec<u32>, FixedState>,
    /// Lessons that the order may violate.
    doubted: BTreeSet<u32>,
    /// Lowest place that has changed, and memory that was added, since the caller reset them.
    pub first_changed: u32,
    pub bytes: u64,
}

impl Solver {
    pub(super) fn new(order: Order, flags: Vec<bool>, owners: Vec<u32>) -> Solver {
        Solver {
            order,
            costs: vec![0; flags.len()],
            fixed_by: vec![NONE; flags.len()],
            flags,
            owners,
            facts: Vec::new(),
            in_force: vec![Vec::new()],
            inferences: Vec::new(),
            lessons: Vec::new(),
            lessons_of: HashMap::default(),
            doubted: BTreeSet::new(),
            first_changed: NONE,
            bytes: 0,
        }
    }

    /// Number of a new flag that is not set.
    pub(super) fn add_flag(&mut self, owner: u32) -> u32 {
        self.flags.push(false);
        self.owners.push(owner);
        self.costs.push(0);
        self.fixed_by.push(NONE);
        self.bytes += FLAG_BYTES;
        self.flags.len() as u32 - 1
    }

    /// Number of places by which a vertex must move to make a literal true.
    pub(super) fn cost(&self, literal: Literal) -> u32 {
        match literal {
            Literal::Before(first, second) => {
                self.order.place(first).saturating_sub(self.order.place(second))
            }
            Literal::Flag(flag, true) => self.costs[flag as usize],
            Literal::Flag(_, false) => 0,
        }
    }

    pub(super) fn is_true(&self, literal: Literal) -> bool {
        match literal {
            Literal::Before(first, second) => self.order.place(first) < self.order.place(second),
            Literal::Flag(flag, value) => self.flags[flag as usize] == value,
        }
    }

    /// The newest learned clause that the order violates.
    pub(super) fn violated_lesson(&mut self) -> Option<Clause> {
        while let Some(&lesson) = self.doubted.last() {
            let literals = &self.lessons[lesson as usize].literals;
            self.order.work += 1;
            if !literals.iter().any(|it| self.is_true(*it)) {
                return Some(Clause { literals: literals.clone(), ground: Ground::Lesson(lesson) });
            }
            self.doubted.pop_last();
        }
        None
    }

    /// Makes a literal of a violated clause true, or else learns a clause.
    ///
    /// # Errors
    /// The looks of clauses that contradict each other, whatever is chosen.
    pub(super) fn mend(&mut self, Clause { mut literals, ground }: Clause) -> Result<(), Vec<u32>> {
        self.order.work += 1 + literals.len() as u64;
        literals.sort_by_key(|literal| self.cost(*literal));
        let (mut possible, mut facts) = (None, Vec::new());
        for literal in literals {
            match (self.facts_against(literal), possible) {
                (Some(against), _) => facts.extend(against),
                (None, None) => possible = Some(literal),
                (None, Some(literal)) => {
                    let depth = self.in_force.len() as u32;
                    self.in_force.push(Vec::new());
                    self.enforce(Fact { literal, depth, inference: NONE });
                    return Ok(());
                }
            }
        }
        facts.sort_unstable();
        facts.dedup();
        let depth = facts.iter().map(|it| self.facts[*it as usize].depth).max().unwrap_or(0);
        let inference = self.inferences.len() as u32;
        self.bytes += INFERENCE_BYTES + (facts.capacity() * size_of::<u32>()) as u64;
        self.inferences.push(Inference { ground, facts });
        match possible {
            Some(literal) => self.enforce(Fact { literal, depth, inference }),
            None if depth == 0 => return Err(self.looks_behind(inference)),
            None => self.learn(inference),
        }
        Ok(())
    }

    /// Facts that keep a false literal false; `None` if it can be made true.
    fn facts_against(&mut self, literal: Literal) -> Option<Vec<u32>> {
        match literal {
            Literal::Before(first, second) => self.order.path(second, first),
            Literal::Flag(flag, _) => {
                Some(self.fixed_by[flag as usize]).filter(|it| *it != NONE).map(|it| vec![it])
            }
        }
    }

    fn enforce(&mut self, fact: Fact) {
        let number = self.facts.len() as u32;
        self.facts.push(fact);
        self.in_force[fact.depth as usize].push(number);
        self.bytes += FACT_BYTES;
        let [_, earliest] = self.vertices_of(fact.literal);
        self.first_changed = self.first_changed.min(self.order.place(earliest));
        let mut doubt =
            |it: u32| self.doubted.extend(self.lessons_of.get(&it).into_iter().flatten());
        match fact.literal {
            Literal::Before(first, second) => {
                self.order.add((first, second), number).for_each(doubt)
            }
            Literal::Flag(flag, value) => {
                (self.flags[flag as usize], self.fixed_by[flag as usize]) = (value, number);
                doubt(earliest);
            }
        }
    }

    fn vertices_of(&self, literal: Literal) -> [u32; 2] {
        match literal {
            Literal::Before(first, second) => [first, second],
            Literal::Flag(flag, _) => [self.owners[flag as usize]; 2],
        }
    }

    /// Replaces the deepest facts of a contradiction by their causes until one is left. Learns that
    /// the remaining facts are not all true, and goes back to where this reverses that one.
    fn learn(&mut self, contradiction: u32) {
        let causes = |inference: u32| {
            let facts = self.inferences[inference as usize].facts.iter();
            facts.map(|it| (self.facts[*it as usize].depth, *it))
        };
        let mut blamed: BTreeSet<(u32, u32)> = causes(contradiction).collect();
        let (mut inferences, mut literals, mut kept) = (vec![contradiction], Vec::new(), 0);
        while let Some((depth, fact)) = blamed.pop_last() {
            let Fact { literal, inference, .. } = self.facts[fact as usize];
            let next_depth = blamed.last().map_or(0, |it| it.0);
            if depth == 0 {
                inferences.push(inference);
            } else if literals.is_empty() && next_depth == depth {
                inferences.push(inference);
                blamed.extend(causes(inference));
            } else {
                kept = kept.max(next_depth);
                literals.push(match literal {
                    Literal::Before(first, second) => Literal::Before(second, first),
                    Literal::Flag(flag, value) => Literal::Flag(flag, !value),
                });
            }
        }
        self.take_back(kept as usize + 1);
        let lesson = self.lessons.len() as u32;
        let vertices: BTreeSet<u32> =
            literals.iter().flat_map(|it| self.vertices_of(*it)).collect();
        vertices.into_iter().for_each(|it| self.lessons_of.entry(it).or_default().push(lesson));
        self.doubted.insert(lesson);
        self.bytes += INFERENCE_BYTES + (literals.len() + inferences.len()) as u64 * MEMBER_BYTES;
        self.lessons.push(Lesson { literals, inferences });
    }

    /// Ends the facts from this depth on.
    fn take_back(&mut self, depth: usize) {
        for fact in self.in_force.drain(depth..).flatten().rev() {
            match self.facts[fact as usize].literal {
                Literal::Before(first, second) => self.order.remove((first, second), fact),
                Literal::Flag(flag, _) => self.fixed_by[flag as usize] = NONE,
            }
        }
    }

    /// Drops all that follows from the clauses so far, and keeps the order.
    pub(super) fn forget(&mut self) {
        self.take_back(0);
        self.in_force.push(Vec::new());
        (self.facts, self.inferences, self.lessons) = Default::default();
        (self.lessons_of, self.doubted) = Default::default();
    }

    /// Looks on which an inference without choices rests, in order.
    fn looks_behind(&self, inference: u32) -> Vec<u32> {
        let (mut waiting, mut looks) = (vec![inference], BTreeSet::new());
        let mut is_done = vec![false; self.inferences.len()];
        while let Some(inference) = waiting.pop() {
            if std::mem::replace(&mut is_done[inference as usize], true) {
                continue;
            }
            let Inference { ground, facts } = &self.inferences[inference as usize];
            // A lesson lists the inferences of the deeper facts that it needs.
            let facts = facts.iter().map(|it| self.facts[*it as usize]);
            waiting.extend(facts.filter(|it| it.depth == 0).map(|it| it.inference));
            match *ground {
                Ground::Writes => {}
                Ground::Look(look) => _ = looks.insert(look),
                Ground::Lesson(lesson) => waiting.extend(&self.lessons[lesson as usize].inferences),
            }
        }
        looks.into_iter().collect()
    }
}
