//! Partition shapes as sets of links.

use std::collections::BTreeSet;

use tribunal_history::{Direction, Link, NodeId, Random};

use crate::ring::ring;

type Links = BTreeSet<Link>;

fn cut_both(links: &mut Links, a: NodeId, b: NodeId) {
    links.insert(Link::between(a, b));
    links.insert(Link::between(b, a));
}

/// Links between the nodes in `side` and all others, in both directions.
pub(crate) fn between_sides(nodes: u16, side: &BTreeSet<NodeId>) -> Links {
    let mut links = Links::new();
    for one in side {
        for other in NodeId::all(nodes).filter(|other| !side.contains(other)) {
            cut_both(&mut links, *one, other);
        }
    }
    links
}

/// Links to one node, or links from it.
pub(crate) fn one_way(nodes: u16, node: NodeId, direction: Direction) -> Links {
    let others = NodeId::all(nodes).filter(|other| *other != node);
    others
        .map(|other| match direction {
            Direction::Inbound => Link::between(other, node),
            Direction::Outbound => Link::between(node, other),
        })
        .collect()
}

/// Links to the members, from the members, or both.
pub(crate) fn touching(
    nodes: u16,
    members: &BTreeSet<NodeId>,
    direction: Option<Direction>,
) -> Links {
    let (inbound, outbound) =
        (direction != Some(Direction::Outbound), direction != Some(Direction::Inbound));
    let mut links = Links::new();
    for node in members {
        for other in NodeId::all(nodes).filter(|other| other != node) {
            links.extend(inbound.then_some(Link::between(other, *node)));
            links.extend(outbound.then_some(Link::between(*node, other)));
        }
    }
    links
}

/// Links to cut so that only `bridge` connects the two parts of the other nodes. The second part
/// has one node more if the sizes cannot be equal.
pub(crate) fn bridge(nodes: &[NodeId], bridge: NodeId, random: &mut Random) -> Links {
    let mut others: Vec<_> = nodes.iter().copied().filter(|node| *node != bridge).collect();
    random.shuffle(&mut others);
    let (few, many) = others.split_at(others.len() / 2);
    let mut links = Links::new();
    for one in few {
        many.iter().for_each(|other| cut_both(&mut links, *one, *other));
    }
    links
}

/// Links to cut so that every node reaches a different majority; `None` for fewer than three nodes.
pub(crate) fn majorities_ring(mut seats: Vec<NodeId>, random: &mut Random) -> Option<Links> {
    let nodes = seats.len() as u16;
    let joined = ring(nodes)?;
    random.shuffle(&mut seats);
    let mut links = Links::new();
    for a in 0..nodes {
        for b in (a + 1..nodes).filter(|b| !joined.contains(&(a, *b))) {
            cut_both(&mut links, seats[usize::from(a)], seats[usize::from(b)]);
        }
    }
    Some(links)
}
