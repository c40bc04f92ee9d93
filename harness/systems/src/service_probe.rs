//! Question whether one of Tribunal's own nodes serves clients.

use std::io;
use std::net::SocketAddr;

use bytes::Bytes;
use futures_util::{SinkExt as _, StreamExt as _};
use tokio_util::codec::{Framed, LengthDelimitedCodec};
use tribunal_cluster::private_network::{self, Dialler};
use tribunal_history::{Function, Operation, Value};
use tribunal_nodes::tls::Security;
use tribunal_nodes::{
    Answer, Hello, Refusal, Request, RequestBody, Response, decode_frame, encode_frame,
};

/// Key that no workload uses.
const UNUSED_KEY: i64 = -1;

/// Whether the node at `address` answers a read in each of its groups. The reads need no session
/// and change no object, so a history need not contain them. The caller sets the time limit.
pub async fn node_serves(address: SocketAddr, security: &Security) -> bool {
    read_each_group(address, security).await.unwrap_or(false)
}

async fn read_each_group(address: SocketAddr, security: &Security) -> io::Result<bool> {
    let stream = private_network::connect(Dialler::Client, address).await?;
    stream.set_nodelay(true)?;
    let mut frames = Framed::new(security.connect(stream).await?, LengthDelimitedCodec::new());
    let hello = frames.next().await.transpose()?;
    let Some(hello) = hello.and_then(|frame| decode_frame::<Hello>(&frame)) else {
        return Ok(false);
    };
    for group in 0..hello.groups.max(1) {
        let body = RequestBody::Read(Operation::new(Function::Read, UNUSED_KEY, Value::Nil));
        let request = Request { id: u64::from(group) + 1, group, body };
        frames.send(Bytes::from(encode_frame(&request))).await?;
        let frame = frames.next().await.transpose()?;
        let answer = frame.and_then(|frame| decode_frame::<Answer>(&frame));
        // An object without this read rejects it, but only after the protocol has delivered it.
        let response = answer.map(|answer| answer.response);
        if !matches!(response, Some(Response::Done(_) | Response::Refused(Refusal::Rejected))) {
            return Ok(false);
        }
    }
    Ok(true)
}
