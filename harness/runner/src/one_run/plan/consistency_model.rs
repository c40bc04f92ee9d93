//! `--consistency-model`: isolation levels that replace the one which a system claims.
//!
//! The plan stores them as an option. A [`Promise`] cannot name every level or a list, so the claim
//! gets a promise that they imply, and their checker judges that promise.

use tribunal_checkers::{Checker, Isolation, IsolationLevel, IsolationLevels, judge_of};
use tribunal_engine::Obligations;
use tribunal_history::{ClaimLevel, Object, Plan, Promise};
use tribunal_systems::Foreign;

use super::PreparedTest;
use crate::failure::{Failure, usage};
use crate::spelling;

/// Name of the flag and of the option.
pub(crate) const OPTION: &str = "consistency-model";

/// Reads names of isolation levels, separated by commas.
///
/// # Errors
/// If a name is unknown, or its level has no checker.
pub fn isolation_levels(names: &str) -> Result<IsolationLevels, Failure> {
    IsolationLevels::named(names).map_err(|name| match IsolationLevels::advice(name) {
        Some(advice) => usage(format!("no checker decides the consistency model '{name}'"), advice),
        None => {
            let known: Vec<_> = IsolationLevel::with_names().map(IsolationLevel::name).collect();
            spelling::unknown("consistency model", name, &known)
        }
    })
}

/// Promise that stands for these levels in a claim: the last one that they imply and that has a
/// checker for the object.
fn promise_of(levels: IsolationLevels, object: Object) -> Option<Promise> {
    // Strong-session snapshot isolation also implies `causal`, which says less about it.
    let is_causal = |level: &IsolationLevel| *level == IsolationLevel::CAUSAL;
    let follows = |weaker: &&IsolationLevel| {
        levels.iter().any(|it| it.implies(**weaker) && (is_causal(&it) || !is_causal(weaker)))
    };
    let implied = IsolationLevel::ALL.iter().rev().filter(follows);
    implied.filter_map(|it| it.name().parse().ok()).find(|it| judge_of(object, *it).is_some())
}

fn is_about_isolation(promise: Promise) -> bool {
    matches!(promise, Promise::Linearizable | Promise::AllOrNothing | Promise::NothingInvented)
        || IsolationLevel::named(promise.as_str()).is_some()
}

/// Lets the levels of the plan, if it has any, judge the promise that stands for them.
pub(crate) fn with_levels(obligations: Obligations, plan: &Plan, object: Object) -> Obligations {
    let checker = match object {
        Object::MultiList => Isolation::list_append(IsolationLevel::STRICT_SERIALIZABLE),
        Object::MultiRegister => Isolation::rw_register(IsolationLevel::STRICT_SERIALIZABLE),
        _ => return obligations,
    };
    if let Some(Ok(levels)) = plan.options.get(OPTION).map(|it| IsolationLevels::named(it))
        && let Some(promise) = promise_of(levels, object)
    {
        return obligations.with_checker_of(promise, Box::new(checker.at_levels(levels)));
    }
    obligations
}

impl PreparedTest {
    /// Promise that replaces the claimed isolation level; `None` if the claim stays.
    ///
    /// # Errors
    /// If a level is unknown, or the workload cannot show whether it holds.
    pub(super) fn chosen_promise(&self) -> Result<Option<Promise>, Failure> {
        use Object::{Bank, MultiList, MultiRegister, ShardedBank};
        // A folder may have an option of this name for its own ends.
        let own = self.system.programs().map(Foreign::options).unwrap_or_default();
        let is_own = own.iter().any(|(name, _)| name == OPTION);
        let Some(names) = self.plan.options.get(OPTION).filter(|_| !is_own) else {
            return Ok(None);
        };
        let (name, object) = (self.workload.name, self.workload.object);
        let refuse = |why: &str, help: &str| {
            Err(usage(format!("--{OPTION} {names}: workload '{name}' {why}"), help))
        };
        if !matches!(object, MultiList | MultiRegister | Bank | ShardedBank) {
            return refuse("has no transactions", "leave the level out, or use --workload append");
        }
        if self.plan.mix.as_ref().is_some_and(|mix| mix.values.is_some()) {
            return refuse("repeats its values", "remove `values` from the workload");
        }
        if !self.system.claim_of(&self.plan).rungs.iter().any(|it| is_about_isolation(it.promise)) {
            return refuse("has no claimed level to replace", "add a level to the system's claim");
        }
        let levels = isolation_levels(names)?;
        let keeps_money = |level: IsolationLevel| {
            IsolationLevel::named("pl-2+").is_some_and(|it| level.implies(it))
        };
        match promise_of(levels, object) {
            None if levels.iter().any(keeps_money) => {
                refuse("has no checker for this level", "use --workload append")
            }
            None => refuse("may lose money at this level", "use --workload append"),
            promise => Ok(promise),
        }
    }

    /// Replaces the first isolation level of a claim, and the anomalies that it allows. Levels for
    /// further faults stay if they are weaker than the new one.
    pub(super) fn replace_level(&self, rungs: &mut dyn Iterator<Item = &mut ClaimLevel>) {
        let Ok(Some(chosen)) = self.chosen_promise() else { return };
        let mut rungs = rungs.filter(|rung| is_about_isolation(rung.promise));
        let Some(first) = rungs.next() else { return };
        let checker = judge_of(self.workload.object, chosen);
        let judged = checker.as_deref().map(Checker::anomalies).unwrap_or_default();
        for allowed in [&mut first.allows, &mut first.by_design] {
            allowed.retain(|it| !judged.contains(&it.rsplit(": ").next().unwrap_or_default()));
        }
        let claimed = std::mem::replace(&mut first.promise, chosen);
        for rung in rungs.filter(|rung| rung.promise != Promise::NothingInvented) {
            if rung.promise == claimed || !chosen.implies(rung.promise) {
                rung.promise = chosen;
            }
        }
    }
}
