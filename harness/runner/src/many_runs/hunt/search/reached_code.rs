//! Functions that the runs of a hunt have entered in the nodes' native programs.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};
use tribunal_history::Nanos;
use tribunal_reports::hunt::{CodePart, ProgramReach};
use tribunal_world::{CodeSights, Entry, Functions, ProbedProgram, Probes, Scope};

use super::held_functions::{Frequency, HeldFunctions};
use crate::one_run::plan::CodeView;
use crate::one_run::store::programs::digest_of;

/// Largest number of programs.
const PROGRAMS_MAX: usize = 16;
/// Largest numbers of packages, and of parts that no run has entered, in a report.
const PACKAGES_MAX: usize = 30;
const UNENTERED_MAX: usize = 15;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct ReachedCode {
    programs: BTreeMap<PathBuf, Program>,
    #[serde(default)]
    pub(super) held: HeldFunctions,
    #[serde(skip)]
    probing: Probing,
}

/// Entry of a load into a function that no run had entered.
pub(super) struct NewEntry {
    pub(super) entry: Entry,
    pub(super) name: Option<String>,
}

/// Experience of the present hunt with probes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Probing {
    #[default]
    Untried,
    /// A run with probes has had a load.
    Tried,
    /// Such a run has passed.
    Trusted,
    Refused,
    Disturbs,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Program {
    name: String,
    /// SHA-256 of the file.
    digest: String,
    /// Addresses of the functions.
    reached: BTreeSet<u64>,
    /// Those of the functions that allow no probe.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    unprobed: BTreeSet<u64>,
    /// Its own functions with their addresses, in order of their scopes.
    #[serde(skip)]
    functions: OnceLock<Arc<[(Scope, u64)]>>,
}

impl ReachedCode {
    pub(super) fn is_empty(&self) -> bool {
        self.programs.is_empty()
    }

    /// Forgets the programs whose files have changed, because their addresses have too.
    pub(super) fn forget_changed(&mut self) {
        self.keep_programs(|path, it| it.is_at(path));
    }

    fn keep_programs(&mut self, is_kept: impl Fn(&Path, &Program) -> bool) {
        let before = self.programs.len();
        self.programs.retain(|path, it| is_kept(path, it));
        if self.programs.len() < before {
            self.held = HeldFunctions::default();
        }
    }

    /// False once a program or the kernel has ruled out probes.
    pub(super) fn may_probe(&self) -> bool {
        self.probing <= Probing::Trusted
    }

    /// View for the next run, which counts the functions again at these times of its load.
    pub(super) fn view(&self, recounts: Vec<Nanos>) -> CodeView {
        let reached = self.programs.iter().map(|(path, it)| (path.clone(), it.reached.clone()));
        let probes = self.may_probe().then(|| Probes { reached: reached.collect(), recounts });
        CodeView::new(probes, self.probing == Probing::Trusted)
    }

    /// Takes the view of a run with this workload and this load, if it had one.
    pub(super) fn learn(
        &mut self,
        view: &CodeView,
        has_passed: bool,
        (workload, load): (&str, Range<Nanos>),
    ) -> Vec<NewEntry> {
        let Some(CodeSights { programs, is_refused, .. }) = view.sights.get() else {
            return Vec::new();
        };
        if self.probing == Probing::Untried && !programs.is_empty() {
            // The folder may name another program than in earlier hunts.
            self.keep_programs(|path, _| programs.contains_key(path));
        }
        self.probing = self.probing.max(match () {
            () if view.has_disturbed() => Probing::Disturbs,
            () if *is_refused => Probing::Refused,
            () if has_passed => Probing::Trusted,
            () if programs.is_empty() => Probing::Untried,
            () => Probing::Tried,
        });
        if !self.may_probe() {
            self.keep_programs(|_, _| false);
            return Vec::new();
        }
        let (mut new, mut all) = (Vec::new(), Vec::new());
        for (path, ProbedProgram { name, entries, unprobed }) in programs {
            if !self.programs.contains_key(path) && self.programs.len() < PROGRAMS_MAX {
                self.programs.extend(Program::at(path, name).map(|it| (path.clone(), it)));
            }
            let Some(program) = self.programs.get_mut(path) else { continue };
            program.unprobed.extend(unprobed);
            let names = program.names(path, entries);
            for entry in entries {
                let (is_new, name) =
                    (program.reached.insert(entry.address), names.get(&entry.address));
                if load.contains(&entry.time) {
                    all.extend(name.map(|it| (entry.time.since(load.start), it.clone())));
                    new.extend(is_new.then(|| NewEntry { entry: *entry, name: name.cloned() }));
                }
            }
        }
        new.iter().flat_map(|it| &it.name).for_each(|it| self.held.add(it, Frequency::Rare));
        if let Some(&middle) = view.probes.as_ref().and_then(|it| it.recounts.last()) {
            let half = |is_first| all.iter().filter(move |it| (it.0 < middle) == is_first);
            let halves = [true, false].map(|it| half(it).map(|it| it.1.as_str()).collect());
            self.held.add_recount(workload, halves);
        }
        new
    }

    /// Adds what another shard has reached in the same files.
    pub(super) fn absorb(&mut self, other: ReachedCode) {
        self.held.absorb(other.held);
        for (path, theirs) in other.programs {
            let has_room = self.programs.len() < PROGRAMS_MAX;
            match self.programs.get_mut(&path) {
                Some(ours) if ours.digest == theirs.digest => ours.reached.extend(theirs.reached),
                None if has_room => _ = self.programs.insert(path, theirs),
                _ => {}
            }
        }
    }

    /// Figures of the programs that this machine has, and whose functions have names.
    pub(super) fn summary(&self) -> Vec<ProgramReach> {
        let present = self.programs.iter().filter(|(path, it)| it.is_at(path));
        let summary = |(path, program): (&PathBuf, &Program)| {
            let is_unique =
                self.programs.values().filter(|it| it.name == program.name).count() == 1;
            let name = if is_unique { program.name.clone() } else { path.display().to_string() };
            program.summary(path, &name)
        };
        present.map(summary).filter(|it| it.all.functions > 0).collect()
    }

    /// Reason why a hunt in worlds has no figures.
    pub(super) fn lack(&self) -> Option<String> {
        let reason = match self.probing {
            Probing::Untried => return None,
            Probing::Disturbs => {
                "a program notices the probes in its code, so runs go without them and \
                 without holds at functions"
            }
            Probing::Refused => "the kernel does not let Tribunal write to the programs' memory",
            _ if self.programs.is_empty() => {
                "no node starts a native program directly, other than from {data}, {shared} or its /tmp"
            }
            _ if self.programs.iter().any(|(path, it)| !it.functions(path).is_empty()) => {
                return None;
            }
            _ => {
                "the programs have no names of functions, or over a million; use a build that is not \
                 stripped"
            }
        };
        Some(format!("reached functions are not shown: {reason}"))
    }
}

impl Program {
    fn at(path: &Path, name: &str) -> Option<Program> {
        Some(Program {
            name: name.to_owned(),
            digest: digest_of(path)?,
            reached: BTreeSet::new(),
            unprobed: BTreeSet::new(),
            functions: OnceLock::new(),
        })
    }

    fn is_at(&self, path: &Path) -> bool {
        digest_of(path).is_some_and(|it| it == self.digest)
    }

    fn functions(&self, path: &Path) -> &[(Scope, u64)] {
        self.functions.get_or_init(|| {
            let all = Functions::of_file(path);
            let mut own: Vec<_> =
                all.own().filter_map(|it| Some((it.scope()?, it.address))).collect();
            own.sort_unstable();
            own.into()
        })
    }

    /// Names of the entered functions, by their addresses.
    fn names(&self, path: &Path, entries: &[Entry]) -> BTreeMap<u64, String> {
        let entered: BTreeSet<u64> = entries.iter().map(|it| it.address).collect();
        let named = self.functions(path).iter().filter(|it| entered.contains(&it.1));
        named.map(|(scope, address)| (*address, scope.name.clone())).collect()
    }

    fn summary(&self, path: &Path, name: &str) -> ProgramReach {
        let count = |name: &str, functions: &[(Scope, u64)]| {
            let named = functions.chunk_by(|one, next| one.0 == next.0);
            let reached =
                named.clone().filter(|it| it.iter().any(|it| self.reached.contains(&it.1)));
            CodePart::new(name, named.count() as u64, reached.count() as u64)
        };
        let is_known =
            |it: &&(Scope, u64)| self.reached.contains(&it.1) || !self.unprobed.contains(&it.1);
        let all = &Vec::from_iter(self.functions(path).iter().filter(is_known).cloned());
        let (mut packages, mut unentered) = (Vec::new(), Vec::new());
        for functions in all.chunk_by(|one, next| one.0.package == next.0.package) {
            let package = count(&functions[0].0.package, functions);
            if package.reached == 0 {
                unentered.push(package.clone());
            } else {
                let parts = functions.chunk_by(|one, next| one.0.part == next.0.part);
                let parts = parts.filter_map(|it| Some(count(it[0].0.part.as_ref()?, it)));
                unentered.extend(parts.filter(|it| it.reached == 0));
            }
            packages.push(package);
        }
        let (packages, unentered) =
            (largest(packages, PACKAGES_MAX), largest(unentered, UNENTERED_MAX));
        ProgramReach::new(count(name, all), packages, unentered)
    }
}

fn largest(mut parts: Vec<CodePart>, most: usize) -> Vec<CodePart> {
    parts.sort_by_key(|it| std::cmp::Reverse(it.functions));
    parts.truncate(most);
    parts
}
