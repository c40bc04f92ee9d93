//! Settings of the checker of logs.

use super::{AcceptedSettings, Make, Parameter};
use crate::accounting;

const SUBSCRIBED: Parameter =
    Parameter::new("subscribed", "whether groups move the positions of processes", "false");

pub(super) const LOG: AcceptedSettings = AcceptedSettings {
    name: "log",
    parameters: &[SUBSCRIBED],
    make: Make::Fixed(|options| {
        let subscribed = options.flag(SUBSCRIBED.name)?;
        let log = accounting::Log::new();
        Ok(Box::new(if subscribed { accounting::Log::subscribed() } else { log }))
    }),
};
