//! Uses the network agent through the paths of `tribunal-docker`.

use std::time::Duration;

use tribunal_docker::agent::{AgentError, AgentOptions, Fate, fate, heal, probe, run};
use tribunal_docker::agent_client::{AgentClient, AgentClientError, AgentState};
use tribunal_docker::protocol::{
    Abilities, Ask, Cut, CutFate, ImpairmentCounters, LINE_BYTES_MAX, LinkFigures, LinkImpairment,
    Path, Reply, Request, Response, VERSION, Wanted, Way,
};
use tribunal_history::{Link, NodeId, PacketFault};

#[test]
fn messages_of_the_agent_are_built_and_read() {
    let (link, peer) = (Link::between(NodeId(1), NodeId(2)), [127, 0, 0, 2].into());
    let path = Path { link, way: Way::In, peer, port: 1 };
    let fault = PacketFault { loss_ppm: 1_000_000, ..PacketFault::default() };
    assert!(matches!(fate(&fault, 1, 0), Fate { lost: true, .. }));
    let packets = vec![LinkImpairment { link, peer, fault, seed: 1 }];
    let wanted = Wanted { cuts: vec![Cut { path, fate: CutFate::Drop }], packets };
    let harmed = ImpairmentCounters::default();
    let links = vec![LinkFigures { link, cut_packets: 0, cut_bytes: 0, harmed }];
    let messages = (
        Request { number: 1, ask: Ask::Hello { version: VERSION, token: "a".into() } },
        Request { number: 2, ask: Ask::Set { wanted, breaks: vec![path] } },
        Response { number: 2, reply: Reply::State { links, broken: 0 } },
    );
    let line = serde_json::to_string(&messages).unwrap();
    assert!(line.len() < LINE_BYTES_MAX);
    assert_eq!(serde_json::from_str::<(Request, Request, Response)>(&line).unwrap(), messages);
}

#[expect(dead_code, reason = "it must only compile: an agent would change this machine's network")]
async fn calls(listen: std::net::SocketAddr, by: tokio::time::Instant) -> Result<(), AgentError> {
    let options = AgentOptions { listen, token: "a".into(), patience: Duration::ZERO };
    let _: Abilities = probe().await?;
    run(options.clone()).await?;
    let client: tribunal_docker::AgentClient =
        AgentClient::connect(listen, "a".into(), by).await.unwrap().0;
    let _: [Result<AgentState, AgentClientError>; 2] =
        [client.set(Wanted::default(), Vec::new(), by).await, client.read(by).await];
    heal(options).await
}
