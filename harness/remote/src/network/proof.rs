//! Experiments before the load: from which addresses a site sees its callers, and whether a cut
//! stops a connection. They use the system's ports, because a firewall may admit no others.
//!
//! Behind NAT or a proxy, a connection does not arrive from an address of its sender, and cuts
//! would miss it.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};
use tribunal_cluster::ClusterError;
use tribunal_history::{Link, NodeId};
use tribunal_netfault::protocol::{Cut, CutFate, Path, Wanted, Way};

use super::line::Line;
use super::members::{Member, own_addresses, scope};
use super::question::{Counters, Question};
use super::{lost, refusal, relay};
use crate::channel::Stream;

/// Time limit for a connection from the controller. It allows for one lost packet.
const DIRECT_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Time limit for a connection between sites, and for a cut to count a packet.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which a cut must stop a connection, beyond twice the time that one took before.
const CUT_MARGIN: Duration = Duration::from_millis(100);

const TRANSLATED: &str =
    "cuts would miss; use addresses between which there is no NAT, proxy or service mesh";

/// Experiments on connections to one site.
pub(super) struct Target<'a> {
    pub(super) members: &'a [Member],
    pub(super) lines: &'a [Line],
    pub(super) slot: usize,
    /// Whether the system's ports belong to a server that the run did not start.
    pub(super) is_existing: bool,
}

impl Target<'_> {
    /// Address from which the site sees this process; `None` if a connection does not arrive there,
    /// or looks like one from a node.
    pub(super) async fn client_address(&self) -> Result<Option<Ipv4Addr>, ClusterError> {
        let address = self.listen(self.member().client_ports[0]).await;
        let mut seen = None;
        if let Ok(Ok(socket)) = timeout(DIRECT_TIMEOUT, TcpStream::connect(address)).await
            && let Ok(own) = socket.local_addr()
        {
            // On the controller's network, another machine may have this address.
            let callers = self.callers(address).await.unwrap_or_default();
            let translated = callers.iter().find(|it| it.port() == own.port());
            // Among other callers, an equal port may be chance.
            let translated = translated.filter(|_| callers.len() == 1);
            seen = callers.iter().find(|it| **it == own).or(translated).map(SocketAddr::ip);
        }
        self.stop_listening().await?;
        let is_node = |it| self.members.iter().any(|member| member.addresses.contains(&it));
        Ok(match seen {
            Some(IpAddr::V4(it)) if !it.is_loopback() && !is_node(it.into()) => Some(it),
            _ => None,
        })
    }

    /// Checks that the site sees each peer under an address that cuts cover. Tries `ports` in
    /// order, then a free one. Returns a peer's slot with the port at which it has connected.
    pub(super) async fn check_peers(
        &self,
        ports: &[u16],
    ) -> Result<Option<(usize, u16)>, ClusterError> {
        let mut pending: Vec<_> = (0..self.members.len()).filter(|it| *it != self.slot).collect();
        let (mut example, mut failures) = (None, Vec::new());
        for port in ports.iter().chain(&[0]) {
            let address = self.listen(*port).await;
            let dialled = join_all(pending.iter().map(|peer| self.dial(*peer, address))).await;
            let callers = self.callers(address).await?;
            self.stop_listening().await?;
            for (peer, connection) in std::mem::take(&mut pending).into_iter().zip(dialled) {
                if let Err(failure) = connection {
                    pending.push(peer);
                    failures.push((peer, failure));
                    continue;
                }
                self.check_seen(&self.members[peer], &callers)?;
                example.get_or_insert((peer, *port));
            }
            if pending.is_empty() {
                break;
            }
        }
        let failure = failures.into_iter().find(|it| pending.contains(&it.0));
        failure.map_or(Ok(example), |it| Err(it.1))
    }

    fn check_seen(&self, peer: &Member, callers: &[SocketAddr]) -> Result<(), ClusterError> {
        let covered = own_addresses(self.members, peer);
        if callers.iter().any(|it| covered.contains(&it.ip())) {
            return Ok(());
        }
        let other =
            callers.iter().find(|it| self.members.iter().all(|node| node.current != it.ip()));
        let other = other.map(|it| format!(", but one from {}", it.ip())).unwrap_or_default();
        let (name, Member { name: peer, current, .. }) = (&self.member().name, peer);
        let what = format!(
            "addresses are translated: when {peer} connects, {name} sees no connection from \
             {current}{other}"
        );
        Err(refusal(what, TRANSLATED))
    }

    /// Cuts the link from a peer on one port, and heals it. Returns a description of the effect.
    pub(super) async fn prove_cut(&self, peer: usize, port: u16) -> Result<String, ClusterError> {
        let (address, began) = (self.listen(port).await, Instant::now());
        self.dial(peer, address).await?;
        let wait = 2 * began.elapsed() + CUT_MARGIN;
        let link = Link::between(NodeId(peer as u16 + 1), NodeId(self.slot as u16 + 1));
        let path =
            Path { link, way: Way::In, peer: self.members[peer].first, port: address.port() };
        let cuts = vec![Cut { path, fate: CutFate::Drop }];
        self.set(cuts.clone()).await?;
        let (mut attempt, mut stopped) = (Box::pin(self.dial(peer, address)), 0);
        // The attempt has a time limit, which ends this loop.
        while stopped == 0 && timeout(wait, &mut attempt).await.is_err() {
            stopped = self.set(cuts.clone()).await?;
        }
        drop(attempt);
        self.set(Vec::new()).await?;
        if stopped == 0 {
            let (from, to) = (&self.members[peer].name, &self.member().name);
            let what = format!("a cut did not stop a connection from {from} to {to} ({address})");
            return Err(refusal(what, TRANSLATED));
        }
        self.dial(peer, address).await?;
        self.stop_listening().await?;
        Ok(format!("{link} on port {}", address.port()))
    }

    /// Replaces the cuts, and returns the number of packets that cuts have stopped.
    async fn set(&self, cuts: Vec<Cut>) -> Result<u64, ClusterError> {
        let wanted = Wanted { cuts, packets: Vec::new() };
        let question = Question::Set(scope(self.members, self.slot), wanted, Vec::new());
        let (links, _): Counters =
            self.line().ask(question).await.map_err(|why| self.lost(&why))?;
        Ok(links.iter().map(|it| it.cut_packets).sum())
    }

    /// Makes the agent listen, unless a server has the port or may want it. Port 0 is any free one.
    async fn listen(&self, port: u16) -> SocketAddr {
        let mut address = SocketAddr::from((self.member().current, port));
        if port == 0 || !self.is_existing {
            address.set_port(self.line().ask(Question::Listen(address)).await.unwrap_or(port));
        }
        address
    }

    async fn stop_listening(&self) -> Result<(), ClusterError> {
        self.line().ask(Question::StopListening).await.map_err(|why| self.lost(&why))
    }

    async fn callers(&self, address: SocketAddr) -> Result<Vec<SocketAddr>, ClusterError> {
        self.line().ask(Question::Callers(address.port())).await.map_err(|why| self.lost(&why))
    }

    async fn dial(&self, peer: usize, address: SocketAddr) -> Result<Stream, ClusterError> {
        let dialled = timeout(PEER_TIMEOUT, relay::dial(&self.lines[peer].session, address)).await;
        dialled.unwrap_or_else(|late| Err(late.into())).map_err(|error| {
            let (from, to) = (&self.members[peer].name, &self.member().name);
            let what = format!("{from} cannot connect to {to} at {address}: {error}");
            refusal(what, "check this address, and open the system's ports between the nodes")
        })
    }

    fn member(&self) -> &Member {
        &self.members[self.slot]
    }

    fn line(&self) -> &Line {
        &self.lines[self.slot]
    }

    fn lost(&self, why: &str) -> ClusterError {
        lost(&self.member().name, why)
    }
}
