//! Machine code of native programs: their functions, and the callers on a stack.
//!
//! The files come from users and may be damaged, so a table that makes no sense counts as missing.
//! The instances of a generic function count as one, and an inlined copy is not seen, so shares of
//! reached functions are lower bounds. `docs/design/virtual-world.md` says which functions are a
//! program's own.

mod binary;
mod frames;
mod go;
mod names;
mod symbols;
#[cfg(test)]
mod tests;
mod view;

pub(crate) use binary::Binary;
pub(crate) use frames::{Frames, Position};
pub(crate) use names::{is_interpreter, is_system_library, plain_name};
pub use view::{CodeSights, Entry, ProbedProgram, Probes, StackAtCall};

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Largest number of functions of one file. A part of a larger table would give wrong shares.
const FUNCTIONS_MAX: usize = 1_000_000;

/// Function with a name.
#[derive(Debug)]
pub struct Function {
    /// Address of its first instruction, as the file gives it.
    pub address: u64,
    size: u64,
    symbol: String,
    /// Source file. Only Go has it.
    source: Option<String>,
    /// False if the program is known to have it from a runtime, a library or a generator.
    is_own: bool,
}

/// Position of a function in the source of its program.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scope {
    /// Package, module or namespace. For C, the first word of the name.
    pub package: String,
    /// File or type in the package, with the package's name.
    pub part: Option<String>,
    /// Name, which the instances of a generic function share.
    pub name: String,
}

/// Named functions of a program or library.
#[derive(Debug, Default)]
pub struct Functions {
    /// In order of their addresses, with one name for each.
    all: Vec<Function>,
    /// Their further names. A compiler also gives equal functions one address.
    aliases: Vec<Function>,
}

impl Functions {
    /// Reads Go's table or the symbols. Empty if the file has neither, or cannot be read.
    pub fn of_file(path: &Path) -> Functions {
        Binary::open(path).map(|mut it| Functions::of(&mut it)).unwrap_or_default()
    }

    pub(crate) fn of(binary: &mut Binary) -> Functions {
        let read = if binary.is_go() { go::functions(binary) } else { symbols::functions(binary) };
        let mut functions = read.unwrap_or_default();
        functions.retain(|it| it.size > 0 && binary.offset_of(it.address).is_some());
        functions.sort_by_key(|it| (it.address, !it.is_own));
        let mut last = None;
        let (aliases, all) =
            functions.into_iter().partition(|it| last.replace(it.address) == Some(it.address));
        Functions { all, aliases }
    }

    /// Functions that the authors of the program may have written.
    pub fn own(&self) -> impl Iterator<Item = &Function> {
        self.all.iter().filter(|it| it.is_own)
    }

    /// Addresses of the own functions that have one of these names, each with its name.
    pub(crate) fn named(&self, names: &BTreeSet<&str>) -> BTreeMap<u64, String> {
        // Making every symbol readable would take seconds in a large program.
        let words: BTreeSet<&str> = names.iter().map(|it| names::word_in_symbol(it)).collect();
        let candidates = self.own().chain(&self.aliases);
        let likely = candidates.filter(|it| words.iter().any(|word| it.symbol.contains(word)));
        let named = likely.filter_map(|it| Some((it.address, it.scope()?.name)));
        named.filter(|(_, name)| names.contains(name.as_str())).collect()
    }

    /// Function whose code has this address.
    pub(crate) fn around(&self, address: u64) -> Option<&Function> {
        let before = &self.all[..self.all.partition_point(|it| it.address <= address)];
        before.last().filter(|it| address - it.address < it.size)
    }
}

impl Function {
    /// `None` if it is not one of the program's own. Some only show that by their readable name.
    pub fn scope(&self) -> Option<Scope> {
        self.is_own.then_some(())?;
        match &self.source {
            Some(source) => Some(go::scope(&self.symbol, source)),
            None => names::scope(&self.symbol),
        }
    }
}
