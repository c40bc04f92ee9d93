use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tribunal_history::NodeId;

use super::*;

/// A store of runs in a temporary folder.
struct Store {
    folder: tempfile::TempDir,
}

impl Store {
    fn new() -> Store {
        Store { folder: tempfile::tempdir().unwrap() }
    }

    fn run(&self, run_id: &str) -> Ledger {
        let folder = self.folder.path().join("runs").join(run_id);
        std::fs::create_dir_all(&folder).unwrap();
        Ledger::create(&folder, run_id).unwrap()
    }

    fn clean(&self, children: &[&Process]) -> CleanReport {
        let pids: Vec<u32> = children.iter().map(|process| process.identity.pid).collect();
        clean_among(self.folder.path(), &pids).unwrap()
    }
}

/// A `sleep` process that is killed when the value is dropped.
struct Process {
    child: Child,
    identity: Identity,
}

impl Process {
    fn new(mark: Option<&RunOwner>) -> Process {
        let mut command = Command::new("sleep");
        command.arg("1000").stdin(Stdio::null());
        if let Some(mark) = mark {
            command.env(RUN_VARIABLE, mark.to_value());
        }
        let child = command.spawn().unwrap();
        let identity = Identity::of(child.id()).unwrap();
        // The environment is empty for a moment during `exec`. Wait until it can be read.
        let deadline = Instant::now() + Duration::from_secs(20);
        while procfs::variable(identity.pid, "PATH") == Variable::Unreadable {
            assert!(Instant::now() < deadline, "the environment stays empty");
            std::thread::yield_now();
        }
        Process { child, identity }
    }

    fn enter(&self, ledger: &Ledger) {
        let (node, process) = (NodeId(1), self.identity);
        ledger.enter(&LedgerEntry::Process { node, incarnation: 0, process }).unwrap();
    }

    fn is_running(&self) -> bool {
        self.identity.is_running()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[test]
fn clean_ends_only_the_processes_of_a_dead_run() {
    let store = Store::new();
    let ledger = store.run("dead");
    let (node, stranger) = (Process::new(Some(ledger.mark())), Process::new(None));
    node.enter(&ledger);
    drop(ledger);
    let report = store.clean(&[&node, &stranger]);
    assert_eq!(report.removed.len(), 1, "{report:?}");
    assert!(report.removed[0].contains("n1 of run dead"), "{report:?}");
    assert!(!node.is_running() && stranger.is_running());
    assert_eq!(
        store.clean(&[&node, &stranger]),
        CleanReport::default(),
        "a second call finds nothing"
    );
}

#[test]
fn clean_leaves_a_live_run_alone() {
    let store = Store::new();
    let ledger = store.run("live");
    let (listed, unlisted) = (Process::new(Some(ledger.mark())), Process::new(Some(ledger.mark())));
    listed.enter(&ledger);
    let report = store.clean(&[&listed, &unlisted]);
    assert_eq!(report, CleanReport { live: vec!["live".into()], ..CleanReport::default() });
    assert!(listed.is_running() && unlisted.is_running());
}

#[test]
fn a_process_with_a_reused_id_survives() {
    let store = Store::new();
    let ledger = store.run("dead");
    let stranger = Process::new(None);
    let process = Identity { start_time: stranger.identity.start_time - 1, ..stranger.identity };
    ledger.enter(&LedgerEntry::Process { node: NodeId(1), incarnation: 0, process }).unwrap();
    drop(ledger);
    assert_eq!(store.clean(&[&stranger]), CleanReport::default());
    assert!(stranger.is_running());
}

#[test]
fn a_listed_process_without_the_run_variable_survives() {
    let store = Store::new();
    let (ledger, other) = (store.run("dead"), store.run("other"));
    let (unmarked, foreign) = (Process::new(None), Process::new(Some(other.mark())));
    unmarked.enter(&ledger);
    foreign.enter(&ledger);
    drop(ledger);
    let report = store.clean(&[]);
    assert_eq!((report.removed.len(), report.left.len()), (0, 2), "{report:?}");
    assert!(unmarked.is_running() && foreign.is_running());
}

#[test]
fn processes_of_an_earlier_boot_are_ignored() {
    let store = Store::new();
    let ledger = store.run("before");
    let node = Process::new(Some(ledger.mark()));
    node.enter(&ledger);
    let path = ledger.path().to_owned();
    let boot_id = ledger.mark().controller.boot_id.clone();
    drop(ledger);
    let text = std::fs::read_to_string(&path).unwrap();
    std::fs::write(&path, text.replace(&boot_id, "another boot")).unwrap();
    assert_eq!(store.clean(&[]), CleanReport::default());
    assert!(node.is_running());
}

#[test]
fn a_process_without_ledger_entry_is_found_by_its_variable() {
    let store = Store::new();
    let ledger = store.run("dead");
    let node = Process::new(Some(ledger.mark()));
    drop(ledger);
    // `clean` on another store finds the process too, because its environment contains the ledger's
    // path.
    let report = Store::new().clean(&[&node]);
    assert_eq!(report.removed.len(), 1, "{report:?}");
    assert!(!node.is_running());
}

#[test]
fn without_a_ledger_the_controller_shows_a_live_run() {
    let store = Store::new();
    let ledger = store.run("lost");
    let living = ledger.mark().clone();
    let mut ended = Process::new(None);
    let mut dead = living.clone();
    dead.controller.process = ended.identity;
    ended.child.kill().unwrap();
    ended.child.wait().unwrap();
    let (of_living, of_dead) = (Process::new(Some(&living)), Process::new(Some(&dead)));
    std::fs::remove_file(ledger.path()).unwrap();
    let report = store.clean(&[&of_living, &of_dead]);
    assert_eq!((report.removed.len(), report.live.len()), (1, 1), "{report:?}");
    assert!(of_living.is_running() && !of_dead.is_running());
}

#[test]
fn a_damaged_ledger_is_reported_and_others_are_cleaned() {
    let store = Store::new();
    let damaged = store.run("a-damaged").path().to_owned();
    std::fs::write(&damaged, "no ledger\n").unwrap();
    let ledger = store.run("b-dead");
    let node = Process::new(Some(ledger.mark()));
    node.enter(&ledger);
    drop(ledger);
    let report = store.clean(&[]);
    assert_eq!((report.removed.len(), report.left.len()), (1, 1), "{report:?}");
    assert!(report.left[0].contains("a-damaged"), "{report:?}");
}

#[test]
fn a_run_with_an_empty_ledger_left_no_processes() {
    let store = Store::new();
    let folder = store.folder.path().join("runs").join("early");
    std::fs::create_dir_all(&folder).unwrap();
    std::fs::write(folder.join(LEDGER_FILE), "").unwrap();
    assert_eq!(store.clean(&[]), CleanReport::default());
    std::fs::write(folder.join(LEDGER_FILE), "something else\n").unwrap();
    assert_eq!(store.clean(&[]).left.len(), 1, "a damaged ledger is reported");
}

#[test]
fn an_orphan_ends_although_its_node_was_not_entered_yet() {
    use std::os::unix::process::CommandExt;
    let store = Store::new();
    let ledger = store.run("killed");
    let start = |group: u32| {
        let mut command = Command::new("sleep");
        command.arg("1000").current_dir(ledger.path().parent().unwrap());
        let child = command.process_group(group as i32).spawn().unwrap();
        Process { identity: Identity::of(child.id()).unwrap(), child }
    };
    let (node, shell_of_user) = (start(0), start(0));
    let orphan = start(node.identity.pid);
    drop(node);
    end_orphans(ledger.path()).unwrap();
    assert!(orphan.is_running(), "no node was being started");
    ledger.enter(&LedgerEntry::Starting { node: NodeId(1), incarnation: 0 }).unwrap();
    end_orphans(ledger.path()).unwrap();
    assert!(!orphan.is_running() && shell_of_user.is_running());
}

#[test]
fn the_shared_pages_of_a_run_are_removed_once_it_has_ended() {
    let store = Store::new();
    let (ledger, pages) = (store.run("a"), store.folder.path().join("runs/a/machines"));
    std::fs::create_dir_all(pages.join("n1")).unwrap();
    store.clean(&[]);
    assert!(pages.exists());
    drop(ledger);
    store.clean(&[]);
    assert!(!pages.exists());
}

#[test]
fn a_node_of_a_virtual_world_is_no_leftover() {
    let (store, controller) = (Store::new(), crate::Controller::of_world());
    let ledger = store.folder.path().join("hidden");
    let node = Process::new(Some(&RunOwner { run_id: "virtual".into(), ledger, controller }));
    assert_eq!(store.clean(&[&node]), CleanReport::default());
    assert!(node.is_running());
}
