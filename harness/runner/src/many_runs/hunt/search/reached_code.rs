//! Functions that the runs of a hunt have entered in the nodes' native programs.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Serialize};
use tribunal_reports::hunt::{CodePart, ProgramReach};
use tribunal_world::{CodeSights, Entry, Functions, ProbedProgram, Probes, Scope};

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
    #[serde(skip)]
    probing: Probing,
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
        self.programs.retain(|path, it| it.is_at(path));
    }

    /// View for the next run.
    pub(super) fn view(&self) -> CodeView {
        let reached = self.programs.iter().map(|(path, it)| (path.clone(), it.reached.clone()));
        let probes =
            (self.probing <= Probing::Trusted).then(|| Probes { reached: reached.collect() });
        CodeView::new(probes, self.probing == Probing::Trusted)
    }

    /// Takes the view of a run, and returns its entries into functions that no run had entered.
    pub(super) fn learn(&mut self, view: &CodeView, has_passed: bool) -> Vec<Entry> {
        let Some(CodeSights { programs, is_refused, .. }) = view.sights.get() else {
            return Vec::new();
        };
        if self.probing == Probing::Untried && !programs.is_empty() {
            // The folder may name another program than in earlier hunts.
            self.programs.retain(|path, _| programs.contains_key(path));
        }
        self.probing = self.probing.max(match () {
            () if view.has_disturbed() => Probing::Disturbs,
            () if *is_refused => Probing::Refused,
            () if has_passed => Probing::Trusted,
            () if programs.is_empty() => Probing::Untried,
            () => Probing::Tried,
        });
        if self.probing > Probing::Trusted {
            self.programs.clear();
            return Vec::new();
        }
        let mut new = Vec::new();
        for (path, ProbedProgram { name, entries }) in programs {
            if !self.programs.contains_key(path) && self.programs.len() < PROGRAMS_MAX {
                self.programs.extend(Program::at(path, name).map(|it| (path.clone(), it)));
            }
            let Some(program) = self.programs.get_mut(path) else { continue };
            new.extend(entries.iter().filter(|it| program.reached.insert(it.address)));
        }
        new
    }

    /// Adds what another shard has reached in the same files.
    pub(super) fn absorb(&mut self, other: ReachedCode) {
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
        present.map(|(path, it)| it.summary(path)).filter(|it| it.all.functions > 0).collect()
    }

    /// Reason why a hunt in worlds has no figures.
    pub(super) fn lack(&self) -> Option<String> {
        let reason = match self.probing {
            Probing::Untried => return None,
            Probing::Disturbs => {
                "a program notices the probes in its code, so runs go without them"
            }
            Probing::Refused => "the kernel does not let Tribunal write to the programs' memory",
            _ if self.programs.is_empty() => "no node runs a native program from outside its data",
            _ if self.programs.iter().any(|(path, it)| !it.functions(path).is_empty()) => {
                return None;
            }
            _ => "the programs have no names of functions; use a build that is not stripped",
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

    fn summary(&self, path: &Path) -> ProgramReach {
        let count = |name: &str, functions: &[(Scope, u64)]| {
            let named = functions.chunk_by(|one, next| one.0 == next.0);
            let reached =
                named.clone().filter(|it| it.iter().any(|it| self.reached.contains(&it.1)));
            CodePart::new(name, named.count() as u64, reached.count() as u64)
        };
        let (all, mut packages, mut unentered) = (self.functions(path), Vec::new(), Vec::new());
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
        ProgramReach::new(count(&self.name, all), packages, unentered)
    }
}

fn largest(mut parts: Vec<CodePart>, most: usize) -> Vec<CodePart> {
    parts.sort_by_key(|it| std::cmp::Reverse(it.functions));
    parts.truncate(most);
    parts
}
