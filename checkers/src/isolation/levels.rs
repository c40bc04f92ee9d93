//! Lists of isolation levels, as Elle takes them.

use std::fmt;

use super::level::{IsolationLevel, normalized};

/// Levels of Elle without a checker, then a weaker and a stronger level that have one.
const UNCHECKED: [(&str, &str, &str); 5] = [
    ("monotonic-view pl-2l", "read-committed", "consistent-view"),
    ("monotonic-snapshot-read pl-msr", "read-committed", "snapshot-isolation"),
    ("forward-consistent-view pl-fcv", "consistent-view", "snapshot-isolation"),
    ("update-serializable pl-3u view-serializable 1sr", "read-committed", "serializable"),
    ("session-serializable", "read-committed", "strong-session-serializable"),
];

/// Models of single objects that Elle names, and a level of transactions that implies them.
const OF_OBJECTS: [(&str, &str); 3] = [
    ("linearizable", "strict-serializable"),
    ("sequential", "strong-session-serializable"),
    ("pram writes-follow-reads monotonic-reads monotonic-writes read-your-writes", "causal"),
];

/// Isolation levels that must all hold. There is at least one, and none implies another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IsolationLevels {
    /// One bit for each level that has a name.
    bits: u32,
}

impl IsolationLevels {
    /// Levels with these names, which commas separate; see [`IsolationLevel::named`].
    ///
    /// # Errors
    /// The first name that is not known.
    pub fn named(names: &str) -> Result<IsolationLevels, &str> {
        let mut asked = Vec::new();
        for name in names.split(',').map(str::trim) {
            asked.push(IsolationLevel::named(name).ok_or(name)?);
        }
        let mut bits = 0;
        for (place, level) in IsolationLevel::with_names().enumerate() {
            let is_implied = asked.iter().any(|other| *other != level && other.implies(level));
            bits |= u32::from(asked.contains(&level) && !is_implied) << place;
        }
        Ok(IsolationLevels { bits })
    }

    /// Advice for the name of a model that Elle knows and that has no checker here.
    pub fn advice(name: &str) -> Option<String> {
        let name = normalized(name);
        let has = |names: &str| names.split(' ').any(|it| it == name);
        if let Some((_, level)) = OF_OBJECTS.iter().find(|it| has(it.0)) {
            return Some(format!("it is about single objects; for transactions, give {level}"));
        }
        let (_, weaker, stronger) = UNCHECKED.iter().find(|it| has(it.0))?;
        Some(format!("give {stronger}, which implies it, or {weaker}, which it implies"))
    }

    /// The levels.
    pub fn iter(self) -> impl Iterator<Item = IsolationLevel> {
        let all = IsolationLevel::with_names().enumerate();
        all.filter(move |(place, _)| self.bits & (1 << place) != 0).map(|(_, level)| level)
    }
}

impl fmt::Display for IsolationLevels {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.iter().map(IsolationLevel::name).collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_keeps_the_levels_that_no_other_one_implies() {
        let read = |names| IsolationLevels::named(names).map(|it| it.to_string());
        assert_eq!(read("PL-2, :serializable,PL-3").unwrap(), "serializable");
        assert_eq!(read("strong-PL-2,PL-SI").unwrap(), "snapshot-isolation,strong-read-committed");
        assert_eq!(read("serializable,pl-3u"), Err("pl-3u"));
        assert_eq!(read(""), Err(""));
    }

    #[test]
    fn advice_names_levels_that_have_checkers() {
        let level = |name| IsolationLevel::named(name).unwrap();
        for (names, weaker, stronger) in UNCHECKED {
            assert!(level(stronger).implies(level(weaker)), "{names}");
            assert!(names.split(' ').all(|name| IsolationLevel::named(name).is_none()));
        }
        assert!(OF_OBJECTS.iter().all(|(_, name)| IsolationLevel::named(name).is_some()));
    }
}
