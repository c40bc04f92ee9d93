//! Settings of the checker of logs.

use super::{AcceptedSettings, Make, Parameter};
use crate::accounting;

const SUBSCRIBED: Parameter =
    Parameter::new("subscribed", "whether groups move the positions of processes", "false");
const RESUME: Parameter = Parameter::new(
    "resume",
    "whether a poll with a key and no offset goes on where its process stopped",
    "false",
);

pub(super) const LOG: AcceptedSettings = AcceptedSettings {
    name: "log",
    parameters: &[SUBSCRIBED, RESUME],
    make: Make::Fixed(|options| {
        let subscribed = options.flag(SUBSCRIBED.name)?;
        let log = if subscribed { accounting::Log::subscribed() } else { accounting::Log::new() };
        let is_given = options.settings.options.contains_key(RESUME.name);
        Ok(Box::new(log.resuming(is_given.then_some(options.flag(RESUME.name)?))))
    }),
};
