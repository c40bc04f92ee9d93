//! Statements that one operation comes before another, and the search for a cycle of them.

use std::collections::VecDeque;

use crate::structures::adjacent::Adjacent;

/// Maximum number of members of a cycle through which a shorter cycle is searched.
const SHORTENED_MAX: usize = 64;

const NONE: u32 = u32::MAX;

/// Statement that operation `from` comes before operation `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Precedence<R> {
    pub from: u32,
    pub to: u32,
    pub reason: R,
}

/// Statements that form a cycle, each leading to the next; `None` if the operations `0..operations`
/// have an order that agrees with all statements.
///
/// The cycle is the shortest one through a member of the first cycle that the function finds. Takes
/// O(operations + statements) time without a cycle, and at most [`SHORTENED_MAX`] times as long
/// with one.
pub(crate) fn short_cycle<R: Copy>(
    operations: usize,
    precedences: &[Precedence<R>],
) -> Option<Vec<Precedence<R>>> {
    let outgoing = Adjacent::by(operations, precedences, |precedence| precedence.from);
    let unplaced = unplaced(operations, precedences, &outgoing)?;
    let first = any_cycle(&unplaced, precedences);
    let mut shortest = first.clone();
    for closing in first.iter().take(SHORTENED_MAX) {
        if let Some(mut path) = path(operations, precedences, &outgoing, (closing.to, closing.from))
            && path.len() + 1 < shortest.len()
        {
            path.push(*closing);
            shortest = path;
        }
    }
    Some(shortest)
}

/// Kahn's algorithm. Returns whether each operation could not be placed in the order; `None` if all
/// were placed.
fn unplaced<R>(
    operations: usize,
    precedences: &[Precedence<R>],
    outgoing: &Adjacent,
) -> Option<Vec<bool>> {
    let mut earlier = vec![0_u32; operations];
    for precedence in precedences {
        earlier[precedence.to as usize] += 1;
    }
    let mut placed: Vec<u32> =
        (0..operations as u32).filter(|operation| earlier[*operation as usize] == 0).collect();
    let mut done = 0;
    while done < placed.len() {
        for number in outgoing.of(placed[done] as usize) {
            let later = precedences[*number as usize].to;
            earlier[later as usize] -= 1;
            if earlier[later as usize] == 0 {
                placed.push(later);
            }
        }
        done += 1;
    }
    let is_unplaced = || earlier.iter().map(|count| *count > 0).collect::<Vec<_>>();
    (placed.len() < operations).then(is_unplaced)
}

/// Any cycle of statements. Each unplaced operation comes after another unplaced one, so steps back
/// from any unplaced operation lead into a cycle.
fn any_cycle<R: Copy>(unplaced: &[bool], precedences: &[Precedence<R>]) -> Vec<Precedence<R>> {
    let mut before = vec![NONE; unplaced.len()];
    for (number, precedence) in precedences.iter().enumerate() {
        if unplaced[precedence.from as usize] {
            before[precedence.to as usize] = number as u32;
        }
    }
    let into = |operation: u32| precedences[before[operation as usize] as usize];
    let mut operation = unplaced.iter().position(|it| *it).unwrap_or_default() as u32;
    for _ in 0..unplaced.len() {
        operation = into(operation).from;
    }
    let start = operation;
    let mut cycle = Vec::new();
    loop {
        let precedence = into(operation);
        cycle.push(precedence);
        operation = precedence.from;
        if operation == start {
            break;
        }
    }
    cycle.reverse();
    cycle
}

/// Shortest path between two operations, by breadth-first search.
fn path<R: Copy>(
    operations: usize,
    precedences: &[Precedence<R>],
    outgoing: &Adjacent,
    (from, to): (u32, u32),
) -> Option<Vec<Precedence<R>>> {
    // Statement by which the search reached each operation.
    let mut reached_by = vec![NONE; operations];
    let mut queue = VecDeque::from([from]);
    while let Some(operation) = queue.pop_front() {
        for number in outgoing.of(operation as usize) {
            let later = precedences[*number as usize].to;
            if reached_by[later as usize] != NONE || later == from {
                continue;
            }
            reached_by[later as usize] = *number;
            if later == to {
                queue.clear();
                break;
            }
            queue.push_back(later);
        }
    }
    let mut path = Vec::new();
    let mut operation = to;
    while operation != from {
        let number = reached_by[operation as usize];
        if number == NONE {
            return None;
        }
        path.push(precedences[number as usize]);
        operation = precedences[number as usize].from;
    }
    path.reverse();
    Some(path)
}

#[cfg(test)]
mod tests {
    use tribunal_history::Seed;

    use super::*;

    fn cycle(operations: usize, pairs: &[(u32, u32)]) -> Option<Vec<(u32, u32)>> {
        let precedences: Vec<_> = pairs
            .iter()
            .map(|(from, to)| Precedence { from: *from, to: *to, reason: () })
            .collect();
        let cycle = short_cycle(operations, &precedences)?;
        Some(cycle.iter().map(|precedence| (precedence.from, precedence.to)).collect())
    }

    #[test]
    fn a_chain_has_no_cycle() {
        assert_eq!(cycle(4, &[(3, 2), (2, 0), (3, 0), (0, 1)]), None);
        assert_eq!(cycle(0, &[]), None);
    }

    #[test]
    fn a_shorter_cycle_replaces_the_first_one() {
        let found = cycle(6, &[(0, 1), (1, 2), (2, 3), (3, 0), (2, 1), (4, 0), (3, 5)]).unwrap();
        assert_eq!(found.len(), 2, "{found:?}");
    }

    #[test]
    fn a_cycle_is_found_if_and_only_if_an_operation_reaches_itself() {
        let (mut with, mut without) = (0, 0);
        for number in 0..2_000 {
            let mut random = Seed(7).child_at("precedence", number).random();
            let operations = random.between(2, 7);
            let pairs: Vec<(u32, u32)> = (0..random.between(1, 10))
                .map(|_| (random.below(operations) as u32, random.below(operations) as u32))
                .filter(|(from, to)| from != to)
                .collect();
            // Reachability by repeated composition.
            let mut reaches = [[false; 7]; 7];
            for _ in 0..operations {
                for (from, to) in &pairs {
                    let further = reaches[*to as usize];
                    let row = &mut reaches[*from as usize];
                    row[*to as usize] = true;
                    (0..7).for_each(|at| row[at] |= further[at]);
                }
            }
            let has_cycle = (0..7).any(|at| reaches[at][at]);
            let found = cycle(operations as usize, &pairs);
            assert_eq!(found.is_some(), has_cycle, "{pairs:?}");
            let Some(found) = found else {
                without += 1;
                continue;
            };
            with += 1;
            let next = found.iter().cycle().skip(1);
            assert!(found.iter().zip(next).all(|(one, next)| one.1 == next.0), "{found:?}");
            assert!(found.iter().all(|pair| pairs.contains(pair)), "{found:?}");
        }
        assert!(with > 300 && without > 300, "{with} {without}");
    }
}
