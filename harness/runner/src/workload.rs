//! Workloads that a caller brings.

mod drawn;

pub use drawn::Draw;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use tribunal_checkers::Checker;
use tribunal_history::{Function, Object, Operation, UserMix};
use tribunal_workloads::{Generator, GeneratorOptions, WORKLOADS, Workload};

use crate::failure::{Failure, usage};
use crate::system::SystemUnderTest;
use drawn::Drawn;

type MakeGenerator = dyn Fn(&GeneratorOptions) -> Box<dyn Generator> + Send + Sync;
type MakeChecker = dyn Fn() -> Box<dyn Checker> + Send + Sync;

/// Operations of the clients on one of Tribunal's objects. The system's claim selects the checkers.
#[derive(Clone)]
#[must_use]
pub struct OwnWorkload {
    pub(crate) info: Workload,
    generator: Arc<MakeGenerator>,
    checkers: Vec<Arc<MakeChecker>>,
}

impl OwnWorkload {
    /// Workload whose operations `next` draws. A run is conclusive only if an operation of each of
    /// these functions ends `ok`. After the last heal, each key is read, or each queue drained.
    ///
    /// If the claim promises only that registers, sets or counters converge, every key becomes 0,
    /// because a run waits for the copies of one key to agree.
    pub fn new(
        name: &'static str,
        object: Object,
        functions: &'static [Function],
        next: impl Fn(&mut Draw<'_>) -> Operation + Send + Sync + 'static,
    ) -> OwnWorkload {
        let next = Arc::new(next);
        OwnWorkload::with_generator(name, object, functions, move |options| {
            Drawn::new(next.clone(), object, options)
        })
    }

    /// As [`OwnWorkload::new`], with a generator for each run, which also sees outcomes and chooses
    /// the final reads. It must follow the options, and draw only from their seed.
    pub fn with_generator<G: Generator + 'static>(
        name: &'static str,
        object: Object,
        functions: &'static [Function],
        make: impl Fn(&GeneratorOptions) -> G + Send + Sync + 'static,
    ) -> OwnWorkload {
        OwnWorkload {
            info: Workload { name, functions, required: functions, ..of_object(object) },
            generator: Arc::new(move |options| Box::new(make(options))),
            checkers: Vec::new(),
        }
    }

    /// Adds a checker to those that the claim selects.
    pub fn checker<C: Checker + 'static>(
        mut self,
        make: impl Fn() -> C + Send + Sync + 'static,
    ) -> OwnWorkload {
        self.checkers.push(Arc::new(move || Box::new(make())));
        self
    }

    pub(crate) fn generator(&self, options: &GeneratorOptions) -> Box<dyn Generator> {
        (self.generator)(options)
    }

    pub(crate) fn checkers(&self) -> Vec<Box<dyn Checker>> {
        self.checkers.iter().map(|make| make()).collect()
    }

    /// Object and functions for the plan, by which `check` finds the checkers again.
    pub(crate) fn mix(&self) -> UserMix {
        let mut functions = BTreeMap::new();
        functions.extend(self.info.functions.iter().map(|function| (*function, 1)));
        UserMix {
            object: self.info.object,
            functions,
            values: None,
            operations: UserMix::OPERATIONS,
            model: None,
        }
    }

    /// Description of this workload, if it can test the system.
    ///
    /// # Errors
    /// If the object lacks a function, the system lacks the object, or no checker fits its claim.
    pub(crate) fn for_system(&self, system: &dyn SystemUnderTest) -> Result<Workload, Failure> {
        let Workload { name, object, functions, .. } = self.info;
        if functions.is_empty() || functions.iter().any(|it| !object.functions().contains(it)) {
            let known: Vec<_> = object.functions().iter().map(ToString::to_string).collect();
            let message = format!("workload '{name}' must list functions of the object '{object}'");
            return Err(usage(message, format!("choose from: {}", known.join(", "))));
        }
        if !system.serves(object, functions) {
            let message = format!("system '{}' has no object '{object}'", system.name());
            return Err(usage(message, "see `tribunal list systems`"));
        }
        let claim = system.claim_about(name);
        if claim.rungs.is_empty() || !self.info.can_judge(&claim) {
            let message = format!("no checker decides whether workload '{name}' keeps the claim");
            return Err(usage(message, "choose other promises; see docs/own-system.md"));
        }
        Ok(self.info)
    }
}

impl fmt::Debug for OwnWorkload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("OwnWorkload").field("name", &self.info.name).finish_non_exhaustive()
    }
}

/// Description of any workload on this object, with the model that a folder's workload would get.
pub(crate) fn of_object(object: Object) -> Workload {
    let is_transactions = |it: &&Workload| it.object == object && it.functions == [Function::Txn];
    Workload {
        name: "own",
        about: "defined by the caller",
        object,
        functions: &[],
        required: &[],
        generator: |_options| unreachable!("invariant: `OwnWorkload` has the generator"),
        model: WORKLOADS.iter().filter(is_transactions).find_map(|it| it.model),
    }
}
