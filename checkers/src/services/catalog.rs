//! Checkers for the catalog of a service's instances.
//!
//! | Operation | Argument | Result |
//! |---|---|---|
//! | `add` starts and registers | `[id node weight]` | index of its event |
//! | `remove` deregisters | id | index afterwards |
//! | `delete` kills | id | |
//! | `read` lists | | `[index instances]` |
//! | `poll` watches | index | `[index events]`, each `[index change instance]` |
//! | `get` sends a request | name of the balancer | `[id outcome current-or-old listed]` |

mod answers;
mod balance;
mod listings;
mod order;
#[cfg(test)]
mod tests;

pub(crate) use listings::Listings;
pub(crate) use order::CatalogOrder;
