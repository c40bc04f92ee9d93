//! Operations of the workload `broker` that only some clients serve.

use serde::Deserialize;

/// Optional part of the workload `broker`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub enum BrokerFeature {
    /// Transactions that end with the step `abort`.
    Abort,
    /// Transactions of up to six sends and polls, with the step `wait` between them.
    LongTxn,
    /// Transactions with the step `commit`, which commits offsets of the group.
    TxnCommit,
    /// The function `assign`, after which a client polls outside the group.
    Assign,
    /// The function `send-many`, with several sends in flight and no transaction.
    SendMany,
}

impl BrokerFeature {
    /// All features, with their names in `system.toml`.
    pub const ALL: [(BrokerFeature, &str); 5] = [
        (BrokerFeature::Abort, "abort"),
        (BrokerFeature::LongTxn, "long-txn"),
        (BrokerFeature::TxnCommit, "txn-commit"),
        (BrokerFeature::Assign, "assign"),
        (BrokerFeature::SendMany, "send-many"),
    ];
}
