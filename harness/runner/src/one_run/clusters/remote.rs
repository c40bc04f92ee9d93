//! Cluster on the machines of a provider.

use tribunal_cluster::{Cluster, ProxiedLinks};
use tribunal_remote::{Provider, RemoteOptions, remote_cluster};

use super::live::LiveParts;

pub(super) fn remote(parts: LiveParts<'_>, provider: Box<dyn Provider>) -> Box<dyn Cluster> {
    let faulty = ProxiedLinks::needed_by(&parts.plan.schedule.faults);
    let options = RemoteOptions {
        folder: parts.folder,
        ledger: parts.ledger,
        token: parts.token,
        lossy: parts.lossy,
        origin: parts.origin.into(),
        program: parts.program,
        seed: parts.plan.seed.child("remote"),
        ports: parts.ports,
        link_faults: faulty != ProxiedLinks::NONE,
        client_faults: faulty.clients,
        uploads: parts.uploads,
    };
    Box::new(remote_cluster(options, provider))
}
