//! Inserts the peeks into an order of the other operations of a stack.

use super::super::lifetimes::{Lifetimes, NONE};
use super::Placed;

/// The order with every peek at a place in its window where its element is on top; `None` if a peek
/// has no such place. Takes O(n log n) time.
pub(super) fn inserted<E>(lifetimes: &Lifetimes<E>, placed: &[Placed]) -> Option<Vec<usize>> {
    if lifetimes.peeks.is_empty() {
        return Some(
            placed.iter().map(|(_, _, operation)| *operation as usize).collect::<Vec<_>>(),
        );
    }
    let tops = tops(lifetimes, placed);
    let mut peeks: Vec<(usize, u32)> = Vec::with_capacity(lifetimes.peeks.len());
    for peek in &lifetimes.peeks {
        let first = lifetimes.slots.first[peek.operation as usize];
        let last = lifetimes.slots.last[peek.operation as usize];
        let low = placed.partition_point(|(slot, ..)| *slot < first);
        let high = placed.partition_point(|(slot, ..)| *slot <= last);
        let place =
            tops.partition_point(|(lifetime, _, to)| (*lifetime, *to) < (peek.lifetime, low));
        let (lifetime, from, _) = *tops.get(place)?;
        if lifetime != peek.lifetime || from > high {
            return None;
        }
        peeks.push((from.max(low), peek.operation));
    }
    peeks.sort_unstable();
    let mut order = Vec::with_capacity(placed.len() + peeks.len());
    let mut peeks = peeks.into_iter().peekable();
    for (place, (_, _, operation)) in placed.iter().enumerate() {
        while let Some((_, peek)) = peeks.next_if(|(before, _)| *before <= place) {
            order.push(peek as usize);
        }
        order.push(*operation as usize);
    }
    order.extend(peeks.map(|(_, peek)| peek as usize));
    Some(order)
}

/// Ranges in which each element is on top: the element, and the first and last place in the order;
/// sorted by element.
fn tops<E>(lifetimes: &Lifetimes<E>, placed: &[Placed]) -> Vec<(u32, usize, usize)> {
    let mut put_by = vec![NONE; lifetimes.slots.first.len()];
    for (number, lifetime) in (0..).zip(&lifetimes.lifetimes) {
        put_by[lifetime.put as usize] = number;
    }
    let (mut tops, mut stack, mut since) = (Vec::new(), Vec::new(), 0);
    for (place, (_, _, operation)) in placed.iter().enumerate() {
        if lifetimes.empties.binary_search(operation).is_ok() {
            continue;
        }
        if let Some(top) = stack.last() {
            tops.push((*top, since, place));
        }
        since = place + 1;
        match put_by[*operation as usize] {
            NONE => drop(stack.pop()),
            number => stack.push(number),
        }
    }
    tops.extend(stack.last().map(|top| (*top, since, placed.len())));
    tops.sort_unstable();
    tops
}
