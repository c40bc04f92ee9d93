//! Calculation of majorities.

/// Largest number of nodes in a cluster.
const NODES_MAX: usize = 16;

/// Highest number that a majority of nodes has reached, given the number of each node.
pub(crate) fn reached_by_majority(numbers: impl Iterator<Item = u64>) -> u64 {
    // Called for every answer of a follower, so it avoids allocating memory.
    let (mut reached, mut count) = ([0; NODES_MAX], 0);
    for number in numbers {
        reached[count] = number;
        count += 1;
    }
    // For so few numbers, counting is faster than sorting.
    let reached = &reached[..count];
    let by_majority = |number: u64| {
        let count_reached = reached.iter().filter(|other| **other >= number).count();
        if count_reached > count / 2 { number } else { 0 }
    };
    reached.iter().copied().map(by_majority).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_majority_reaches_the_median() {
        assert_eq!(reached_by_majority([7].into_iter()), 7);
        assert_eq!(reached_by_majority([7, 5, 3].into_iter()), 5);
        assert_eq!(reached_by_majority([7, 7, 3, 2].into_iter()), 3);
        assert_eq!(reached_by_majority([1, 9, 9, 3, 2].into_iter()), 3);
    }
}
