//! Real store on the simulated disk: one node crashes many times at random operations. After each
//! crash, the store must contain written data only, and all data that was reported as durable.

use std::sync::Arc;

use tribunal_nodes::WriteOp;
use tribunal_nodes::store::{Opened, RecordStore, Store, StoreError};
use tribunal_sampling::sample;

use super::*;

pub(super) type Op = WriteOp<Vec<u8>>;

/// Expected content of a store.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct StoreContent {
    pub(super) snapshot: Option<Arc<[u8]>>,
    pub(super) records: Vec<Vec<u8>>,
}

impl StoreContent {
    fn apply(&mut self, op: &Op) {
        match op {
            WriteOp::Record(record) => self.records.push(record.clone()),
            WriteOp::Checkpoint { snapshot, tail } => {
                self.snapshot = Some(snapshot.clone());
                self.records.clone_from(tail);
            }
        }
    }

    pub(super) fn found(opened: Opened<Vec<u8>>) -> StoreContent {
        StoreContent { snapshot: opened.recovered.snapshot, records: opened.recovered.records }
    }
}

/// Store with a chosen segment size, or record store with the default size.
pub(super) enum AnyStore<'a> {
    Bytes(Store<&'a mut SimDisk>),
    Records(RecordStore<&'a mut SimDisk, Vec<u8>>),
}

impl<'a> AnyStore<'a> {
    pub(super) fn open(
        disk: &'a mut SimDisk,
        segment: Option<u64>,
    ) -> Result<(Self, StoreContent), StoreError> {
        match segment {
            Some(bytes) => {
                let (store, opened) = Store::open_with(disk, bytes)?;
                Ok((AnyStore::Bytes(store), StoreContent::found(opened)))
            }
            None => {
                let (store, opened) = RecordStore::open(disk)?;
                Ok((AnyStore::Records(store), StoreContent::found(opened)))
            }
        }
    }

    pub(super) fn write(&mut self, ops: &[Op]) -> Result<(), StoreError> {
        match self {
            AnyStore::Bytes(store) => store.write(ops),
            AnyStore::Records(store) => store.write(ops),
        }
    }

    pub(super) fn sync(&mut self) -> Result<(), StoreError> {
        match self {
            AnyStore::Bytes(store) => store.sync(),
            AnyStore::Records(store) => store.sync(),
        }
    }
}

/// Store of one node over many crashes.
#[derive(Clone)]
pub(super) struct Node {
    pub(super) disk: SimDisk,
    segment: Option<u64>,
    /// Content when the store was last opened; `issued` contains the later operations.
    base: StoreContent,
    issued: Vec<Op>,
    /// Number of issued operations that were reported as durable.
    pub(super) durable: usize,
    /// All earlier contents, for faults that can roll the store back.
    earlier: Vec<StoreContent>,
    keeps_earlier: bool,
}

/// Result of opening a store.
#[derive(Debug)]
pub(super) enum Found {
    /// The store contains issued operations, including all that were reported as durable.
    Whole,
    /// The store contains an earlier state without some data that was reported as durable.
    Older,
    /// The store refused to open.
    Refused(StoreError),
}

impl Node {
    pub(super) fn new(segment: Option<u64>, keeps_earlier: bool) -> Node {
        Node {
            disk: SimDisk::new(),
            segment,
            base: StoreContent::default(),
            issued: Vec::new(),
            durable: 0,
            earlier: Vec::new(),
            keeps_earlier,
        }
    }

    /// Opens the store and writes until an operation fails or all steps are done.
    ///
    /// # Panics
    /// If the store contains data that was never written.
    pub(super) fn live(&mut self, random: &mut Random, steps: u64) -> Found {
        let (mut store, opened_content) = match AnyStore::open(&mut self.disk, self.segment) {
            Ok(opened) => opened,
            Err(error) => return Found::Refused(error),
        };
        let mut state = self.base.clone();
        let mut states = vec![state.clone()];
        for op in &self.issued {
            state.apply(op);
            states.push(state.clone());
        }
        let whole = states[self.durable..].contains(&opened_content);
        if self.keeps_earlier {
            self.earlier.extend(states);
        }
        let known = whole || self.earlier.contains(&opened_content);
        assert!(
            known,
            "{opened_content:?} was never written\nbase {:?}\nthen {:?}",
            self.base, self.issued
        );
        // Recovered data counts as durable, because the protocol core relies on it from now on.
        (self.base, self.issued, self.durable) = (opened_content, Vec::new(), 0);
        for _ in 0..random.below(steps + 1) {
            let ops: Vec<Op> = (0..=random.below(3)).map(|_| operation(random)).collect();
            self.issued.extend(ops.iter().cloned());
            if store.write(&ops).is_err() {
                break;
            }
            let checkpoint = ops.iter().rposition(|op| matches!(op, WriteOp::Checkpoint { .. }));
            if let Some(last) = checkpoint {
                self.durable = self.issued.len() - ops.len() + last + 1;
            }
            if random.chance(1, 2) {
                if store.sync().is_err() {
                    break;
                }
                self.durable = self.issued.len();
            }
        }
        if whole { Found::Whole } else { Found::Older }
    }
}

fn operation(random: &mut Random) -> Op {
    let long = if random.chance(1, 8) { 9_000 } else { 300 };
    if random.chance(1, 40) {
        let snapshot = Arc::from(content_of(random, 2 * long));
        let tail = (0..random.below(3)).map(|_| content_of(random, 40)).collect();
        WriteOp::Checkpoint { snapshot, tail }
    } else {
        WriteOp::Record(content_of(random, long))
    }
}

/// Random content. The first eight bytes make it unique; the rest repeats them, which is cheap.
fn content_of(random: &mut Random, longest: u64) -> Vec<u8> {
    let len = 8 + random.below(longest) as usize;
    let word = random.bits();
    word.to_le_bytes().into_iter().cycle().take(len).collect()
}

pub(super) fn segment(random: &mut Random) -> Option<u64> {
    random.pick(&[None, Some(300), Some(6_000), Some(60_000)]).copied().flatten()
}

pub(super) fn mode(random: &mut Random) -> CrashMode {
    let modes = [CrashMode::Kill, CrashMode::LoseUnsynced, CrashMode::Subset, CrashMode::Torn];
    *random.pick(&modes).unwrap()
}

pub(super) fn plan_crash(disk: &mut SimDisk, random: &mut Random) {
    let point = if random.chance(1, 2) { CrashPoint::Write } else { CrashPoint::Sync };
    disk.crash_at(point, random.below(25));
}

/// 200 nodes crash 100 times each: at a random write or sync, during recovery or normal work, or
/// between operations.
#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_crashes_lose_no_durable_data() {
    let (mut in_call, mut torn, mut recovering) = (0, 0, 0);
    for seed in 0..sample(200) {
        let mut random = Seed(seed).child("store").random();
        let mut node = Node::new(segment(&mut random), false);
        for _ in 0..100 {
            plan_crash(&mut node.disk, &mut random);
            match node.live(&mut random, 20) {
                Found::Whole => {}
                Found::Older => unreachable!("without `keeps_earlier` an older state panics"),
                Found::Refused(error) => {
                    assert!(node.disk.is_crashed(), "only a crash may prevent opening: {error}");
                    recovering += 1;
                }
            }
            in_call += u32::from(node.disk.is_crashed());
            let mode = mode(&mut random);
            let report = node.disk.crash(&mut random, mode);
            torn += u32::from(report.blocks_torn > 0);
            assert_eq!(report.acknowledged_lost, 0);
        }
    }
    assert!(
        in_call > sample(9_000) && torn > sample(400) && recovering > sample(500),
        "{in_call} {torn} {recovering}"
    );
}
