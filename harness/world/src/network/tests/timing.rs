//! Latency, back-off and timeouts.

use libc::{POLLERR, POLLIN, POLLOUT};

use super::*;
use crate::network::options::{KEEP_ALIVE, KEEP_COUNT, KEEP_IDLE, KEEP_INTERVAL, USER_TIMEOUT};

fn seconds_until_timeout(rig: &mut Rig, id: SocketId) -> Time {
    let time = rig.time_until(id, POLLERR) + MOMENT;
    assert_eq!(rig.network.take_error(id), Some(Errno::ETIMEDOUT));
    time / SECOND
}

#[test]
fn latency_depends_on_the_seed_and_not_on_other_links() {
    let latency = |seed, has_others| {
        let mut rig = Rig::new(seed);
        if has_others {
            rig.pair(CLIENTS);
        }
        let (client, server) = rig.pair(N1);
        rig.network.send(client, b"x");
        rig.time_until(server, POLLIN)
    };
    let all = |has_others| (0..20).map(|seed| latency(seed, has_others)).collect::<Vec<_>>();
    let mut alone = all(false);
    assert_eq!(alone, all(true));
    alone.sort_unstable();
    assert!(alone[17] > 5 * alone[2], "{alone:?}");
}

#[test]
fn data_arrives_with_the_first_retransmission_after_a_heal() {
    let mut rig = Rig::new(1);
    let (client, server) = rig.pair(N1);
    rig.set(N1, N2, Some(CUT));
    rig.network.send(client, b"x");
    rig.pass(4 * SECOND);
    rig.set(N1, N2, None);
    assert_eq!(rig.counters(N1, N2).cut_packets, 6);
    assert_eq!(rig.time_until(server, POLLIN) / (100 * MILLISECOND), 24);
}

#[test]
fn a_cut_ends_dialling_and_sending_after_the_usual_times() {
    let mut rig = Rig::new(1);
    let (client, _) = rig.pair(N1);
    rig.set(N1, N2, Some(CUT));
    let dialler = rig.dial(N1);
    assert_eq!(seconds_until_timeout(&mut rig, dialler), 131);
    rig.send(client, b"x");
    assert!((924..1_045).contains(&seconds_until_timeout(&mut rig, client)));
}

#[test]
fn a_user_timeout_covers_cuts_and_closed_windows() {
    for fault in [Some(CUT), None] {
        let mut rig = Rig::new(1);
        let (client, _) = rig.pair(N1);
        rig.network.set_option(client, USER_TIMEOUT, 5_000).unwrap();
        rig.set(N1, N2, fault);
        rig.fill(client);
        assert_eq!(seconds_until_timeout(&mut rig, client), 5);
    }
}

#[test]
fn keepalive_ends_only_a_connection_without_answers() {
    let mut rig = Rig::new(1);
    let (client, _) = rig.pair(N1);
    for (name, value) in [(KEEP_ALIVE, 1), (KEEP_IDLE, 10), (KEEP_INTERVAL, 2), (KEEP_COUNT, 3)] {
        rig.network.set_option(client, name, value).unwrap();
    }
    rig.pass(100 * SECOND);
    rig.send(client, b"x");
    rig.set(N2, N1, Some(CUT));
    assert_eq!(seconds_until_timeout(&mut rig, client), 16);
}

#[test]
fn a_full_backlog_delays_a_connection_by_a_second() {
    let mut rig = Rig::new(1);
    let [_, _, third] = [N1; 3].map(|host| rig.dial(host));
    rig.network.accept(rig.listener).unwrap();
    assert_eq!((rig.time_until(third, POLLOUT) + MOMENT) / SECOND, 1);
    assert_eq!(rig.network.finish_connect(third), Ok(()));
}
