//! Forwards to the standard library, for programs written against 0.1.2.

pub trait CollectVec: Iterator + Sized {
    #[deprecated = "use `collect`"]
    fn collect_vec(self) -> Vec<Self::Item> {
        self.collect()
    }

    #[deprecated = "use `collect`"]
    fn collect_sized(self) -> Vec<Self::Item> {
        self.collect()
    }

    #[deprecated = "use `collect`"]
    fn collect_ok<T, E>(self) -> Result<Vec<T>, E>
    where
        Self: Iterator<Item = Result<T, E>>,
    {
        self.collect()
    }

    #[deprecated = "use `collect`"]
    fn collect_some<T>(self) -> Option<Vec<T>>
    where
        Self: Iterator<Item = Option<T>>,
    {
        self.collect()
    }
}

impl<I: Iterator> CollectVec for I {}

pub trait PushAll<T> {
    #[deprecated = "use `extend`"]
    fn push_all(&mut self, items: impl IntoIterator<Item = T>);
}

impl<T> PushAll<T> for Vec<T> {
    fn push_all(&mut self, items: impl IntoIterator<Item = T>) {
        self.extend(items);
    }
}
