//! Lists of numbers or other small items, stored one after the other in one array.

/// Number that stands for no transaction, step or vertex.
pub(super) const NONE: u32 = u32::MAX;

/// List of items for each of the groups 0, 1, ….
#[derive(Debug, Default)]
pub(super) struct Groups<T = u32> {
    /// Start of each group in `items`, and the end of the last one.
    starts: Vec<u32>,
    items: Vec<T>,
}

impl<T: Copy + Default> Groups<T> {
    /// Sorts pairs of group and item into `count` groups, and keeps their order within each group.
    /// O(count + pairs).
    pub(super) fn of(count: usize, pairs: &[(u32, T)]) -> Groups<T> {
        let mut starts = vec![0_u32; count + 1];
        for &(group, _) in pairs {
            starts[group as usize] += 1;
        }
        let mut end = 0;
        for start in &mut starts {
            end += *start;
            *start = end;
        }
        let mut items = vec![T::default(); pairs.len()];
        for &(group, item) in pairs.iter().rev() {
            let start = &mut starts[group as usize];
            *start -= 1;
            items[*start as usize] = item;
        }
        Groups { starts, items }
    }

    /// Groups that begin at these `starts` in `items`. The last start is the end of all.
    pub(super) const fn of_starts(starts: Vec<u32>, items: Vec<T>) -> Groups<T> {
        Groups { starts, items }
    }

    /// Adds a group to those of [`Groups::of`].
    #[inline]
    pub(super) fn push(&mut self, items: impl Iterator<Item = T>) {
        items.for_each(|item| self.items.push(item));
        self.starts.push(self.items.len() as u32);
    }

    /// Number of groups.
    pub(super) const fn len(&self) -> usize {
        self.starts.len().saturating_sub(1)
    }

    #[inline(always)]
    pub(super) fn get(&self, group: u32) -> &[T] {
        &self.items[self.range(group)]
    }

    /// Positions of a group's items among [`Groups::items`].
    #[inline(always)]
    pub(super) fn range(&self, group: u32) -> std::ops::Range<usize> {
        self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize
    }

    /// Items of all groups.
    pub(super) fn items(&self) -> &[T] {
        &self.items
    }
}
