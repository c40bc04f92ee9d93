//! Files whose code a process has in its memory.

use std::cell::OnceCell;
use std::fs;
use std::path::{Path, PathBuf};

use nix::unistd::Pid;
use tribunal_history::Digest;

use crate::code::{Binary, Frames, Functions, is_interpreter};
use crate::layout::{ROOT, TEMPORARY_FOLDERS};
use crate::protocol::COMMAND;
use crate::supervisor::World;

/// Largest number of files that are looked into. Each stays open.
const FILES_MAX: usize = 256;

/// Executable memory of a process.
pub(super) struct Mapping {
    pub(super) start: u64,
    pub(super) end: u64,
    /// Position of `start` in the file.
    pub(super) offset: u64,
    /// Path and inode; `None` for generated code.
    pub(super) file: Option<(PathBuf, u64)>,
}

/// Program or library. Its tables are read when they are first needed.
pub(super) struct CodeFile {
    pub(super) path: PathBuf,
    /// `None` once another program has been written into the file.
    inode: Option<u64>,
    /// Digest of the file's name, which does not depend on its folder.
    pub(super) name: u64,
    pub(super) binary: Binary,
    frames: Option<Frames>,
    functions: OnceCell<Functions>,
}

#[derive(Default)]
pub(super) struct Files(pub(super) Vec<CodeFile>);

impl CodeFile {
    pub(super) fn frames(&mut self) -> &mut Frames {
        self.frames.get_or_insert_with(|| Frames::of(&mut self.binary))
    }

    pub(super) fn functions(&mut self) -> &Functions {
        self.functions.get_or_init(|| Functions::of(&mut self.binary))
    }
}

impl Files {
    /// Position of a file that this process has mapped; `None` if it cannot be looked into.
    pub(super) fn find(&mut self, process: Pid, (path, inode): &(PathBuf, u64)) -> Option<usize> {
        let is_it =
            |it: &CodeFile| it.inode == Some(*inode) && it.path.as_os_str() == path.as_os_str();
        if let Some(known) = self.0.iter().position(is_it) {
            return Some(known);
        }
        // A node's disk would count our reads as those of the node.
        (self.0.len() < FILES_MAX && !path.starts_with(ROOT)).then_some(())?;
        let seen = Path::new(&format!("/proc/{process}/root")).join(path.strip_prefix("/").ok()?);
        self.0.push(CodeFile {
            path: path.clone(),
            inode: Some(*inode),
            name: Digest::of(path.file_name()?.as_encoded_bytes()).0,
            binary: Binary::open(&seen)?,
            frames: None,
            functions: OnceCell::new(),
        });
        Some(self.0.len() - 1)
    }
}

fn mapping(line: &str) -> Option<Mapping> {
    let mut fields = line.splitn(6, ' ');
    let [range, access, offset, _, inode, path] = [(); 6].map(|()| fields.next().unwrap_or(""));
    access.contains('x').then_some(())?;
    let (start, end) = range.split_once('-')?;
    let [start, end, offset] = [start, end, offset].map(|it| u64::from_str_radix(it, 16).ok());
    let file = inode.parse().ok().filter(|it| *it != 0).map(|it| (path.trim_start().into(), it));
    Some(Mapping { start: start?, end: end?, offset: offset?, file })
}

impl World {
    pub(super) fn read_mappings(&mut self, id: Pid) {
        let text = fs::read(format!("/proc/{id}/maps")).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        self.process(id).code.mappings = text.lines().filter_map(mapping).collect();
    }

    /// Looks into the program that a process has just begun, if it is a node's.
    pub(in crate::supervisor) fn view_program(&mut self, id: Pid, program: &Path) {
        let member = self.process(id).member;
        if member.host.node().is_none() || member.program == COMMAND || is_interpreter(program) {
            return;
        }
        self.read_mappings(id);
        let mappings = self.process(id).code.mappings.clone();
        let file = mappings.iter().flat_map(|it| &it.file).find(|it| it.0 == program);
        let files = &mut self.code.files;
        let same = files.0.iter_mut().filter(|it| it.path == program);
        same.filter(|it| it.binary.is_overwritten()).for_each(|it| it.inode = None);
        let found = file.and_then(|it| files.find(id, it));
        // The next start may overwrite it, before the end of the run needs its names.
        let is_temporary = TEMPORARY_FOLDERS.iter().any(|it| program.starts_with(it));
        found.filter(|_| is_temporary).inspect(|it| _ = files.0[*it].functions());
        self.process(id).code.program = found;
        self.add_probes(id);
    }
}
