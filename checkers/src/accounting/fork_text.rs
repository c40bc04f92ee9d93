//! Texts of the violations that the checker `long-fork` reports.

use tribunal_history::ValueId;
use tribunal_history::anomalies::VALUE_FROM_NOWHERE;

use super::forks::{Backward, Fork};
use super::index::Index;
use super::key_calls::{KeyCalls, is_fail};
use super::key_result::KeyViolation;
use super::proof::Proof;
use super::versions::Key;
use crate::count::plural;

/// Builds violations from the keys and reads of a history.
pub(crate) struct ForkText<'a> {
    pub key_calls: KeyCalls<'a>,
    pub index: &'a Index,
    pub keys: &'a [Key],
}

impl ForkText<'_> {
    fn name(&self, key: usize) -> String {
        self.key_calls.show(self.index.id(key))
    }

    /// Value of the key in the result of a read; nil if the result lacks the key.
    fn saw(&self, read: usize, key: usize) -> ValueId {
        let values = self.key_calls.values();
        let id = self.index.id(key);
        let result = self.key_calls.calls[read].result().and_then(|result| values.list(result));
        let micro = result.into_iter().flatten().filter_map(|micro| values.list(*micro));
        micro
            .filter_map(|micro| (*micro.get(1)? == id).then(|| micro.get(2).copied())?)
            .next()
            .unwrap_or(ValueId::NIL)
    }

    /// Positions of the writes of `value` to the key.
    fn writers(&self, key: usize, value: ValueId) -> impl Iterator<Item = usize> {
        let writes = self.keys[key].writes.iter().filter(move |write| write.value == value);
        writes.map(|write| write.call as usize)
    }

    pub(crate) fn fork_violation(&self, fork: &Fork, count: u64) -> KeyViolation {
        let Fork { reads: [one, other], keys: [x, y] } = *fork;
        let ended = |read: usize| self.key_calls.calls[read].completed;
        let culprit = if ended(one) > ended(other) { one } else { other };
        let mut shown = vec![one, other];
        for (read, key) in [(one, x), (other, x), (one, y), (other, y)] {
            shown.extend(self.writers(key, self.saw(read, key)).take(4));
        }
        let proof = Proof::new(self.key_calls, culprit, shown);
        let (a, b) = (proof.name(one), proof.name(other));
        let (kx, ky) = (self.name(x), self.name(y));
        let show = |read, key| self.key_calls.show(self.saw(read, key));
        let argument = vec![
            format!(
                "{a} saw {} in key {kx}, where {b} saw the older {}, so {b} comes before {a}",
                show(one, x),
                show(other, x)
            ),
            format!(
                "{b} saw {} in key {ky}, where {a} saw the older {}, so {a} comes before {b}",
                show(other, y),
                show(one, y)
            ),
        ];
        KeyViolation {
            anomaly: "long fork",
            subject: format!("keys {kx} and {ky}"),
            headline: format!(
                "shows {}: two reads saw the writes of keys {kx} and {ky} in opposite orders",
                plural(count, "fork")
            ),
            at: self.key_calls.calls[culprit].completed_at,
            witness: proof.witness("the other read saw the writes in the opposite order", argument),
        }
    }

    pub(crate) fn nowhere_violation(
        &self,
        read: usize,
        key: usize,
        value: ValueId,
    ) -> KeyViolation {
        let (name, shown) = (self.name(key), self.key_calls.show(value));
        let writer = self.writers(key, value).next();
        let proof = Proof::new(self.key_calls, read, writer);
        let a = proof.name(read);
        let mut argument = vec![format!("{a} saw {shown} in key {name}")];
        if let Some(writer) = writer {
            let failed = is_fail(&self.key_calls.calls[writer]);
            let why =
                if failed { "failed".to_owned() } else { format!("began after {a} had ended") };
            argument.push(format!("{} writes it, but {why}", proof.name(writer)));
        }
        argument.push(format!("nothing can have written {shown} before {a} ended"));
        KeyViolation {
            anomaly: VALUE_FROM_NOWHERE,
            subject: format!("key {name}"),
            headline: format!("shows {shown} in key {name}, which no operation had written"),
            at: self.key_calls.calls[read].completed_at,
            witness: proof.witness(format!("no operation had written {shown}"), argument),
        }
    }

    pub(crate) fn backward_violation(&self, back: &Backward, count: u64) -> KeyViolation {
        let Backward { before, read, key } = *back;
        let (new, old) = (self.saw(before, key), self.saw(read, key));
        let name = self.name(key);
        let writers = self.writers(key, new).take(1).chain(self.writers(key, old).take(1));
        let proof = Proof::new(self.key_calls, read, std::iter::once(before).chain(writers));
        let (a, b) = (proof.name(before), proof.name(read));
        let (new, old) = (self.key_calls.show(new), self.key_calls.show(old));
        let argument = vec![
            format!("{a} saw {new} in key {name}, which is newer than {old}"),
            format!("{b} is a later read of the same process, and saw {old} again"),
        ];
        KeyViolation {
            anomaly: "backward read",
            subject: format!("key {name}"),
            headline: format!(
                "gave {}: a process saw {new} in key {name} and {old} afterwards",
                plural(count, "backward read")
            ),
            at: self.key_calls.calls[read].completed_at,
            witness: proof.witness(format!("the process had seen {new} before"), argument),
        }
    }
}
