//! Violations of a refuted level: one of each anomaly, and the results of the other levels.
//!
//! A claim may allow anomalies by their names, so the search does not end with the first one.

use super::anomaly::Anomaly;
use super::cycle_classes;
use super::decide::{Analysis, Meter, Obstacle};
use super::excerpt::Excerpt;
use super::execution::Execution;
use super::groups::NONE;
use super::level::{Base, IsolationLevel};
use super::proof::{Proof, Verifier};
use super::replay::replay;

/// States for each level after a violation, in addition to [`OTHER_STATES_PER_STEP`] for each step
/// of the history.
const OTHER_STATES: u64 = 1_000_000;
const OTHER_STATES_PER_STEP: u64 = 100;

/// Violation of a level.
#[derive(Debug)]
pub(super) enum Violation<'a> {
    Direct(&'a Anomaly),
    Cycle(Proof),
}

impl Violation<'_> {
    /// Name of the anomaly. `refuted` is the level at which it was found.
    pub(super) fn name(&self, analysis: &Analysis<'_>, refuted: IsolationLevel) -> &'static str {
        match self {
            Violation::Direct(anomaly) => anomaly.name(),
            Violation::Cycle(proof) => proof.name(&analysis.all, refuted),
        }
    }
}

/// Results for a history that violates the requested level.
#[derive(Default)]
pub(super) struct Violations<'a> {
    /// One violation of each name that the requested level forbids, with the level at which it was
    /// found. The first one refutes the weakest level.
    pub found: Vec<(IsolationLevel, Violation<'a>)>,
    /// Weakest levels that do not hold.
    pub refuted: Vec<IsolationLevel>,
    /// Strongest levels that hold.
    pub holding: Vec<IsolationLevel>,
    pub undecided: Vec<IsolationLevel>,
    /// Levels and classes of cycles whose search for further anomalies reached its limit.
    pub open: Vec<&'static str>,
    pub is_stopped: bool,
}

/// Results of the searches for cycles, whatever other anomalies the history has.
#[derive(Default)]
pub(super) struct Cycles {
    pub found: Vec<(IsolationLevel, Proof)>,
    /// Levels that forbid no cycle of the history, or only cycles through lists that disagree.
    pub free: Vec<IsolationLevel>,
    /// As [`Violations::open`].
    pub open: Vec<&'static str>,
}

impl<'a> Violations<'a> {
    /// `proof` refutes the level `asked`, unless an anomaly without a cycle does. `shared_bytes` is
    /// the memory that all levels need.
    ///
    /// # Errors
    /// If a cycle or an execution is wrong when it is verified.
    pub(super) fn of(
        analysis: &'a Analysis<'a>,
        (asked, proof): (IsolationLevel, Option<Proof>),
        meter: &Meter<'_>,
        shared_bytes: u64,
    ) -> Result<Violations<'a>, Obstacle> {
        let mut all = Violations::default();
        let mut cycles = all.climb(analysis, (asked, proof), meter, shared_bytes)?;
        let is_shown = |level: &IsolationLevel| {
            analysis.reads.anomalies.forbidden_by(level.base).next().is_some()
                || cycles.found.iter().any(|(refuted, _)| refuted == level)
        };
        let mut levels = listed_levels(analysis, asked).into_iter();
        let weakest = levels.find(|level| asked.implies(*level) && is_shown(level));
        let weakest = weakest.expect("invariant: the level itself is refuted");
        meter.bytes.set(shared_bytes);
        if let Err(obstacle) = cycle_classes::complete(analysis, asked, &mut cycles, meter) {
            all.is_stopped |= matches!(obstacle, Obstacle::Stopped);
            cycles.open.push("cycles");
        }
        for &(level, ref proof) in &cycles.found {
            if !(Verifier { analysis, level, proof }).accepts() {
                let flaw = "a cycle was found, but does not agree with the history";
                return Err(Obstacle::Defect(flaw.to_owned()));
            }
        }
        let direct = |level: IsolationLevel| {
            let anomalies = analysis.reads.anomalies.forbidden_by(level.base);
            anomalies.map(move |(anomaly, _)| (level, Violation::Direct(anomaly)))
        };
        let implied = cycles.found.into_iter().filter(|(level, _)| asked.implies(*level));
        let mut found = implied.map(|(level, proof)| (level, Violation::Cycle(proof)));
        let first = direct(weakest).next().or_else(|| found.next());
        for (level, violation) in first.into_iter().chain(direct(asked)).chain(found) {
            if all
                .found
                .iter()
                .all(|(at, known)| known.name(analysis, *at) != violation.name(analysis, level))
            {
                all.found.push((level, violation));
            }
        }
        all.open = cycles.open;
        Ok(all)
    }

    /// Decides the levels from the weakest on, and finds a cycle for each of the weakest ones that
    /// forbid one.
    fn climb(
        &mut self,
        analysis: &'a Analysis<'a>,
        (asked, proof): (IsolationLevel, Option<Proof>),
        meter: &Meter<'_>,
        shared_bytes: u64,
    ) -> Result<Cycles, Obstacle> {
        let (mut cycles, mut holding) = (Cycles::default(), Vec::<(_, Execution<'_>)>::new());
        let steps = analysis.all.steps.len() as u64;
        let states = meter.states_max.get().min(OTHER_STATES + OTHER_STATES_PER_STEP * steps);
        let excerpt = proof.as_ref().and_then(|it| Excerpt::of(analysis, (asked, it), meter));
        let search = |level| {
            meter.states_max.set(meter.states.get() + states);
            meter.bytes.set(shared_bytes);
            match excerpt.as_ref().and_then(|it| it.refute(level, meter)) {
                Some(proof) => Ok(Err(proof)),
                None => analysis.execution(level, meter),
            }
        };
        let mut of_asked = Some(proof.map_or_else(|| search(asked), |proof| Ok(Err(proof))));
        // Forks and lost updates leave out edges of strong levels that weaker levels still have.
        let reads = &analysis.reads;
        let is_whole = reads.lost.is_empty() && reads.keys.iter().all(|key| key.fork == NONE);
        let may_hide = !(is_whole && matches!(of_asked, Some(Ok(Ok(_)))));
        let levels = listed_levels(analysis, asked);
        let floor = floor(analysis, &levels, &|level| matches!(search(level), Ok(Ok(_))));
        for level in levels {
            if floor.is_some_and(|floor| floor != level && floor.implies(level)) {
                cycles.free.push(level);
                continue;
            }
            let was_refuted = self.refuted.iter().any(|weaker| level.implies(*weaker));
            let is_direct = analysis.reads.anomalies.forbidden_by(level.base).next().is_some();
            if is_direct && !was_refuted {
                self.refuted.push(level);
            }
            let is_open = !is_direct && !was_refuted;
            let has_cycle = cycles.found.iter().any(|(weaker, _)| level.implies(*weaker));
            let is_needed = is_open || level == asked || may_hide && asked.implies(level);
            if has_cycle || !is_needed {
                continue;
            }
            match of_asked.take_if(|_| level == asked).unwrap_or_else(|| search(level)) {
                Ok(Err(proof)) => {
                    // A level that forbids the disagreement itself reports that, which is simpler.
                    match proof.needs_fork() && asked.base != Base::ReadUncommitted {
                        true => cycles.free.push(level),
                        false => cycles.found.push((level, proof)),
                    }
                    self.refuted.extend(is_open.then_some(level));
                }
                Ok(Ok(execution)) => {
                    cycles.free.push(level);
                    if is_open {
                        holding.retain(|(weaker, _)| !level.implies(*weaker));
                        self.undecided.retain(|weaker| !level.implies(*weaker));
                        holding.push((level, execution));
                    }
                }
                Err(obstacle) => {
                    self.is_stopped |= matches!(obstacle, Obstacle::Stopped);
                    self.undecided.extend(is_open.then_some(level));
                    cycles.open.extend(asked.implies(level).then_some(level.name()));
                }
            }
        }
        for (level, execution) in holding {
            meter.bytes.set(shared_bytes);
            match replay(&analysis.all, (level, analysis.inference), &execution, meter) {
                Ok(()) => self.holding.push(level),
                Err(defect @ Obstacle::Defect(_)) => return Err(defect),
                Err(_) => self.undecided.push(level),
            }
        }
        Ok(cycles)
    }
}

/// Levels that are judged after a violation. No level implies a later one.
fn listed_levels(analysis: &Analysis<'_>, asked: IsolationLevel) -> Vec<IsolationLevel> {
    let mut levels = IsolationLevel::ALL.to_vec();
    levels.retain(|level| analysis.all.history.has_real_time() || !level.needs_real_time());
    if !levels.contains(&asked) {
        levels.insert(levels.iter().take_while(|it| !it.implies(asked)).count(), asked);
    }
    levels
}

/// Strongest form of read committed that holds. Most histories have one, and the weaker levels
/// then need no search of their own.
fn floor(
    analysis: &Analysis<'_>,
    levels: &[IsolationLevel],
    has_no_cycle: &dyn Fn(IsolationLevel) -> bool,
) -> Option<IsolationLevel> {
    let is_refuted = analysis.reads.anomalies.forbidden_by(Base::ReadCommitted).next().is_some();
    let mut forms = levels.iter().rev().copied().filter(|it| it.base == Base::ReadCommitted);
    forms.find(|level| !is_refuted && has_no_cycle(*level))
}
