//! Clients that lack a right and try to use it nevertheless.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use tokio::time::{sleep, timeout};
use tokio_util::codec::{Framed, LengthDelimitedCodec};
use tribunal_cluster::private_network::{self, Dialler};
use tribunal_history::{Finding, NodeId, Verdict};
use tribunal_nodes::tls::{Authority, Identity, Right, Security, TlsError};
use tribunal_nodes::{Answer, Refusal, Request, RequestBody, Response, decode_frame, encode_frame};

/// Time limit for one attempt, and pause after it.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

/// Certificates of the workload's clients and of the unauthorized ones.
#[derive(Clone, Default)]
pub struct ClientSecurity {
    /// Certificate of the workload's clients, if they use TLS.
    pub security: Security,
    /// Clients that try what they have no right to.
    pub unauthorized: Vec<UnauthorizedClient>,
}

impl ClientSecurity {
    /// Issues the certificates of the clients.
    ///
    /// # Errors
    /// If the system gives no random numbers.
    pub fn new(authority: &Authority) -> Result<ClientSecurity, TlsError> {
        let of = |identity: &Identity| Security::new(identity, false);
        let reader = authority.issue("reader", Right::Read)?;
        // This client trusts the nodes, but its certificate is from another authority.
        let other = Authority::new()?.issue("other authority", Right::Write)?;
        let other = other.with_authority_of(&reader);
        let unauthorized = vec![
            UnauthorizedClient { who: "a client that may only read", security: of(&reader)? },
            UnauthorizedClient { who: "a client of another authority", security: of(&other)? },
        ];
        let security = of(&authority.issue("workload", Right::Write)?)?;
        Ok(ClientSecurity { security, unauthorized })
    }
}

/// Name of the check that unauthorized clients make.
pub const RIGHTS: &str = tribunal_history::properties::RIGHTS;

/// Client that lacks a right and tries to use it nevertheless.
#[derive(Clone)]
pub struct UnauthorizedClient {
    /// Description, such as `a client that may only read`.
    pub who: &'static str,
    /// Certificate of the client.
    pub security: Security,
}

/// Result of one attempt.
enum Attempt {
    Admitted,
    Refused,
    /// The node was down, was cut off, or knew no leader.
    Undecided,
}

impl UnauthorizedClient {
    /// Asks each node in turn for a session, which only clients with the right to write may get.
    /// Ends with a violation once a node opens one, and otherwise when `stop` completes.
    pub async fn run(self, nodes: Vec<(NodeId, SocketAddr)>, stop: impl Future) -> Finding {
        let (who, mut refusals) = (self.who, 0_u64);
        let attempts = async {
            for (node, address) in nodes.iter().cycle() {
                match timeout(ATTEMPT_TIMEOUT, self.attempt(*address)).await {
                    Ok(Attempt::Admitted) => return Some(*node),
                    Ok(Attempt::Refused) => refusals += 1,
                    Ok(Attempt::Undecided) | Err(_) => {}
                }
                sleep(PAUSE).await;
            }
            None
        };
        let admitted_by = tokio::select! {
            node = attempts => node,
            _ = stop => None,
        };
        let (verdict, anomaly, summary) = match (admitted_by, refusals) {
            (Some(node), _) => {
                (Verdict::Invalid, "missing right", format!("{node} opened a session for {who}"))
            }
            (None, 0) => (Verdict::Unknown, "", format!("no node answered {who}")),
            (None, _) => (Verdict::Valid, "", format!("{who} was refused {refusals} times")),
        };
        Finding {
            checker: RIGHTS.to_owned(),
            verdict,
            anomaly: anomaly.to_owned(),
            subject: admitted_by.map(|node| node.to_string()).unwrap_or_default(),
            summary,
            details: Vec::new(),
            at: None,
            witness: None,
            misfit: None,
            cost: tribunal_history::Cost::default(),
        }
    }

    async fn attempt(&self, address: SocketAddr) -> Attempt {
        match self.ask_for_session(address).await {
            Ok(Some(Response::Session(_))) => Attempt::Admitted,
            Ok(Some(Response::Refused(Refusal::Forbidden))) => Attempt::Refused,
            // The node sent a TLS alert, because it rejects the certificate.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Attempt::Refused,
            Ok(_) | Err(_) => Attempt::Undecided,
        }
    }

    /// Response of the node; `None` if it closes the connection without one.
    async fn ask_for_session(&self, address: SocketAddr) -> io::Result<Option<Response>> {
        let wire = self
            .security
            .connect(private_network::connect(Dialler::Client, address).await?)
            .await?;
        let mut frames = Framed::new(wire, LengthDelimitedCodec::new());
        let _hello = frames.next().await.transpose()?;
        let request = Request { id: 1, group: 0, body: RequestBody::OpenSession };
        frames.send(Bytes::from(encode_frame(&request))).await?;
        let frame = frames.next().await.transpose()?;
        Ok(frame.and_then(|frame| decode_frame::<Answer>(&frame)).map(|answer| answer.response))
    }
}
