//! Rights of the owner of a certificate.

use crate::RequestBody;

/// Right of the owner of a certificate. Each right includes the client requests of the ones before
/// it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Right {
    /// May read.
    Read,
    /// May change the object.
    Write,
    /// May use the admin channel, which changes members, leaders and clocks.
    Admin,
    /// May act as a node of the cluster.
    Node,
}

impl Right {
    /// All rights, the strongest first.
    pub(super) const ALL: [Right; 4] = [Right::Node, Right::Admin, Right::Write, Right::Read];

    /// Name in certificates.
    pub(super) const fn name(self) -> &'static str {
        match self {
            Right::Read => "read.tribunal.internal",
            Right::Write => "write.tribunal.internal",
            Right::Admin => "admin.tribunal.internal",
            Right::Node => "node.tribunal.internal",
        }
    }

    /// Whether a client with this right may send the request.
    pub fn allows(self, request: &RequestBody) -> bool {
        match request {
            RequestBody::Read(_) => true,
            RequestBody::OpenSession | RequestBody::Command { .. } => self >= Right::Write,
            RequestBody::Internal(_) => false,
        }
    }
}
