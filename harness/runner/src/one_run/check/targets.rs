//! Targets of `check`: files, patterns of files, standard input, runs.

use std::path::{Path, PathBuf};

use tribunal_history::Status;

use super::jepsen::{history_in, without_byproducts};
use crate::failure::Failure;
use crate::one_run::context::Context;

/// Source of one history to check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// Standard input.
    Input,
    /// A file.
    File(PathBuf),
    /// Run, by folder, name or `latest`.
    Run(String),
    /// Pattern that matches no file, or is invalid.
    Nothing {
        /// The pattern.
        pattern: String,
        /// Description of the problem.
        reason: String,
    },
}

impl Target {
    /// Name for tables and messages.
    pub fn name(&self) -> String {
        match self {
            Target::Input => "standard input".into(),
            Target::File(path) => path.display().to_string(),
            Target::Run(name) => name.clone(),
            Target::Nothing { pattern, .. } => pattern.clone(),
        }
    }
}

/// Targets in the order of the arguments; files that match a pattern are sorted by name. `-` is
/// standard input. An argument with `*`, `?` or `[` is a pattern unless a file has that name. The
/// folder of a Jepsen run stands for its history.
///
/// # Errors
/// If standard input is given twice.
pub fn targets(context: &Context, words: &[String]) -> Result<Vec<Target>, Failure> {
    let mut found = Vec::new();
    for word in words {
        let path = Path::new(word);
        if word == "-" {
            found.push(Target::Input);
        } else if path.exists() && !path.is_dir() {
            found.push(Target::File(path.to_path_buf()));
        } else if !path.exists() && word.contains(['*', '?', '[']) {
            found.extend(files_of(word));
        } else if let Some(history) = history_in(path).filter(|_| !is_ours(path)) {
            found.push(Target::File(history));
        } else {
            found.push(Target::Run(word.clone()));
        }
    }
    if found.iter().filter(|target| **target == Target::Input).count() > 1 {
        let message = "standard input is given twice";
        return Err(Failure::new(Status::Usage, message, "it can be read only once: give one '-'"));
    }
    Ok(without_byproducts(context, found))
}

/// Whether the folder has a history with the name that a run gives it.
pub(super) fn is_ours(folder: &Path) -> bool {
    tribunal_engine::HISTORY_FILES.iter().any(|name| folder.join(name).exists())
}

/// Files and run folders that match a pattern. Skips other folders.
fn files_of(pattern: &str) -> Vec<Target> {
    let nothing = |reason: String| vec![Target::Nothing { pattern: pattern.into(), reason }];
    // `**` alone matches only folders, so search for the files in them.
    let files = format!("{pattern}/*");
    let paths = match glob::glob(if pattern.ends_with("**") { &files } else { pattern }) {
        Ok(paths) => paths,
        Err(error) => return nothing(format!("invalid pattern: {error}")),
    };
    // Keep a folder that cannot be read as a target, so that the check reports it.
    let found: Vec<Target> = paths
        .filter_map(|path| match path {
            Ok(path) if is_ours(&path) => Some(Target::Run(path.display().to_string())),
            // Such a pattern finds the history in the folder itself.
            Ok(path) if path.is_dir() && pattern.contains("**") => None,
            Ok(path) if path.is_dir() => history_in(&path).map(Target::File),
            Ok(path) => Some(Target::File(path)),
            Err(error) => Some(Target::File(error.path().to_path_buf())),
        })
        .collect();
    if found.is_empty() { nothing("no file matches".into()) } else { found }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(words: &[&str]) -> Result<Vec<Target>, Failure> {
        targets(
            &Context::new("store".as_ref()),
            &words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>(),
        )
    }

    #[test]
    fn arguments_name_files_patterns_input_and_runs() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str| {
            let path = folder.path().join(name);
            std::fs::write(&path, "").unwrap();
            path
        };
        let (b, a, odd) = (file("b.log"), file("a.log"), file("[odd].edn"));
        let pattern = folder.path().join("*.log").display().to_string();
        let odd_name = odd.display().to_string();
        let found = of(&[&pattern, "-", "latest", &odd_name]).unwrap();
        let expected = [
            Target::File(a),
            Target::File(b),
            Target::Input,
            Target::Run("latest".into()),
            Target::File(odd),
        ];
        assert_eq!(found, expected);
        std::fs::create_dir(folder.path().join("inner")).unwrap();
        let inner = file("inner/c.log");
        let all = of(&[&folder.path().join("**").display().to_string()]).unwrap();
        assert!(all.contains(&Target::File(inner)) && all.len() == 4, "{all:?}");
        let none = folder.path().join("*.none").display().to_string();
        assert!(matches!(&of(&[&none]).unwrap()[..], [Target::Nothing { .. }]));
        assert!(matches!(&of(&["a[b"]).unwrap()[..], [Target::Nothing { .. }]));
        assert_eq!(of(&["-", "-"]).unwrap_err().status, Status::Usage);
    }
}
