//! Calculation of majorities.

/// Largest number of nodes in a cluster.
const NODES_MAX: usize = 16;

/// Highest number that a majority of nodes has reached, given the number of each node.
pub(crate) fn reached_by_majority(numbers: impl Iterator<Item = u64>) -> u64 {
    // Called for every answer of a follower, so it avoids allocating memory.
    let (mut descending, mut count) = ([0; NODES_MAX], 0);
    for number in numbers {
        // Most numbers are equal, so an insertion moves few.
        let mut place = count;
        while place > 0 && descending[place - 1] < number {
            descending[place] = descending[place - 1];
            place -= 1;
        }
        descending[place] = number;
        count += 1;
    }
    descending[count / 2]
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
