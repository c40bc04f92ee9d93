//! Immutable contents whose copies share their common elements: a stack, and a queue made of two
//! stacks.
//!
//! Neighbouring states of a search differ by one element, and a history may leave hundreds of
//! thousands of elements in a container. A full copy for each step would take quadratic time.

use std::hash::{BuildHasher, Hash, Hasher};
use std::rc::Rc;

use foldhash::fast::FixedState;

/// An immutable stack. A changed copy takes O(1) and shares the other elements.
pub struct PersistentStack<T> {
    top: Option<Rc<Link<T>>>,
}

struct Link<T> {
    value: T,
    below: Option<Rc<Link<T>>>,
    len: usize,
    /// Hash of the elements from the bottom of the stack to this one.
    digest: u64,
}

fn hash_of<T: Hash>(value: &T) -> u64 {
    FixedState::with_seed(0x6368_6169).hash_one(value)
}

impl<T: Copy + Eq + Hash> PersistentStack<T> {
    /// Returns an empty stack.
    pub const fn new() -> PersistentStack<T> {
        PersistentStack { top: None }
    }

    /// Number of elements.
    pub fn len(&self) -> usize {
        self.top.as_ref().map_or(0, |link| link.len)
    }

    /// Whether the stack has no elements.
    pub const fn is_empty(&self) -> bool {
        self.top.is_none()
    }

    /// Element on top; `None` if the stack is empty.
    pub fn top(&self) -> Option<T> {
        self.top.as_ref().map(|link| link.value)
    }

    /// Returns the stack with `value` on top. O(1).
    #[must_use]
    pub fn with(&self, value: T) -> PersistentStack<T> {
        let digest = hash_of(&(self.digest(), value));
        let link = Link { value, below: self.top.clone(), len: self.len() + 1, digest };
        PersistentStack { top: Some(Rc::new(link)) }
    }

    /// Returns the stack without its top element. O(1).
    #[must_use]
    pub fn without_top(&self) -> PersistentStack<T> {
        PersistentStack { top: self.top.as_ref().and_then(|link| link.below.clone()) }
    }

    /// Elements, starting at the top.
    pub fn iter(&self) -> impl Iterator<Item = T> {
        std::iter::successors(self.top.as_ref(), |link| link.below.as_ref()).map(|link| link.value)
    }

    fn digest(&self) -> u64 {
        self.top.as_ref().map_or(0, |link| link.digest)
    }

    fn ptr_eq(&self, other: &PersistentStack<T>) -> bool {
        match (&self.top, &other.top) {
            (None, None) => true,
            (Some(one), Some(other)) => Rc::ptr_eq(one, other),
            _ => false,
        }
    }
}

impl<T> Clone for PersistentStack<T> {
    fn clone(&self) -> Self {
        PersistentStack { top: self.top.clone() }
    }
}

/// Drops link by link, because a derived drop would recurse as deep as the stack.
impl<T> Drop for PersistentStack<T> {
    fn drop(&mut self) {
        let mut next = self.top.take();
        while let Some(mut link) = next.and_then(Rc::into_inner) {
            next = link.below.take();
        }
    }
}

impl<T: Copy + Eq + Hash> PartialEq for PersistentStack<T> {
    fn eq(&self, other: &Self) -> bool {
        if self.len() != other.len() || self.digest() != other.digest() {
            return false;
        }
        let (mut one, mut two) = (self.top.as_ref(), other.top.as_ref());
        while let (Some(a), Some(b)) = (one, two) {
            if Rc::ptr_eq(a, b) {
                return true;
            }
            if a.value != b.value {
                return false;
            }
            (one, two) = (a.below.as_ref(), b.below.as_ref());
        }
        true
    }
}

impl<T: Copy + Eq + Hash> Eq for PersistentStack<T> {}

impl<T: Copy + Eq + Hash> Hash for PersistentStack<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest().hash(hasher);
    }
}

/// An immutable FIFO queue made of two stacks (Burton 1982, *An efficient functional implementation
/// of FIFO queues*): `front` has the elements that leave next, `back` the newest ones. Each element
/// moves from `back` to `front` once, so a step takes amortised O(1).
#[derive(Clone)]
pub struct PersistentQueue<T> {
    front: PersistentStack<T>,
    back: PersistentStack<T>,
    /// Sum of the elements' hashes, each multiplied by [`BASE`] to the power of its position.
    digest: u64,
    /// [`BASE`] to the power of the length.
    power: u64,
}

/// Base of the digest. It is odd, so that it has an inverse modulo 2⁶⁴.
const BASE: u64 = 0x9e37_79b9_7f4a_7c15;

/// Inverse of [`BASE`] modulo 2⁶⁴, by Newton's iteration.
const INVERSE: u64 = {
    let (mut inverse, mut round) = (BASE, 0);
    while round < 6 {
        inverse = inverse.wrapping_mul(2_u64.wrapping_sub(BASE.wrapping_mul(inverse)));
        round += 1;
    }
    inverse
};

impl<T: Copy + Eq + Hash> PersistentQueue<T> {
    /// Returns an empty queue.
    pub const fn new() -> PersistentQueue<T> {
        PersistentQueue {
            front: PersistentStack::new(),
            back: PersistentStack::new(),
            digest: 0,
            power: 1,
        }
    }

    /// Number of elements.
    pub fn len(&self) -> usize {
        self.front.len() + self.back.len()
    }

    /// Element that leaves next. `front` is empty only if the whole queue is.
    pub fn first(&self) -> Option<T> {
        self.front.top()
    }

    /// Returns the queue with `value` at its end. O(1).
    #[must_use]
    pub fn with(&self, value: T) -> PersistentQueue<T> {
        let digest = self.digest.wrapping_add(hash_of(&value).wrapping_mul(self.power));
        let power = self.power.wrapping_mul(BASE);
        let (front, back) = if self.front.is_empty() {
            (self.front.with(value), PersistentStack::new())
        } else {
            (self.front.clone(), self.back.with(value))
        };
        PersistentQueue { front, back, digest, power }
    }

    /// Returns the queue without the element that leaves next. Amortised O(1).
    #[must_use]
    pub fn without_first(&self) -> PersistentQueue<T> {
        let Some(first) = self.first() else { return self.clone() };
        let digest = self.digest.wrapping_sub(hash_of(&first)).wrapping_mul(INVERSE);
        let power = self.power.wrapping_mul(INVERSE);
        let (mut front, mut back) = (self.front.without_top(), self.back.clone());
        if front.is_empty() {
            front = back.iter().fold(front, |front, value| front.with(value));
            back = PersistentStack::new();
        }
        PersistentQueue { front, back, digest, power }
    }

    /// Elements in the order in which they leave.
    pub fn to_vec(&self) -> Vec<T> {
        let mut elements: Vec<T> = self.back.iter().collect();
        elements.extend(self.front.iter().collect::<Vec<_>>().into_iter().rev());
        elements.reverse();
        elements
    }
}

impl<T: Copy + Eq + Hash> PartialEq for PersistentQueue<T> {
    fn eq(&self, other: &Self) -> bool {
        if self.len() != other.len() || self.digest != other.digest {
            return false;
        }
        let same = self.front.ptr_eq(&other.front) && self.back.ptr_eq(&other.back);
        same || self.to_vec() == other.to_vec()
    }
}

impl<T: Copy + Eq + Hash> Eq for PersistentQueue<T> {}

impl<T: Copy + Eq + Hash> Hash for PersistentQueue<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest.hash(hasher);
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{HashSet, VecDeque};

    use tribunal_history::Seed;

    use super::*;

    #[test]
    fn a_queue_behaves_like_a_deque() {
        let mut random = Seed(1).random();
        let (mut queue, mut deque) = (PersistentQueue::new(), VecDeque::new());
        for _ in 0..20_000 {
            if random.chance(1, 2) {
                let value = random.below(3);
                queue = queue.with(value);
                deque.push_back(value);
            } else {
                queue = queue.without_first();
                deque.pop_front();
            }
            assert_eq!(queue.first(), deque.front().copied());
            assert_eq!(queue.len(), deque.len());
            if deque.len() < 40 {
                let fresh =
                    deque.iter().fold(PersistentQueue::new(), |queue, value| queue.with(*value));
                assert!(queue == fresh && hash_of(&queue) == hash_of(&fresh));
                assert_eq!(queue.to_vec(), Vec::from(deque.clone()));
                assert!(queue != fresh.with(1) && queue.with(1) != queue.with(2));
            }
        }
    }

    #[test]
    fn stacks_of_equal_elements_are_equal() {
        let one = PersistentStack::new().with(1).with(2);
        let two = PersistentStack::new().with(1).with(3).without_top().with(2);
        assert!(
            one == two && one != two.without_top() && one != PersistentStack::new().with(2).with(1)
        );
        let known: HashSet<PersistentStack<i32>> = [one, two].into_iter().collect();
        assert_eq!(known.len(), 1);
    }

    #[test]
    fn a_long_stack_is_dropped_without_recursion() {
        let chain = (0..1_000_000).fold(PersistentStack::new(), |chain, value| chain.with(value));
        assert_eq!(chain.len(), 1_000_000);
    }
}
