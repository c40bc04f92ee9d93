//! Groups that share a leader.
//!
//! A group says how nodes start, so a primary and its replicas are often in different groups. Only
//! their roles show that they belong together.

use super::{Group, Topology};
use crate::{NodeId, Roles};

/// Smallest number of voters whose majority outlasts the loss of one.
const VOTERS_MIN: usize = 3;

impl Topology {
    /// The same groups, with the replica sets that these roles of a healthy cluster show.
    ///
    /// A group that tells roles and has no leader joins the group that has one. Among several, it
    /// prefers those that are like it in serving clients. Roles do not say whom a node follows, so
    /// all that remain form one set with several leaders.
    #[doc(hidden)]
    #[must_use]
    pub fn with_roles(&self, roles: &Roles) -> Topology {
        let mut topology = Topology::of(self.groups.clone());
        let (replica_sets, quorums) = (&mut topology.replica_sets, &mut topology.quorums);
        let tells = |group: &&Group| group.roles(roles).any(|it| it.role.is_some());
        let (leading, following): (Vec<&Group>, Vec<&Group>) =
            self.groups.iter().filter(tells).partition(|group| group.leader(roles).is_some());
        for group in following {
            let has_peer = leading.iter().any(|it| it.serves == group.serves);
            for leader in leading.iter().filter(|it| !has_peer || it.serves == group.serves) {
                join(replica_sets, leader, group);
            }
        }
        for set in replica_sets.iter().filter(|set| set.leader(roles).is_some()) {
            let (mut members, others): (Vec<&Group>, Vec<&Group>) =
                self.groups.iter().partition(|group| set.includes(group));
            let voters: usize = members.iter().filter(|it| it.votes).map(|it| it.nodes.len()).sum();
            // Learners beside a full set of voters are no part of its majority.
            members.retain(|group| group.votes || voters < VOTERS_MIN);
            for pair in members.windows(2) {
                join(quorums, pair[0], pair[1]);
            }
            // A primary and one standby elect nobody. Others decide for them, such as sentinels.
            let has_arbiter = others.iter().any(|it| it.votes && !it.serves && !it.has_roles);
            if set.nodes.len() == 2 && (members.len() == 2 || has_arbiter) {
                quorums.iter_mut().filter(|it| it.includes(set)).for_each(|it| it.votes = false);
            }
        }
        topology
    }

    /// Sets of nodes within which one node can take the lead from another. Each node is in one.
    #[doc(hidden)]
    pub fn replica_sets(&self) -> &[Group] {
        &self.replica_sets
    }

    /// Sets of nodes of which the system needs a [quorum](Group::quorum) each. Each node is in one.
    #[doc(hidden)]
    pub fn quorums(&self) -> &[Group] {
        &self.quorums
    }

    /// Whether the system has its quorums without this node.
    #[doc(hidden)]
    pub fn can_lose(&self, node: NodeId) -> bool {
        self.quorums.iter().any(|it| it.nodes.contains(&node) && it.nodes.len() > it.quorum())
    }
}

impl Group {
    fn includes(&self, other: &Group) -> bool {
        other.nodes.iter().all(|node| self.nodes.contains(node))
    }
}

/// Unites the sets that include these two groups.
fn join(sets: &mut Vec<Group>, one: &Group, other: &Group) {
    let position = |group| sets.iter().position(|set| set.includes(group));
    let Some((one, other)) = position(one).zip(position(other)).filter(|(a, b)| a != b) else {
        return;
    };
    let later = sets.remove(one.max(other));
    let set = &mut sets[one.min(other)];
    set.name = format!("{}+{}", set.name, later.name);
    set.nodes.extend(later.nodes);
    set.nodes.sort_unstable();
    set.votes |= later.votes;
    set.serves |= later.serves;
    set.harmed |= later.harmed;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{NodeRole, Role};

    /// Quorums of the groups `a`, `b`, …, each given as a word with a letter for each node: leader,
    /// follower, or `-` without a role. Groups in capitals serve, and those with `?` do not vote.
    fn quorums(words: &str) -> String {
        let (mut groups, mut roles) = (Vec::new(), Roles::default());
        for (word, name) in words.split(' ').zip('a'..) {
            let mut group = Group::new(&name.to_string(), Vec::new());
            (group.votes, group.has_roles) = (!word.contains('?'), !word.contains('-'));
            group.serves = word.contains(char::is_uppercase);
            for letter in word.trim_end_matches('?').to_lowercase().chars() {
                let node = NodeId(roles.nodes.len() as u16 + 1);
                let role = if letter == 'l' { Role::Leader } else { Role::Follower };
                let role = group.has_roles.then_some(role);
                roles.nodes.push(NodeRole { node, role, term: 0, up: true });
                group.nodes.push(node);
            }
            groups.push(group);
        }
        let topology = Topology::new(groups).unwrap().with_roles(&roles);
        let text = |it: &Group| format!("{} {}/{}", it.name, it.quorum(), it.nodes.len());
        topology.quorums().iter().map(text).collect::<Vec<_>>().join(", ")
    }

    #[test]
    fn followers_share_the_majority_of_their_leaders_group() {
        assert_eq!(quorums("L FF ---"), "a+b 2/3, c 2/3");
        assert_eq!(quorums("L FF?"), "a+b 2/3");
        assert_eq!(quorums("F L F"), "a+b+c 2/3");
        assert_eq!(quorums("lff L FF"), "a 2/3, b+c 2/3");
    }

    #[test]
    fn shards_learners_and_electing_groups_keep_their_quorums() {
        assert_eq!(quorums("l LFF L --?"), "a 1/1, b 2/3, c 1/1, d 1/2");
        assert_eq!(quorums("LFF FF?"), "a 2/3, b 1/2");
        assert_eq!(quorums("F FF"), "a 1/1, b 2/2");
    }

    #[test]
    fn a_pair_needs_one_node_unless_it_votes_alone() {
        assert_eq!(quorums("L F"), "a+b 1/2");
        assert_eq!(quorums("LF ---"), "a 1/2, b 2/3");
        assert_eq!(quorums("LF"), "a 2/2");
    }
}
