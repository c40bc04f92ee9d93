//! Share of a program's functions that a hunt has reached.

use serde::{Deserialize, Serialize};

use crate::text::{clean, counted, thousands};

/// Number of parts that the sentence names.
const NAMED_MAX: usize = 3;

/// Figures of one program.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ProgramReach {
    /// The whole program, by the name of its file.
    #[serde(flatten)]
    pub all: CodePart,
    /// Its largest packages.
    pub packages: Vec<CodePart>,
    /// Its largest packages, files or types that no run has entered.
    pub unentered: Vec<CodePart>,
}

/// Some functions of a program.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CodePart {
    /// Their common name.
    pub name: String,
    /// Their number.
    pub functions: u64,
    /// Number of those that a run has entered.
    pub reached: u64,
}

impl CodePart {
    /// Creates the figures.
    pub fn new(name: &str, functions: u64, reached: u64) -> CodePart {
        CodePart { name: name.to_owned(), functions, reached }
    }

    /// Rounded down, but to 0 only if nothing was reached.
    fn share(&self) -> String {
        match self.reached.saturating_mul(100) / self.functions.max(1) {
            0 if self.reached > 0 => "under 1 %".to_owned(),
            percent => format!("{percent} %"),
        }
    }
}

impl ProgramReach {
    /// Creates the figures.
    pub const fn new(all: CodePart, packages: Vec<CodePart>, unentered: Vec<CodePart>) -> Self {
        ProgramReach { all, packages, unentered }
    }

    pub(super) fn sentence(&self) -> String {
        let functions = counted(self.all.functions, "named function", "named functions");
        let whole = format!("{}: runs reached {} of {functions}", self.all.name, self.all.share());
        let names: Vec<_> = self.unentered.iter().take(NAMED_MAX).map(|it| &*it.name).collect();
        if names.is_empty() { whole } else { format!("{whole}, and none in {}", names.join(", ")) }
    }

    pub(super) fn package_rows(&self) -> impl Iterator<Item = Vec<String>> {
        self.packages.iter().map(|it| [self.cells(it), vec![it.share()]].concat())
    }

    pub(super) fn unentered_rows(&self) -> impl Iterator<Item = Vec<String>> {
        self.unentered.iter().map(|it| self.cells(it))
    }

    fn cells(&self, part: &CodePart) -> Vec<String> {
        vec![clean(&self.all.name, 60), clean(&part.name, 200), thousands(part.functions)]
    }
}
