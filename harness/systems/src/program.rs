//! Programs of other systems: the search for one, and its command line as text.

use std::path::PathBuf;

/// Path of an installed program.
#[doc(hidden)]
pub fn in_path(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|folder| folder.join(name)).find(|path| path.is_file())
}

/// A command line as text, with quotes where they are needed.
pub(crate) fn command_line(program: &str, args: &[String]) -> String {
    let quote = |word: &String| match word.contains([' ', '"', '\'', '\n']) || word.is_empty() {
        true => format!("{word:?}"),
        false => word.clone(),
    };
    let words: Vec<_> = [program.to_owned()].iter().chain(args).map(quote).collect();
    words.join(" ")
}
