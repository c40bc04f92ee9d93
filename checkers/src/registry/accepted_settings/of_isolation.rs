//! Settings of the checkers of isolation levels.

use super::{AcceptedSettings, Make, Options, Parameter, SettingError, VALUE, begun};
use crate::{Inference, Isolation, IsolationLevel};

const LEVEL: Parameter = Parameter::new(
    "consistency-model",
    "an isolation level, as read-committed, snapshot-isolation or serializable",
    "strict-serializable",
);
const INFER: Parameter = Parameter::new("infer", Inference::NAMES, "initial-state");

pub(super) const LIST_APPEND: AcceptedSettings = AcceptedSettings {
    name: "list-append",
    parameters: &[LEVEL],
    make: Make::Fixed(|options| Ok(Box::new(Isolation::list_append(level(options)?)))),
};

pub(super) const RW_REGISTER: AcceptedSettings = AcceptedSettings {
    name: "rw-register",
    parameters: &[VALUE[0], LEVEL, INFER],
    make: Make::Begun(begun::by_checker, |options| {
        let inference = options.read(INFER.name, INFER.about, Inference::named)?;
        let checker = Isolation::rw_register(level(options)?);
        Ok(Box::new(checker.inferring(inference.unwrap_or_default())))
    }),
};

fn level(options: Options<'_>) -> Result<IsolationLevel, SettingError> {
    let level = options.read(LEVEL.name, LEVEL.about, IsolationLevel::named)?;
    Ok(level.unwrap_or(IsolationLevel::STRICT_SERIALIZABLE))
}
