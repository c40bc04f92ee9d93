//! A time axis that is stretched so that bars are wide enough for their text and points do not
//! touch. Apart from that, the axis keeps the real proportions as far as possible. Greedy, after
//! Porcupine's visualisation: one pass from left to right, O(n log n).

use tribunal_history::percentile::jepsen_percentile;
use tribunal_history::{Nanos, Witness};

/// Minimum distance between two events on the axis, in pixels.
const EDGE_DISTANCE_MIN: f64 = 13.0;
/// Minimum distance between two points in pixels, so that their discs do not touch.
const POINT_DISTANCE_MIN: f64 = 21.0;
/// Distance in pixels between two events whose distance in time is the median.
const MEDIAN_STEP: f64 = 30.0;

/// Event on the axis. The variants are in drawing order for events at the same time: an operation
/// takes effect after it began and before it ended.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    Begin(usize),
    /// The n-th operation of the legal order takes effect. The refused operation follows after the
    /// last one.
    Point(usize),
    End(usize),
}

/// Positions of all parts of a witness, in pixels from the left.
pub(crate) struct StretchedAxis {
    pub(crate) begins: Vec<f64>,
    /// End of each operation's bar; `None` for an operation that never ended.
    pub(crate) ends: Vec<Option<f64>>,
    /// Positions at which the operations of the legal order take effect, then that of the refused
    /// one.
    pub(crate) points: Vec<f64>,
    pub(crate) width: f64,
    /// Times with their positions, in order.
    knots: Vec<(Nanos, f64)>,
}

impl StretchedAxis {
    /// Computes the positions for a witness. `bars` has the minimum width of each operation's bar,
    /// and `width` is the minimum width of the whole axis.
    pub(crate) fn new(witness: &Witness, bars: &[f64], width: f64) -> StretchedAxis {
        let edges = edges(witness);
        let median = median_gap(&edges);
        let count = witness.operations.len();
        let mut stretched_axis = StretchedAxis {
            begins: vec![0.0; count],
            ends: vec![None; count],
            points: Vec::new(),
            width: 0.0,
            knots: Vec::new(),
        };
        let mut x = 0.0;
        let mut before: Option<(Nanos, Edge)> = None;
        let mut last_point = f64::NEG_INFINITY;
        for (time, edge) in edges {
            if let Some((earlier, _)) = before {
                let share = time.since(earlier).0 as f64 / median;
                let real = if time == earlier { 0.0 } else { MEDIAN_STEP * share.clamp(0.5, 4.0) };
                x += real.max(EDGE_DISTANCE_MIN);
            }
            match edge {
                Edge::Begin(operation) => stretched_axis.begins[operation] = x,
                Edge::Point(_) => {
                    x = x.max(last_point + POINT_DISTANCE_MIN);
                    last_point = x;
                    stretched_axis.points.push(x);
                }
                Edge::End(operation) => {
                    x = x.max(stretched_axis.begins[operation] + bars[operation]);
                    stretched_axis.ends[operation] = Some(x);
                }
            }
            stretched_axis.knots.push((time, x));
            before = Some((time, edge));
        }
        stretched_axis.finish(bars, x, width)
    }

    /// Position of a time, limited to the drawing.
    pub(crate) fn x(&self, time: Nanos) -> f64 {
        let next = self.knots.partition_point(|knot| knot.0 <= time);
        match (next.checked_sub(1).map(|last| self.knots[last]), self.knots.get(next)) {
            (None, _) => 0.0,
            (Some(_), None) => self.width,
            (Some((from, left)), Some((to, right))) => {
                let share = time.since(from).0 as f64 / to.since(from).0.max(1) as f64;
                left + share * (right - left)
            }
        }
    }

    /// Distinct times with their first positions, in order.
    pub(crate) fn instants(&self) -> Vec<(Nanos, f64)> {
        let mut instants = self.knots.clone();
        instants.dedup_by_key(|knot| knot.0);
        instants
    }

    /// Adds space for bars without end, then stretches the axis to the minimum width.
    fn finish(mut self, bars: &[f64], last: f64, width: f64) -> StretchedAxis {
        let open = self.ends.iter().zip(&self.begins).zip(bars);
        let open = open.filter(|((end, _), _)| end.is_none()).map(|((_, begin), bar)| begin + bar);
        let natural = open.fold(last + EDGE_DISTANCE_MIN, f64::max);
        let stretch = (width / natural.max(1.0)).max(1.0);
        let places = self.begins.iter_mut().chain(self.ends.iter_mut().flatten());
        places.chain(self.points.iter_mut()).for_each(|x| *x *= stretch);
        self.knots.iter_mut().for_each(|knot| knot.1 *= stretch);
        self.width = natural * stretch;
        self
    }
}

fn edges(witness: &Witness) -> Vec<(Nanos, Edge)> {
    let mut edges = Vec::new();
    for (position, operation) in witness.operations.iter().enumerate() {
        edges.push((operation.invoked, Edge::Begin(position)));
        edges.extend(operation.completed.map(|end| (end, Edge::End(position))));
    }
    let refused = witness.refused.first().map(|(operation, _)| *operation);
    let order = witness.order.iter().map(|step| step.operation).chain(refused);
    let mut reached = Nanos::ZERO;
    for (position, operation) in order.enumerate() {
        let Some(operation) = witness.operations.get(usize::from(operation)) else { continue };
        reached = reached.max(operation.invoked);
        let latest = operation.completed.unwrap_or(Nanos::MAX);
        edges.push((reached.min(latest), Edge::Point(position)));
    }
    edges.sort();
    edges
}

/// Median distance between neighbouring times that differ.
fn median_gap(edges: &[(Nanos, Edge)]) -> f64 {
    let gaps = edges.windows(2).map(|pair| pair[1].0.since(pair[0].0).0);
    let mut gaps: Vec<u64> = gaps.filter(|gap| *gap > 0).collect();
    gaps.sort_unstable();
    jepsen_percentile(&gaps, 50).map_or(1.0, |gap| *gap as f64)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tribunal_history::{
        EventKindName, ProcessId, Seed, TimeBase, WitnessOperation, WitnessRole, WitnessStep,
    };

    fn random_witness(seed: u64) -> Witness {
        let mut random = Seed(seed).random();
        let count = random.between(1, 40) as u16;
        let mut operations: Vec<WitnessOperation> = (0..count)
            .map(|index| {
                let invoked = Nanos(random.below(1_000));
                let open = random.chance(1, 4);
                let completed = (!open).then(|| invoked + Nanos(random.below(300)));
                WitnessOperation {
                    index: u32::from(index),
                    process: ProcessId(u32::from(index)),
                    node: None,
                    label: String::new(),
                    outcome: EventKindName::Ok,
                    invoked,
                    completed,
                    role: WitnessRole::Ordered,
                }
            })
            .collect();
        operations.sort_by_key(|it| it.invoked);
        // Sorted by their ends, the operations are in an order that agrees with real time.
        let mut order: Vec<u16> = (0..count).collect();
        order.sort_by_key(|it| operations[usize::from(*it)].completed.unwrap_or(Nanos::MAX));
        let step = |operation| WitnessStep { operation, state: String::new() };
        Witness {
            operations,
            order: order.into_iter().map(step).collect(),
            refused: Vec::new(),
            initial: String::new(),
            core: 0,
            clock: TimeBase::Time,
            shrunk_from: 0,
            words: Vec::new(),
        }
    }

    #[test]
    fn the_axis_is_monotone_and_bars_fit() {
        for seed in 0..500 {
            let witness = random_witness(seed);
            let bars = vec![80.0; witness.operations.len()];
            let stretched_axis = StretchedAxis::new(&witness, &bars, 400.0);
            for pair in stretched_axis.points.windows(2) {
                assert!(pair[1] - pair[0] >= POINT_DISTANCE_MIN - 1e-6);
            }
            for (point, step) in stretched_axis.points.iter().zip(&witness.order) {
                let bar = usize::from(step.operation);
                let end = stretched_axis.ends[bar].unwrap_or(stretched_axis.width);
                assert!(
                    stretched_axis.begins[bar] <= *point && *point <= end + 1e-6,
                    "seed {seed}"
                );
                assert!(end - stretched_axis.begins[bar] >= 80.0 - 1e-6);
            }
            let mut last = 0.0;
            for time in 0..1_400 {
                let x = stretched_axis.x(Nanos(time));
                assert!(x >= last && x <= stretched_axis.width);
                last = x;
            }
        }
    }

    #[test]
    fn an_empty_witness_has_a_width() {
        let mut witness = random_witness(1);
        witness.operations.clear();
        assert!(StretchedAxis::new(&witness, &[], 400.0).width >= 400.0);
    }
}
