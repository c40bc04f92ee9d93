//! Collecting into a vector, in a way that is cheap to compile.

/// Replaces `collect::<Vec<_>>()` outside hot loops.
pub trait CollectVec: Iterator + Sized {
    /// The standard `collect` instantiates about ten functions for each call, to reserve memory
    /// ahead. This one lets the vector grow.
    #[inline]
    fn collect_vec(mut self) -> Vec<Self::Item> {
        let mut items = Vec::new();
        while let Some(item) = self.next() {
            items.push(item);
        }
        items
    }
}

impl<I: Iterator> CollectVec for I {}
