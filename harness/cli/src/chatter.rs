//! `tribunal chatter`: a node that sends numbers to its peers and prints the numbers it receives.
//! Tests use it to observe the effect of faults on links.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{interval, sleep, timeout};
use tribunal_history::NodeId;

use crate::args::NodeArgs;
use crate::exit::{Exit, Failure};

/// Interval between the numbers sent to each peer.
const SEND_INTERVAL: Duration = Duration::from_millis(10);
/// Interval at which the received numbers are printed.
const PRINT_INTERVAL: Duration = Duration::from_millis(20);
/// Time limit for connecting to a peer.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);

/// Options of the node, from its configuration file: its id, its addresses for peers and clients,
/// and the addresses of its peers.
#[derive(Debug, Serialize, Deserialize)]
struct Options {
    node: NodeId,
    peer: SocketAddr,
    client: SocketAddr,
    peers: Vec<(NodeId, SocketAddr)>,
}

/// Latest message from each peer: the number of the connection, and the number in the message.
type Received = Arc<Mutex<BTreeMap<u16, (u64, u64)>>>;

/// Runs `tribunal chatter` until it is killed.
pub(crate) fn command(args: &NodeArgs) -> Result<Exit, Failure> {
    let bad = |reason: String| {
        Failure::new(Exit::Environment, reason, "this command is started by tests")
    };
    let text = std::fs::read(&args.config).map_err(|error| bad(error.to_string()))?;
    let options = serde_json::from_slice(&text).map_err(|error| bad(error.to_string()))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| bad(error.to_string()))?;
    runtime.block_on(run_node(options)).map_err(|error| bad(error.to_string()))?;
    Ok(Exit::Valid)
}

async fn run_node(options: Options) -> std::io::Result<()> {
    let peers = TcpListener::bind(options.peer).await?;
    let clients = TcpListener::bind(options.client).await?;
    println!("ready {}", options.node);
    for (_, address) in options.peers.clone() {
        tokio::spawn(send_numbers(options.node, address));
    }
    let received = Received::default();
    tokio::spawn(receive(peers, Arc::clone(&received)));
    tokio::spawn(echo(clients));
    let mut ticks = interval(PRINT_INTERVAL);
    loop {
        ticks.tick().await;
        let received = received.lock().unwrap_or_else(PoisonError::into_inner).clone();
        for (from, (connection, number)) in received {
            println!("heard n{from} {connection} {number}");
        }
    }
}

/// Sends increasing numbers to one peer. Connects again when the connection breaks.
async fn send_numbers(me: NodeId, address: SocketAddr) {
    let mut number = 0_u64;
    let mut ticks = interval(SEND_INTERVAL);
    for connection in 1..=u64::MAX {
        let Ok(Ok(mut stream)) = timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await else {
            sleep(SEND_INTERVAL).await;
            continue;
        };
        let _ = stream.set_nodelay(true);
        loop {
            ticks.tick().await;
            number += 1;
            let fields = format!("{} {connection} {number}\n", me.0);
            if stream.write_all(fields.as_bytes()).await.is_err() {
                break;
            }
        }
    }
}

async fn receive(listener: TcpListener, received: Received) {
    while let Ok((stream, _)) = listener.accept().await {
        let received = Arc::clone(&received);
        tokio::spawn(async move {
            let mut lines = BufReader::new(stream).lines();
            while let Ok(Some(line)) = lines.next_line().await {
                let mut fields = line.split(' ').map(|word| word.parse::<u64>().unwrap_or(0));
                let (Some(from), Some(connection), Some(number)) =
                    (fields.next(), fields.next(), fields.next())
                else {
                    return;
                };
                let mut received = received.lock().unwrap_or_else(PoisonError::into_inner);
                received.insert(from as u16, (connection, number));
            }
        });
    }
}

/// Sends each client its own data back.
async fn echo(listener: TcpListener) {
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            let (input, mut output) = stream.split();
            let _ = tokio::io::copy(&mut BufReader::new(input), &mut output).await;
        });
    }
}
