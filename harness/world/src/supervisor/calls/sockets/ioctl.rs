//! `ioctl` on Internet sockets.

use nix::errno::Errno;

use super::DONE;
use crate::network::{Protocol, SocketId, State};
use crate::supervisor::World;
use crate::supervisor::call::{Call, Handled, Outcome};

// Requests of `linux/sockios.h` and `asm-generic/ioctls.h`. Their type in libc varies.
const SIOCINQ: u32 = 0x541b;
const SIOCOUTQ: u32 = 0x5411;
const SIOCOUTQNSD: u32 = 0x894b;
const SIOCATMARK: u32 = 0x8905;
const FIONCLEX: u32 = 0x5450;
const FIOCLEX: u32 = 0x5451;
const FIOASYNC: u32 = 0x5452;
/// First of the requests on sockets, and first and last of those on network devices.
const SOCKET_FIRST: u32 = 0x8900;
const DEVICE_FIRST: u32 = 0x8910;
const DEVICE_LAST: u32 = 0x89ff;

impl World {
    pub(super) fn socket_ioctl(&mut self, call: &Call, id: SocketId) -> Handled {
        let socket = self.network.socket(id);
        let is_tcp = socket.protocol == Protocol::Tcp;
        let value = match call.args[1] as u32 {
            FIONCLEX | FIOCLEX => return Ok(Outcome::Pass),
            SIOCINQ | SIOCOUTQ | SIOCOUTQNSD if socket.state == State::Listen => Err(Errno::EINVAL),
            SIOCINQ => Ok(socket.unread()),
            SIOCOUTQ => Ok(socket.statistics().unacknowledged),
            SIOCOUTQNSD | SIOCATMARK if !is_tcp => Err(Errno::ENOTTY),
            SIOCOUTQNSD => Ok(socket.statistics().unsent),
            SIOCATMARK => Ok(0),
            DEVICE_FIRST..=DEVICE_LAST => return self.device_ioctl(call),
            request @ (FIOASYNC | SOCKET_FIRST..DEVICE_FIRST) => {
                Err(self.lack_on_socket(call, super::gap_names::ioctl(request)))
            }
            _ => Err(Errno::ENOTTY),
        }?;
        call.memory.write_int(call.args[2], value as i32).and(DONE)
    }

    /// Asks the kernel through a real socket, so that the answer agrees with netlink and `/proc`.
    fn device_ioctl(&mut self, call: &Call) -> Handled {
        let kind = [libc::AF_INET as u64, libc::SOCK_DGRAM as u64, 0];
        let real = self.execute(call, libc::SYS_socket, &kind)? as u64;
        let result = self.execute(call, libc::SYS_ioctl, &[real, call.args[1], call.args[2]]);
        self.execute(call, libc::SYS_close, &[real])?;
        result.map(Outcome::Return)
    }
}
