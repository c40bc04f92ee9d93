//! Choice of the checker for an object and its promise.

use tribunal_history::{Nanos, Object, Promise, Value};

use crate::accounting::final_reads::FinalReads;
use crate::accounting::{self, CounterBounds, NothingInvented, PnCounter, TotalQueue, UniqueIds};
use crate::services::catalog::{CatalogOrder, Listings};
use crate::services::converges::Converges;
use crate::services::jobs::{DeadWorkers, WordCount};
use crate::services::leased_locks::{Exclusive, Fenced};
use crate::services::non_blocking::NonBlocking;
use crate::{
    CausalConsistency, Checker, CommonLeader, Convergence, Counter, EndsWithin, FencedLock,
    FifoQueue, IdGenerator, Isolation, IsolationLevel, Linearizable, Log, MultiRegister,
    OneAtATime, OneLeader, SequentialConsistency, Set,
};

/// Checker that decides whether `object` keeps `promise`; `None` if no checker does.
pub fn judge_of(object: Object, promise: Promise) -> Option<Box<dyn Checker>> {
    if let Some(limit) = promise.limit() {
        return Some(Box::new(EndsWithin::new(limit)));
    }
    Some(match (promise, object) {
        (
            Promise::NonBlocking,
            Object::Bank | Object::ShardedBank | Object::MultiRegister | Object::MultiList,
        ) => Box::new(NonBlocking),
        (Promise::Exclusive, Object::LeasedLock) => Box::new(Exclusive),
        (Promise::Fenced, Object::LeasedLock) => Box::new(Fenced),
        (Promise::ListedWithin(millis), Object::Catalog) => {
            Box::new(Listings { limit: Nanos::from_millis(millis.into()) })
        }
        (Promise::Linearizable, Object::Catalog) => Box::new(CatalogOrder),
        (Promise::ListedWithin(millis), Object::Jobs) => {
            Box::new(DeadWorkers { limit: Nanos::from_millis(millis.into()) })
        }
        (Promise::ExactlyOnce, Object::Jobs) => Box::new(WordCount),
        (
            Promise::Convergent,
            Object::PnCounter | Object::OrSet | Object::LwwRegister | Object::Members,
        ) => Box::new(Converges(object)),
        (Promise::OnePerEpoch, _) => Box::new(OneLeader),
        (Promise::OneAtATime, _) => Box::new(OneAtATime::new(OneAtATime::LIVE_DELAY)),
        (Promise::Convergent, Object::Leader) => Box::new(CommonLeader),
        (Promise::Linearizable, Object::Register | Object::Consensus) => {
            Box::new(Linearizable::register())
        }
        (Promise::Linearizable, Object::Map) => Box::new(Linearizable::kv()),
        (Promise::Linearizable, Object::MultiRegister) => {
            Box::new(Linearizable::new(MultiRegister::new()))
        }
        (Promise::Linearizable, Object::Queue) => Box::new(Linearizable::new(FifoQueue::new())),
        (Promise::Linearizable, Object::Set) => Box::new(Linearizable::new(Set::new())),
        (Promise::Linearizable, Object::Counter) => Box::new(Linearizable::new(Counter)),
        (Promise::Linearizable, Object::Ids) => Box::new(Linearizable::new(IdGenerator::new())),
        (Promise::Linearizable, Object::Lock) => Box::new(Linearizable::new(FencedLock)),
        (Promise::Linearizable, Object::Log) => Box::new(Linearizable::new(Log)),
        (Promise::Linearizable, Object::Echo) => Box::new(accounting::Echo),
        (Promise::Agreement, Object::Consensus) => Box::new(accounting::Agreement),
        (Promise::NothingInvented, Object::Consensus) => Box::new(accounting::Validity),
        (Promise::AllOrNothing, Object::MultiRegister) => Box::new(accounting::AllOrNothing),
        (Promise::Sequential, Object::Register) => Box::new(SequentialConsistency),
        (Promise::Causal, Object::Register) => Box::new(CausalConsistency::causal()),
        (Promise::Convergent, Object::Register) => {
            Box::new(Convergence::at_once().with(FinalReads::OfRun))
        }
        (Promise::Convergent, Object::Counter) => Box::new(PnCounter::with(FinalReads::OfRun)),
        (Promise::ExactlyOnce, Object::Queue) => Box::new(TotalQueue::exactly_once()),
        (Promise::ExactlyOnce, Object::Counter) => Box::new(CounterBounds),
        (Promise::ExactlyOnce, Object::Ids) => Box::new(UniqueIds),
        (Promise::AtLeastOnce, Object::Queue) => Box::new(TotalQueue::at_least_once()),
        (Promise::AtLeastOnce, Object::Set) => Box::new(accounting::Set),
        (Promise::NothingLost, Object::Set) => {
            Box::new(accounting::ConvergedSet::with(FinalReads::OfRun))
        }
        (Promise::NothingLost, Object::Counter) => Box::new(PnCounter::with(FinalReads::OfRun)),
        // Clients poll from any offset, as if they were in a consumer group.
        (Promise::NothingLost, Object::Log) => Box::new(accounting::Log::of_run()),
        (
            Promise::NothingInvented,
            Object::Register | Object::Map | Object::Queue | Object::Set | Object::Log,
        ) => Box::new(NothingInvented::values()),
        (Promise::NothingInvented, Object::Counter) => Box::new(NothingInvented::sums()),
        (_, Object::MultiRegister) => Box::new(Isolation::rw_register(level_of(promise)?)),
        (_, Object::MultiList) => Box::new(Isolation::list_append(level_of(promise)?)),
        (_, Object::Bank) => return bank(accounting::Bank::new(), level_of(promise)?),
        (_, Object::ShardedBank) => {
            return bank(accounting::Bank::new().with_shards(), level_of(promise)?);
        }
        _ => return None,
    })
}

/// Isolation level that a promise means for transactions.
fn level_of(promise: Promise) -> Option<IsolationLevel> {
    match promise {
        Promise::Linearizable => Some(IsolationLevel::STRICT_SERIALIZABLE),
        Promise::NothingInvented => Some(IsolationLevel::NOTHING_INVENTED),
        _ => IsolationLevel::named(promise.as_str()),
    }
}

/// Checker of a bank. Only levels without lost updates and without read skew keep its total.
fn bank(bank: accounting::Bank, level: IsolationLevel) -> Option<Box<dyn Checker>> {
    let accounts = Object::BANK_ACCOUNTS as i64;
    let bank = bank.accounts((0..accounts).map(Value::Int));
    let keeping = [IsolationLevel::SNAPSHOT_ISOLATION, IsolationLevel::REPEATABLE_READ];
    // A system that loses whole transfers still has the same money.
    let keeps_total = level == IsolationLevel::NOTHING_INVENTED
        || keeping.into_iter().any(|weakest| level.implies(weakest));
    keeps_total.then(|| Box::new(bank.total(accounts * Object::BANK_BALANCE)) as Box<dyn Checker>)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_have_a_linearizability_checker() {
        for object in Object::ALL
            .iter()
            .filter(|it| !it.is_eventual() && ![Object::LeasedLock, Object::Jobs].contains(it))
        {
            assert!(judge_of(*object, Promise::Linearizable).is_some(), "{object}");
            assert!(judge_of(*object, Promise::EndsWithin(5)).is_some(), "{object}");
        }
        assert!(judge_of(Object::Lock, Promise::Convergent).is_none());
    }
}
