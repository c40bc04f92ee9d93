//! Judges generators of ids: was every id returned only once?

use std::collections::HashMap;

use foldhash::fast::FixedState;

use crate::Interval;
use crate::linearizability::algorithm::Attempt;
use crate::models::Data;
use crate::models::id_generator::IdGenerator;

/// Judges a generator of ids. Takes O(n) expected time, plus sorting by beginning.
///
/// *Exact.* If no id was returned twice, every order is legal. Otherwise none is.
pub(crate) fn attempt<V: Data>(
    _: &IdGenerator<V>,
    operations: &[Interval<IdGenerator<V>>],
) -> Attempt<IdGenerator<V>> {
    let mut given: HashMap<&V, usize, FixedState> =
        HashMap::with_capacity_and_hasher(operations.len(), FixedState::with_seed(0x6964_7320));
    let mut order = Vec::with_capacity(operations.len());
    for (position, operation) in operations.iter().enumerate() {
        let Some(id) = &operation.output else { continue };
        order.push(position);
        if let Some(first) = given.insert(id, position) {
            let pair = [first, position].map(|position| operations[position].clone());
            return Attempt::Impossible(pair.into());
        }
    }
    order.sort_by_key(|position| operations[*position].begin);
    Attempt::Legal(order)
}
