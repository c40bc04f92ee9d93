//! Checks recorded histories, of Tribunal's runs or of other tools.

mod alternatives;
mod destination;
mod dialect;
mod doubts;
mod guess;
mod infer;
mod jepsen;
mod judge;
mod missing_end;
mod parts;
mod programs;
mod recorded;
mod row;
mod settings;
mod start;
mod subject;
mod targets;
mod transactions;
mod unread_keys;
mod values;
mod verdict;
mod warnings;

use tribunal_checkers::{CHECKERS, IsolationLevel, Named, find_checker};

use crate::failure::Failure;
use crate::spelling;

pub use destination::{refuse_overwrite, would_damage_run};
pub use judge::{Judge, Judged};
pub use parts::Window;
pub use programs::Programs;
pub use row::Row;
pub use settings::{ModelFlags, flags};
pub use subject::Subject;
pub use targets::{Target, targets};

/// Model with this name.
///
/// # Errors
/// If there is none.
pub fn model_named(name: &str) -> Result<&'static Named, Failure> {
    let known: Vec<_> = CHECKERS.iter().map(|named| named.name).collect();
    find_checker(name).ok_or_else(|| {
        let failure = spelling::unknown("model", name, &known);
        // These are properties, whose names resemble those of models with another meaning.
        let help = if name == "linearizable" {
            "name the object, as in --model register, or leave --model out".to_owned()
        } else if IsolationLevel::named(name).is_some() {
            format!("for transactions, give --consistency-model {name}")
        } else {
            return failure;
        };
        Failure { help, ..failure }
    })
}
