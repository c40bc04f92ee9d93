//! etcd as a caller of the library describes it: commands, ports, roles and a client in Rust.

use std::net::SocketAddr;
use std::process::Command;

use serde_json::{Value as Json, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tribunal_runner::*;

fn etcd(node: &NodeContext) -> Command {
    let [clients, peers] = &node.addresses.ports[..] else { panic!("two ports") };
    let (client, peer) = (clients.nodes[node.node.slot()], peers.nodes[node.node.slot()]);
    let members = NodeId::all(node.nodes).zip(&peers.nodes);
    let members: Vec<_> = members.map(|(id, at)| format!("{id}=http://{}", at.address)).collect();
    let mut command = Command::new("etcd");
    command.args([
        format!("--name={}", node.node),
        format!("--listen-client-urls=http://{}", client.listen),
        format!("--advertise-client-urls=http://{}", client.address),
        format!("--listen-peer-urls=http://{}", peer.listen),
        format!("--initial-advertise-peer-urls=http://{}", peer.address),
        format!("--initial-cluster={}", members.join(",")),
    ]);
    command
}

async fn post(node: SocketAddr, path: &str, body: Json) -> Result<Json, ClientError> {
    let (mut stream, body) = (tokio::net::TcpStream::connect(node).await?, body.to_string());
    let head = format!("POST /v3/{path} HTTP/1.0\r\nContent-Length: {}\r\n\r\n", body.len());
    stream.write_all((head + &body).as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    let parts = answer.split_once("\r\n\r\n").filter(|(head, _)| head.contains(" 200 "));
    Ok(serde_json::from_str(parts.ok_or(answer.as_str())?.1)?)
}

async fn role(node: SocketAddr) -> Option<(Role, u64)> {
    let status = post(node, "maintenance/status", json!({})).await.ok()?;
    let leads = status["leader"] == status["header"]["member_id"];
    let term = status["raftTerm"].as_str()?.parse().ok()?;
    Some((if leads { Role::Leader } else { Role::Follower }, term))
}

/// Client whose node answers reads from its own state.
struct LocalReads(SocketAddr);

impl Client for LocalReads {
    async fn invoke(&mut self, operation: &Operation) -> Result<Outcome, ClientError> {
        // Twelve digits are valid base64, which etcd wants.
        let [key, value] =
            [&operation.key, &operation.value].map(|it| format!("{:0>12}", it.to_string()));
        if operation.function == Function::Write {
            post(self.0, "kv/put", json!({ "key": key, "value": value })).await?;
            return Ok(Outcome::Ok(operation.value.clone()));
        }
        let found = post(self.0, "kv/range", json!({ "key": key, "serializable": true })).await?;
        let value = found["kvs"][0]["value"].as_str().map(str::parse).transpose()?;
        Ok(Outcome::Ok(value.map_or(Value::Nil, Value::Int)))
    }
}

#[test]
#[ignore = "long; TRIBUNAL_FULL_TESTS=1 .ci/slow-tests runs it"]
fn long_test_the_isolated_leader_of_etcd_serves_stale_reads() {
    let version = Command::new("etcd").arg("--version").output();
    if !crate::prerequisites::is_met("TRIBUNAL_REQUIRE_PROGRAMS", version) {
        return;
    }
    let servers = Servers::new("my-etcd", etcd, |node| async move { Ok(LocalReads(node)) });
    let servers = servers.ports(("client", 2379), &[("peer", 2380)]).roles(role);
    let next = |draw: &mut Draw| match draw.below(4) {
        0 => Operation::new(Function::Write, draw.below(2), draw.unique()),
        _ => Operation::new(Function::Read, draw.below(2), Value::Nil),
    };
    let functions = &[Function::Read, Function::Write];
    let test =
        Test::new(servers).workload(OwnWorkload::new("mine", Object::Register, functions, next));
    let test = test.nemesis("isolate-leader").set("operation-timeout", "200ms").set("rate", "100");
    let run = test.set("time-limit", "12s").seed(1).run().unwrap();
    assert_eq!(run.status(), Status::Invalid, "{run}");
    let cut = &run.record().faults[0];
    let leader = cut.observed.as_ref().and_then(|roles| roles.leader()).expect("a leader");
    let links = cut.resolved.as_ref().expect("a cut").severed();
    assert!(
        cut.is_effective() && links.iter().all(|it| it.to_string().contains(&leader.to_string()))
    );
}
