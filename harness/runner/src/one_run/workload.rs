//! Workloads that a caller or the programs of a folder bring.

mod checker_program;
pub(crate) mod command_checker;
mod command_generator;
mod drawn;
mod generator_program;
mod json_form;
pub(crate) mod judges;
mod model_program;
pub(crate) mod window;

pub use drawn::Draw;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use tribunal_checkers::{Checker, OwnLinearizable, OwnModel, find_checker};
use tribunal_history::{Function, Object, Operation, OwnParts, Promise, UserMix};
use tribunal_systems::WorkloadPrograms;
use tribunal_workloads::{
    Generator, GeneratorOptions, MixError, WORKLOADS, Workload, has_function,
};

use crate::failure::{Failure, usage};
use crate::one_run::system::SystemUnderTest;
use command_generator::CommandGenerator;
use drawn::Drawn;
use generator_program::GeneratorProgram;
use judges::Judges;

type MakeGenerator = dyn Fn(&GeneratorOptions) -> Box<dyn Generator> + Send + Sync;

/// Operations of the clients, on one of Tribunal's objects or on the caller's. The system's claim
/// selects the checkers.
#[derive(Clone)]
#[must_use]
pub struct OwnWorkload {
    pub(crate) info: Workload,
    generator: Arc<MakeGenerator>,
    pub(crate) judges: Judges,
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
            judges: Judges::default(),
        }
    }

    /// Workload on an object of the caller, which needs a [model](OwnWorkload::model) or a
    /// [checker](OwnWorkload::checker). Functions are any of [`Function::named`], and values any
    /// JSON. A run is conclusive only if an operation of each of `functions` ends `ok`.
    ///
    /// # Panics
    /// As [`Function::named`].
    pub fn on_own_object<G: Generator + 'static>(
        name: &'static str,
        functions: &[&str],
        make: impl Fn(&GeneratorOptions) -> G + Send + Sync + 'static,
    ) -> OwnWorkload {
        let mut workload = OwnWorkload::with_generator(name, WorkloadPrograms::STAND_IN, &[], make);
        workload.info.required =
            Vec::leak(functions.iter().map(|it| Function::named(it)).collect::<Vec<_>>());
        workload.judges.parts.object = true;
        workload
    }

    /// Judges the promise `linearizable` by this model, for each key.
    pub fn model(mut self, model: impl OwnModel + 'static) -> OwnWorkload {
        let checker = OwnLinearizable::new(Arc::new(model));
        self.judges.model = Some(Arc::new(move || Box::new(checker.clone())));
        self.judges.parts.model = true;
        self
    }

    /// Adds a checker to those that the claim selects.
    pub fn checker<C: Checker + 'static>(
        mut self,
        make: impl Fn() -> C + Send + Sync + 'static,
    ) -> OwnWorkload {
        self.judges.checkers.push(Arc::new(move || Box::new(make())));
        self.judges.parts.checker |= self.judges.parts.object;
        self
    }

    pub(crate) fn generator(&self, options: &GeneratorOptions) -> Box<dyn Generator> {
        (self.generator)(options)
    }

    /// Workload of a folder, of which `info` has the parts that are no programs.
    pub(crate) fn of_programs(info: Workload, programs: WorkloadPrograms) -> OwnWorkload {
        let mut parts = OwnParts::default();
        parts.object = programs.has_own_object;
        parts.commands = !programs.commands.is_empty();
        let judges = Judges::of_programs(&programs, parts);
        let object = (!parts.object).then_some(info.object);
        let generator: Arc<MakeGenerator> = Arc::new(move |options| match &programs.generator {
            Some(program) => Box::new(GeneratorProgram::start(program, object, options)),
            None if parts.commands => Box::new(CommandGenerator::new(
                &programs.commands,
                options.seed,
                options.concurrency,
            )),
            None => (info.generator)(options),
        });
        OwnWorkload { info, generator, judges }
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
        if self.judges.parts.object {
            self.check_own_object(system)?;
        } else if functions.is_empty() || functions.iter().any(|it| !has_function(object, *it)) {
            let known: Vec<_> = object.functions().iter().map(ToString::to_string).collect();
            let message = format!("workload '{name}' must list functions of the object '{object}'");
            return Err(usage(message, format!("choose from: {}", known.join(", "))));
        }
        if !system.serves(object, functions) {
            let message = format!("system '{}' has no object '{object}'", system.name());
            return Err(usage(message, "see `tribunal list systems`"));
        }
        let claim = system.claim_about(name);
        if claim.rungs.is_empty() || !can_judge(system, &self.info) {
            let message = format!("no checker decides whether workload '{name}' keeps the claim");
            return Err(usage(message, "choose other promises; see `tribunal help claims`"));
        }
        Ok(self.info)
    }

    fn check_own_object(&self, system: &dyn SystemUnderTest) -> Result<(), Failure> {
        let OwnParts { model, checker, .. } = self.judges.parts;
        let (why, help) = if system.registered().is_some() {
            ("has an object that the system lacks", "test `Servers` or `SimulatedNodes`")
        } else if self.info.required.is_empty() {
            ("lists no function", "name those that must succeed")
        } else if !model && !checker {
            ("has nothing that judges it", "give it a model or a checker")
        } else {
            return Ok(());
        };
        Err(usage(format!("workload '{}' {why}", self.info.name), help))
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

/// Description of a workload whose operations do not come from its mix.
pub(crate) fn of_generator(name: &str, mix: &UserMix) -> Result<Workload, MixError> {
    let base = of_object(mix.object);
    let named = |name: &String| find_checker(name).ok_or_else(|| MixError::Model(name.clone()));
    let model = mix.model.as_ref().map(named).transpose()?.map(|it| it.name).or(base.model);
    Ok(Workload { name: name.to_owned().leak(), model, ..base })
}

/// Whether checkers can decide the system's claim about this workload.
pub(crate) fn can_judge(system: &dyn SystemUnderTest, workload: &Workload) -> bool {
    let claim = system.claim_about(workload.name);
    // These checkers read the nodes' reports of their elections. Other programs send none, and
    // would always pass.
    let is_of_leaders = |promise| matches!(promise, Promise::OneAtATime | Promise::OnePerEpoch);
    let needs_reports = claim.rungs.iter().any(|level| is_of_leaders(level.promise));
    workload.can_judge(&claim) && !(needs_reports && system.programs().is_some())
}

/// Workload of a stored plan, as far as its checkers need it.
pub(crate) fn of_stored(plan: &tribunal_history::Plan) -> Option<Workload> {
    let own = plan.mix.as_ref().map(|mix| {
        let described = match mix.functions.is_empty() {
            true => of_generator(&plan.workload, mix),
            false => tribunal_workloads::user_workload(&plan.workload, mix).copied(),
        };
        described.unwrap_or(of_object(mix.object))
    });
    own.or_else(|| tribunal_workloads::find(&plan.workload).copied())
}
