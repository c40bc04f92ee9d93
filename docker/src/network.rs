//! Network of a run: a separate bridge with an unused subnet.

use std::net::Ipv4Addr;

use bollard::models::{Ipam, IpamConfig, NetworkCreateRequest};
use tribunal_cluster::{ClusterError, Ledger, LedgerEntry};
use tribunal_history::Seed;
use tribunal_netfault::Subnet;

use crate::engine::{Engine, cannot, error_text, status};
use crate::labels;

/// Maximum number of subnets to try. The engine rejects a subnet if it is in use.
const TRIES_MAX: u32 = 32;

/// The range 198.18.0.0/15 is reserved for tests of network devices (RFC 2544), so the subnets do
/// not hide a real network. It has 512 subnets of 256 addresses.
const RANGE: u32 = u32::from_be_bytes([198, 18, 0, 0]);
const SUBNETS: u32 = 512;

/// A block of addresses that is in use.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Block {
    address: u32,
    bits: u32,
}

impl Block {
    const fn mask(self) -> u32 {
        match self.bits {
            0 => 0,
            bits => u32::MAX << (32 - bits),
        }
    }

    /// Whether the block shares an address with the subnet that begins at `subnet`.
    const fn overlaps(self, subnet: u32) -> bool {
        subnet & self.mask() == self.address & self.mask() || self.address & 0xffff_ff00 == subnet
    }

    /// Parses a block such as `198.18.4.0/24`.
    fn parse(text: &str) -> Option<Block> {
        let (address, bits) = text.split_once('/')?;
        let bits = bits.parse().ok().filter(|bits| *bits <= 32)?;
        Some(Block { address: u32::from(address.parse::<Ipv4Addr>().ok()?), bits })
    }
}

/// Network of a run.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    pub(crate) name: String,
    pub(crate) subnet: Subnet,
}

impl Network {
    /// Creates the run's network on the first free subnet. The run's id determines the first subnet
    /// to try.
    pub(crate) async fn create(engine: &Engine, ledger: &Ledger) -> Result<Network, ClusterError> {
        let mark = ledger.mark();
        let name = labels::network(mark);
        ledger.enter(&LedgerEntry::Object { kind: "network".into(), name: name.clone() })?;
        let taken = used_blocks(engine).await?;
        let mut refusals = Vec::new();
        for subnet in candidates(&mark.run_id, &taken).take(TRIES_MAX as usize) {
            let request = NetworkCreateRequest {
                name: name.clone(),
                driver: Some("bridge".into()),
                ipam: Some(Ipam {
                    config: Some(vec![IpamConfig {
                        subnet: Some(subnet.to_string()),
                        gateway: Some(subnet.gateway().to_string()),
                        ..Default::default()
                    }]),
                    ..Default::default()
                }),
                labels: Some(labels::of_run(mark)),
                ..Default::default()
            };
            match engine.bounded(engine.docker().create_network(request)).await {
                Ok(_) => return Ok(Network { name, subnet }),
                Err(error) if is_overlap(&error_text(&error)) => {
                    refusals.push(format!("{subnet}: {}", error_text(&error)));
                }
                Err(error) => return Err(cannot("create the run's network", &error)),
            }
        }
        Err(no_subnet(&refusals))
    }
}

fn no_subnet(refusals: &[String]) -> ClusterError {
    let last = refusals.last().map_or_else(String::new, |last| format!(" (last {last})"));
    ClusterError::Environment {
        what: format!("no free subnet in 198.18.0.0/15 for the run's network{last}"),
        remedy: "remove networks that dead runs left with `tribunal clean`, or others with \
                 `docker network prune`; or a route over that range, as some VPNs set (ip route)"
            .into(),
    }
}

/// Number of free subnets in the reserved range.
pub(crate) async fn free_subnets(engine: &Engine) -> Result<usize, ClusterError> {
    let taken = used_blocks(engine).await?;
    Ok(candidates("", &taken).count())
}

/// Whether the engine's message says that a subnet is in use.
fn is_overlap(error_text: &str) -> bool {
    // The second text is Podman's.
    ["overlap", "is already used"].iter().any(|it| error_text.to_ascii_lowercase().contains(it))
}

fn candidates<'a>(run_id: &str, taken: &'a [Block]) -> impl Iterator<Item = Subnet> + use<'a> {
    let first = Seed(0).child(run_id).random().below(u64::from(SUBNETS)) as u32;
    (0..SUBNETS)
        .map(move |step| RANGE + (first + step) % SUBNETS * 256)
        .filter(|subnet| !taken.iter().any(|block| block.overlaps(*subnet)))
        .map(|subnet| Subnet::at(subnet.into()))
}

/// Address blocks used by other networks of the engine and by routes of this machine.
async fn used_blocks(engine: &Engine) -> Result<Vec<Block>, ClusterError> {
    let networks = engine.networks(None).await;
    let networks = networks.map_err(|error| cannot("list networks", &error))?;
    let configs = networks.into_iter().filter_map(|network| network.ipam?.config).flatten();
    let of_engine = configs.filter_map(|config| Block::parse(&config.subnet?));
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    Ok(of_engine.chain(routed(&routes)).collect::<Vec<_>>())
}

/// Parses a table in the format of `/proc/net/route`, where addresses are hexadecimal in the
/// machine's byte order. Skips the default route, because it does not occupy an address block.
fn routed(table: &str) -> Vec<Block> {
    let route = |line: &str| {
        let mut fields = line.split_ascii_whitespace().skip(1);
        let number = |text: &str| u32::from_str_radix(text, 16).ok().map(u32::to_be);
        let address = number(fields.next()?)?;
        let mask = number(fields.nth(5)?)?;
        (mask != 0).then_some(Block { address, bits: mask.leading_ones() })
    };
    table.lines().skip(1).filter_map(route).collect()
}

/// Removes a network. Succeeds if it no longer exists.
pub(crate) async fn remove(engine: &Engine, id: &str) -> Result<(), String> {
    match engine.bounded(engine.docker().remove_network(id)).await {
        Ok(()) => Ok(()),
        Err(error) if status(&error) == Some(404) => Ok(()),
        Err(error) => Err(error_text(&error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::fake;

    fn block(text: &str) -> Block {
        Block::parse(text).unwrap()
    }

    #[test]
    fn a_run_avoids_subnets_in_use() {
        let free: Vec<_> = candidates("a run", &[]).collect();
        assert_eq!(free.len(), 512);
        let first = free[0];
        assert_eq!(candidates("a run", &[]).next(), Some(first), "the id decides");
        let taken = [block(&first.to_string())];
        assert_eq!(candidates("a run", &taken).next(), Some(free[1]));
        assert_eq!(candidates("a run", &[block("198.18.0.0/16")]).count(), 256);
        assert_eq!(candidates("a run", &[block("198.16.0.0/12")]).count(), 0);
        assert_eq!(candidates("a run", &[block("198.19.7.128/25")]).count(), 511);
        assert_eq!(candidates("a run", &[block("10.0.0.0/8")]).count(), 512);
        let ids: std::collections::BTreeSet<_> =
            (0..20).filter_map(|id| candidates(&format!("run {id}"), &[]).next()).collect();
        assert!(ids.len() > 15, "different runs begin at different subnets");
    }

    #[tokio::test]
    async fn a_lack_of_subnets_is_reported_with_a_remedy() {
        let answers = vec![
            fake::VERSION,
            ("GET /networks", 200, "[]"),
            ("POST /networks/create", 403, r#"{"message":"Pool overlaps with other one"}"#),
        ];
        let engine = Engine::connect_to(&fake::engine(answers).await).await.unwrap();
        let folder = tempfile::tempdir().unwrap();
        let ledger = Ledger::create(folder.path(), "a run").unwrap();
        let text = Network::create(&engine, &ledger).await.unwrap_err().to_string();
        assert!(text.starts_with("no free subnet in 198.18.0.0/15"), "{text}");
        assert!(text.contains("(last 198.1") && text.contains("tribunal clean"), "{text}");
        let entered = Ledger::names_objects(ledger.path()).unwrap();
        assert!(entered, "the ledger has an entry before the engine has a network");
    }

    #[test]
    fn the_kernels_table_of_routes_is_parsed() {
        let table = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\n\
                     eth0\t00000000\t010011AC\t0003\t0\t0\t0\t00000000\t0\t0\t0\n\
                     br-1\t000112C6\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0\n";
        if cfg!(target_endian = "little") {
            assert_eq!(routed(table), [block("198.18.1.0/24")]);
        }
        assert!(routed("nonsense\nmore nonsense").is_empty());
        assert!(Block::parse("198.18.0.0/33").is_none() && Block::parse("fe80::/64").is_none());
        assert!(is_overlap("Pool overlaps with other one on this address space"));
    }
}
