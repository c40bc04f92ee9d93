//! Names of the anomalies that code outside their checker refers to. Claims, stored runs and known
//! findings contain them.

pub const BLACK_HOLE: &str = "black hole";
pub const COPIES_DIFFER_IN_THE_END: &str = "copies differ in the end";
pub const COUNT_TOO_HIGH: &str = "count too high";
pub const COUNT_TOO_LOW: &str = "count too low";
pub const DEAD_INSTANCE_LISTED: &str = "dead instance listed";
pub const DIFFERENT_LEADERS_IN_THE_END: &str = "different leaders in the end";
pub const DUPLICATE_APPEND: &str = "duplicate append";
pub const DUPLICATE_ELEMENTS: &str = "duplicate-elements";
pub const DUPLICATE_ID: &str = "duplicate id";
pub const ELEMENT_FROM_NOWHERE: &str = "element from nowhere";
/// A false `always`, or a reached `unreachable`.
pub const FAILED_ASSERTION: &str = "failed assertion";
/// A check after the run has failed.
pub const FAILED_CHECK: &str = "failed check";
/// A command of the load has failed.
pub const FAILED_COMMAND: &str = "failed command";
/// A command of the load hangs, or finds the system unavailable, although no fault explains that.
pub const UNAVAILABLE: &str = "unavailable without a fault";
pub const FATAL_LOG_LINE: &str = "fatal log line";
pub const FUTURE_READ: &str = "future-read";
pub const G1A: &str = "G1a";
pub const G1B: &str = "G1b";
pub const GARBAGE_READ: &str = "garbage-read";
pub const GROUP_SKIP: &str = "group skip";
pub const INTERNAL: &str = "internal";
/// A job is not complete long after the last fault.
pub const JOB_NEVER_ENDS: &str = "job never ends";
/// A change took effect after its server had given it up.
pub const LATE_WRITE: &str = "late write";
pub const LIVING_INSTANCE_REMOVED: &str = "living instance removed";
pub const LOST_ELEMENT: &str = "lost element";
pub const LOST_WRITE: &str = "lost write";
/// A conflict that has no class.
pub const NOT_LINEARIZABLE: &str = "not linearizable";
pub const OUT_OF_ORDER: &str = "out of order";
/// Nodes do not serve again after the last heal.
pub const PROGRESS: &str = "progress";
pub const REMOVED_ELEMENT: &str = "removed element";
pub const STALE_READ: &str = "stale read";
pub const TAKEN_TWICE: &str = "taken twice";
pub const TOKEN_GIVEN_TWICE: &str = "token given twice";
pub const TOKEN_WENT_BACK: &str = "token went back";
pub const UNASKED_EXIT: &str = "unasked exit";
pub const UNEXPECTED_ELEMENT: &str = "unexpected element";
pub const VALUE_FROM_NOWHERE: &str = "value from nowhere";
pub const WRONG_FINAL_COUNT: &str = "wrong final count";
pub const WRONG_SUSPICIONS: &str = "wrong suspicions";
pub const WRONG_TOTAL: &str = "wrong total";
