//! Chooses the files of a system that go into an archive.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use tribunal_engine::RUN_LOG;
use tribunal_history::Plan;
use tribunal_reports::BugReport;

use super::ArchiveSettings;
use super::credentials::{self, extension, has_private_key, has_secret_name, is_code, is_listed};
use super::mask::Mask;
use super::source::{Place, Source};
use super::staging::Staging;
use crate::failure::{Failure, usage};
use crate::input::read_text;
use crate::many_runs::job::carried::{real, with_neighbours};
use crate::many_runs::regression::MaskedFiles;
use crate::one_run::store::programs::ELF;

/// Largest number of files and folders that are examined.
const ENTRIES_MAX: usize = 2_000;
const FILE_BYTES_MAX: u64 = 32 << 20;
const TOTAL_BYTES_MAX: usize = 128 << 20;
/// Size up to which a file that stays behind is searched for secrets.
const SECRET_FILE_BYTES_MAX: u64 = 64 << 10;
/// Files that Tribunal reads without being asked to.
const PROJECT_FILES: &str = "tribunal.toml known-findings.toml";
const SECRET: &str = "it may hold a key or a secret";

/// Files of a system, by their absolute paths.
#[derive(Default)]
pub(super) struct Selection {
    /// Folder that becomes `system/`.
    base: PathBuf,
    roots: Vec<PathBuf>,
    included: Vec<PathBuf>,
    excluded: Vec<PathBuf>,
    seen: BTreeSet<PathBuf>,
    folders: Vec<PathBuf>,
    files: BTreeMap<PathBuf, Vec<u8>>,
    left_out: BTreeMap<PathBuf, &'static str>,
    /// Secrets in the files, also in those that stay behind.
    pub(super) secrets: Vec<String>,
}

impl Selection {
    pub(super) fn of(
        source: &Source,
        plan: &Plan,
        settings: &ArchiveSettings,
    ) -> Result<Selection, Failure> {
        let roots = match &source.place {
            Place::BuiltIn => Vec::new(),
            Place::Folder(folder) => {
                let mut roots = with_neighbours(std::slice::from_ref(folder))?;
                // The user's own server is often in a folder of builds, which is left out.
                let programs = source.system.iter().flat_map(|it| it.used_programs(plan));
                let own = programs.map(PathBuf::from).filter(|it| it.starts_with(folder));
                roots.extend(own.filter_map(|it| absolute(&it).ok()));
                roots
            }
            Place::Maelstrom(words) => words.iter().filter_map(|it| it.1.clone()).collect(),
        };
        let all = |paths: &[PathBuf]| -> Result<Vec<PathBuf>, Failure> {
            paths.iter().map(|path| absolute(path)).collect()
        };
        let (included, excluded) = (all(&settings.include)?, all(&settings.exclude)?);
        let roots = [roots, included.clone()].concat();
        let mut base = roots.first().cloned().unwrap_or_default();
        while !roots.iter().all(|root| root.starts_with(&base) && *root != base) && base.pop() {}
        let mut pending = roots.clone();
        let mut selection = Selection { base, roots, included, excluded, ..Selection::default() };
        while let Some(path) = pending.pop() {
            if !selection.seen.insert(path.clone()) {
                continue;
            }
            let is_system = matches!(&source.place, Place::Folder(folder) if *folder == path);
            pending.extend(if is_system { entries(&path) } else { selection.visit(&path) });
            if matches!(source.place, Place::Maelstrom(_)) {
                pending.extend(selection.modules_of(&path));
            }
            selection.require_limits(&path)?;
        }
        Ok(selection)
    }

    /// Path in the archive.
    pub(super) fn name_of(&self, path: &Path) -> String {
        format!("system/{}", path.strip_prefix(&self.base).unwrap_or(path).display())
    }

    /// Each text file's path in the archive, and its content.
    pub(super) fn texts(&self) -> impl Iterator<Item = (String, &str)> {
        self.files
            .iter()
            .filter_map(|(path, content)| Some((self.name_of(path), as_text(content)?)))
    }

    /// Whether a line has the absolute path of one of the system's files or folders.
    pub(super) fn is_named_in(&self, line: &str) -> bool {
        let is_of_name = |it: char| it.is_alphanumeric() || "_-".contains(it);
        let mut roots = self.roots.iter().filter_map(|it| it.to_str());
        roots.any(|root| line.split(root).skip(1).any(|rest| !rest.starts_with(is_of_name)))
    }

    fn require_limits(&self, path: &Path) -> Result<(), Failure> {
        let bytes: usize = self.files.values().map(Vec::len).sum();
        if self.seen.len() <= ENTRIES_MAX && bytes <= TOTAL_BYTES_MAX {
            return Ok(());
        }
        let (path, size) = (path.display(), TOTAL_BYTES_MAX >> 20);
        let message = format!("with {path}, the system exceeds {ENTRIES_MAX} files or {size} MiB");
        Err(usage(message, "leave files or folders out with --exclude PATH"))
    }

    /// Takes a file or leaves it out. Returns the entries of a folder.
    fn visit(&mut self, path: &Path) -> Vec<PathBuf> {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name == "__pycache__" || name.starts_with(".tribunal-export-") {
            return Vec::new();
        }
        let content = match self.objection(path) {
            Some(reason) => Err(reason),
            None if path.is_dir() => {
                self.folders.push(path.into());
                return entries(path);
            }
            None => self.read(path),
        };
        match content {
            Ok(content) => drop(self.files.insert(path.into(), content)),
            Err(reason) => {
                self.learn(path, reason == SECRET);
                if reason == SECRET {
                    entries(path).iter().for_each(|inner| self.learn(inner, true));
                }
                self.left_out.insert(path.into(), reason);
            }
        }
        Vec::new()
    }

    fn is_included(&self, path: &Path) -> bool {
        self.included.iter().any(|it| it == path)
    }

    /// Reason to leave a file or folder out, whatever its content is.
    fn objection(&self, path: &Path) -> Option<&'static str> {
        let name = path.file_name()?.to_str().filter(|it| !it.contains(char::is_control));
        let Some(name) = name.filter(|it| !it.contains('\\')) else {
            return Some("its name is not portable");
        };
        let has = |marks: &[&str]| marks.iter().any(|mark| path.join(mark).exists());
        Some(match name {
            _ if is_listed(PROJECT_FILES, name) => "Tribunal would read it unasked",
            _ if self.is_included(path) => return None,
            _ if self.excluded.iter().any(|it| path.starts_with(it)) => "the sender excluded it",
            _ if has_secret_name(path) => SECRET,
            _ if name.starts_with('.') => "it is hidden",
            _ if path.is_symlink() && !self.is_link_to_packed_file(path) => "it is a link",
            _ if has(&[RUN_LOG, "run.json", "latest/run.json"]) => "it holds stored runs",
            _ if name == "node_modules" || has(&["CACHEDIR.TAG", "pyvenv.cfg"]) => {
                "it holds builds or installed packages"
            }
            _ => return None,
        })
    }

    fn is_link_to_packed_file(&self, link: &Path) -> bool {
        let Some(target) = link.canonicalize().ok().filter(|it| it.is_file()) else { return false };
        self.roots.iter().filter(|root| target.starts_with(root)).any(|root| {
            target.ancestors().take_while(|it| it != root).all(|it| self.objection(it).is_none())
        })
    }

    fn read(&mut self, path: &Path) -> Result<Vec<u8>, &'static str> {
        let file = path.metadata().ok().filter(fs::Metadata::is_file);
        if file.ok_or("it is no ordinary file")?.len() > FILE_BYTES_MAX {
            return Err("it has more than 32 MiB");
        }
        let content = fs::read(path).map_err(|_| "it cannot be read")?;
        let is_program = (content.starts_with(ELF) && is_executable(path))
            || is_listed("jar class so wasm", &extension(path));
        match as_text(&content) {
            _ if self.is_included(path) => {}
            Some(text) if has_private_key(text) => return Err(SECRET),
            Some(text) => {
                let is_script = text.lines().next().is_some_and(|first| {
                    first.starts_with("#!") && !first.split(' ').any(|it| it.ends_with("sh"))
                });
                self.secrets.extend(credentials::literals(text, is_script || is_code(path)));
            }
            None if is_program => {}
            None => return Err("it is neither UTF-8 text nor a program"),
        }
        Ok(content)
    }

    /// Notes the secrets of a file that stays behind, because a node may have printed them.
    fn learn(&mut self, path: &Path, is_secret: bool) {
        let text = path.is_file().then(|| read_text(path, SECRET_FILE_BYTES_MAX).ok()).flatten();
        let Some(text) = text else { return };
        self.secrets.extend(credentials::literals(&text, is_code(path)));
        let is_bare = !text.trim().trim_end_matches('=').contains([' ', '=']);
        if (is_secret && is_bare) || (text.starts_with("-----") && has_private_key(&text)) {
            self.secrets.extend(text.lines().filter(|it| !it.starts_with("--")).map(str::to_owned));
        }
    }

    /// Source files beside a script that its imports name.
    fn modules_of(&self, script: &Path) -> Vec<PathBuf> {
        let text = self.files.get(script).and_then(|it| as_text(it)).unwrap_or_default();
        let imports = text.lines().filter(|it| it.contains("import") || it.contains("require"));
        let is_between = |it: char| !it.is_alphanumeric() && !"_-".contains(it);
        let words: BTreeSet<&str> = imports.flat_map(|line| line.split(is_between)).collect();
        let mut beside = script.parent().map(entries).unwrap_or_default();
        beside.retain(|path| {
            words.contains(&*path.file_stem().unwrap_or_default().to_string_lossy())
                && (is_code(path) || path.join("__init__.py").exists())
        });
        beside
    }

    /// Writes the files without their secrets, and reports every difference from the original.
    pub(super) fn copy(
        &self,
        staging: &mut Staging,
        mask: &Mask,
        report: &mut BugReport,
    ) -> Result<(), Failure> {
        let mut left_out = self.left_out.clone();
        let mut masked_files = MaskedFiles::default();
        for (path, content) in &self.files {
            let name = self.name_of(path);
            match as_text(content) {
                _ if self.is_included(path) => staging.write(&name, content)?,
                Some(text) => {
                    let masked = mask.source(text);
                    if masked != text {
                        report.supply.push(format!("own values for [secret] or [home] in {name}"));
                        masked_files.add(&name, text);
                    }
                    staging.write(&name, masked.as_bytes())?;
                }
                None if mask.occurs_in(content) => {
                    left_out.insert(path.clone(), SECRET);
                    continue;
                }
                None => staging.write(&name, content)?,
            }
            if is_executable(path) {
                staging.make_executable(&name)?;
            }
        }
        if let Some(text) = masked_files.text() {
            staging.write(MaskedFiles::FILE, text.as_bytes())?;
        }
        for folder in self.folders.iter().rev() {
            staging.keep_folder(&self.name_of(folder))?;
        }
        if !left_out.is_empty() {
            report.supply.push("the files left out of system/, if the test uses them".into());
        }
        let lines = left_out.iter().map(|(path, why)| format!("{}: {why}", self.name_of(path)));
        report.left_out.extend(lines);
        Ok(())
    }
}

/// Absolute path of an existing file. A link keeps its own name.
fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    match path.file_name().filter(|_| path.is_symlink()) {
        Some(name) => Ok(real(&path.with_file_name("."))?.join(name)),
        None => real(path),
    }
}

/// Sorted entries of a folder; one more than the limit at most.
pub(super) fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().take(ENTRIES_MAX + 1);
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.sort();
    paths
}

fn as_text(content: &[u8]) -> Option<&str> {
    std::str::from_utf8(content).ok().filter(|text| !text.contains('\0'))
}

fn is_executable(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.permissions().mode() & 0o111 != 0)
}
