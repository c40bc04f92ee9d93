//! Protects the checked files from being overwritten by `--report`.

use std::fs;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use tribunal_engine::RunFolder;
use tribunal_history::Status;

use super::recorded::folder_of;
use super::targets::Target;
use crate::failure::Failure;

/// Checks that the report overwrites neither a checked file, directly or through a link, nor a file
/// of a checked run. Opens no file.
///
/// # Errors
/// If the report would overwrite such a file.
pub fn refuse_overwrite(targets: &[Target], report: &Path, store: &Path) -> Result<(), Failure> {
    let Some(target) = targets.iter().find(|target| would_overwrite(target, report, store)) else {
        return Ok(());
    };
    let (report, name) = (report.display(), target.name());
    let message = format!("--report {report} would overwrite the input ({name})");
    Err(Failure::new(Status::Usage, message, "choose another file, as --report report.html"))
}

fn would_overwrite(target: &Target, report: &Path, store: &Path) -> bool {
    match target {
        Target::Input => is_same_file(Path::new("/dev/stdin"), report),
        Target::File(path) => {
            is_same_file(path, report)
                || folder_of(path).is_some_and(|run| would_damage_run(run.path(), report))
        }
        Target::Run(name) => {
            let found = RunFolder::find(store, name).ok();
            let found = found.or_else(|| RunFolder::find_history(store, name));
            found.is_some_and(|run| would_damage_run(run.path(), report))
        }
        Target::Nothing { .. } => false,
    }
}

/// Whether both paths lead to the same regular file. Terminals and pipes do not count, because
/// writing to them destroys no data.
fn is_same_file(one: &Path, other: &Path) -> bool {
    let file = |path| fs::metadata(path).ok().filter(Metadata::is_file);
    let inode = |file: Metadata| (file.dev(), file.ino());
    file(one).map(inode).is_some_and(|one| file(other).map(inode) == Some(one))
}

/// Whether writing the report would change a file of the run in this folder, or create a file
/// there. HTML pages may be changed and created.
pub fn would_damage_run(folder: &Path, report: &Path) -> bool {
    let is_page = |path: &Path| path.extension().is_some_and(|ending| ending == "html");
    let is_within = || Some(resolved(report)?.starts_with(folder.canonicalize().ok()?));
    let mut files = fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    files.any(|file| !is_page(&file) && is_same_file(&file, report))
        || (!is_page(report) && is_within().unwrap_or(false))
}

/// Path of the report with all links resolved. The report need not exist yet.
fn resolved(report: &Path) -> Option<PathBuf> {
    if let Ok(path) = report.canonicalize() {
        return Some(path);
    }
    let parent = report.parent().filter(|parent| !parent.as_os_str().is_empty());
    let parent = parent.unwrap_or(Path::new(".")).canonicalize().ok()?;
    Some(parent.join(report.file_name()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_overwrites_no_target_through_any_path() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        fs::write(at("a.edn"), "{}").unwrap();
        fs::create_dir(at("inner")).unwrap();
        std::os::unix::fs::symlink(at("a.edn"), at("link.html")).unwrap();
        fs::hard_link(at("a.edn"), at("hard.html")).unwrap();
        let is_refused = |report: &str| {
            let targets = [Target::File(at("a.edn"))];
            let refused = refuse_overwrite(&targets, &at(report), folder.path()).is_err();
            assert_eq!(fs::read(at("a.edn")).unwrap(), b"{}");
            refused
        };
        for report in ["a.edn", "./inner/../a.edn", "link.html", "hard.html"] {
            assert!(is_refused(report), "{report}");
        }
        for report in ["b.html", "a.edn.html", "inner/a.edn", "missing/a.edn"] {
            assert!(!is_refused(report), "{report}");
        }
    }

    #[test]
    fn a_report_overwrites_no_file_of_a_run() {
        let store = tempfile::tempdir().unwrap();
        let run = RunFolder::create(store.path(), "one").unwrap();
        run.replace("run.json", b"{}").unwrap();
        run.replace("history.jsonl", b"{}").unwrap();
        fs::hard_link(run.path().join("run.json"), store.path().join("other.html")).unwrap();
        let targets =
            [Target::Run("latest".into()), Target::File(run.path().join("history.jsonl"))];
        for target in targets {
            let is_refused = |report: PathBuf| {
                refuse_overwrite(std::slice::from_ref(&target), &report, store.path()).is_err()
            };
            for file in ["history.jsonl", "run.json", "bundle.json", "nodes"] {
                assert!(is_refused(run.path().join(file)), "{file}");
                assert!(is_refused(store.path().join("latest").join(file)), "{file}");
            }
            assert!(is_refused(store.path().join("other.html")));
            assert!(!is_refused(run.path().join("check.html")));
            assert!(!is_refused(store.path().join("report.txt")));
        }
    }
}
