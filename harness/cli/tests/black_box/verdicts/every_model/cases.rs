//! Table of the correct objects of each model.

use super::judge::Judge;
use super::objects::Object;
use super::objects::cells::*;
use super::objects::collections::*;
use super::objects::locks::*;
use super::objects::logs::*;
use super::objects::transactions::*;
use super::objects::watches::*;
use super::simulation::Lag;

/// Object that keeps the promise of a model.
#[derive(Clone, Copy)]
pub(crate) struct Case {
    pub judge: Judge,
    pub object: Object,
    pub lag: Lag,
    /// Value of `--initial`. Its numbers are negative, so that no operation writes them.
    pub initial: Option<&'static str>,
}

const fn case(judge: &'static str, object: Object) -> Case {
    Case { judge: Judge(judge), object, lag: Lag::None, initial: None }
}

impl Case {
    const fn lag(self, lag: Lag) -> Case {
        Case { lag, ..self }
    }

    const fn initial(self, initial: &'static str) -> Case {
        Case { initial: Some(initial), ..self }
    }
}

pub(crate) const FAMILIES: [fn() -> Vec<Case>; 6] =
    [registers, linearizable, weaker, accounted, transactions, logs];

pub(crate) fn registers() -> Vec<Case> {
    vec![
        case("register", REGISTER),
        case("register", REGISTER).initial("-7"),
        case("cas-register", REPEATING_REGISTER),
        case("strict-register", REGISTER),
        case("kv", MAP),
        case("kv", TEXT_MAP),
    ]
}

pub(crate) fn linearizable() -> Vec<Case> {
    vec![
        case("versioned", VERSIONED),
        case("versioned", VERSIONED).initial("[-7 3]"),
        case("append-list", LIST),
        case("append-list", REPEATING_LIST).initial("[-1 -2]"),
        case("log-linearizable", LINEARIZABLE_LOG),
        case("log-linearizable", LINEARIZABLE_LOG).initial("[-1 -2]"),
        case("fetch-add", FETCH_ADD),
        case("fetch-add", FETCH_ADD).initial("-7"),
        case("counter-linearizable", COUNTER),
        case("counter-linearizable", UNIT_COUNTER).initial("-7"),
        case("id-generator", IDS),
        case("set-linearizable", GROWING_SET),
        case("set-linearizable", SET).initial("[-1 -2]"),
        case("fifo-queue", FIFO),
        case("fifo-queue", FIFO).initial("[-1 -2]"),
        case("queue-linearizable", REPEATING_FIFO),
        case("unordered-queue", BAG),
        case("unordered-queue", DELIVERING_BAG).initial("[-1 -2]"),
        case("priority-queue", PRIORITY_QUEUE),
        case("priority-queue", PRIORITY_QUEUE).initial("[-2 -1]"),
        case("stack", STACK),
        case("stack", STACK).initial("[-1 -2]"),
        case("mutex", MUTEX),
        case("reentrant-mutex", REENTRANT_MUTEX),
        case("reentrant-mutex limit=2", REENTRANT_MUTEX),
        case("fenced-lock", FENCED_LOCK),
        case("fenced-lock", FENCED_LOCK).initial("7"),
        case("semaphore", SEMAPHORE),
        case("semaphore permits=3", SEMAPHORE),
        case("multi-register", SERIAL),
        case("multi-register", REPEATING).initial("-7"),
    ]
}

pub(crate) fn weaker() -> Vec<Case> {
    vec![
        case("sequential", REGISTER).lag(Lag::Session),
        case("sequential", REPEATING_REGISTER).lag(Lag::Session).initial("-7"),
        case("sequential-per-key", REGISTER).lag(Lag::SessionOfKey),
        case("sequential-per-key", MAP).lag(Lag::SessionOfKey),
        case("causal", CAUSAL_COPIES),
        case("causal", MAP).lag(Lag::Session).initial("-7"),
        case("causal-convergence", CONVERGENT_COPIES),
        case("causal-convergence", REPEATING_COPIES),
        case("pram", PIPELINED_COPIES),
        case("pram", CAUSAL_COPIES).initial("-7"),
        case("session", CONVERGENT_COPIES),
        case("session", REGISTER).lag(Lag::SessionOfKey),
        case("regular", REGISTER).lag(Lag::Acknowledged),
        case("regular", REPEATING_REGISTER).lag(Lag::Acknowledged).initial("-7"),
        case("staleness", REGISTER).lag(Lag::Any),
        case("staleness limit=10ms", REGISTER).lag(Lag::Recent),
    ]
}

pub(crate) fn accounted() -> Vec<Case> {
    vec![
        case("convergence", REGISTER).lag(Lag::Any),
        case("convergence settle=5ms", MAP).lag(Lag::Recent),
        case("set", GROWING_SET).lag(Lag::Any),
        case("set", REPEATING_SET).initial("[-1 -2]"),
        case("set-full", GROWING_SET).lag(Lag::Any),
        case("set-full", BROADCAST).lag(Lag::Any),
        case("set-full-linearizable", GROWING_SET),
        case("set-full-linearizable", REPEATING_SET).initial("[-1 -2]"),
        case("total-queue", DELIVERING_BAG),
        case("total-queue", DELIVERING_BAG).initial("[-1 -2]"),
        case("total-queue delivery=at-least-once", REDELIVERING_BAG),
        case("total-queue delivery=at-most-once", LOSING_BAG),
        case("unique-ids", IDS),
        case("unique-ids", IDS).initial("[-1 -2]"),
        case("counter", NIL_COUNTER).lag(Lag::Acknowledged),
        case("counter", UNIT_COUNTER).initial("-7"),
        case("pn-counter", COUNTER).lag(Lag::Any),
        case("pn-counter", COUNTER).initial("-7"),
        case("echo", ECHO),
        case("versioned-store", VERSIONED_STORE),
        case("watch", WATCHED_STORE),
        case("causal-reverse", INSERTS).lag(Lag::Any),
        case("all-or-nothing", ATOMIC_READS).lag(Lag::Any),
        case("all-or-nothing", SERIAL).initial("-7"),
        case("long-fork", GROUPS).lag(Lag::Session),
        case("long-fork forks-only=true", GROUPS).lag(Lag::Any),
        case("bank", BANK).lag(Lag::Any),
        case("bank total=6", BANK),
        case("bank", SPARSE_BANK),
        case("bank-negative", LENDING_BANK).lag(Lag::Any),
    ]
}

/// Each level with the weakest store that keeps it, for both models.
macro_rules! levels {
    ($($level:literal: $object:expr, $lag:ident;)*) => {
        vec![$(
            case(concat!("rw-register ", $level), $object).lag(Lag::$lag),
            case(concat!("list-append ", $level), of_lists($object)).lag(Lag::$lag),
        )*]
    };
}

pub(crate) fn transactions() -> Vec<Case> {
    let mut cases = levels! {
        "strict-serializable": SERIAL, None;
        "strong-session-serializable": SERIAL, Session;
        "serializable": SERIAL, Any;
        "repeatable-read": SERIAL, Any;
        "strong-snapshot-isolation": SNAPSHOTS, Invoked;
        "strong-session-snapshot-isolation": SNAPSHOTS, Session;
        "snapshot-isolation": SNAPSHOTS, Any;
        "causal": ATOMIC_READS, Session;
        "parallel-snapshot-isolation": SNAPSHOTS, Any;
        "prefix": SNAPSHOTS, Any;
        "update-atomic": SNAPSHOTS, Any;
        "consistent-view": SNAPSHOTS, Any;
        "cursor-stability": SNAPSHOTS, Any;
        "monotonic-atomic-view": ATOMIC_READS, Any;
        "strong-session-read-atomic": ATOMIC_READS, Session;
        "read-atomic": ATOMIC_READS, Any;
        "strong-read-committed": COMMITTED_READS, Any;
        "strong-session-read-committed": COMMITTED_READS, Any;
        "read-committed": COMMITTED_READS, Any;
        "strong-read-uncommitted": COMMITTED_READS, Any;
        "strong-session-read-uncommitted": COMMITTED_READS, Any;
        "read-uncommitted": COMMITTED_READS, Any;
    };
    cases.extend([
        case("rw-register serializable", LABELLED).lag(Lag::Any).initial("-7"),
        case("rw-register snapshot-isolation", COMMIT_TIMES).lag(Lag::Any),
        case("rw-register snapshot-isolation", WRITE_VERSIONS).lag(Lag::Any),
        case("rw-register serializable wfr-keys", SERIAL).lag(Lag::Any),
        case("rw-register serializable sequential-keys", SERIAL).lag(Lag::Session),
        case("rw-register serializable linearizable-keys", SERIAL),
    ]);
    cases
}

pub(crate) fn logs() -> Vec<Case> {
    vec![case("log", PARTITIONS), case("log", KAFKA), case("log subscribed=true", KAFKA)]
}
