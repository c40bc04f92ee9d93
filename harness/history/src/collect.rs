//! Ways to fill a vector that are cheap to compile, for Tribunal's own crates.
//!
//! The standard `collect` and `extend` instantiate ten or more functions for each call, and the
//! program has nearly 2,000 calls. These loops instantiate only the iterator's `next`.

/// Replaces `collect` where the result is a vector.
#[expect(clippy::while_let_on_iterator, reason = "`for` instantiates one more function")]
pub trait CollectVec: Iterator + Sized {
    /// As `collect::<Vec<_>>()`, but the vector grows as the items come.
    #[inline]
    fn collect_vec(mut self) -> Vec<Self::Item> {
        let mut items = Vec::new();
        while let Some(item) = self.next() {
            items.push(item);
        }
        items
    }

    /// Allocates once if the iterator knows its length. For long vectors and hot code.
    #[inline]
    fn collect_sized(mut self) -> Vec<Self::Item> {
        let mut items = Vec::with_capacity(self.size_hint().0);
        while let Some(item) = self.next() {
            items.push(item);
        }
        items
    }

    /// As `collect::<Result<Vec<_>, _>>()`.
    ///
    /// # Errors
    /// The first error; no further item is read.
    #[inline]
    fn collect_ok<T, E>(mut self) -> Result<Vec<T>, E>
    where
        Self: Iterator<Item = Result<T, E>>,
    {
        let mut items = Vec::new();
        while let Some(item) = self.next() {
            items.push(item?);
        }
        Ok(items)
    }

    /// As `collect::<Option<Vec<_>>>()`.
    #[inline]
    fn collect_some<T>(mut self) -> Option<Vec<T>>
    where
        Self: Iterator<Item = Option<T>>,
    {
        let mut items = Vec::new();
        while let Some(item) = self.next() {
            items.push(item?);
        }
        Some(items)
    }
}

impl<I: Iterator> CollectVec for I {}

/// Replaces `extend` of a vector, unless the items are in a slice or another vector.
pub trait PushAll<T> {
    fn push_all(&mut self, items: impl IntoIterator<Item = T>);
}

impl<T> PushAll<T> for Vec<T> {
    #[inline]
    fn push_all(&mut self, items: impl IntoIterator<Item = T>) {
        for item in items {
            self.push(item);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_vectors_equal_those_of_the_standard_methods() {
        for count in [0, 1, 100] {
            let items = || (0..count).filter(|item| item % 3 != 1);
            let expected: Vec<u32> = items().collect();
            assert_eq!([&items().collect_vec(), &items().collect_sized()], [&expected; 2]);
            assert_eq!(items().map(Ok::<u32, ()>).collect_ok(), Ok(expected.clone()));
            assert_eq!(items().map(Some).collect_some(), Some(expected.clone()));
            let mut pushed = vec![7];
            pushed.push_all(items());
            assert_eq!(pushed.split_first(), Some((&7, expected.as_slice())));
        }
    }

    #[test]
    fn a_known_length_is_allocated_exactly() {
        assert_eq!((0..1_000).collect_sized().capacity(), 1_000);
    }

    #[test]
    fn nothing_is_read_after_the_first_failure() {
        let mut results = [Ok(1), Err(2), Err(3)].into_iter();
        assert_eq!((results.by_ref().collect_ok(), results.next()), (Err(2), Some(Err(3))));
        let mut options = [Some(1), None, Some(3)].into_iter();
        assert_eq!((options.by_ref().collect_some(), options.next()), (None, Some(Some(3))));
    }
}
