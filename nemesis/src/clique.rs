//! Search for a group whose members all reach each other.

use std::collections::{BTreeMap, BTreeSet};

/// For each member, the members that must not be chosen together with it. Each pair is stored under
/// both members.
pub(crate) type Conflicts = BTreeMap<u16, BTreeSet<u16>>;

/// Returns true if removing at most `budget` members resolves all conflicts, that is, if a vertex
/// cover of this size exists. The remaining members then all reach each other.
///
/// The result is exact. The search branches only on a member with at least three conflicts (it
/// removes this member or all its conflict partners), as in Chen, Kanj and Jia, *Vertex cover:
/// further observations* (2001), section 2. The search takes at most 1.47^budget steps, and far
/// fewer for the conflicts of a partition, which separate a few groups.
pub(crate) fn coverable(conflicts: Conflicts, budget: usize) -> bool {
    // Explicit stack of remaining conflicts and remaining budgets.
    let mut open = vec![(conflicts, budget)];
    while let Some((mut rest, mut budget)) = open.pop() {
        loop {
            rest.retain(|_, others| !others.is_empty());
            if rest.is_empty() {
                return true;
            }
            let pairs = rest.values().map(BTreeSet::len).sum::<usize>() / 2;
            let (member, degree) = most_conflicted(&rest);
            if pairs > budget * degree {
                break;
            }
            let removed = match leaf_neighbour(&rest) {
                // Some member has a single conflict. Removing its partner is never worse than
                // removing the member, because the partner may have further conflicts.
                Some(neighbour) => neighbour,
                // Only cycles remain, and every member of a cycle belongs to some minimum cover of
                // the cycle.
                None if degree == 2 => member,
                None => {
                    let others = rest[&member].clone();
                    if others.len() <= budget {
                        let mut without = rest.clone();
                        others.iter().for_each(|other| remove(&mut without, *other));
                        open.push((without, budget - others.len()));
                    }
                    member
                }
            };
            remove(&mut rest, removed);
            budget -= 1;
        }
    }
    false
}

fn most_conflicted(conflicts: &Conflicts) -> (u16, usize) {
    let sizes = conflicts.iter().map(|(member, others)| (*member, others.len()));
    sizes.max_by_key(|(_, size)| *size).unwrap_or_default()
}

fn leaf_neighbour(conflicts: &Conflicts) -> Option<u16> {
    conflicts.values().find(|others| others.len() == 1).and_then(BTreeSet::first).copied()
}

fn remove(conflicts: &mut Conflicts, member: u16) {
    for other in conflicts.remove(&member).unwrap_or_default() {
        if let Some(others) = conflicts.get_mut(&other) {
            others.remove(&member);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tribunal_history::Seed;

    fn brute_force(pairs: &[(u16, u16)], members: u16, budget: u32) -> bool {
        (0_u32..1 << members).filter(|removed| removed.count_ones() <= budget).any(|removed| {
            pairs.iter().all(|(a, b)| removed >> a & 1 == 1 || removed >> b & 1 == 1)
        })
    }

    #[test]
    fn the_result_agrees_with_brute_force() {
        let mut random = Seed(5).random();
        let mut yes = 0;
        for _ in 0..20_000 {
            let members = random.between(2, 9) as u16;
            let density = random.between(1, 8);
            let mut conflicts = Conflicts::new();
            let mut pairs = Vec::new();
            for a in 0..members {
                for b in a + 1..members {
                    if random.chance(density, 10) {
                        pairs.push((a, b));
                        conflicts.entry(a).or_default().insert(b);
                        conflicts.entry(b).or_default().insert(a);
                    }
                }
            }
            let budget = random.below(u64::from(members)) as usize;
            let expected = brute_force(&pairs, members, budget as u32);
            assert_eq!(coverable(conflicts, budget), expected, "{pairs:?} {budget}");
            yes += u32::from(expected);
        }
        assert!((5_000..15_000).contains(&yes), "{yes} of 20000 coverable");
    }
}
