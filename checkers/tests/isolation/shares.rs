//! Histories that are long enough for threads to share the work.

use tribunal_history::{Seed, Verdict};

use crate::isolation::store::{End, Mode, Shape, Step, record, run};
use crate::isolation::{checker, findings, level};

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_findings_are_right_with_any_number_of_threads() {
    let cases = [
        (Mode::Serial, false, "strong-session-read-atomic"),
        (Mode::Snapshot, true, "strong-snapshot-isolation"),
        (Mode::Committed, false, "strong-session-read-committed"),
    ];
    for (mode, has_lists, name) in cases {
        let shape = Shape { mode, has_lists, transactions: 32_000, clients: 5, keys: 5 };
        let mut txns = run(shape, &mut Seed(1).random());
        assert!(txns.iter().map(|txn| txn.steps.len()).sum::<usize>() > 1 << 16);
        let checker = checker(has_lists, level(name));
        assert_eq!(
            findings(checker, &record(&txns, has_lists))[0].verdict,
            Verdict::Valid,
            "{name}"
        );
        // One read of garbage in the first share, and one in the last.
        for place in [100, 31_000] {
            let ok = txns[place..].iter_mut().filter(|txn| txn.end == End::Ok);
            let mut steps = ok.flat_map(|txn| &mut txn.steps);
            let read =
                steps.find_map(|it| if let Step::Read(_, seen) = it { Some(seen) } else { None });
            read.unwrap().push(-(place as i64));
        }
        let record = record(&txns, has_lists);
        let [alone, together] = [1, 4].map(|threads| {
            let pool = rayon_core::ThreadPoolBuilder::new().num_threads(threads).build().unwrap();
            pool.install(|| findings(checker, &record))
        });
        assert_eq!(alone, together, "{name}");
        let words = alone[0].witness.as_ref().unwrap().words.join("\n");
        assert!(words.contains("-100") && !words.contains("-31000"), "{words}");
        assert!(alone[0].details[0].contains("garbage-read (2)"), "{:?}", alone[0].details);
    }
}
