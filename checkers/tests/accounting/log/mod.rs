//! Tests of the checker `log`.

mod oracle;
mod world;

use tribunal_checkers::accounting::Log;
use tribunal_history::{EventKind, Seed, Value, Verdict};

use self::world::LogObject;
use crate::script::{Line, history, judge, lines};
use crate::world::{NIL, Object, Shape, run};

const COUNT: u64 = 4_000;

#[test]
fn logs_agree_with_the_oracle() {
    for number in 0..2 * COUNT {
        let mut random = Seed(2).child_at("log", number).random();
        let lie_every = [10, 20, 0][number as usize % 3];
        let mut object = LogObject { slips: number % 2 == 0, ..LogObject::default() };
        let shape = Shape { operations: 20, lie_every, ..Shape::LIAR };
        let made = history(&run(&mut random, shape, &mut object));
        let (verdict, anomaly, _) = oracle::log(&made);
        let finding = judge(&Log::new(), made);
        assert_eq!((finding.verdict, &*finding.anomaly), (verdict, anomaly), "{number}");
        assert!(lie_every > 0 || object.slips || verdict != Verdict::Invalid, "{number}");
    }
}

/// Events of the same run as Jepsen would record them: micro-operations in transactions.
fn in_jepsen_notation(lines: &[Line]) -> Vec<Line> {
    let list = |items: &[Value]| Value::List(items.to_vec().into());
    let translate = |line: &Line| {
        let (key, ok) = (line.key.clone(), line.kind == EventKind::Ok);
        let micro = match (line.function.as_str(), ok) {
            ("poll", true) => {
                let batch = Value::pair(key, line.value.clone());
                list(&[Value::text("poll"), list(&[batch])])
            }
            ("poll", false) => list(&[Value::text("poll")]),
            _ => list(&[Value::text("send"), key, line.value.clone()]),
        };
        let function = if line.process.is_multiple_of(2) { "txn" } else { &*line.function };
        Line { function: function.to_owned(), key: NIL, value: list(&[micro]), ..line.clone() }
    };
    lines.iter().map(translate).collect()
}

#[test]
fn a_log_in_either_notation_is_judged_alike() {
    for number in 0..COUNT {
        let mut random = Seed(2).child_at("notation", number).random();
        let shape = Shape { operations: 16, lie_every: 20, ..Shape::LIAR };
        let mut object = LogObject { slips: number % 2 == 0, ..LogObject::default() };
        let lines = run(&mut random, shape, &mut object);
        let theirs = in_jepsen_notation(&lines);
        let (ours, theirs) =
            (judge(&Log::new(), history(&lines)), judge(&Log::new(), history(&theirs)));
        assert_eq!((ours.verdict, &ours.anomaly), (theirs.verdict, &theirs.anomaly), "{lines:#?}");
        assert_eq!(ours.details, theirs.details, "{lines:#?}");
    }
}

#[test]
fn defects_of_logs_are_classified() {
    let log = || -> Box<dyn Object> { Box::new(LogObject::default()) };
    let sent = "90091 invoke send@9 [9 1]
        90091 ok send@9 [0 [9 1]]
        90091 invoke send@9 [9 2]
        90091 ok send@9 [5 [9 2]]
        90091 invoke send@9 [9 3]
        90091 ok send@9 [7 [9 3]]\n";
    let cases = [
        ("lost write", "90092 ok poll@9 [[5 [9 2]] [7 [9 3]]]"),
        ("inconsistent offsets", "90092 ok poll@9 [[0 [9 1]] [5 [9 1]] [7 [9 3]]]"),
        ("duplicate", "90092 ok poll@9 [[0 [9 1]] [5 [9 2]] [7 [9 3]] [8 [9 2]]]"),
        ("value from nowhere", "90092 ok poll@9 [[0 [9 1]] [5 [9 2]] [7 [9 3]] [8 [9 4]]]"),
        ("internal nonmonotonic poll", "90092 ok poll@9 [[0 [9 1]] [7 [9 3]] [5 [9 2]]]"),
    ];
    for (anomaly, answer) in cases {
        for number in 0..50 {
            let mut random = Seed(8).child_at(anomaly, number).random();
            let mut events = run(&mut random, Shape::HONEST, &mut *log());
            events.extend(lines(&format!("{sent}90092 invoke poll@9 nil\n{answer}")));
            let finding = judge(&Log::new(), history(&events));
            assert!(
                finding.anomaly == anomaly
                    || anomaly == "inconsistent offsets" && finding.anomaly == "lost write",
                "{finding:#?}"
            );
            assert_eq!(finding.subject, "partition 9");
        }
    }
}
