//! Table of the built-in properties. `checkers/tests/properties` compares it with the checkers.

use super::Lasting::{AllBut, WithUniqueValuesAllBut};
use super::SearchMethod::{AllKeys, EachKey, OtherNodes};
use super::{Property, names};
use crate::anomalies::{
    BLACK_HOLE, DEAD_INSTANCE_LISTED, DUPLICATE_ELEMENTS, G1A, GARBAGE_READ, GROUP_SKIP, INTERNAL,
    JOB_NEVER_ENDS, LIVING_INSTANCE_REMOVED, LOST_ELEMENT, TOKEN_WENT_BACK, UNASKED_EXIT,
    VALUE_FROM_NOWHERE, WRONG_SUSPICIONS,
};

/// Row of a property that is judged only after the run.
const fn at_end(name: &'static str) -> Property {
    Property { name, ..Property::CAUTIOUS }
}

/// Row of a property whose violations all last.
const fn lasting(name: &'static str) -> Property {
    Property { lasting: AllBut(&[]), ..at_end(name) }
}

/// Row of a model that ignores real time, in which a later write can explain a read.
const fn without_real_time(name: &'static str) -> Property {
    let lasting = WithUniqueValuesAllBut(&[VALUE_FROM_NOWHERE]);
    Property { lasting, search: Some(AllKeys), ..at_end(name) }
}

/// One row for each built-in property.
pub const PROPERTIES: &[Property] = &[
    // Registers and other objects.
    Property { search: Some(EachKey), forbids_staleness: true, ..lasting(names::LINEARIZABLE) },
    Property { search: Some(EachKey), ..lasting(names::STRICTLY_LINEARIZABLE) },
    Property { search: Some(EachKey), forbids_staleness: true, ..lasting(names::REGULAR) },
    Property { search: Some(AllKeys), ..lasting(names::BOUNDED_STALENESS) },
    without_real_time(names::SEQUENTIAL_CONSISTENCY),
    without_real_time(names::SEQUENTIAL_PER_KEY),
    without_real_time(names::CAUSAL_CONSISTENCY),
    without_real_time(names::CAUSAL_CONVERGENCE),
    without_real_time(names::PRAM),
    without_real_time(names::SESSION_GUARANTEES),
    Property { needs_last_answers: true, ..at_end(names::CONVERGENCE) },
    at_end(names::CONVERGES),
    at_end(names::VERSIONED_STORE),
    Property { search: Some(AllKeys), ..lasting(names::WATCH) },
    lasting(names::NOTHING_INVENTED),
    lasting(names::AGREEMENT),
    lasting(names::VALIDITY),
    lasting(names::ECHO),
    // Transactions.
    Property {
        // Without real time, a later write can explain a read.
        lasting: AllBut(&[GARBAGE_READ]),
        never_hidden: &[G1A, DUPLICATE_ELEMENTS, INTERNAL],
        names_all: true,
        ..at_end(names::ISOLATION)
    },
    Property { search: Some(AllKeys), ..lasting(names::BANK) },
    lasting(names::ALL_OR_NOTHING),
    lasting(names::CAUSAL_REVERSE),
    lasting(names::NON_BLOCKING),
    at_end(names::LONG_FORK),
    // Sets, queues and logs. A missing element may still arrive.
    Property { search: Some(EachKey), ..at_end(names::SET) },
    Property { lasting: AllBut(&[LOST_ELEMENT]), search: Some(EachKey), ..at_end(names::SET_FULL) },
    Property {
        lasting: AllBut(&[LOST_ELEMENT]),
        search: Some(EachKey),
        ..at_end(names::TOTAL_QUEUE)
    },
    Property { lasting: AllBut(&[GROUP_SKIP]), needs_last_answers: true, ..at_end(names::LOG) },
    at_end(names::CONVERGED_SET),
    // Counters and ids.
    Property { forbids_staleness: true, ..lasting(names::COUNTER) },
    at_end(names::PN_COUNTER),
    lasting(names::UNIQUE_IDS),
    // Locks, leaders, catalogs and jobs.
    Property { measures_time: true, ..lasting(names::EXCLUSIVE) },
    Property { never_hidden: &[TOKEN_WENT_BACK], ..lasting(names::FENCED) },
    Property { measures_time: true, ..lasting(names::ONE_AT_A_TIME) },
    at_end(names::COMMON_LEADER),
    lasting(names::CATALOG),
    Property {
        // These are shares of the whole run.
        lasting: AllBut(&[LIVING_INSTANCE_REMOVED, BLACK_HOLE]),
        never_hidden: &[DEAD_INSTANCE_LISTED],
        measures_time: true,
        ..at_end(names::LISTINGS)
    },
    at_end(names::HEALTH),
    at_end(names::BALANCE),
    // A later fault gives the job more time.
    Property { lasting: AllBut(&[JOB_NEVER_ENDS]), ..at_end(names::WORD_COUNT) },
    Property { measures_time: true, ..lasting(names::DEAD_WORKERS) },
    Property { measures_time: true, ..lasting(names::ENDS_WITHIN) },
    // Nodes.
    Property {
        never_hidden: &[UNASKED_EXIT],
        search: Some(OtherNodes),
        judges_nodes: true,
        concerns_data: false,
        ..lasting(names::NO_CRASH)
    },
    Property { judges_nodes: true, concerns_data: false, ..lasting(names::ONE_LEADER) },
    Property {
        // This is a share of the whole run.
        lasting: AllBut(&[WRONG_SUSPICIONS]),
        measures_time: true,
        judges_nodes: true,
        ..at_end(names::FAILURE_DETECTOR)
    },
    // Findings that the harness makes itself.
    Property { concerns_data: false, ..at_end(names::INVARIANTS) },
    at_end(names::RECOVERY),
    at_end(names::RIGHTS),
    at_end(names::COMMANDS),
    at_end(names::OWN_CHECKER),
];
