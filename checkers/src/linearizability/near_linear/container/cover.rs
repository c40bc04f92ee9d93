//! Slots in which an element was certainly in the container.

use super::lifetimes::Lifetime;

/// The slots that each element *covers*: those in which the element was certainly in the container.
/// They begin after the last slot of its put, and end before [`Lifetime::until`].
pub(crate) struct Cover {
    /// First covered slot of each element that covers any slot, ascending.
    starts: Vec<u32>,
    /// For each prefix of `starts`: the two elements that cover up to the latest slots. Each entry
    /// is the slot after the last covered one, and the number of the element.
    reach: Vec<[(u32, u32); 2]>,
    /// Ranges of covered slots, each from its first slot to the first slot after it that is not
    /// covered.
    stretches: Vec<(u32, u32)>,
}

impl Cover {
    /// Cover of these lifetimes. Takes O(n log n) time.
    pub(crate) fn new<'a>(lifetimes: impl Iterator<Item = (u32, &'a Lifetime)>) -> Cover {
        let mut spans: Vec<(u32, u32, u32)> = lifetimes
            .filter_map(|(number, lifetime)| {
                let (from, to) = covered(lifetime)?;
                Some((from, to, number))
            })
            .collect();
        spans.sort_unstable();
        let mut cover = Cover { starts: Vec::new(), reach: Vec::new(), stretches: Vec::new() };
        let mut furthest = [(0, 0); 2];
        for (from, to, number) in spans {
            match cover.stretches.last_mut() {
                Some((_, end)) if from <= *end => *end = to.max(*end),
                _ => cover.stretches.push((from, to)),
            }
            if (to, number) > furthest[0] {
                furthest = [(to, number), furthest[0]];
            } else {
                furthest[1] = furthest[1].max((to, number));
            }
            cover.starts.push(from);
            cover.reach.push(furthest);
        }
        cover
    }

    /// The element other than `except` that covers `slot` and reaches furthest, with the slot after
    /// its last covered one; `None` if no element covers `slot`. Takes O(log n) time.
    pub(crate) fn furthest(&self, slot: u32, except: u32) -> Option<(u32, u32)> {
        let known = self.starts.partition_point(|start| *start <= slot);
        let reach = self.reach[..known].last()?;
        let (to, lifetime) = if reach[0].1 == except { reach[1] } else { reach[0] };
        (to > slot).then_some((to, lifetime))
    }

    /// The smallest number of elements other than `except` that together cover every slot from
    /// `first` to `last`; `None` if a slot is not covered. Takes O(answer · log n) time.
    pub(crate) fn chain(&self, first: u32, last: u32, except: u32) -> Option<Vec<u32>> {
        let (mut chain, mut slot) = (Vec::new(), first);
        while slot <= last {
            let (to, lifetime) = self.furthest(slot, except)?;
            chain.push(lifetime);
            slot = to;
        }
        Some(chain)
    }

    /// First slot from `first` to `last` that is not covered. Takes O(log n) time.
    pub(crate) fn first_uncovered(&self, first: u32, last: u32) -> Option<u32> {
        let known = self.stretches.partition_point(|(from, _)| *from <= first);
        let to = known.checked_sub(1).map_or(0, |index| self.stretches[index].1);
        Some(first.max(to)).filter(|slot| *slot <= last)
    }
}

/// Slots that an element covers: the first one, and the one after the last.
pub(crate) const fn covered(lifetime: &Lifetime) -> Option<(u32, u32)> {
    let from = lifetime.put_last.saturating_add(1);
    if from < lifetime.until { Some((from, lifetime.until)) } else { None }
}
