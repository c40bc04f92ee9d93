//! Statements of a folder about its client program.

use tribunal_history::{BrokerFeature, Plan, Promise};

use super::FolderSystem;
use super::description::Client;

impl FolderSystem {
    /// Optional parts of the workload `broker` that the client serves.
    #[doc(hidden)]
    pub fn broker_features(&self) -> &[BrokerFeature] {
        match &self.described.client {
            Client::Program { serves, .. } => serves,
            Client::None | Client::Builtin(_) => &[],
        }
    }

    /// Whether the client may repeat requests, because the servers recognise them.
    #[doc(hidden)]
    pub fn has_idempotent_client(&self) -> bool {
        matches!(self.described.client, Client::Program { is_idempotent: true, .. })
    }

    /// Sentences on the parts of the workload `broker` that the client does not serve, and on a
    /// promise that it cannot test.
    #[doc(hidden)]
    pub fn untested_features(&self, plan: &Plan) -> Vec<String> {
        if plan.workload != "broker" || self.workload_programs(plan).is_some() {
            return Vec::new();
        }
        let served = self.broker_features();
        let untested = BrokerFeature::ALL.into_iter().filter(|(it, _)| !served.contains(it));
        let names = Vec::from_iter(untested.map(|(_, name)| name)).join(", ");
        let parts = format!("not tested: {names}; `serves` in [client] turns them on");
        let levels = self.test_file(plan).claimed;
        let is_linearizable = levels.iter().any(|it| it.0.promise == Promise::Linearizable);
        let promise = "broker judges the promise linearizable only as nothing-lost; the workload \
                       log also finds stale polls";
        let sentences = [(!names.is_empty(), parts), (is_linearizable, promise.to_owned())];
        sentences.into_iter().filter(|it| it.0).map(|it| it.1).collect()
    }
}
