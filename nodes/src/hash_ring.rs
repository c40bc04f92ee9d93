//! Consistent hashing with virtual nodes (Karger et al. 1997; DeCandia et al. 2007, §4.2).

use tribunal_history::Seed;

/// Ring on which each member has several points. A position belongs to the member of the next
/// point. So a member that joins only takes positions, and one that leaves only gives them away.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct HashRing {
    /// Position and member of each point, in order.
    points: Vec<(u64, u16)>,
}

impl HashRing {
    /// Creates the ring with `virtual_nodes` points for each member. O(n log n) for n points.
    pub fn new(members: impl IntoIterator<Item = u16>, virtual_nodes: u32) -> HashRing {
        let mut points = Vec::new();
        for member in members {
            let mut random = Seed(member.into()).child("points").random();
            points.extend((0..virtual_nodes).map(|_| (random.bits(), member)));
        }
        points.sort_unstable();
        HashRing { points }
    }

    /// Member that owns a position; `None` if the ring is empty. O(log n).
    pub fn owner(&self, position: u64) -> Option<u16> {
        let next = self.points.partition_point(|(point, _)| *point < position);
        self.points.get(next).or(self.points.first()).map(|(_, member)| *member)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEYS: usize = 10_000;

    /// Owners of the same random keys on the ring of these members.
    fn owners(members: &[u16], virtual_nodes: u32) -> Vec<u16> {
        let (ring, mut random) = (HashRing::new(members.to_vec(), virtual_nodes), Seed(1).random());
        (0..KEYS).map(|_| ring.owner(random.bits()).unwrap()).collect()
    }

    /// Twenty different sets of six members.
    fn clusters() -> impl Iterator<Item = Vec<u16>> {
        (0..20).map(|number| (number * 6..number * 6 + 6).collect())
    }

    /// Keys of the fullest of five members, in percent of the mean, for each cluster in order.
    fn fullest(virtual_nodes: u32) -> Vec<usize> {
        let of_cluster = |members: Vec<u16>| {
            let owners = owners(&members[..5], virtual_nodes);
            let count = |member: &u16| owners.iter().filter(|owner| *owner == member).count();
            members.iter().map(count).max().unwrap() * 5 * 100 / KEYS
        };
        let mut all: Vec<usize> = clusters().map(of_cluster).collect();
        all.sort_unstable();
        all
    }

    #[test]
    fn virtual_nodes_balance_the_keys() {
        let (one, hundred, many) = (fullest(1), fullest(100), fullest(400));
        println!("median, worst: {:?}", [&one, &hundred, &many].map(|it| (it[10], it[19])));
        assert!(one[10] > 180, "{one:?}");
        // The standard deviation of a share is about 1 / √points: 10 % and 5 %.
        assert!(hundred[19] <= 130 && many[19] <= 120, "{hundred:?} {many:?}");
    }

    #[test]
    fn keys_move_only_to_a_new_member_which_gets_its_share() {
        for members in clusters() {
            let (before, after) = (owners(&members[..5], 100), owners(&members, 100));
            let moved: Vec<_> = before.iter().zip(&after).filter(|(old, new)| old != new).collect();
            assert!(moved.iter().all(|(_, new)| **new == members[5]));
            // A sixth is 16.7 %.
            assert!((12..=21).contains(&(moved.len() * 100 / KEYS)), "{}", moved.len());
        }
    }

    #[test]
    fn only_the_keys_of_a_leaving_member_move() {
        for members in clusters() {
            let (before, after) = (owners(&members, 100), owners(&members[1..], 100));
            for (old, new) in before.iter().zip(&after) {
                assert_eq!(old != new, *old == members[0]);
            }
        }
    }

    #[test]
    fn the_ring_wraps_around_and_may_be_empty() {
        let ring = HashRing::new([1, 2, 3], 10);
        assert_eq!(ring.owner(u64::MAX), ring.owner(0));
        assert_eq!(HashRing::new([], 10).owner(0), None);
    }
}
