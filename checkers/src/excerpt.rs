//! Text of a long list that keeps the elements which a counterexample is about.

use tribunal_history::{ValueId, Values};

use crate::count::with_thousands;
use crate::models::text::show;

/// Length up to which a list is shown in full.
const WHOLE_MAX: usize = 8;
/// Maximum number of elements that a text points out.
const WANTED_MAX: usize = 4;

/// Text such as `[1 … 115 116 117 … 400; 400 in all]`: the ends of a list, and the elements at the
/// wanted positions with their neighbours. `None` if the list is short, or if none or too many
/// are wanted. O(length).
pub(crate) fn excerpt(
    list: &[ValueId],
    is_wanted: &dyn Fn(usize) -> bool,
    values: &Values,
) -> Option<String> {
    let wanted: Vec<usize> =
        (0..list.len()).filter(|at| is_wanted(*at)).take(WANTED_MAX + 1).collect();
    let is_useful = list.len() > WHOLE_MAX && (1..=WANTED_MAX).contains(&wanted.len());
    is_useful.then(|| around(list, &wanted, values))
}

/// Text of the result of a set's read, which shows each of the first elements of `about` or says
/// that it is missing. O(length).
pub(crate) fn set_excerpt(list: &[ValueId], about: &[ValueId], values: &Values) -> String {
    let (mut wanted, mut missing) = (Vec::new(), String::new());
    for element in about.iter().take(WANTED_MAX) {
        wanted.extend((0..list.len()).filter(|at| list[*at] == *element).take(2));
        if !list.contains(element) {
            missing += &format!(", {} is missing", show(*element, values));
        }
    }
    around(list, &wanted, values) + &missing
}

fn around(list: &[ValueId], wanted: &[usize], values: &Values) -> String {
    // Reports cut long labels. If elements are wide, only the wanted ones fit.
    let has_room = list.first().is_none_or(|first| show(*first, values).len() <= 10);
    let is_context = |at: usize| {
        let is_end = at == 0 || at + 1 == list.len();
        list.len() <= WHOLE_MAX || is_end || wanted.iter().any(|it| it.abs_diff(at) == 1)
    };
    let is_shown = |at: usize| wanted.contains(&at) || (has_room && is_context(at));
    let (mut parts, mut count) = (Vec::new(), String::new());
    for (at, element) in list.iter().enumerate() {
        if is_shown(at) {
            parts.push(show(*element, values));
        } else if at == 0 || is_shown(at - 1) {
            parts.push("…".to_owned());
            count = format!("; {} in all", with_thousands(list.len() as u64));
        }
    }
    format!("[{}{count}]", parts.join(" "))
}
