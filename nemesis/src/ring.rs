//! Partition in which the majorities form a ring.

use std::collections::BTreeSet;

/// Returns the pairs of seats in a ring of `count` that stay connected, with the lower seat first.
/// A seat is the position of a node in the ring. Every seat reaches a majority including itself,
/// and no two seats reach the same set. `None` for fewer than three seats, for which this is
/// impossible.
///
/// A majority consists of a seat and `count / 2` partners. These are the nearest seats, equally
/// many on both sides. If the number of partners is odd, each seat is also connected to the
/// opposite one. In a ring with an odd number of seats, the last seat then shares the partner of
/// another seat, because a regular graph of odd degree needs an even number of vertices.
pub(crate) fn ring(count: u16) -> Option<BTreeSet<(u16, u16)>> {
    if count < 3 {
        return None;
    }
    let mut pairs = BTreeSet::new();
    let mut join = |a: u16, b: u16| {
        let (a, b) = (a % count, b % count);
        pairs.insert((a.min(b), a.max(b)));
    };
    let partners = count / 2;
    for seat in 0..count {
        for distance in 1..=partners / 2 {
            join(seat, seat + distance);
        }
    }
    if partners % 2 == 1 {
        let across = count / 2;
        for seat in 0..across {
            join(seat, seat + across);
        }
        if count % 2 == 1 {
            join(count - 1, count - 1 + across);
        }
    }
    Some(pairs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_seat_reaches_a_different_majority() {
        assert_eq!((0..3).map(ring).collect::<Vec<_>>(), [None, None, None]);
        for count in 3..=51 {
            let pairs = ring(count).unwrap();
            let sees = |seat: u16| -> BTreeSet<u16> {
                (0..count)
                    .filter(|other| {
                        *other == seat || pairs.contains(&(seat.min(*other), seat.max(*other)))
                    })
                    .collect()
            };
            let views: BTreeSet<_> = (0..count).map(sees).collect();
            assert_eq!(views.len(), usize::from(count), "distinct views of {count}");
            let majority = usize::from(count / 2 + 1);
            let sizes: Vec<_> = views.iter().map(BTreeSet::len).collect();
            assert!(sizes.iter().all(|size| (majority..=majority + 1).contains(size)));
            let larger = sizes.iter().filter(|size| **size > majority).count();
            assert!(larger <= 1, "{larger} of {count} see more than they must");
        }
    }
}
