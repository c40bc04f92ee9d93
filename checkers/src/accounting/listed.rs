//! Counts and lists as text.

use crate::count::with_thousands;

/// Maximum number of members that a list names.
const NAMED_MAX: usize = 10;

/// A count as `never`, `once`, `twice` or `3 times`.
pub(crate) fn times(count: u64) -> String {
    match count {
        0 => "never".to_owned(),
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        more => format!("{} times", with_thousands(more)),
    }
}

/// Text such as `lost: 3, 5, 8 and 12 more`; `None` if `names` is empty. `total` is the number of
/// all members, including those that the text does not name.
pub(crate) fn listed(
    what: &str,
    names: impl Iterator<Item = String>,
    total: u64,
) -> Option<String> {
    let named: Vec<String> = names.take(NAMED_MAX).collect();
    if named.is_empty() {
        return None;
    }
    let more = match total.saturating_sub(named.len() as u64) {
        0 => String::new(),
        more => format!(" and {} more", with_thousands(more)),
    };
    Some(format!("{what}: {}{more}", named.join(", ")))
}
