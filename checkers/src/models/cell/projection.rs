//! Checks whether a conflict on a key with appends proves that the whole history has no legal
//! order.

use std::collections::{BTreeMap, HashSet};

use foldhash::fast::FixedState;

use super::tokens::{TokenRule, token};
use super::{CellInput, CellOutput, Datum};
use crate::Interval;

type Operation = Interval<super::Cell>;

/// Whether `all` has no legal order if `conflict` has none, although reads in `conflict` may show
/// fewer tokens.
///
/// *Conditions.* On the whole key, only non-empty text is written, no cas writes, and every text
/// splits into tokens in one way only. Every operation of the conflict is an operation of `all`:
/// unchanged, or with unknown end and output, or a read that shows fewer tokens. Let K be the
/// tokens that the conflict writes or shows. (i) A read in the conflict shows the text that it saw,
/// without the tokens outside K. (ii) If the text that it saw begins with a token that a put
/// writes, this token is in K. (iii) The conflict contains every operation that writes or appends a
/// token which its reads show, if that operation began before the last of these reads ended.
///
/// *Claim*: if `all` has a legal order, so has the conflict. *Proof.* Take a legal order of `all`
/// and restrict it to the conflict. Let r be a read of the conflict, and T the text that it saw,
/// which was the state at r. T was made by the last put p before r and the appends since, or by all
/// appends before r if there is no such put: one operation for each token of T, in order. If there
/// is a p, T begins with its token, which is in K by (ii), so p is in the conflict by (iii). If
/// not, the conflict has no put before r either. So the state that r meets in the restricted order
/// is made by the same put, or none, and by those appends that are in the conflict. By (iii) these
/// include all whose token is in K, and there are no others, because every token that the conflict
/// appends is in K. By (i) this is the text that r shows. The other operations of the conflict are
/// legal in every state, because a state is always text or nil. ∎
///
/// O(n + length of the conflict's reads).
pub(super) fn is_projection(conflict: &[Operation], all: &[Operation]) -> bool {
    let Some(token_rule) = token_rule(all) else { return false };
    let originals = originals(conflict, all);
    if originals.len() < conflict.len() {
        return false;
    }
    let mut kept: HashSet<&str, FixedState> =
        HashSet::with_hasher(FixedState::with_seed(0x6b65_7074));
    let mut until = BTreeMap::new();
    for operation in conflict {
        kept.extend(token(operation));
        for piece in shown(operation).into_iter().flat_map(|text| token_rule.pieces(text)) {
            kept.insert(piece);
            let end = until.entry(piece).or_insert(0);
            *end = operation.end.max(*end);
        }
    }
    let mut firsts = HashSet::with_hasher(FixedState::with_seed(0x7265_6164));
    for (form, original) in conflict.iter().zip(&originals) {
        if !is_form_of(form, original, |text| {
            token_rule.pieces(text).filter(|piece| kept.contains(piece)).collect()
        }) {
            return false;
        }
        let first = shown(original).and_then(|text| token_rule.pieces(text).next());
        firsts.extend(first.filter(|first| !kept.contains(first)));
    }
    let calls: HashSet<usize, FixedState> =
        conflict.iter().map(|operation| operation.call).collect();
    all.iter().all(|operation| {
        let Some(token) = token(operation) else { return true };
        let is_put = matches!(operation.input, CellInput::Write(_));
        let needed = until.get(&token).is_some_and(|end| operation.begin < *end);
        !(is_put && firsts.contains(token)) && (!needed || calls.contains(&operation.call))
    })
}

/// Token rule of a key on which only puts and appends write, and only text; `None` for other keys.
fn token_rule(all: &[Operation]) -> Option<TokenRule> {
    let textual = |operation: &Operation| match (&operation.input, operation.value_written()) {
        (CellInput::Cas(..), written) => written.is_none(),
        (CellInput::Write(value), _) => matches!(value, Datum::Text(_)),
        (CellInput::Read | CellInput::Append(_), _) => true,
    };
    let tokens = all.iter().filter_map(|operation| Some((0, token(operation)?)));
    if all.iter().all(textual) { TokenRule::of(tokens).ok() } else { None }
}

/// Original of each operation in the conflict. Fewer are returned if an operation has no original,
/// or if two have the same.
fn originals<'a>(conflict: &[Operation], all: &'a [Operation]) -> Vec<&'a Operation> {
    let mut places: BTreeMap<usize, usize> =
        conflict.iter().enumerate().map(|(place, operation)| (operation.call, place)).collect();
    let mut found: Vec<(usize, &Operation)> = all
        .iter()
        .filter_map(|operation| Some((places.remove(&operation.call)?, operation)))
        .collect();
    found.sort_by_key(|(place, _)| *place);
    found.into_iter().map(|(_, operation)| operation).collect()
}

/// Text that a completed operation saw; `None` if the operation saw no text.
fn shown(operation: &Operation) -> Option<&str> {
    match operation.observes()? {
        Datum::Text(text) => Some(text),
        Datum::Value(_) => None,
    }
}

/// Whether `form` is `original`, unchanged or weakened: without end and output, or as a read of the
/// text that `filter` returns.
fn is_form_of(form: &Operation, original: &Operation, filter: impl Fn(&str) -> String) -> bool {
    let Some(text) = shown(original) else { return form.is_weaker_form_of(original) };
    let left = filter(text);
    if left == text || form.is_pending() {
        return form.is_weaker_form_of(original);
    }
    let same = form.begin == original.begin && form.end == original.end;
    let saw = Some(CellOutput::Kept(Datum::text(&left)));
    same && original.writes().is_none() && form.input == CellInput::Read && form.output == saw
}
