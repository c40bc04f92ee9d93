//! Command line of a node.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tribunal_history::Digest;

use crate::folder::FolderError;
use crate::program::{command_line, in_path};

/// Maximum size of a file whose content counts for the digest, in bytes. Of a larger file, only the
/// path counts.
const DIGEST_BYTES_MAX: u64 = 64 << 20;

/// Program and arguments, without relative paths, because a node works in its data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct NodeCommand {
    pub(super) program: PathBuf,
    pub(super) args: Vec<String>,
    /// Digest of the program and of the files among the arguments.
    pub(super) digest: Digest,
}

impl NodeCommand {
    /// Parses a command line: the path of a program, or a program with arguments, separated by
    /// blanks or as a list in JSON.
    ///
    /// # Errors
    /// If the program does not exist or cannot be executed.
    pub(super) fn parse(text: &str) -> Result<NodeCommand, FolderError> {
        let words = maelstrom_words(text, Path::new(""));
        let Some((program, args)) = words.split_first() else {
            return Err(error(text, "the program is missing", "write --maelstrom ./node"));
        };
        let program = find(program)?;
        let absolute = |arg: &String| match std::path::absolute(arg) {
            Ok(path) if path.exists() => path.display().to_string(),
            _ => arg.clone(),
        };
        let args: Vec<String> = args.iter().map(absolute).collect();
        let digest = digest(&program, &args);
        Ok(NodeCommand { program, args, digest })
    }

    /// The command line, for users.
    pub(super) fn line(&self) -> String {
        command_line(&self.program.display().to_string(), &self.args)
    }
}

/// Words of a command line whose relative paths begin in `directory`.
pub fn maelstrom_words(text: &str, directory: &Path) -> Vec<String> {
    match serde_json::from_slice(text.as_bytes()) {
        Ok(words) => words,
        _ if directory.join(text).is_file() => vec![text.to_owned()],
        _ => text.split_whitespace().map(str::to_owned).collect(),
    }
}

fn error(path: &str, message: &str, help: &str) -> FolderError {
    FolderError { path: path.into(), line: None, message: message.into(), help: help.into() }
}

fn find(program: &str) -> Result<PathBuf, FolderError> {
    if !program.contains('/') {
        let missing = || {
            let help = match Path::new(program).is_file() {
                true => format!("for the file in this folder, write ./{program}"),
                false => "install it, or give the path of the program".to_owned(),
            };
            error(program, "there is no such program in PATH", &help)
        };
        return in_path(program).ok_or_else(missing);
    }
    let path = std::path::absolute(program)
        .map_err(|cause| error(program, &cause.to_string(), "give the path of the program"))?;
    match std::fs::metadata(&path) {
        Err(_) => Err(error(program, "no such file", "give the path of the program")),
        Ok(found) if found.is_dir() => {
            Err(error(program, "it is a folder", "give the path of the program"))
        }
        Ok(found) if found.permissions().mode() & 0o111 == 0 => {
            Err(error(program, "it is not executable", &format!("run chmod +x {program}")))
        }
        Ok(_) => Ok(path),
    }
}

fn digest(program: &Path, args: &[String]) -> Digest {
    let mut all = Vec::new();
    for path in std::iter::once(program).chain(args.iter().map(Path::new)) {
        let size = std::fs::metadata(path).ok().filter(|it| it.is_file()).map(|it| it.len());
        let content = match size {
            Some(0..=DIGEST_BYTES_MAX) => std::fs::read(path).unwrap_or_default(),
            _ => path.as_os_str().as_encoded_bytes().to_vec(),
        };
        all.extend(Digest::of(&content).0.to_le_bytes());
    }
    Digest::of(&all)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relative_paths_become_absolute() {
        let folder = tempfile::tempdir().unwrap();
        let script = folder.path().join("my node.py");
        std::fs::write(&script, "").unwrap();
        let name = script.display().to_string();
        let refused = NodeCommand::parse(&name).unwrap_err();
        assert!(refused.message.contains("not executable"), "{refused}");
        std::fs::set_permissions(&script, PermissionsExt::from_mode(0o755)).unwrap();
        let command = NodeCommand::parse(&name).unwrap();
        assert_eq!((command.program, command.args.len()), (script, 0));
        let command = NodeCommand::parse("sh Cargo.toml --flag").unwrap();
        assert!(command.program.is_absolute() && command.program.ends_with("sh"));
        assert!(Path::new(&command.args[0]).is_absolute(), "{command:?}");
        assert_eq!(command.args[1], "--flag");
        assert_eq!(NodeCommand::parse(r#"["sh", "a b"]"#).unwrap().args, ["a b"]);
        assert!(NodeCommand::parse(" ").is_err());
        let missing = NodeCommand::parse("Cargo.toml2").unwrap_err();
        assert!(missing.message.contains("PATH"), "{missing}");
    }
}
