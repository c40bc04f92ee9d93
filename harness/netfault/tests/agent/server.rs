//! Tests of the agent's protocol, of its end, and of healing.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use tribunal_history::PacketFault;
use tribunal_netfault::agent_client::{AgentClient, AgentClientError};
use tribunal_netfault::protocol::{CutFate, Reply, Response, Wanted, Way};

use crate::cuts::{add_table, tables};
use crate::lab::{
    AGENT_PORT, Agent, BREAKS, CONTAINER_CAPABILITIES, CUTS, Lab, NODE, PACKET_FAULTS,
    TEST_TIMEOUT, TOKEN, cuts, deadline, impairment, link, start_process,
};

/// Sends lines and returns the replies. Stops when each line has a reply or the agent closes the
/// connection.
fn exchange(lines: &[&str]) -> Vec<Response> {
    let stream = TcpStream::connect((NODE, AGENT_PORT)).expect("an agent");
    stream.set_read_timeout(Some(TEST_TIMEOUT)).expect("a timeout");
    for line in lines {
        // Ignore an error: the agent may already have closed the connection.
        let _ = (&stream).write_all(format!("{line}\n").as_bytes());
    }
    let replies = BufReader::new(&stream).lines().take(lines.len()).map_while(Result::ok);
    replies.map(|line| serde_json::from_str(&line).expect("a reply")).collect()
}

#[test]
fn wrong_tokens_and_invalid_requests_are_refused() {
    Lab::run(|lab| {
        let agent = Agent::start_alone(lab, Duration::from_secs(15));
        let hello = |version: u32, token: &str| {
            format!(r#"{{"number":1,"ask":{{"hello":{{"version":{version},"token":"{token}"}}}}}}"#)
        };
        let refused = |lines: &[&str], expected: &str| {
            let replies = exchange(lines);
            let Some(Response { reply: Reply::Refused { reason }, .. }) = replies.last() else {
                panic!("{replies:?}");
            };
            assert!(reason.contains(expected), "{reason}");
            replies.len()
        };
        let read = r#"{"number":2,"ask":"read"}"#;
        assert_eq!(refused(&[&hello(1, "another"), read], "wrong token"), 1);
        assert_eq!(refused(&[&hello(9, TOKEN), read], "version 1, not 9"), 1);
        assert_eq!(refused(&[read, read], "hello first"), 1);
        assert_eq!(refused(&["GET / HTTP/1.1", read], "invalid request"), 1);
        assert_eq!(refused(&[&hello(1, TOKEN), read, "nonsense"], "invalid request"), 3);
        let long = "x".repeat(300 << 10);
        assert_eq!(exchange(&[&long]).len(), 0);
        assert_eq!(exchange(&[&hello(1, TOKEN), &long, read]).len(), 1);
        // The agent also closes a connection that sends nothing.
        let silent = TcpStream::connect((NODE, AGENT_PORT))?;
        silent.set_read_timeout(Some(TEST_TIMEOUT))?;
        assert_eq!(BufReader::new(silent).lines().count(), 0);
        let address = SocketAddr::from((NODE, AGENT_PORT));
        let connect = AgentClient::connect(address, "another".to_owned(), deadline());
        let error = agent.runtime.block_on(connect).map(drop).expect_err("another token");
        let reason = "wrong token".to_owned();
        assert_eq!(error, AgentClientError::Refused { address, reason });
        Ok(())
    });
}

#[test]
fn an_agent_without_a_controller_heals_and_ends() {
    Lab::run(|lab| {
        Agent::start(lab).needs(&[CUTS])?;
        let mut agent = Agent::start_alone(lab, Duration::from_millis(300));
        assert_eq!(agent.ended(), Some(3), "no controller connected");
        let patience = Duration::from_millis(500);
        let mut agent = Agent::start_with(lab, patience, CONTAINER_CAPABILITIES);
        let begin = Instant::now();
        while begin.elapsed() < 3 * patience {
            agent.set(cuts(&[(Way::In, CutFate::Drop)]), Vec::new());
        }
        assert_eq!(lab.node.inside(tables), ["tribunal"]);
        agent.leave();
        assert_eq!(agent.ended(), Some(3), "the last controller disconnected");
        assert!(lab.node.inside(tables).is_empty());
        Ok(())
    });
}

#[test]
fn an_agent_reports_missing_capabilities() {
    Lab::run(|lab| {
        Agent::start(lab).needs(&[CUTS, PACKET_FAULTS, BREAKS])?;
        let abilities = |capabilities| {
            let abilities = Agent::start_with(lab, TEST_TIMEOUT, capabilities).abilities.clone();
            println!("{abilities:?}");
            [abilities.no_cuts, abilities.no_packets, abilities.no_breaks]
        };
        assert_eq!(abilities(CONTAINER_CAPABILITIES), [None, None, None]);
        let [cuts, packets, breaks] = abilities("12");
        assert_eq!((cuts, breaks), (None, None));
        assert!(packets.expect("no raw socket").contains("CAP_NET_RAW"));
        for why in abilities("13") {
            assert!(why.as_ref().is_some_and(|why| why.contains("CAP_NET_ADMIN")), "{why:?}");
        }
        let agent = Agent::start_with(lab, TEST_TIMEOUT, "13");
        agent.heal();
        let error = agent.try_set(one_cut(), Vec::new()).expect_err("not here");
        assert!(error.to_string().contains("no cuts here: nftables"), "{error}");
        Ok(())
    });
}

fn one_cut() -> Wanted {
    cuts(&[(Way::In, CutFate::Drop)])
}

#[test]
fn a_client_reconnects_and_repeats_its_request() {
    Lab::run(|lab| {
        Agent::start(lab).needs(&[CUTS])?;
        let mut agent = Agent::start(lab);
        agent.set(cuts(&[(Way::In, CutFate::Drop)]), Vec::new());
        agent.signal(nix::sys::signal::Signal::SIGKILL);
        agent.ended();
        // Before Linux 5.12, the table stays.
        add_table(lab, c"tribunal");
        let again = Agent::start_alone(lab, Duration::from_secs(15));
        // The new agent has removed the cuts of the killed one, and the client sends its request
        // again.
        assert!(lab.node.inside(tables).is_empty());
        agent.set(cuts(&[(Way::In, CutFate::Drop)]), Vec::new());
        assert_eq!(lab.node.inside(tables), ["tribunal"]);
        drop(again);
        let soon = tokio::time::Instant::now() + Duration::from_millis(200);
        let address = SocketAddr::from((NODE, AGENT_PORT));
        let connect = AgentClient::connect(address, TOKEN.to_owned(), soon);
        let error = agent.runtime.block_on(connect).map(drop).expect_err("no agent listens");
        assert!(error.to_string().contains("refused"), "{error}");
        Ok(())
    });
}

#[test]
fn heal_works_with_and_without_an_agent() {
    Lab::run(|lab| {
        Agent::start(lab).needs(&[CUTS, PACKET_FAULTS])?;
        let heal = || {
            start_process(lab, "heal", TEST_TIMEOUT, CONTAINER_CAPABILITIES)
                .wait()
                .expect("a process")
                .code()
        };
        assert_eq!(heal(), Some(0), "nothing to heal");
        let mut agent = Agent::start(lab);
        let mut wanted = impairment(PacketFault::default(), 1);
        wanted.cuts = cuts(&[(Way::In, CutFate::Drop)]).cuts;
        agent.set(wanted.clone(), Vec::new());
        assert_eq!((lab.node.inside(tables).len(), lab.host_routes()), (1, 1));
        assert_eq!(heal(), Some(0), "a running agent");
        assert_eq!((lab.node.inside(tables).len(), lab.host_routes()), (0, 0));
        agent.set(wanted, Vec::new());
        agent.signal(nix::sys::signal::Signal::SIGKILL);
        agent.ended();
        assert_eq!((lab.node.inside(tables).len(), lab.host_routes()), (0, 0));
        // Before Linux 5.12, the table stays.
        add_table(lab, c"tribunal");
        assert_eq!(heal(), Some(0), "an agent that has ended");
        assert_eq!(lab.node.inside(tables).len(), 0);
        Ok(())
    });
}

#[test]
fn a_probe_leaves_the_cuts_of_a_running_agent() {
    Lab::run(|lab| {
        let agent = Agent::start(lab);
        agent.needs(&[CUTS])?;
        agent.set(one_cut(), Vec::new());
        let runtime = tokio::runtime::Builder::new_current_thread().build()?;
        let probed = lab.node.inside(|| runtime.block_on(tribunal_netfault::agent::probe()))?;
        assert_eq!(probed, agent.abilities);
        assert_eq!(lab.node.inside(tables), ["tribunal"]);
        Ok(())
    });
}

#[test]
fn a_refused_set_changes_nothing() {
    Lab::run(|lab| {
        Agent::start(lab).needs(&[CUTS, PACKET_FAULTS])?;
        let agent = Agent::start(lab);
        let before = cuts(&[(Way::In, CutFate::Drop)]);
        agent.set(before.clone(), Vec::new());
        // Packets to the node's own address do not leave the namespace, so this request fails. The
        // cut in the same request must not come into force.
        let mut wanted = impairment(PacketFault::default(), 1);
        wanted.packets[0].peer = NODE;
        wanted.cuts = cuts(&[(Way::Out, CutFate::Drop)]).cuts;
        let error = agent.try_set(wanted, Vec::new()).expect_err("no route leaves the namespace");
        assert!(error.to_string().contains("do not leave"), "{error}");
        assert_eq!(lab.host_routes(), 0);
        let state = agent.set(before, Vec::new());
        assert_eq!(state.links.len(), 1, "only the link of the first set was named");
        assert_eq!(state.links[0].link, link(Way::In));
        Ok(())
    });
}
