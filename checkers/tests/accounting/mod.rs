//! Tests of the checkers that count elements and sums instead of searching for an order.

mod oracle;
pub(crate) mod script;
mod world;

mod against_oracle;
mod agreement;
mod changed_outcomes;
mod correct_objects;
mod golden;
mod hostile;
mod log;
mod nothing_invented;
mod planted;
mod speed;
mod stores;
mod watches;
