//! Sockets of the controller, whose address decides which faults affect them.

use std::io;
use std::process::Command;

use tokio::net::TcpSocket;
use tribunal_cluster::private_network::{Dialler, PrivateNetwork};

use crate::network::CONTROLLER_ADDRESS;

/// Network of the world, which this process is in.
pub(super) struct Sockets;

impl PrivateNetwork for Sockets {
    fn socket(&self, dialler: Dialler) -> io::Result<TcpSocket> {
        let socket = TcpSocket::new_v4()?;
        if dialler == Dialler::Controller {
            socket.bind((CONTROLLER_ADDRESS, 0).into())?;
        }
        Ok(socket)
    }

    fn admit(&self, _command: &mut Command) -> io::Result<()> {
        Ok(())
    }
}
