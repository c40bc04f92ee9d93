//! Routes and devices of a network namespace, changed over rtnetlink.

use std::ffi::CStr;
use std::io;
use std::net::{IpAddr, Ipv4Addr};

use netlink_bindings::rt_route::{self, Rtmsg};
use netlink_bindings::utils::find_attr;
use netlink_socket2::{NetlinkSocket, ReplyError};

use super::link_message::{Message, attribute, link};
use super::netlink;

/// Protocol number that marks this agent's routes. It is not assigned in `/etc/iproute2/rt_protos`.
const ROUTE_PROTOCOL: u8 = 84;

/// Attribute of `linux/if_link.h` that says how a device gets its IPv6 address.
const IFLA_INET6_ADDR_GEN_MODE: u16 = 8;

/// `IN6_ADDR_GEN_MODE_NONE`: the kernel gives a device no IPv6 address.
const NO_ADDRESSES: u8 = 1;

/// `RTM_F_LOOKUP_TABLE`: the kernel names the table in which it has found a route.
const LOOKUP_TABLE: u32 = 0x1000;

/// Route that packets take to a peer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Exit {
    /// Device through which the packets leave.
    pub(super) device: String,
    /// Maximum size of a packet on the device, in bytes.
    pub(super) mtu: u32,
    /// Source address of the packets.
    source: Ipv4Addr,
    /// Routing table that has the route.
    table: u32,
}

impl Exit {
    /// Checks that the peer's packets still arrive while another device has the route to it.
    pub(super) fn check_reverse_path_filter(&self) -> Result<(), String> {
        let mode = |device: &str| {
            let text = std::fs::read(format!("/proc/sys/net/ipv4/conf/{device}/rp_filter"));
            text.ok()?.first().copied()
        };
        match mode("all").max(mode(&self.device)) {
            Some(b'1') => Err(format!(
                "strict reverse path filtering would turn them into cuts; set \
                 net.ipv4.conf.{}.rp_filter to 2",
                self.device.replace('.', "/")
            )),
            _ => Ok(()),
        }
    }
}

/// Netlink socket for the routes and devices of the network namespace in which it is first used.
pub(super) struct Routes {
    socket: NetlinkSocket,
}

impl Routes {
    pub(super) fn new() -> Routes {
        Routes { socket: NetlinkSocket::new() }
    }

    /// Current route to `peer`.
    ///
    /// # Errors
    /// If there is no route to `peer`, or if the route does not leave this namespace.
    pub(super) fn exit(&mut self, peer: Ipv4Addr) -> Result<Exit, String> {
        let header = Rtmsg {
            rtm_family: libc::AF_INET as u8,
            rtm_dst_len: 32,
            rtm_flags: LOOKUP_TABLE,
            ..Rtmsg::default()
        };
        let mut request = rt_route::Request::new().op_getroute_do(&header);
        request.encode().push_dst(IpAddr::V4(peer));
        let what = |error: ReplyError| format!("no route to {peer}: {}", netlink::describe(error));
        let mut reply = self.socket.request(&request).map_err(|error| what(error.into()))?;
        let (route, attributes) = reply.recv_one().map_err(what)?;
        if route.rtm_type != libc::RTN_UNICAST {
            return Err(format!(
                "{peer} is not another host, so its packets do not leave this namespace"
            ));
        }
        let device = attributes.get_oif().map_err(|error| what(error.into()))?;
        let source = match attributes.get_prefsrc() {
            Ok(IpAddr::V4(source)) => source,
            _ => return Err(format!("the route to {peer} has no source address")),
        };
        let table = attributes.get_table().unwrap_or(libc::RT_TABLE_MAIN.into());
        drop(reply);
        let (device, mtu) = self.read_device(device, name_and_mtu).map_err(what)?;
        Ok(Exit { device, mtu, source, table })
    }

    /// Number of packets that the device dropped because its queue was full.
    pub(super) fn overflowed(&mut self, index: u32) -> Result<u64, String> {
        self.read_device(index, tx_dropped).map_err(netlink::describe)
    }

    fn read_device<T>(
        &mut self,
        index: u32,
        read: fn(&[u8]) -> Option<T>,
    ) -> Result<T, ReplyError> {
        let request = Message::new(libc::RTM_GETLINK, &[link(index, 0)]);
        let found = read(self.socket.request(&request)?.recv_one()?);
        found.ok_or_else(|| io::Error::other("the kernel describes the device incompletely").into())
    }

    /// Activates a device for packets of up to `mtu` bytes. At most `waiting` packets can wait to
    /// be read. The device gets no IPv6 address.
    pub(super) fn activate(&mut self, index: u32, mtu: u32, waiting: u32) -> Result<(), String> {
        // Ignore the error of a kernel without IPv6.
        let _ = self.send_request(&without_ipv6(index));
        self.send_request(&activation(index, mtu, waiting)).map_err(netlink::describe)
    }

    /// Routes packets for `peer` into a device. Idempotent.
    ///
    /// The route goes in front of the host's own, in the same table, and ends with the device. A
    /// separate table would need a routing rule, which outlasts a killed agent.
    pub(super) fn add_route(
        &mut self,
        peer: Ipv4Addr,
        index: u32,
        exit: &Exit,
    ) -> Result<(), String> {
        let mut request = rt_route::Request::new().set_create().op_newroute_do(&route_header());
        let route = request.encode().push_dst(IpAddr::V4(peer)).push_oif(index);
        route.push_prefsrc(IpAddr::V4(exit.source)).push_table(exit.table);
        match self.send_request(&request) {
            Err(error) if netlink::code(&error) != Some(libc::EEXIST) => {
                Err(format!("a route for {peer}: {}", netlink::describe(error)))
            }
            _ => Ok(()),
        }
    }

    /// Removes the route for `peer` into a device. Idempotent.
    pub(super) fn remove_route(
        &mut self,
        peer: Ipv4Addr,
        index: u32,
        exit: &Exit,
    ) -> Result<(), String> {
        let mut request = rt_route::Request::new().op_delroute_do(&route_header());
        request.encode().push_dst(IpAddr::V4(peer)).push_oif(index).push_table(exit.table);
        match self.send_request(&request) {
            Ok(()) => Ok(()),
            Err(error) if netlink::code(&error) == Some(libc::ESRCH) => Ok(()),
            Err(error) => Err(format!("the route for {peer}: {}", netlink::describe(error))),
        }
    }

    /// Sends a request and waits until the kernel acknowledges it.
    fn send_request<R: netlink_bindings::traits::NetlinkRequest>(
        &mut self,
        request: &R,
    ) -> Result<(), ReplyError> {
        self.socket.request(request)?.recv_ack()
    }
}

fn name_and_mtu(attributes: &[u8]) -> Option<(String, u32)> {
    let name = CStr::from_bytes_until_nul(find_attr(attributes, libc::IFLA_IFNAME)?).ok()?;
    let mtu = find_attr(attributes, libc::IFLA_MTU)?.first_chunk()?;
    Some((name.to_string_lossy().into_owned(), u32::from_ne_bytes(*mtu)))
}

fn tx_dropped(attributes: &[u8]) -> Option<u64> {
    // It is the eighth number of `struct rtnl_link_stats64`.
    let (numbers, _) = find_attr(attributes, libc::IFLA_STATS64)?.as_chunks();
    Some(u64::from_ne_bytes(*numbers.get(7)?))
}

fn without_ipv6(index: u32) -> Message {
    let mode = attribute(IFLA_INET6_ADDR_GEN_MODE, &[NO_ADDRESSES]);
    let nested = |kind, inner: &[u8]| attribute(kind | libc::NLA_F_NESTED as u16, inner);
    let families = nested(libc::IFLA_AF_SPEC, &nested(libc::AF_INET6 as u16, &mode));
    Message::new(libc::RTM_SETLINK, &[link(index, 0), families])
}

fn activation(index: u32, mtu: u32, waiting: u32) -> Message {
    let parts = [
        link(index, libc::IFF_UP),
        attribute(libc::IFLA_MTU, &mtu.to_ne_bytes()),
        attribute(libc::IFLA_TXQLEN, &waiting.to_ne_bytes()),
    ];
    Message::new(libc::RTM_SETLINK, &parts)
}

/// Header of messages about routes that this agent creates.
fn route_header() -> Rtmsg {
    Rtmsg {
        rtm_family: libc::AF_INET as u8,
        rtm_dst_len: 32,
        rtm_protocol: ROUTE_PROTOCOL,
        rtm_scope: libc::RT_SCOPE_LINK,
        rtm_type: libc::RTN_UNICAST,
        ..Rtmsg::default()
    }
}

#[cfg(test)]
mod tests {
    use netlink_bindings::rt_link::{Ifinfomsg, Request, RtnlLinkStats64};
    use netlink_bindings::traits::NetlinkRequest;

    use super::*;

    #[test]
    fn requests_have_the_bytes_that_the_library_encodes() {
        let header = Ifinfomsg { ifi_index: 7, ..Ifinfomsg::default() };
        let mut expected = Request::new().op_setlink_do(&header);
        expected.encode().nested_af_spec().nested_inet6().push_addr_gen_mode(NO_ADDRESSES);
        assert_eq!(without_ipv6(7).payload(), expected.payload());
        let header = Ifinfomsg { ifi_flags: 1, ifi_change: 1, ..header };
        let mut expected = Request::new().op_setlink_do(&header);
        expected.encode().push_mtu(1_400).push_txqlen(99);
        assert_eq!(activation(7, 1_400, 99).payload(), expected.payload());
    }

    #[test]
    fn a_device_is_read_as_the_library_encodes_it() {
        let figures = RtnlLinkStats64 { tx_dropped: 5, ..RtnlLinkStats64::default() };
        let mut device = Request::new().op_setlink_do(&Ifinfomsg::default());
        device.encode().push_ifname(c"eth0").push_mtu(1_400).push_stats64(figures);
        let attributes = Message::decode_reply(device.payload());
        assert_eq!(name_and_mtu(attributes), Some(("eth0".into(), 1_400)));
        assert_eq!(tx_dropped(attributes), Some(5));
        assert_eq!((name_and_mtu(&attributes[..16]), tx_dropped(&attributes[..40])), (None, None));
    }
}
