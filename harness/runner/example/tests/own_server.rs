//! Three processes of this package's server, under partitions.

use std::{net::SocketAddr, process::Command};

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tribunal_runner::{Function::*, *};

struct Lines(BufReader<tokio::net::TcpStream>);

async fn connect(node: SocketAddr) -> Result<Lines, ClientError> {
    Ok(Lines(BufReader::new(tokio::net::TcpStream::connect(node).await?)))
}

impl Client for Lines {
    async fn invoke(&mut self, operation: &Operation) -> Result<Outcome, ClientError> {
        self.0.write_all(format!("{} {}\n", operation.key, operation.value).as_bytes()).await?;
        let line = (&mut self.0).lines().next_line().await?.ok_or("no answer")?;
        Ok(Outcome::Ok(if line == "nil" { Value::Nil } else { Value::Int(line.parse()?) }))
    }
}

pub(crate) fn test(caches: bool) -> Test {
    let server = move |NodeContext { addresses: at, .. }: &NodeContext| {
        let first = at.peers.iter().find(|(node, _)| *node == NodeId(1));
        let mut command = Command::new(env!("CARGO_BIN_EXE_server"));
        command.arg(at.client.to_string()).arg(at.peer.to_string());
        command.args(first.map(|it| it.1.to_string())).env("CACHE", caches.to_string());
        command
    };
    let next = |draw: &mut Draw| match draw.below(3) {
        0 => Operation::new(Write, draw.below(8), draw.unique()),
        _ => Operation::new(Read, draw.below(8), Value::Nil),
    };
    let workload = OwnWorkload::new("mostly-reads", Object::Register, &[Read, Write], next);
    let test = Test::new(Servers::new("mine", server, connect).failover(None)).workload(workload);
    test.nemesis("partition").set("time-limit", "8s").seed(1)
}

#[test]
fn the_server_is_linearizable() {
    test(false).run().unwrap().assert_valid();
}

#[test]
fn a_cache_gives_stale_reads() {
    // The caches never agree again, so the final reads would wait for the whole limit.
    let run = test(true).set("recovery-limit", "3s").run().unwrap();
    assert_eq!(run.status(), Status::Invalid, "{run}");
    assert!(run.to_string().contains("Stale read"), "{run}");
}
