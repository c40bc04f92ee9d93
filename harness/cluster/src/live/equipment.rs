//! Additions to the start of an unmodified program that give it its own clocks and disk.

use std::path::{Path, PathBuf};

use crate::{Companion, NodeSpec};

/// Tracer and disk with which a host starts a node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Equipment {
    /// The executable `tribunal`.
    pub program: PathBuf,
    /// Absolute path of the folder through which tracer and mount reach the controller.
    pub folder: PathBuf,
    /// Whether the host must mount the node's disk on its data directory.
    pub has_disk: bool,
    /// Folder with the files of that disk, which the host may change before the mount.
    pub files: PathBuf,
    /// Boot id of a node with a disk. Starts with the same id share `/dev/shm` and System V IPC.
    #[doc(hidden)]
    pub boot_id: String,
    /// Absolute paths in the node's commands, which its own `/dev/shm` must not hide.
    #[doc(hidden)]
    pub named_paths: Vec<PathBuf>,
}

impl Equipment {
    /// `spec` with each of its processes under a tracer.
    pub fn traced(&self, spec: &NodeSpec) -> NodeSpec {
        let mut spec = spec.clone();
        self.trace(&mut spec.program, &mut spec.args);
        for Companion { program, args, .. } in &mut spec.companions {
            self.trace(program, args);
        }
        spec
    }

    /// Program that these arguments of a traced process start.
    pub(crate) fn traced_program(args: &[String]) -> Option<&String> {
        args.get(3).filter(|_| args[0] == "launch" && args[2] == "--")
    }

    fn trace(&self, program: &mut PathBuf, args: &mut Vec<String>) {
        let text = |path: &Path| path.display().to_string();
        let mut traced = std::mem::replace(program, self.program.clone());
        // The process starts in the node's data directory.
        if traced.components().count() > 1 {
            traced = std::path::absolute(&traced).unwrap_or(traced);
        }
        args.splice(..0, ["launch".into(), text(&self.folder), "--".into(), text(&traced)]);
    }
}
