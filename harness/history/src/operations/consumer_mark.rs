//! Moves of a log's consumer that Jepsen records beside an operation's value.

use crate::{ValueId, Values};

/// Move of a consumer's positions during one operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConsumerMark {
    /// `:seek-to-beginning? true`: an `assign` went to the start of its partitions.
    Rewound,
    /// `:rebalance-log`: the group took or gave the partitions in this list.
    Rebalanced(ValueId),
}

impl ConsumerMark {
    /// The same mark for another table of values.
    pub(crate) fn with_values(self, copy: &mut dyn FnMut(ValueId) -> ValueId) -> ConsumerMark {
        match self {
            ConsumerMark::Rewound => self,
            ConsumerMark::Rebalanced(partitions) => ConsumerMark::Rebalanced(copy(partitions)),
        }
    }

    /// Mark for a list of events such as `{:type :revoked, :keys [1 2]}`; `None` if they name no
    /// partition.
    pub(crate) fn of_rebalances(events: ValueId, values: &mut Values) -> Option<ConsumerMark> {
        let fields = values.list(events)?.iter().filter_map(|event| values.list(*event)).flatten();
        let partitions: Vec<ValueId> = fields
            .filter_map(|field| values.pair(*field))
            .filter(|(name, _)| values.text(*name) == Some("keys"))
            .flat_map(|(_, keys)| values.list(keys).unwrap_or_default().iter().copied())
            .collect();
        (!partitions.is_empty()).then(|| ConsumerMark::Rebalanced(values.intern_list(&partitions)))
    }
}
