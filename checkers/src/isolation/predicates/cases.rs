//! Search through the choices for the absences, where no schedule decides the level. It works for
//! every level and promise, but each case costs a check of the whole history.

use tribunal_history::ValueId;

use super::candidates::Candidates;
use super::derive::Choices;
use super::plain::Plain;
use crate::isolation::decide::Obstacle;

/// Largest number of absences whose versions the search fixes at a time.
const DEPTH_MAX: usize = 256;

/// Result that every choice has a violation.
pub(super) struct Refutation {
    pub shown: Choices,
    /// Number of cases; `None` if it is too large.
    pub cases: Option<u64>,
}

impl Refutation {
    /// The likeliest case of absences that have no choice without a violation.
    pub(super) fn of(absences: &[usize], candidates: &Candidates<'_>, certain: Choices) -> Self {
        let (mut shown, mut cases) = (certain, Some(1_u64));
        for &absence in absences {
            let values = candidates.of_absence(absence);
            shown[absence] = Some(values[0]);
            cases = cases.and_then(|cases| cases.checked_mul(values.len() as u64));
        }
        Refutation { shown, cases }
    }
}

struct Search<'a> {
    plain: &'a Plain<'a>,
    candidates: &'a Candidates<'a>,
    /// Absences with several candidates, each with the likeliest.
    open: Vec<(usize, ValueId)>,
    /// Number of suspects, with which `open` begins.
    suspects: usize,
    /// Number of refuted cases, and the one to show.
    cases: u64,
    refuted: Option<Choices>,
}

/// Choices that have the level, which the certain ones alone have. `suspects` are in order,
/// and are tried first.
pub(super) fn search(
    plain: &Plain<'_>,
    candidates: &Candidates<'_>,
    suspects: &[usize],
) -> Result<Result<Choices, Refutation>, Obstacle> {
    let (derived, mut open) = (plain.derived, Vec::new());
    let mut fixed = derived.certain();
    plain.meter.states_max.set(plain.states.saturating_mul(derived.keys.len() as u64));
    for absence in (0..fixed.len()).filter(|it| fixed[*it].is_none()) {
        let versions = derived.rows.of_key.get(derived.step_of(absence).key);
        plain.meter.visit(versions.len() as u64 / 4)?;
        open.push((absence, candidates.of_absence(absence)[0]));
    }
    // The search blames the first choice that fails, and those of deletes are the least sure.
    open.sort_by_cached_key(|(it, _)| {
        (suspects.binary_search(it).is_err(), derived.step_of(*it).ending)
    });
    let suspects = suspects.len();
    let mut search = Search { plain, candidates, open, suspects, cases: 0, refuted: None };
    let choices = search.complete(&mut fixed, 0)?;
    let shown = search.refuted.unwrap_or(fixed);
    Ok(choices.ok_or(Refutation { shown, cases: Some(search.cases) }))
}

impl Search<'_> {
    /// Choices for all absences that include `fixed` and have the level, which `fixed` alone has.
    fn complete(&mut self, fixed: &mut Choices, depth: usize) -> Result<Option<Choices>, Obstacle> {
        let plain = self.plain;
        let with_first = |count: usize| {
            let mut choices = fixed.clone();
            for &(absence, likeliest) in &self.open[..count] {
                choices[absence].get_or_insert(likeliest);
            }
            choices
        };
        let (mut good, mut bad) = (0, self.open.len());
        if plain.holds(&with_first(bad))? {
            return Ok(Some(with_first(bad)));
        }
        if depth == DEPTH_MAX {
            return Err(Obstacle::States(plain.meter.states.get()));
        }
        while good + 1 < bad {
            let has_both_kinds = (good + 1..bad).contains(&self.suspects);
            let middle = if has_both_kinds { self.suspects } else { good.midpoint(bad) };
            *(if plain.holds(&with_first(middle))? { &mut good } else { &mut bad }) = middle;
        }
        // The likeliest version of this absence is the first that fails, so it is tried last.
        let (absence, likeliest) = self.open[good];
        for value in self.candidates.of_absence(absence).into_iter().skip(1).chain([likeliest]) {
            fixed[absence] = Some(value);
            if !plain.holds(fixed)? {
                self.cases += 1;
                if self.refuted.is_none() || value == likeliest && depth == 0 {
                    self.refuted = Some(fixed.clone());
                }
            } else if let Some(choices) = self.complete(fixed, depth + 1)? {
                return Ok(Some(choices));
            }
        }
        fixed[absence] = None;
        Ok(None)
    }
}
