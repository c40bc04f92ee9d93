//! Changes of a history that add no knowledge, on random histories with false answers.

use tribunal_checkers::Checker;
use tribunal_history::{EventKind, Random, Seed, Value, Verdict};

use crate::accounting::correct_objects::cases;
use crate::accounting::script::{Dress, Line, judge};
use crate::accounting::world::{Object, Shape, run};

/// Test of a checker with the lines of a run, their dress, and the run's object.
type Test = fn(&dyn Checker, Vec<Line>, Dress, (&mut Random, &mut dyn Object));

/// Calls `test` with each checker and random runs.
fn for_random_runs(test: Test) {
    for (name, checker, object) in cases() {
        for number in 0..400 {
            let mut random = Seed(12).child_at(name, number).random();
            let shape = Shape { finals: random.below(3) as u32, ..Shape::LIAR };
            let mut object = object(number);
            let lines = run(&mut random, shape, &mut *object);
            let dress = Dress::ALL[number as usize % Dress::ALL.len()];
            test(&*checker, lines, dress, (&mut random, &mut *object));
        }
    }
}

#[test]
fn a_failed_operation_changes_no_verdict() {
    for_random_runs(|checker, mut lines, dress, (random, object)| {
        let before = judge(checker, dress.history(&lines));
        // After an operation that ended, its process is free.
        let is_free = |at: &usize| matches!(lines[*at].kind, EventKind::Ok | EventKind::Fail);
        let free: Vec<usize> = (0..lines.len()).filter(is_free).collect();
        let Some(&at) = random.pick(&free) else { return };
        let (mut function, mut key, value) = object.draw(random, 3);
        match random.below(6) {
            0 => function = "frobnicate",
            1 => key = Value::Int(77),
            _ => {}
        }
        let (process, function) = (lines[at].process, function.to_owned());
        let invoke = Line { process, kind: EventKind::Invoke, function, key, value };
        lines.splice(at + 1..at + 1, [invoke.clone(), Line { kind: EventKind::Fail, ..invoke }]);
        let after = judge(checker, dress.history(&lines));
        assert_eq!(before.verdict, after.verdict, "{before:#?}\n{after:#?}\n{lines:#?}");
    });
}

#[test]
fn a_lost_answer_never_makes_a_valid_history_invalid() {
    for_random_runs(|checker, mut lines, dress, (random, _)| {
        if judge(checker, dress.history(&lines)).verdict != Verdict::Valid {
            return;
        }
        let is_change =
            |at: &usize| lines[*at].kind == EventKind::Ok && lines[*at].function != "read";
        let changes: Vec<usize> = (0..lines.len()).filter(is_change).collect();
        let Some(&at) = random.pick(&changes) else { return };
        lines[at].kind = EventKind::Info;
        // The client goes on under another number, on the same node.
        let process = lines[at].process;
        lines[at + 1..]
            .iter_mut()
            .filter(|it| it.process == process)
            .for_each(|it| it.process += 3_000);
        let after = judge(checker, dress.history(&lines));
        assert_ne!(after.verdict, Verdict::Invalid, "{after:#?}\n{lines:#?}");
    });
}
