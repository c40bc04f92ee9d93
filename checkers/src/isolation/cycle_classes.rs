//! Search for a cycle of each class, so that a cycle that a claim allows hides no other one.
//!
//! Each edge that can begin a cycle of the class starts a breadth-first search for a way back. A
//! small automaton admits only the kinds of edges that the class has.

use super::decide::{Analysis, Meter, Obstacle, graph_of, on_cycles};
use super::dependencies::{Dependencies, Hop, Link};
use super::groups::{Groups, NONE};
use super::level::{Base, IsolationLevel, Order};
use super::proof::{Class, PREDICATE_NAMES, Proof, Reason};
use super::transactions::Origin;
use super::violations::Cycles;
use super::visibility;

/// Number of edges that the search for one name may follow, in addition to [`ROUNDS_MAX`] times all
/// edges.
const EDGES_MAX: u64 = 4_000_000;
const ROUNDS_MAX: u64 = 8;

/// Adds a cycle of each further name that the level `asked` forbids. A class with a cycle that
/// needs no order of processes or time gets no other: a claim that allows it allows those too.
pub(super) fn complete(
    analysis: &Analysis<'_>,
    asked: IsolationLevel,
    cycles: &mut Cycles,
    meter: &Meter<'_>,
) -> Result<(), Obstacle> {
    let without_rw = match asked.base {
        Base::ReadUncommitted => Base::ReadUncommitted,
        _ => Base::ReadCommitted,
    };
    let with_rw = [Class::Single, Class::Nonadjacent, Class::G2];
    for order in [Order::None, Order::Process, Order::Realtime] {
        for (base, classes) in
            [(without_rw, &[Class::G0, Class::G1c][..]), (Base::RepeatableRead, &with_rw[..])]
        {
            let is_wanted = |class: &Class| {
                forbids(asked, *class, order)
                    && !cycles.free.iter().any(|level| forbids(*level, *class, order))
                    && !cycles.has(class.name(Order::None))
                    && !cycles.has(class.name(order))
            };
            let wanted: Vec<Class> = classes.iter().copied().filter(is_wanted).collect();
            if !wanted.is_empty() {
                let dependencies = Dependencies::new(analysis, asked.with(base, order));
                let refuted = if base == without_rw { dependencies.level } else { asked };
                add_classes(&dependencies, (&wanted, refuted), &|_| true, cycles, meter)?;
            }
        }
    }
    add_cycle_of_predicates(analysis, asked, cycles, meter)?;
    add_hidden_write(analysis, asked, cycles, meter)
}

/// A G2 on predicates has a name of its own, so a G2-item must not hide it.
fn add_cycle_of_predicates(
    analysis: &Analysis<'_>,
    asked: IsolationLevel,
    cycles: &mut Cycles,
    meter: &Meter<'_>,
) -> Result<(), Obstacle> {
    let mut names = cycles.found.iter().map(|(level, proof)| proof.name(&analysis.all, *level));
    let is_known = names.any(|name| name == PREDICATE_NAMES[0]);
    if !analysis.all.has_predicates || is_known || !forbids(asked, Class::G2, Order::None) {
        return Ok(());
    }
    let dependencies = Dependencies::new(analysis, asked.with(Base::RepeatableRead, Order::None));
    let is_of_absence = |hop: &Hop| match hop.link {
        Link::Direct(Reason::Rw { read, .. }) | Link::ToKey { read } => {
            analysis.all.step(read).origin == Origin::Absence
        }
        _ => false,
    };
    add_classes(&dependencies, (&[Class::G2], asked), &is_of_absence, cycles, meter)
}

/// Whether a level forbids all cycles of a class that need this order.
fn forbids(level: IsolationLevel, class: Class, order: Order) -> bool {
    let by_base = match class {
        Class::G0 => level.base.implies(Base::ReadUncommitted),
        Class::G1c => level.base.implies(Base::ReadCommitted),
        Class::Single => level.base.implies(Base::ConsistentView),
        Class::Nonadjacent => level.base.has_rw_edges() && level.base != Base::Prefix,
        Class::G2 => level.base.implies(Base::RepeatableRead),
    };
    by_base && level.order >= order
}

impl Cycles {
    fn has(&self, name: &str) -> bool {
        self.found.iter().any(|(level, proof)| proof.anomaly(*level) == name)
    }
}

/// The levels of `visibility` forbid only some cycles with an anti-dependency. Searches for one of
/// these if a cycle without anti-dependencies has ended the check of the level.
fn add_hidden_write(
    analysis: &Analysis<'_>,
    asked: IsolationLevel,
    cycles: &mut Cycles,
    meter: &Meter<'_>,
) -> Result<(), Obstacle> {
    let is_hidden_write = |proof: &Proof| {
        !proof.choices.is_empty() || proof.cycle.iter().any(|it| it.reason.kind() == "rw")
    };
    if !asked.base.has_visibility()
        || cycles.found.iter().any(|(level, proof)| *level == asked && is_hidden_write(proof))
        || cycles.free.contains(&asked)
        || cycles.has(Class::Single.name(Order::None))
    {
        return Ok(());
    }
    let dependencies = Dependencies::new(analysis, asked);
    let order = graph_of(&dependencies, &|take| dependencies.each(take)).order_by(&|it| it);
    if let Err(mut proof) = visibility::sort(&dependencies, &order, meter)?
        && is_hidden_write(&proof)
    {
        analysis.simplify(&mut proof.cycle);
        cycles.found.push((asked, proof));
    }
    Ok(())
}

/// Searches the graph for these classes, from the edges that `may_begin` accepts. `refuted` is the
/// level that their cycles refute.
fn add_classes(
    dependencies: &Dependencies<'_>,
    (classes, refuted): (&[Class], IsolationLevel),
    may_begin: &dyn Fn(&Hop) -> bool,
    cycles: &mut Cycles,
    meter: &Meter<'_>,
) -> Result<(), Obstacle> {
    meter.poll()?;
    let order = dependencies.level.order;
    let edges = |take: &mut dyn FnMut(Hop)| {
        dependencies.each(take);
        if order == Order::Realtime {
            dependencies.of_processes(take);
        }
    };
    let Err(component) = graph_of(dependencies, &edges).sorted() else { return Ok(()) };
    let inside = on_cycles(&component, &edges);
    for &class in classes {
        let usable = |take: &mut dyn FnMut(Hop)| {
            let is_usable = |hop: &&Hop| class != Class::G0 || kind(hop) != Kind::Wr;
            inside.iter().filter(is_usable).copied().for_each(take);
        };
        let Err(component) = graph_of(dependencies, &usable).sorted() else { continue };
        let mut search = Search::new(dependencies, class, on_cycles(&component, &usable));
        // A cycle that the order of processes closes too does not need real time.
        let has_process = cycles.has(class.name(Order::Process));
        match search.cycle(has_process, may_begin, meter) {
            Ok(None) => {}
            Ok(Some(hops)) => {
                let mut cycle = dependencies.edges(&hops);
                dependencies.analysis.simplify(&mut cycle);
                cycles.found.push((refuted, Proof { choices: Vec::new(), cycle }));
            }
            Err(Obstacle::States(_)) => cycles.open.push(class.name(order)),
            Err(other) => return Err(other),
        }
    }
    Ok(())
}

/// Kind of an edge between vertices.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Ww,
    Wr,
    Rw,
    Process,
    Realtime,
    /// Further part of a dependency that passes a key or moments.
    Part,
}

const fn kind(hop: &Hop) -> Kind {
    match hop.link {
        Link::Direct(Reason::Ww { .. }) => Kind::Ww,
        Link::Direct(Reason::Wr { .. }) => Kind::Wr,
        Link::Direct(Reason::Rw { .. }) | Link::ToKey { .. } => Kind::Rw,
        Link::Direct(Reason::Process) => Kind::Process,
        Link::Direct(Reason::Realtime) | Link::ToMoment => Kind::Realtime,
        Link::Inside | Link::FromKey { .. } | Link::FromMoment => Kind::Part,
    }
}

/// Kind of the first edge of a cycle, which leads to state 0, and the state in which it may end.
const fn ends(class: Class) -> (Kind, u8) {
    match class {
        Class::G0 => (Kind::Ww, 0),
        Class::G1c => (Kind::Wr, 0),
        Class::Single => (Kind::Rw, 0),
        Class::Nonadjacent => (Kind::Rw, 3),
        Class::G2 => (Kind::Rw, 1),
    }
}

/// State after an edge; `None` if a cycle of the class cannot continue with it.
const fn advance(class: Class, state: u8, kind: Kind) -> Option<u8> {
    match (class, state, kind) {
        (_, _, Kind::Part) => Some(state),
        (Class::G0, _, Kind::Wr) | (Class::G0 | Class::G1c | Class::Single, _, Kind::Rw) => None,
        (Class::G0 | Class::G1c | Class::Single, ..) => Some(state),
        // States 2 and 3 have a second anti-dependency. In 0 and 2 the last edge was one.
        (Class::Nonadjacent, 1 | 3, Kind::Rw) => Some(2),
        (Class::Nonadjacent, _, Kind::Rw) => None,
        (Class::Nonadjacent, ..) => Some(state | 1),
        (Class::G2, 0, Kind::Rw) | (Class::G2, 1, _) => Some(1),
        (Class::G2, ..) => None,
    }
}

/// Search for a cycle of one class.
struct Search<'a> {
    dependencies: &'a Dependencies<'a>,
    class: Class,
    hops: Vec<Hop>,
    /// Places in `hops` of the edges that leave each vertex.
    leaving: Groups,
    /// For each vertex, one bit for each state in which the current search has reached it.
    states: Vec<u8>,
    /// Edges of the current search in order, each with its state and the place of the one before.
    reached: Vec<(u32, u8, u32)>,
    followed: u64,
}

impl<'a> Search<'a> {
    fn new(dependencies: &'a Dependencies<'a>, class: Class, hops: Vec<Hop>) -> Search<'a> {
        let sources: Vec<(u32, u32)> = hops.iter().map(|hop| hop.from).zip(0..).collect();
        let leaving = Groups::of(dependencies.vertices(), &sources);
        let states = vec![0; dependencies.vertices()];
        Search { dependencies, class, hops, leaving, states, reached: Vec::new(), followed: 0 }
    }

    /// Cycle of the class. With `needs_time`, only one whose first edge is in no cycle of the class
    /// without real time.
    fn cycle(
        &mut self,
        needs_time: bool,
        may_begin: &dyn Fn(&Hop) -> bool,
        meter: &Meter<'_>,
    ) -> Result<Option<Vec<Hop>>, Obstacle> {
        for start in 0..self.hops.len() {
            if kind(&self.hops[start]) != ends(self.class).0 || !may_begin(&self.hops[start]) {
                continue;
            }
            let before = self.followed;
            if !(needs_time && self.cycle_from(start, false).is_some())
                && let Some(cycle) = self.cycle_from(start, true)
            {
                return Ok(Some(cycle));
            }
            meter.pass(self.followed - before)?;
            if self.followed > self.limit() {
                return Err(Obstacle::States(self.limit()));
            }
        }
        Ok(None)
    }

    const fn limit(&self) -> u64 {
        EDGES_MAX + ROUNDS_MAX * self.hops.len() as u64
    }

    /// Cycle that begins with this edge and passes no transaction twice.
    fn cycle_from(&mut self, start: usize, uses_time: bool) -> Option<Vec<Hop>> {
        for (hop, ..) in self.reached.drain(..) {
            self.states[self.hops[hop as usize].to as usize] = 0;
        }
        self.reached.push((start as u32, 0, NONE));
        self.states[self.hops[start].to as usize] = 1;
        let mut place = 0;
        while let Some(&(hop, state, _)) = self.reached.get(place as usize) {
            for &next in self.leaving.get(self.hops[hop as usize].to) {
                self.followed += 1;
                let edge = self.hops[next as usize];
                let state = advance(self.class, state, kind(&edge));
                let Some(state) = state.filter(|_| uses_time || kind(&edge) != Kind::Realtime)
                else {
                    continue;
                };
                if edge.to == self.hops[start].from {
                    if state == ends(self.class).1 {
                        let mut cycle: Vec<Hop> = self.way_back(place).collect();
                        cycle.reverse();
                        cycle.push(edge);
                        return Some(cycle);
                    }
                    continue;
                }
                let (known, bit) = (self.states[edge.to as usize], 1 << state);
                if known & bit != 0 {
                    continue;
                }
                if known != 0 && self.dependencies.txn_of(edge.to).is_some() {
                    let passed = |(length, is_repeated): (u64, bool), hop: Hop| {
                        (length + 1, is_repeated || hop.to == edge.to)
                    };
                    let (length, is_repeated) = self.way_back(place).fold((0, false), passed);
                    self.followed += length;
                    if is_repeated {
                        continue;
                    }
                }
                self.states[edge.to as usize] |= bit;
                self.reached.push((next, state, place));
            }
            place += 1;
            if self.followed > self.limit() {
                break;
            }
        }
        None
    }

    /// Edges from this place of the search back to its start.
    fn way_back(&self, place: u32) -> impl Iterator<Item = Hop> + use<'_> {
        let entry = |place: u32| self.reached.get(place as usize);
        let way = std::iter::successors(entry(place), move |(.., before)| entry(*before));
        way.map(|(hop, ..)| self.hops[*hop as usize])
    }
}
