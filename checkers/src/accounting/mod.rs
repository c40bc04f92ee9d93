//! Accounting checkers: they compare the values that clients read with those that clients wrote,
//! for example whether every acknowledged element is in the last read.
//!
//! Each checker tracks a number or the elements of a collection through a history, without
//! searching for an order of the operations. Memory is proportional to the history, and time nearly
//! so; the checkers state their own bounds. The rules are those of Jepsen's checkers of the same
//! names, made exact where Jepsen's are not. `docs/checkers/accounting.md` lists claims, rules
//! and differences.
//!
//! All accounting checkers follow these rules: an operation that ended `fail` had no effect; one
//! that ended `info` may have taken effect at any time after its invocation, or never; operations
//! are ordered by events, not by timestamps. If a checker does not support an operation, the
//! verdict on its key is *unknown*, because the effect of the operation is unknown. The checkers of
//! sets, queues, counters and banks give evidence for *valid*, which separate code replays.

mod agreement;
mod all_or_nothing;
mod bank;
mod causal_reverse;
mod converged_set;
mod counter_bounds;
mod echo;
mod element;
pub(crate) mod final_reads;
mod fork_text;
mod forks;
mod index;
mod invented_messages;
pub(crate) mod key_calls;
pub(crate) mod key_result;
pub(crate) mod key_totals;
mod listed;
mod log;
mod long_fork;
mod money;
mod nothing_invented;
pub(crate) mod pn_counter;
pub(crate) mod proof;
mod quantiles;
mod replay;
mod revision_text;
mod set;
mod set_full;
mod statement;
mod store_order;
mod store_revisions;
mod sums;
mod total_queue;
mod transaction;
mod unique_ids;
pub(crate) mod unknown_reason;
mod versions;
mod watch;

pub use agreement::{Agreement, Validity};
pub use all_or_nothing::AllOrNothing;
pub use bank::Bank;
pub use causal_reverse::CausalReverse;
pub use converged_set::ConvergedSet;
pub use counter_bounds::CounterBounds;
pub use echo::Echo;
#[doc(hidden)]
pub use invented_messages::InventedMessages;
pub use log::Log;
pub use long_fork::LongFork;
pub use nothing_invented::NothingInvented;
pub use pn_counter::PnCounter;
pub use set::Set;
pub use set_full::SetFull;
pub use store_revisions::StoreRevisions;
pub use total_queue::TotalQueue;
pub use unique_ids::UniqueIds;
pub use watch::Watch;
