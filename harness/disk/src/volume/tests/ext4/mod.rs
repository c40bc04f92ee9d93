//! Comparison of the default model with the kernel's ext4, in both directions.
//!
//! Both get the same random calls. On ext4, further calls play the kernel's own work: a sync of the
//! root commits the journal, and `sync_file_range` writes one page back.
//!
//! The model must allow each state that ext4 leaves, and ext4 must reproduce each state that the
//! model draws. Torn pages and the device's cache are not compared, because a loop device has
//! neither.

mod bench;
mod sequences;

use std::ops::Range;

use tribunal_history::{Random, Seed};

use self::bench::{Bench, Ours, Tree, read_tree};
use self::sequences::Call;
use crate::volume::cut::Survival;
use crate::volume::pages::PAGE;
use crate::volume::{Ino, PastCuts, Volume};

const COMMIT: &str = "sync-directory .";

fn write_back(file: usize, page: u64) -> String {
    format!("send {file} {} {PAGE}", page * PAGE)
}

fn cut(mut ours: Ours, survival: &Survival) -> Tree {
    ours.volume.undo(survival, 0).unwrap();
    read_tree(&ours.volume.backing.path)
}

/// Calls on ext4, and the trees of ext4 and of our disk.
type Outcome = (Vec<String>, Tree, Tree);

/// Lets ext4 leave a state, and looks for the cut of our disk that leaves the same.
fn follow_ext4(bench: &mut Bench, calls: &[Call], random: &mut Random) -> Outcome {
    // Earlier work could spare that call some of its own, which the model does not draw.
    let last_store = calls.iter().rposition(|call| call.stores);
    let (mut lines, activity) = (Vec::new(), random.below(3));
    for (index, call) in calls.iter().enumerate() {
        lines.push(call.line.clone());
        if Some(index) > last_store {
            let (file, pages) = call.written.clone().unwrap_or_default();
            lines.extend(
                pages.filter(|_| random.chance(activity, 4)).map(|it| write_back(file, it)),
            );
            lines.extend(random.chance(activity, 8).then(|| COMMIT.to_owned()));
        }
    }
    let (real, mut ours) = (bench.cut_ext4(&lines), bench.run_ours(calls));
    let least = Survival::least(&ours.volume);
    let found = calls.iter().zip(&ours.ends).find_map(|(call, &committed)| {
        let mut survival = Survival { committed, ..least.clone() };
        let mut names = call.names.iter();
        let fits = committed >= least.committed
            && call.names.keys().eq(real.keys())
            && names
                .all(|it| fit(&mut ours.volume, ours.inodes[*it.1], &real[it.0], &mut survival));
        fits.then_some(survival)
    });
    (lines, real, cut(ours, &found.unwrap_or(least)))
}

/// Chooses the versions of a file's pages that give `real`. Returns false if there are none.
fn fit(volume: &mut Volume, ino: Ino, real: &[u8], survival: &mut Survival) -> bool {
    let size = real.len() as u64;
    let mut content = volume.read(ino, 0, size).unwrap();
    content.resize(real.len(), 0);
    let file = &volume.inodes[&ino].log;
    for (&page, log) in &file.pages {
        let bytes = size.min(page * PAGE) as usize..size.min((page + 1) * PAGE) as usize;
        let stamps = Vec::from_iter(log.writes().map(|(_, stamp, _)| stamp));
        for stamp in stamps.into_iter().rev().chain([0]) {
            survival.pages.insert((ino, page), stamp);
            content[bytes.clone()].copy_from_slice(&survival.page(ino, page, log, size).content());
            if content[bytes.clone()] == real[bytes.clone()] && survival.size(ino, file) <= size {
                break;
            }
        }
    }
    content == real && survival.size(ino, file) == size
}

/// Lets our disk draw a state, and makes ext4 do the work that leads to it.
fn lead_ext4(bench: &mut Bench, calls: &[Call], random: &mut Random) -> Outcome {
    let (ours, mut past) = (bench.run_ours(calls), PastCuts::default());
    let draws = (0..random.between(2, 6)).map(|_| ours.volume.choose_survival(&mut past, random));
    let mut survival = Vec::from_iter(draws).pop().unwrap().0;
    // A loop device tears no page, and the test cannot commit within a call.
    survival.torn.clear();
    if survival.committed > 0 {
        let end = ours.ends.iter().find(|end| **end >= survival.committed);
        survival.committed = *end.or(ours.ends.last()).unwrap();
    }
    let (mut lines, mut begin) = (Vec::new(), 0);
    let number = |ino| ours.inodes.iter().position(|it| *it == ino).unwrap();
    for ((call, &end), sent) in calls.iter().zip(&ours.ends).zip(&ours.sent) {
        lines.push(call.line.clone());
        // A rename sends no file whose new pages were written back before.
        let sent = sent.iter().filter(|_| call.stores);
        lines.extend(sent.map(|(ino, page)| write_back(number(*ino), *page)));
        for (ino, file) in ours.volume.logs() {
            for (&page, log) in &file.pages {
                let progress = survival.progress(ino, page);
                let (span, kept) =
                    (begin + 1..=end.min(progress.written_back), log.version(progress));
                if log.writes().any(|(index, stamp, _)| index < kept.steps && span.contains(&stamp))
                {
                    lines.push(write_back(number(ino), page));
                }
            }
        }
        // A longer transaction could tie further pages to its commit.
        lines.extend((end <= survival.committed).then(|| COMMIT.to_owned()));
        begin = end;
    }
    let real = bench.cut_ext4(&lines);
    (lines, real, cut(ours, &survival))
}

/// Describes each file as runs of equal bytes.
fn summary(tree: &Tree) -> String {
    let files = tree.iter().map(|(name, content)| {
        let runs = content.chunk_by(u8::eq).map(|run| format!(" {}x{}", run.len(), run[0]));
        format!("{name}:{}; ", runs.collect::<String>())
    });
    files.collect()
}

fn compare(seeds: Range<u64>) {
    let mut bench = match Bench::new() {
        Ok(bench) => bench,
        Err(error) => return tribunal_sampling::skip(format!("FUSE and ext4, as root: {error}")),
    };
    let mut differences = Vec::new();
    for seed in seeds.map(Seed) {
        let calls = sequences::draw(&mut seed.child("calls").random());
        for (name, way) in ["follow", "lead"].into_iter().zip([follow_ext4, lead_ext4]) {
            // A sync of the whole machine makes ext4 keep more, so a difference must repeat.
            let mut differ = || {
                Some(way(&mut bench, &calls, &mut seed.child(name).random()))
                    .filter(|it| it.1 != it.2)
            };
            differences.extend(differ().and_then(|_| differ()).map(|(lines, real, ours)| {
                let (lines, real, ours) = (lines.join("; "), summary(&real), summary(&ours));
                format!("{name} {seed:?}: {lines}\n  ext4 {real}\n  ours {ours}\n")
            }));
        }
    }
    differences.sort_by_key(String::len);
    assert!(differences.is_empty(), "{} differ:\n{}", differences.len(), differences.concat());
}

/// `TRIBUNAL_EXT4_SEEDS=1000..3000` gives other seeds.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_cuts_leave_the_states_that_ext4_leaves() {
    let seeds = std::env::var("TRIBUNAL_EXT4_SEEDS").unwrap_or("0..200".into());
    let (first, end) = seeds.split_once("..").unwrap();
    compare(first.parse().unwrap()..end.parse().unwrap());
}
