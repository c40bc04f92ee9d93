//! Gate for power cuts and disk faults that could not reach the data of their nodes.

use std::collections::BTreeSet;
use std::path::Path;

use glob::Pattern;
use tribunal_cluster::DiskUse;
use tribunal_history::FaultFamily::{Disk, DiskLoss, Power};
use tribunal_history::{Check, DiskFault, FaultKind, FaultRecord, GateKind, Group, NodeId, Record};

use crate::run::Fitting;

/// Largest number of files that the gate names.
const FILES_MAX: usize = 5;
/// Largest number of characters that it shows of a path.
const PATH_MAX: usize = 80;
const MOVE_DATA: &str = "keep the data under {data} or in the `volumes` of its container, because \
                         power cuts and disk faults act only there; list files that are no data in \
                         `not-data` of system.toml";
const WRITE_DATA: &str = "keep the data under {data}; if the system stores nothing, leave power \
                          and disk out of --nemesis and of its [[claim]]";
const OWN_VOLUME: &str = "keep the data in `volumes` instead of `shared`; if the node has no data \
                          there, list that pattern in `not-data` of system.toml";
const WATCH_FILES: &str = "use --cluster namespace with FUSE, which watches the nodes' files; or, \
                           if all data is under {data}, write not-data = [\"*\"] in system.toml";
const AIM_AT_DATA: &str = "leave out --time-limit, or name that group, as in --nemesis power:GROUP";

/// Failed gate if a node that got such a fault keeps its data elsewhere, or has none. `disks` has
/// the nodes in order, `not_data` the user's patterns, and `run` is the run's absolute folder.
pub(crate) fn data_gate(
    record: &Record,
    disks: &[DiskUse],
    not_data: &[String],
    run: &Path,
) -> Option<Check> {
    let faults = storage_faults(record);
    let struck = faults.flat_map(|it| &it.resolved).flat_map(|it| it.nodes.iter().copied());
    let struck: BTreeSet<NodeId> = struck.filter(|node| node.slot() < disks.len()).collect();
    let mut files = Vec::new();
    for node in &struck {
        let paths = disks[node.slot()].data_elsewhere.iter();
        for path in paths.filter(|path| !not_data.iter().any(|it| is_named(path, it))) {
            let path = Path::new(path);
            files.push(format!("{} of {node}", end_of(path.strip_prefix(run).unwrap_or(path))));
        }
    }
    if !files.is_empty() {
        let more = files.split_off(files.len().min(FILES_MAX)).len();
        files.extend((more > 0).then(|| format!("and {more} more")));
        let figure = format!("data outside {{data}}: {}", files.join(", "));
        return Some(GateKind::DataReached.check(false, figure, MOVE_DATA));
    }
    let group = |node: NodeId| record.test().group_name(node);
    let writers = NodeId::all(disks.len() as u16).filter(|it| disks[it.slot()].has_written);
    let with_data: BTreeSet<_> = writers.map(group).collect();
    // A whole group without data beside one with data is so by design, as proxies are.
    let needs_data = |node| with_data.is_empty() || with_data.contains(&group(node));
    let idle = struck.into_iter().filter(|it| !disks[it.slot()].has_written && needs_data(*it));
    let names = idle.map(|node| node.to_string()).reduce(|all, next| all + ", " + &next)?;
    let figure = format!("{names} wrote nothing under {{data}}");
    Some(GateKind::DataReached.check(false, figure, WRITE_DATA))
}

/// Failed gate if a wiped node has kept a shared volume, or may have kept other files unnoticed.
pub(crate) fn wipe_gate(record: &Record, fitting: &Fitting) -> Option<Check> {
    let Fitting { shared_volumes, not_data, has_unwatched_files, .. } = fitting;
    let faults = storage_faults(record).flat_map(|it| &it.resolved);
    let wipes = faults.filter(|it| it.kind == FaultKind::Disk(DiskFault::Wipe));
    let mut wiped = wipes.flat_map(|it| &it.nodes);
    if *has_unwatched_files && !not_data.iter().any(|it| it == "*") {
        let figure = format!("{} may have kept data outside {{data}} in its wipe", wiped.next()?);
        return Some(GateKind::DataReached.check(false, figure, WATCH_FILES));
    }
    let figure = wiped.find_map(|node| {
        let mut all = shared_volumes.get(node.slot())?.iter().map(|path| format!("{path}/*"));
        let kept = all.find(|files| !not_data.iter().any(|it| is_named(files, it)))?;
        Some(format!("the wipe of {node} left {}, a shared volume", end_of(Path::new(&kept))))
    })?;
    Some(GateKind::DataReached.check(false, figure, OWN_VOLUME))
}

/// Failed gate if the drawn faults of a family spared a group with data that they could choose.
pub(crate) fn spared_data_gate(record: &Record, disks: &[DiskUse]) -> Option<Check> {
    let test = record.test();
    let has_data = |node: &NodeId| disks.get(node.slot()).is_some_and(|it| it.has_written);
    let is_free =
        |it: &FaultRecord| test.faults.get(&it.planned.id).is_none_or(|aim| aim.group.is_none());
    let spares = |family, group: &Group| {
        let faults = || storage_faults(record).filter(move |it| it.planned.family == family);
        let mut struck = faults().flat_map(|it| &it.resolved).flat_map(|it| &it.nodes);
        // A run takes only a few disks away, so it cannot reach every group with that fault.
        let counts = |node| has_data(node) && (family == DiskLoss || group.nodes.contains(node));
        faults().any(is_free) && !struck.any(counts)
    };
    let mut with_data = test.groups.iter().filter(|it| it.harmed && it.nodes.iter().any(has_data));
    let figure = with_data.find_map(|group| {
        let family = [Power, Disk, DiskLoss].into_iter().find(|it| spares(*it, group))?;
        Some(format!("no {family} fault met the group {}, which has data", group.name))
    })?;
    Some(GateKind::DataMet.check(false, figure, AIM_AT_DATA))
}

/// Power cuts and disk faults, also without an effect, because these gates tell why they had none.
fn storage_faults(record: &Record) -> impl Iterator<Item = &FaultRecord> {
    let installed = record.faults.iter().filter(|fault| fault.is_installed());
    installed.filter(|fault| matches!(fault.planned.family, Power | Disk | DiskLoss))
}

/// The path, or a pattern for the end of a long one, so that it can be copied into `not-data`.
fn end_of(path: &Path) -> String {
    let text = path.to_string_lossy();
    match text.char_indices().nth_back(PATH_MAX - 1) {
        Some((start @ 1.., _)) => format!("*{}", &text[start..]),
        _ => text.into_owned(),
    }
}

/// Whether a pattern matches the path, or its end from a `/` on. `*` stands for any text.
fn is_named(path: &str, pattern: &str) -> bool {
    let pattern = if pattern.starts_with('/') { pattern.into() } else { format!("*/{pattern}") };
    // Other signs of glob are text here, and so a path from the report matches itself.
    let parts: Vec<String> = pattern.split('*').map(Pattern::escape).collect();
    let mut signs: Vec<char> = parts.join("*").chars().collect();
    signs.dedup_by(|next, last| (*last, *next) == ('*', '*'));
    Pattern::new(&String::from_iter(signs)).is_ok_and(|it| it.matches(path))
}
