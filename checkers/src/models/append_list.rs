//! Model of an append-only list: append an element, read all.

mod text;

use std::collections::BTreeMap;
use std::sync::Arc;

use tribunal_history::anomalies::{DUPLICATE_APPEND, LOST_WRITE, STALE_READ, VALUE_FROM_NOWHERE};
use tribunal_history::{Call, Function, ValueId, Values};

use super::chain::Chain;
use super::text::{answer, bad_argument, bad_result, no_function, show, title};
use crate::excerpt::excerpt;
use crate::linearizability::algorithm::Algorithm;
use crate::linearizability::near_linear::list;
use crate::linearizability::notation::Decoded;
use crate::{Interval, Kind, Malformed, Model, Notation, WhyNot};

/// Maximum number of elements that are printed.
const SHOWN_MAX: usize = 12;

/// A list, empty at first, that only grows at its end.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppendList;

/// Input of a list operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ListInput {
    /// Appends this element.
    Append(ValueId),
    /// Reads all elements.
    Read,
}

/// Output of a list operation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ListOutput {
    /// Result of an append.
    Done,
    /// Elements that a read returned, in order.
    Elements(Arc<[ValueId]>),
    /// Elements that a counterexample shows for a read which returned more elements.
    Kept(Arc<[ValueId]>),
}

impl Interval<AppendList> {
    /// Elements that a completed read returned; in a counterexample, possibly only some of them.
    pub(crate) fn listed(&self) -> Option<&Arc<[ValueId]>> {
        match &self.output {
            Some(ListOutput::Elements(elements) | ListOutput::Kept(elements)) => Some(elements),
            Some(ListOutput::Done) | None => None,
        }
    }

    /// Element that an append adds.
    pub(crate) const fn appended(&self) -> Option<ValueId> {
        match self.input {
            ListInput::Append(element) => Some(element),
            ListInput::Read => None,
        }
    }
}

impl Model for AppendList {
    type State = Chain<ValueId>;
    type Input = ListInput;
    type Output = ListOutput;

    fn init(&self) -> Chain<ValueId> {
        Chain::new()
    }

    fn step(
        &self,
        state: &Chain<ValueId>,
        input: &ListInput,
        output: Option<&ListOutput>,
    ) -> Result<Chain<ValueId>, WhyNot> {
        match (input, output) {
            (ListInput::Append(element), _) => Ok(state.with(*element)),
            (ListInput::Read, None) => Ok(state.clone()),
            (ListInput::Read, Some(ListOutput::Done)) => Err(WhyNot::WRONG_KIND),
            (ListInput::Read, Some(ListOutput::Elements(seen) | ListOutput::Kept(seen))) => {
                let same =
                    seen.len() == state.len() && state.back_from(state.len()).eq(seen.iter().rev());
                if same { Ok(state.clone()) } else { Err(WhyNot::OBSERVED) }
            }
        }
    }

    fn is_pure(&self, input: &ListInput, _output: Option<&ListOutput>) -> bool {
        matches!(input, ListInput::Read)
    }

    fn state_bytes(&self, _state: &Chain<ValueId>) -> usize {
        size_of::<Chain<ValueId>>() + Chain::<ValueId>::link_bytes()
    }

    fn algorithms(&self) -> Vec<Algorithm<AppendList>> {
        vec![Algorithm { name: "order of the longest list", attempt: list::attempt }]
    }

    fn is_reduction(
        &self,
        conflict: &[Interval<AppendList>],
        all: &[Interval<AppendList>],
    ) -> bool {
        is_projection(conflict, all)
            || crate::linearizability::certificate::is_plain_reduction(self, conflict, all)
    }
}

/// Whether `all` has no legal order if `conflict` has none, although reads in `conflict` may show
/// fewer elements.
///
/// *Conditions.* Every operation of the conflict is an operation of `all`: unchanged, or with
/// unknown end and output, or a read that shows fewer elements. Let K be the elements that the
/// conflict appends or shows. (i) A read in the conflict shows what it returned, without the
/// elements outside K. (ii) The conflict contains every append of an element that its reads show,
/// if the append began before the last of these reads ended.
///
/// *Claim*: if `all` has a legal order, so has the conflict. *Proof.* Restrict the order to the
/// conflict. In the full order, a read of the conflict comes after one append for each element that
/// it returned, in that order. By (ii), the conflict contains all of these appends whose element is
/// in K, and no others, because every element that it appends is in K. By (i), these are the
/// elements that the read shows. ∎
///
/// O(n + length of the conflict's reads).
fn is_projection(conflict: &[Interval<AppendList>], all: &[Interval<AppendList>]) -> bool {
    // For each element that the conflict appends or shows (K), the last end of a read that shows
    // the element; 0 if no read does.
    let mut kept: BTreeMap<ValueId, u64> = BTreeMap::new();
    let mut forms: BTreeMap<usize, &Interval<AppendList>> = BTreeMap::new();
    for operation in conflict {
        forms.insert(operation.call, operation);
        if let Some(element) = operation.appended() {
            kept.entry(element).or_insert(0);
        }
        for element in operation.listed().into_iter().flat_map(|elements| elements.iter()) {
            let until = kept.entry(*element).or_insert(0);
            *until = operation.end.max(*until);
        }
    }
    let mut found = 0;
    let holds = all.iter().all(|original| {
        let form = forms.get(&original.call);
        found += usize::from(form.is_some());
        let until = original.appended().and_then(|element| kept.get(&element));
        let needed = until.is_some_and(|until| original.begin < *until);
        form.map_or(!needed, |form| is_form_of(form, original, &kept))
    });
    holds && found == conflict.len() && forms.len() == conflict.len()
}

/// Whether `form` is `original`: unchanged, with unknown end and output, or as a read that shows
/// only the elements in `kept`.
fn is_form_of(
    form: &Interval<AppendList>,
    original: &Interval<AppendList>,
    kept: &BTreeMap<ValueId, u64>,
) -> bool {
    let (Some(left), Some(seen)) = (form.listed(), original.listed()) else {
        return form.is_weaker_form_of(original);
    };
    let same = form.begin == original.begin && form.end == original.end;
    let filtered = seen.iter().filter(|element| kept.contains_key(*element));
    same && form.input == original.input && filtered.eq(left.iter())
}

impl Notation for AppendList {
    fn noun(&self) -> &'static str {
        "append-only list"
    }

    fn decode(&self, call: &Call, values: &Values) -> Result<Decoded<AppendList>, Malformed> {
        let input = match call.function {
            Function::Append if call.argument.is_nil() => {
                return Err(bad_argument(call, values, "an element"));
            }
            Function::Append => ListInput::Append(call.argument),
            Function::Read => ListInput::Read,
            _ => return Err(no_function(call, values, self.noun())),
        };
        let Some(result) = answer(call) else { return Ok((input, None)) };
        let output = match input {
            ListInput::Append(_) => ListOutput::Done,
            ListInput::Read if result.is_nil() => ListOutput::Elements(Arc::from([])),
            ListInput::Read => match values.shared_list(result) {
                Some(elements) => ListOutput::Elements(elements.clone()),
                None => return Err(bad_result(call, values, "a list of elements", result)),
            },
        };
        Ok((input, Some(output)))
    }

    fn describe_op(&self, call: &Call, values: &Values) -> String {
        let title = title(call, values);
        match (call.function, answer(call)) {
            (Function::Read, Some(result)) => match values.list(result) {
                Some(elements) => format!("{title} → {}", list_of(elements.iter(), values)),
                None => format!("{title} → {}", show(result, values)),
            },
            (Function::Read, None) => title,
            _ => format!("{title} ← {}", show(call.argument, values)),
        }
    }

    fn describe_in_conflict(
        &self,
        call: &Call,
        position: usize,
        conflict: &[Interval<Self>],
        values: &Values,
    ) -> Option<String> {
        let list = values.list(answer(call)?).filter(|list| list.len() > SHOWN_MAX)?;
        let kept = conflict[position].listed()?;
        let list = excerpt(list, &|at| kept.contains(&list[at]), values)?;
        Some(format!("{} → {list}", title(call, values)))
    }

    fn describe_state(&self, state: &Chain<ValueId>, values: &Values) -> String {
        let mut elements: Vec<&ValueId> = state.back_from(state.len()).collect();
        elements.reverse();
        list_of(elements.into_iter(), values)
    }

    fn explain(
        &self,
        _why: WhyNot,
        state: &Chain<ValueId>,
        (_, output): (&ListInput, Option<&ListOutput>),
        values: &Values,
    ) -> String {
        let holds = self.describe_state(state, values);
        match output {
            Some(ListOutput::Elements(seen) | ListOutput::Kept(seen)) => {
                format!("saw {}, but the state is {holds}", list_of(seen.iter(), values))
            }
            _ => format!("cannot happen when the state is {holds}"),
        }
    }

    fn remark(&self, _call: &Call, operation: &Interval<AppendList>) -> &'static str {
        match operation.output {
            Some(ListOutput::Kept(_)) => " (some of what it read does not matter)",
            _ => "",
        }
    }

    fn classes(&self) -> &'static [&'static str] {
        &[VALUE_FROM_NOWHERE, DUPLICATE_APPEND, STALE_READ, LOST_WRITE, "fork", "reordered"]
    }

    fn classify(
        &self,
        conflict: &[Interval<AppendList>],
        all: &[Interval<AppendList>],
    ) -> Box<dyn Kind<AppendList>> {
        Box::new(text::classify(conflict, all))
    }
}

/// Text of the elements. The middle of a long list is left out.
fn list_of<'a>(elements: impl ExactSizeIterator<Item = &'a ValueId>, values: &Values) -> String {
    let (count, half) = (elements.len(), SHOWN_MAX / 2);
    let mut text = String::from("[");
    for (place, element) in elements.enumerate() {
        if count > SHOWN_MAX && place >= half && place + half < count {
            if place == half {
                text += " …";
            }
            continue;
        }
        if place > 0 {
            text.push(' ');
        }
        text += &show(*element, values);
    }
    text.push(']');
    if count > SHOWN_MAX { format!("{text} ({count} elements)") } else { text }
}
