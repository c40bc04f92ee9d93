//! Fates of watched sends.

use tribunal_cluster::Secrets;
use tribunal_history::MessageFate::{Came, Held, Lost, UnderWay};

use super::*;
use crate::ids::Origin;
use crate::network::tap::Sends;

fn watched() -> Rig {
    let mut rig = Rig::new(1);
    rig.network.tap.sends = Some(Sends::new(0..=Time::MAX, Secrets::default()));
    rig
}

#[test]
fn bytes_behind_a_cut_arrive_only_after_its_heal() {
    let mut rig = watched();
    let (client, _) = rig.pair(N1);
    for fault in [None, Some(CUT), None, Some(CUT)] {
        rig.set(N1, N2, fault);
        rig.network.send(client, b"text");
        rig.network.tap_send(client, N2, b"text");
        rig.pass(SECOND);
    }
    let all = rig.network.take_sends(rig.now(), Origin::default()).0.messages;
    assert_eq!(Vec::from_iter(all.iter().map(|it| it.fate)), [Came, Came, Came, Held]);
    assert!(all[0].ended < Some(all[1].sent) && all[1].ended > Some(all[2].sent), "{all:?}");
}

#[test]
fn a_datagram_behind_a_cut_is_lost() {
    let mut rig = watched();
    let id = rig.network.open(N1, Protocol::Udp, false).unwrap();
    for (fault, data) in [(Some(CUT), b"a"), (None, b"a"), (None, b"b")] {
        rig.pass(MOMENT);
        rig.set(N1, N2, fault);
        rig.network.send_datagram(id, None, Some(service()), data).unwrap();
        rig.network.tap_send(id, N2, data);
    }
    let all = rig.network.take_sends(rig.now(), Origin::default()).0.messages;
    assert_eq!(Vec::from_iter(all.iter().map(|it| it.fate)), [Lost, Came, UnderWay]);
}
