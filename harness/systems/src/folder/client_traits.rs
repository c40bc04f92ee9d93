//! Statements of a folder about its client program.

use tribunal_history::{BrokerFeature, Plan};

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

    /// Sentence on the parts of the workload that the client does not serve.
    #[doc(hidden)]
    pub fn untested_features(&self, plan: &Plan) -> Option<String> {
        let served = self.broker_features();
        let untested = BrokerFeature::ALL.into_iter().filter(|(it, _)| !served.contains(it));
        let names: Vec<&str> = untested.map(|(_, name)| name).collect();
        let is_built_in = plan.workload == "broker" && self.workload_programs(plan).is_none();
        (is_built_in && !names.is_empty()).then(|| {
            format!("not tested: {}; `serves` in [client] turns them on", names.join(", "))
        })
    }
}
