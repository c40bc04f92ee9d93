//! Infers the checker for a history from its operations.

use std::collections::BTreeSet;

use tribunal_checkers::{CHECKERS, Named, find_checker};
use tribunal_history::{Call, Function, History};
use tribunal_reports::clean;

use super::dialect::Dialect;

/// Models with which Maelstrom judges objects that need only be right in the end.
const EVENTUAL_MODELS: [&str; 2] = ["pn-counter", "set-full"];

/// Model that is inferred, another object with the same operations, and a clause for it. The other
/// object is less common, so a history that is legal for the first one is taken as its history.
const RARER_OBJECTS: [(&str, &str, &str); 3] = [
    ("mutex", "reentrant-mutex", "the holder of the lock may acquire it again"),
    ("mutex", "semaphore", "any process may release the lock"),
    ("versioned", "versioned-store", "one revision counts the writes of all keys"),
];

/// As [`RARER_OBJECTS`], for other objects that allow less.
const STRICTER_OBJECTS: [(&str, &str, &str); 1] =
    [("long-fork", "rw-register", "the transactions must be strictly serializable")];

/// Part of the operations that determined the checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Evidence {
    /// The functions alone.
    Functions,
    /// The functions, with the kinds of their arguments and results.
    Values,
    /// The marks of final reads, or a function that only Maelstrom has.
    Maelstrom,
}

/// Error for a history whose operations do not determine a checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ambiguous {
    /// First few function names of the history.
    functions: String,
    /// Checkers that have the functions of the history.
    candidates: Vec<&'static str>,
    /// Whether the candidates also accept the values of the history.
    values_fit: bool,
}

/// Infers the checker from the operations: the only one that has their functions and accepts their
/// values. Among several, a preferred checker ([`Named::rather_than`]) wins. O(operations and the
/// lengths of their values, for each checker that has their functions).
pub(super) fn infer(
    history: &History,
    dialect: Dialect,
) -> Result<(&'static Named, Evidence), Ambiguous> {
    let calls = history.calls();
    let functions: BTreeSet<Function> = calls.iter().map(|call| call.function).collect();
    let names: BTreeSet<&str> =
        functions.iter().map(|function| history.function_name(*function)).collect();
    // These share their other functions with more common objects.
    let is_likely = |named: &&Named| match named.name {
        "watch" => names.contains("put") && names.contains("poll"),
        name => name != "causal-reverse",
    };
    let supporting: Vec<&'static Named> =
        CHECKERS.iter().filter(is_likely).filter(|named| named.knows(&names)).collect();
    let by_functions = match preferred(&supporting)[..] {
        [only] => Some(only),
        _ => None,
    };
    let mut fitting = fitting(&supporting, &calls, history);
    fitting.retain(|named| named.name != "long-fork" || !dialect.is_no_fork_test);
    let is_meant = |named: &&&'static Named| match named.name {
        "pn-counter" if dialect.is_broadcast => false,
        "long-fork" => dialect.has_labels,
        name => {
            EVENTUAL_MODELS.contains(&name) && (dialect.is_broadcast || history.has_final_marks())
        }
    };
    if let [meant] = fitting.iter().filter(is_meant).collect::<Vec<_>>()[..] {
        return Ok((
            *meant,
            if dialect.has_labels { Evidence::Values } else { Evidence::Maelstrom },
        ));
    }
    match (&preferred(&fitting)[..], by_functions) {
        ([only], Some(known)) if only.name == known.name => Ok((known, Evidence::Functions)),
        ([only], _) => Ok((*only, Evidence::Values)),
        // Only one checker has the functions, but it does not accept the values. Choose it, because
        // its own error describes the problem best.
        ([], Some(known)) => Ok((known, Evidence::Functions)),
        ([], None) => Err(Ambiguous::new(&names, &supporting, false)),
        (several, _) => Err(Ambiguous::new(&names, several, true)),
    }
}

/// Other objects that could change the verdict of an inferred model, each with a clause for it.
pub(super) fn other_objects(
    inferred: &Named,
    is_violated: bool,
) -> impl Iterator<Item = (&'static Named, &'static str)> {
    let others: &[_] = if is_violated { &RARER_OBJECTS } else { &STRICTER_OBJECTS };
    let own = others.iter().filter(move |(model, ..)| *model == inferred.name);
    own.filter_map(|(_, other, clause)| Some((find_checker(other)?, *clause)))
}

fn fitting(
    supporting: &[&'static Named],
    calls: &[Call],
    history: &History,
) -> Vec<&'static Named> {
    // Only reads of several keys can show a fork.
    let has_one_step =
        |call: &Call| history.values().list(call.argument).is_some_and(|it| it.len() == 1);
    let shows_no_fork = || {
        calls.len() > 1 && calls.iter().all(|it| it.function == Function::Txn && has_one_step(it))
    };
    let is_possible = |named: &&Named| named.name != "long-fork" || !shows_no_fork();
    supporting
        .iter()
        .copied()
        .filter(is_possible)
        .filter(|named| named.fits(calls, history))
        .collect()
}

/// Removes the candidates to which another candidate is preferred.
fn preferred(candidates: &[&'static Named]) -> Vec<&'static Named> {
    let is_less_preferred =
        |one: &Named| candidates.iter().any(|other| other.rather_than.contains(&one.name));
    candidates.iter().copied().filter(|one| !is_less_preferred(one)).collect()
}

impl Evidence {
    /// Note that names the inferred checker and the evidence.
    pub(super) fn note(self, model: &str) -> String {
        let by = match self {
            Evidence::Functions => "its functions",
            Evidence::Values => "its functions and values",
            Evidence::Maelstrom => "its final reads or broadcasts, as Maelstrom does",
        };
        let note = format!("checked as {model}, inferred from {by}; --model selects another");
        match model {
            "counter" => {
                note + ". It tests only bounds; counter-linearizable tests every read exactly, \
                    pn-counter only the final ones"
            }
            _ => note,
        }
    }
}

impl Ambiguous {
    fn new(names: &BTreeSet<&str>, candidates: &[&'static Named], values_fit: bool) -> Self {
        let candidates: Vec<_> = candidates.iter().map(|named| named.name).collect();
        Ambiguous { functions: shown(names), candidates, values_fit }
    }

    /// Reason why no checker was inferred.
    pub(super) fn message(&self) -> String {
        let functions = &self.functions;
        match (&self.candidates[..], self.values_fit) {
            ([], _) => format!("no model has all of its functions: {functions}"),
            (_, true) => {
                format!("several models fit its functions: {functions}")
            }
            (_, false) => format!(
                "the models that have its functions ({functions}) do not accept all its values"
            ),
        }
    }

    /// Advice for the user.
    pub(super) fn help(&self) -> String {
        match &self.candidates[..] {
            [] => "see `tribunal list models`, and choose one with --model".into(),
            [only] => format!("choose it with --model: {only}"),
            [first @ .., last] => {
                format!("choose one with --model: {} or {last}", first.join(", "))
            }
        }
    }
}

/// Lists the first few names, and the number of the others.
fn shown(names: &BTreeSet<&str>) -> String {
    const SHOWN_MAX: usize = 8;
    let first: Vec<_> = names.iter().take(SHOWN_MAX).map(|name| clean(name, 40)).collect();
    let more = names.len().saturating_sub(SHOWN_MAX);
    let rest = if more > 0 { format!(" and {more} more") } else { String::new() };
    first.join(", ") + &rest
}

#[cfg(test)]
mod tests {
    use tribunal_history::reading::{ReadOptions, read};

    use super::*;

    /// History of one client with one operation per item: function, argument, result.
    fn history(operations: &[[&str; 3]]) -> History {
        let lines = operations.iter().map(|[function, argument, result]| {
            format!("0 :invoke :{function} {argument}\n0 :ok :{function} {result}\n")
        });
        let text: String = lines.collect();
        read(text.as_bytes(), &ReadOptions::default()).expect("a log").history
    }

    #[track_caller]
    fn inferred(model: &str, by: Evidence, operations: &[[&str; 3]]) {
        let (named, evidence) =
            infer(&history(operations), Dialect::default()).expect("a checker is inferred");
        assert_eq!((named.name, evidence), (model, by));
    }

    #[track_caller]
    fn ambiguous(candidates: &[&str], operations: &[[&str; 3]]) -> Ambiguous {
        let ambiguous =
            infer(&history(operations), Dialect::default()).expect_err("no checker is inferred");
        assert_eq!(ambiguous.candidates, candidates, "{}", ambiguous.message());
        ambiguous
    }

    #[test]
    fn functions_of_one_object_determine_the_model() {
        use Evidence::Functions;
        inferred("stack", Functions, &[["push", "1", "1"], ["pop", "nil", "1"]]);
        inferred("fetch-add", Functions, &[["fetch-add", "1", "0"], ["read", "nil", "1"]]);
        inferred("unique-ids", Functions, &[["generate", "nil", "7"]]);
        inferred("set-linearizable", Functions, &[["add", "1", "1"], ["contains", "1", "true"]]);
        inferred("register", Functions, &[["cas", "[1 2]", "[1 2]"], ["cas", "[1 2]", "[2 2]"]]);
        inferred("kv", Functions, &[["put", "1", "1"], ["get", "nil", "1"]]);
        inferred("stack", Functions, &[["push", "nil", "nil"]]);
        inferred("kv", Functions, &[["append", "x", "x"], ["cas", "[1 2]", "[1 2]"]]);
    }

    #[test]
    fn values_distinguish_models_with_the_same_functions() {
        use Evidence::Values;
        inferred("register", Values, &[["write", "1", "1"], ["read", "nil", "1"]]);
        inferred("register", Values, &[["write", "1", "1"], ["read", "nil", "1"]]);
        inferred("register", Values, &[["write", "[3 4]", "[3 4]"], ["read", "nil", "[3 4]"]]);
        inferred("versioned", Values, &[["write", "3", "[3 1]"], ["read", "nil", "[3 1]"]]);
        inferred("versioned", Values, &[["put", "1", "[1 7]"], ["get", "nil", "nil"]]);
        inferred("kv", Values, &[["append", "x", "x"], ["read", "nil", "x"]]);
        inferred("append-list", Values, &[["append", "1", "1"], ["read", "nil", "[1]"]]);
        inferred("counter", Values, &[["add", "1", "1"], ["read", "nil", "1"]]);
        inferred("mutex", Values, &[["acquire", "nil", "nil"], ["release", "nil", "nil"]]);
        inferred("semaphore", Values, &[["acquire", "1", "1"], ["release", "1", "1"]]);
        inferred("log-linearizable", Values, &[["send", "7", "0"], ["poll", "0", "[[0 7]]"]]);
        inferred("log", Values, &[["send", "7", "[0 7]"]]);
        inferred("multi-register", Values, &[["txn", "[[r x nil] [w x 1]]", "[[r x 2] [w x 1]]"]]);
        let single_steps = [["txn", "[[w x 1]]", "[[w x 1]]"], ["txn", "[[r x nil]]", "[[r x 1]]"]];
        inferred("multi-register", Values, &single_steps);
        inferred("list-append", Values, &[["txn", "[[append x 1]]", "[[append x 1]]"]]);
        inferred("long-fork", Values, &[["write", "[[w x 1]]", "[[w x 1]]"]]);
    }

    #[test]
    fn an_ambiguous_history_lists_the_models_that_fit() {
        let ambiguous = ambiguous(
            &["set-linearizable", "set", "set-full", "set-full-linearizable"],
            &[["add", "1", "1"], ["read", "nil", "[1]"]],
        );
        assert!(ambiguous.message().ends_with("several models fit its functions: add, read"));
        let help =
            "choose one with --model: set-linearizable, set, set-full or set-full-linearizable";
        assert_eq!(ambiguous.help(), help);
    }

    #[test]
    fn equal_functions_and_values_stay_ambiguous() {
        let queues = ["fifo-queue", "unordered-queue", "priority-queue", "total-queue"];
        ambiguous(&queues, &[["enqueue", "1", "1"], ["dequeue", "nil", "1"]]);
        let without_numbers = ["fifo-queue", "unordered-queue", "total-queue"];
        ambiguous(&without_numbers, &[["enqueue", "a", "a"], ["dequeue", "nil", "a"]]);
        ambiguous(
            &["fifo-queue", "unordered-queue"],
            &[["enqueue", "a", "a"], ["peek", "nil", "a"]],
        );
        ambiguous(&["mutex", "fenced-lock"], &[["acquire", "nil", "33"]]);
        ambiguous(&["fenced-lock", "semaphore"], &[["acquire", "nil", "1"], ["release", "1", "1"]]);
        inferred(
            "fenced-lock",
            Evidence::Values,
            &[["acquire", "nil", "5"], ["release", "5", "5"]],
        );
        ambiguous(&["multi-register", "long-fork"], &[["txn", "[[w x 1]]", "[[w x 1]]"]]);
        let transfer = ["transfer", "[[from 1] [to 2] [amount 3]]", "nil"];
        ambiguous(&["bank", "bank-negative"], &[transfer, ["read", "nil", "[[1 5] [2 5]]"]]);
    }

    #[test]
    fn unsupported_values_and_functions_are_reported() {
        let operations = [["acquire", "2", "2"], ["release", "2", "2"]];
        let supporting = ["mutex", "reentrant-mutex", "fenced-lock", "semaphore"];
        let message = ambiguous(&supporting, &operations).message();
        assert!(message.ends_with("do not accept all its values"), "{message}");
        let foreign = ambiguous(&[], &[["add", "1", "1"], ["frobnicate", "1", "1"]]);
        assert_eq!(foreign.message(), "no model has all of its functions: add, frobnicate");
        assert!(foreign.help().contains("tribunal list models"));
    }
}
