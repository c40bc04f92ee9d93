//! Lists of numbers, stored one after the other in one array.

/// Number that stands for no transaction, step or vertex.
pub(super) const NONE: u32 = u32::MAX;

/// List of numbers for each of the groups 0, 1, ….
#[derive(Debug, Default)]
pub(super) struct Groups {
    /// Start of each group in `items`, and the end of the last one.
    starts: Vec<u32>,
    items: Vec<u32>,
}

impl Groups {
    /// Sorts pairs of group and item into `count` groups, and keeps their order within each group.
    /// O(count + pairs).
    pub(super) fn of(count: usize, pairs: &[(u32, u32)]) -> Groups {
        let mut starts = vec![0_u32; count + 1];
        for &(group, _) in pairs {
            starts[group as usize] += 1;
        }
        let mut end = 0;
        for start in &mut starts {
            end += *start;
            *start = end;
        }
        let mut items = vec![0; pairs.len()];
        for &(group, item) in pairs.iter().rev() {
            let start = &mut starts[group as usize];
            *start -= 1;
            items[*start as usize] = item;
        }
        Groups { starts, items }
    }

    /// Groups that begin at these `starts` in `items`. The last start is the end of all.
    pub(super) const fn of_starts(starts: Vec<u32>, items: Vec<u32>) -> Groups {
        Groups { starts, items }
    }

    /// Number of groups.
    pub(super) const fn len(&self) -> usize {
        self.starts.len().saturating_sub(1)
    }

    #[inline(always)]
    pub(super) fn get(&self, group: u32) -> &[u32] {
        &self.items[self.range(group)]
    }

    /// Positions of a group's items among [`Groups::items`].
    #[inline(always)]
    pub(super) fn range(&self, group: u32) -> std::ops::Range<usize> {
        self.starts[group as usize] as usize..self.starts[group as usize + 1] as usize
    }

    /// Items of all groups.
    pub(super) fn items(&self) -> &[u32] {
        &self.items
    }
}
