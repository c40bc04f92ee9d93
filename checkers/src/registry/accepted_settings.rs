//! Settings that each checker of the registry accepts.

use std::time::Duration;

use tribunal_history::{Nanos, Value};

use super::begun::{self, Begun, Opening};
use super::settings::{Options, Parameter, SettingError, Settings};
use crate::accounting;
use crate::start::Begins;
use crate::{
    AppendList, BoundedStaleness, CausalConsistency, Checker, Counter, FencedLock, FetchAndAdd,
    FifoQueue, IdGenerator, Linearizable, Log, MultiRegister, Mutex, PerKeySequential, Pram,
    PriorityQueue, Regular, Semaphore, SequentialConsistency, SessionGuarantees, Set, Stack,
    UnorderedQueue,
};

/// Settings that a checker accepts, and the constructor of the checker.
pub(super) struct AcceptedSettings {
    /// Name in [`super::CHECKERS`].
    pub name: &'static str,
    pub parameters: &'static [Parameter],
    make: Make,
}

/// Constructor of a checker.
#[derive(Clone, Copy)]
enum Make {
    /// Constructor for objects that may have an initial value.
    Begun(Opening, fn(Options<'_>) -> Result<Box<dyn Begins>, SettingError>),
    /// Constructor for objects that always begin in the same state.
    Fixed(fn(Options<'_>) -> Result<Box<dyn Checker>, SettingError>),
}

impl AcceptedSettings {
    /// Checker with these settings.
    pub(super) fn make(&self, settings: &Settings) -> Result<Box<dyn Checker>, SettingError> {
        let options = Options { model: self.name, settings };
        let is_known = |name: &&String| {
            *name != INITIAL && self.parameters.iter().any(|parameter| parameter.name == **name)
        };
        if let Some(name) = settings.options.keys().find(|name| !is_known(name)) {
            let (model, name, known) = (self.name, name.clone(), self.list_options());
            return Err(SettingError::Unknown { model, name, known });
        }
        match (self.make, &settings.initial) {
            (Make::Begun(_, make), None) => Ok(make(options)?),
            (Make::Begun(opening, make), Some(initial)) => {
                let begun = Begun::new(make(options)?, initial.clone(), opening);
                let error = || options.value_error(INITIAL, self.initial(), initial.to_string());
                Ok(Box::new(begun.ok_or_else(error)?))
            }
            (Make::Fixed(make), None | Some(Value::Nil)) => make(options),
            (Make::Fixed(_), Some(_)) => Err(SettingError::Start { model: self.name }),
        }
    }

    /// Description of the initial values that objects of this checker can have.
    fn initial(&self) -> &'static str {
        let initial = self.parameters.iter().find(|parameter| parameter.name == INITIAL);
        initial.map_or("", |parameter| parameter.about)
    }

    /// Phrase that lists the options, for an error.
    fn list_options(&self) -> String {
        let options = self.parameters.iter().map(|parameter| parameter.name);
        let names: Vec<&str> = options.filter(|name| *name != INITIAL).collect();
        match &names[..] {
            [] => "it has none".to_owned(),
            names => format!("it has {}", names.join(", ")),
        }
    }
}

/// Settings that the checker with this name accepts.
pub(super) fn find(name: &str) -> Option<&'static AcceptedSettings> {
    ACCEPTED_SETTINGS.iter().find(|accepted| accepted.name == name)
}

/// Name of the setting for the value with which objects begin.
pub(super) const INITIAL: &str = "initial";

const fn initial(about: &'static str, default: &'static str) -> Parameter {
    Parameter::new(INITIAL, about, default)
}

// Initial values that objects accept, each as the only setting of a checker.
const VALUE: &[Parameter] = &[initial("any value", "nil")];
const NUMBER: &[Parameter] = &[initial("a whole number", "0")];
const ELEMENTS: &[Parameter] = &[initial("a list of elements", "[]")];
const TOKEN: &[Parameter] = &[initial("the last token given before, a whole number", "nil")];
const VERSION: &[Parameter] = &[initial("a pair [value revision], revision 1 to 1000", "nil")];
const NUMBERS: &[Parameter] = &[initial("a list of whole numbers", "[]")];

const PERMITS: Parameter = Parameter::new("permits", "how many permits there are", "1");
const LIMIT: Parameter =
    Parameter::new("limit", "how many times its holder may hold it at once", "without limit");
const STALENESS: Parameter = Parameter::new(
    "limit",
    "maximum staleness of a read, as 50ms; a staler read is a violation",
    "no limit: staleness is only measured",
);

/// Entry of [`ACCEPTED_SETTINGS`] for a linearizable model whose only setting is the initial value.
macro_rules! model {
    ($name:literal, $parameters:expr, $opening:expr, $model:expr) => {
        AcceptedSettings {
            name: $name,
            parameters: $parameters,
            make: Make::Begun($opening, |_| Ok(Box::new(Linearizable::new($model)))),
        }
    };
}

/// Entry of [`ACCEPTED_SETTINGS`] for another checker whose only setting is the initial value.
macro_rules! checker {
    ($name:literal, $parameters:expr, $opening:expr, $checker:expr) => {
        AcceptedSettings {
            name: $name,
            parameters: $parameters,
            make: Make::Begun($opening, |_| Ok(Box::new($checker))),
        }
    };
}

// Below the macros, because these modules use them.
mod of_accounting;
mod of_isolation;
mod of_logs;

/// Settings of all checkers, in the order of [`super::CHECKERS`].
pub(super) const ACCEPTED_SETTINGS: &[AcceptedSettings] = &[
    checker!("register", VALUE, begun::written, Linearizable::register()),
    checker!("cas-register", VALUE, begun::written, Linearizable::register()),
    checker!("kv", VALUE, begun::written, Linearizable::kv()),
    model!("append-list", ELEMENTS, begun::appended, AppendList),
    checker!("versioned", VERSION, begun::versions, super::versions::Versions),
    AcceptedSettings {
        name: "versioned-store",
        parameters: &[initial("nil if the store was empty", "anything")],
        make: Make::Begun(begun::only_nil, |options| {
            let any = accounting::StoreRevisions::new();
            let given = options.settings.initial.as_ref();
            Ok(Box::new(given.map_or(any, |_| accounting::StoreRevisions::from_nothing())))
        }),
    },
    model!("log-linearizable", ELEMENTS, begun::sent, Log),
    model!("fetch-add", NUMBER, begun::fetched, FetchAndAdd),
    model!("fifo-queue", ELEMENTS, begun::enqueued, FifoQueue::new()),
    model!("queue-linearizable", ELEMENTS, begun::enqueued, FifoQueue::new()),
    model!("unordered-queue", ELEMENTS, begun::enqueued, UnorderedQueue::new()),
    model!("stack", ELEMENTS, begun::pushed, Stack::new()),
    model!("priority-queue", NUMBERS, begun::numbers, PriorityQueue::new()),
    model!("set-linearizable", ELEMENTS, begun::set, Set::new()),
    model!("counter-linearizable", NUMBER, begun::added, Counter),
    model!("id-generator", ELEMENTS, begun::generated, IdGenerator::new()),
    AcceptedSettings {
        name: "reentrant-mutex",
        parameters: &[LIMIT],
        make: Make::Fixed(|options| {
            let limit = options.count(LIMIT.name, 1)?.unwrap_or(u32::MAX);
            Ok(Box::new(Linearizable::new(Mutex::reentrant(limit))))
        }),
    },
    model!("fenced-lock", TOKEN, begun::token, FencedLock),
    AcceptedSettings {
        name: "semaphore",
        parameters: &[PERMITS],
        make: Make::Fixed(|options| {
            let permits = options.count(PERMITS.name, 0)?.unwrap_or(1);
            Ok(Box::new(Linearizable::new(Semaphore::new(permits))))
        }),
    },
    model!("multi-register", VALUE, begun::everywhere, MultiRegister::new()),
    of_isolation::LIST_APPEND,
    of_isolation::RW_REGISTER,
    checker!("sequential", VALUE, begun::by_checker, SequentialConsistency),
    checker!("sequential-per-key", VALUE, begun::by_checker, PerKeySequential),
    checker!("causal", VALUE, begun::by_checker, CausalConsistency::causal()),
    checker!("causal-convergence", VALUE, begun::by_checker, CausalConsistency::convergent()),
    checker!("pram", VALUE, begun::by_checker, Pram),
    checker!("session", VALUE, begun::by_checker, SessionGuarantees),
    checker!("regular", VALUE, begun::by_checker, Regular),
    AcceptedSettings {
        name: "staleness",
        parameters: &[VALUE[0], STALENESS],
        make: Make::Begun(begun::by_checker, |options| {
            let limit = options.read(STALENESS.name, "a time, as 50ms", time)?;
            let measured = BoundedStaleness::measured();
            Ok(Box::new(limit.map_or(measured, BoundedStaleness::within)))
        }),
    },
    of_accounting::CONVERGENCE,
    of_accounting::SET,
    of_accounting::SET_FULL,
    of_accounting::SET_FULL_LINEARIZABLE,
    of_accounting::TOTAL_QUEUE,
    of_accounting::UNIQUE_IDS,
    of_accounting::COUNTER,
    of_accounting::PN_COUNTER,
    of_accounting::ALL_OR_NOTHING,
    of_accounting::LONG_FORK,
    of_accounting::BANK,
    of_accounting::BANK_NEGATIVE,
    of_logs::LOG,
];

/// Parses a time such as `50ms`.
fn time(text: &str) -> Option<Nanos> {
    let digits = text.find(|character: char| !character.is_ascii_digit()).unwrap_or(text.len());
    let (count, unit) = text.split_at(digits);
    let count: u64 = count.parse().ok()?;
    let unit = match unit.trim() {
        "ns" => Duration::from_nanos(1),
        "us" | "µs" => Duration::from_micros(1),
        "ms" => Duration::from_millis(1),
        "s" => Duration::from_secs(1),
        "m" | "min" => Duration::from_secs(60),
        _ => return None,
    };
    u64::try_from(unit.as_nanos()).ok()?.checked_mul(count).map(Nanos)
}
