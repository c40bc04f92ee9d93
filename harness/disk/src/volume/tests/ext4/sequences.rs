//! Random sequences of file calls.

use std::collections::BTreeMap;
use std::ops::Range;

use libc::{FALLOC_FL_KEEP_SIZE, FALLOC_FL_PUNCH_HOLE, FALLOC_FL_ZERO_RANGE};
use tribunal_history::Random;

use crate::volume::pages::{PAGE, touched};

pub(super) const NAMES: [&str; 4] = ["a", "b", "d/c", "d/e"];

/// Line for `perform.py`, with what the test must know about it.
#[derive(Clone, Default)]
pub(super) struct Call {
    pub(super) line: String,
    /// Number of the file with each name after the call. Files count in the order of creation.
    pub(super) names: BTreeMap<&'static str, usize>,
    /// File and pages that the call makes dirty.
    pub(super) written: Option<(usize, Range<u64>)>,
    /// Whether the call may commit the journal or send a whole file.
    pub(super) stores: bool,
    pub(super) is_creation: bool,
}

pub(super) fn draw(random: &mut Random) -> Vec<Call> {
    let mut calls = vec![Call { line: "mkdir d".into(), ..Call::default() }];
    let (mut sizes, count) = (Vec::new(), random.between(4, 30) as usize);
    while calls.len() < count {
        let mut call = Call { names: calls[calls.len() - 1].names.clone(), ..Call::default() };
        let file = random.pick(&Vec::from_iter(call.names.values().copied())).copied();
        let line = match (file, random.below(10)) {
            (None, _) | (_, 0..2) => change_names(&mut call, &mut sizes, random),
            (Some(file), 2..6) => write(&mut call, file, &mut sizes[file], calls.len(), random),
            (Some(file), 6..8) => Some(reshape(&mut call, file, &mut sizes[file], random)),
            (Some(file), _) => sync(&mut call, file, sizes[file], random),
        };
        calls.extend(line.map(|line| Call { line, ..call }));
    }
    calls
}

fn change_names(call: &mut Call, sizes: &mut Vec<u64>, random: &mut Random) -> Option<String> {
    let (from, to, names) = (*random.pick(&NAMES)?, *random.pick(&NAMES)?, &mut call.names);
    let Some(&file) = names.get(from) else {
        names.insert(from, sizes.len());
        sizes.push(0);
        call.is_creation = true;
        return Some(format!("create {from}"));
    };
    call.stores = names.contains_key(to);
    match random.below(5) {
        0 => names.remove(from).map(|_| format!("unlink {from}")),
        1 => names.insert(to, file).is_none().then(|| format!("link {from} {to}")),
        _ if names.insert(to, file) == Some(file) => None,
        _ => names.remove(from).map(|_| format!("rename {from} {to}")),
    }
}

/// Draws an offset, often at the border of a page.
fn offset(random: &mut Random) -> u64 {
    random.below(4) * PAGE + random.below(2) * random.below(PAGE)
}

fn write(
    call: &mut Call,
    file: usize,
    size: &mut u64,
    byte: usize,
    random: &mut Random,
) -> Option<String> {
    let start = if random.chance(1, 3) { *size } else { offset(random) };
    // For two pages or more, newer kernels take a larger folio, which they store as a whole.
    let longest = *random.pick(&[200, 6000])?;
    let bytes = start..start + random.between(1, longest);
    let (way, bytes) = match random.below(12) {
        0 => ("write-dsync", bytes),
        1 => ("write-sync", bytes),
        2 => ("write-direct", touched(&bytes).start * PAGE..touched(&bytes).end * PAGE),
        3 | 4 if bytes.end <= *size => ("write-mapped", bytes),
        _ => ("write", bytes),
    };
    *size = bytes.end.max(*size);
    call.stores = matches!(way, "write-dsync" | "write-sync");
    call.written = Some((file, touched(&bytes)));
    Some(format!("{way} {file} {} {} {byte}", bytes.start, bytes.end - bytes.start))
}

fn reshape(call: &mut Call, file: usize, size: &mut u64, random: &mut Random) -> String {
    let (start, length) = (offset(random), offset(random).max(1));
    let mode = match random.below(9) {
        0 | 1 => {
            call.stores = true;
            return format!("close {file}");
        }
        choice @ 2..5 => {
            *size = if choice == 2 { 0 } else { start };
            return format!("truncate {file} {size}");
        }
        5 => 0,
        6 => FALLOC_FL_KEEP_SIZE,
        7 => FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE,
        _ => FALLOC_FL_ZERO_RANGE,
    };
    if mode & FALLOC_FL_KEEP_SIZE == 0 {
        *size = (start + length).max(*size);
    }
    format!("fallocate {file} {start} {length} {mode}")
}

fn sync(call: &mut Call, file: usize, size: u64, random: &mut Random) -> Option<String> {
    let (start, choice) = (random.below(4) * PAGE, random.below(14));
    call.stores = choice >= 3;
    Some(match choice {
        0..3 => format!("send {file} {start} {}", random.between(1, 3) * PAGE),
        3..5 if start >= size => return None,
        3..5 => format!("msync {file} {start} {}", PAGE.min(size - start)),
        5..8 => format!("fsync {file}"),
        8..11 => format!("fdatasync {file}"),
        11 => format!("syncfs {file}"),
        _ => format!("sync-directory {}", random.pick(&[".", "d"])?),
    })
}
