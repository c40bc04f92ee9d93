//! Names of the built-in properties. Stored runs and known findings contain them.

pub const AGREEMENT: &str = "agreement";
pub const ALL_OR_NOTHING: &str = "all-or-nothing";
/// Part of [`LISTINGS`], with findings of its own.
pub const BALANCE: &str = "balance";
pub const BANK: &str = "bank";
pub const BOUNDED_STALENESS: &str = "bounded-staleness";
pub const CATALOG: &str = "catalog";
pub const CAUSAL_CONSISTENCY: &str = "causal-consistency";
pub const CAUSAL_CONVERGENCE: &str = "causal-convergence";
pub const CAUSAL_REVERSE: &str = "causal-reverse";
/// Test commands of a folder.
pub const COMMANDS: &str = "commands";
pub const COMMON_LEADER: &str = "common-leader";
pub const CONVERGED_SET: &str = "converged-set";
pub const CONVERGENCE: &str = "convergence";
pub const CONVERGES: &str = "converges";
pub const COUNTER: &str = "counter";
pub const DEAD_WORKERS: &str = "dead-workers";
pub const ECHO: &str = "echo";
pub const ENDS_WITHIN: &str = "ends-within";
pub const EXCLUSIVE: &str = "exclusive";
pub const FAILURE_DETECTOR: &str = "failure-detector";
pub const FENCED: &str = "fenced";
/// Part of [`LISTINGS`], with findings of its own.
pub const HEALTH: &str = "health";
/// Invariants of simulated nodes. The anomaly is the name of the invariant.
pub const INVARIANTS: &str = "invariants";
pub const ISOLATION: &str = "isolation";
pub const LINEARIZABLE: &str = "linearizable";
pub const LISTINGS: &str = "listings";
pub const LOG: &str = "log";
pub const LONG_FORK: &str = "long-fork";
pub const NO_CRASH: &str = "no-crash";
pub const NON_BLOCKING: &str = "non-blocking";
pub const NOTHING_INVENTED: &str = "nothing-invented";
pub const ONE_AT_A_TIME: &str = "one-at-a-time";
pub const ONE_LEADER: &str = "one-leader";
/// Checker program of a folder.
pub const OWN_CHECKER: &str = "own-checker";
pub const PN_COUNTER: &str = "pn-counter";
pub const PRAM: &str = "pram";
/// Service after the last heal of a live run.
pub const RECOVERY: &str = "recovery";
pub const REGULAR: &str = "regular";
/// Requests of unauthorized clients.
pub const RIGHTS: &str = "rights";
pub const SEQUENTIAL_CONSISTENCY: &str = "sequential-consistency";
pub const SEQUENTIAL_PER_KEY: &str = "sequential-per-key";
pub const SESSION_GUARANTEES: &str = "session-guarantees";
pub const SET: &str = "set";
pub const SET_FULL: &str = "set-full";
pub const STRICTLY_LINEARIZABLE: &str = "strictly-linearizable";
pub const TOTAL_QUEUE: &str = "total-queue";
pub const UNIQUE_IDS: &str = "unique-ids";
pub const VALIDITY: &str = "validity";
pub const VERSIONED_STORE: &str = "versioned-store";
pub const WATCH: &str = "watch";
pub const WORD_COUNT: &str = "word-count";
