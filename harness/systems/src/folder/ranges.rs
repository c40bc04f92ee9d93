//! The table `[ranges]` of `system.toml`: values that a hunt may give to options.

use serde::Deserialize;
use tribunal_history::{Random, Seed};

use super::FolderSystem;
use super::file::{OptionValue, SystemFile};
use super::problem::{FolderError, Source};

/// A range as the file has it.
#[derive(Debug, Deserialize)]
#[serde(untagged, expecting = "expected \"MIN..MAX\", or a list of texts and whole numbers")]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(inline))]
pub(super) enum WrittenRange {
    Numbers(String),
    Values(Vec<OptionValue>),
}

/// Values of an option; at least one.
#[derive(Clone, Debug)]
pub(super) enum OptionRange {
    /// Both ends are included.
    Numbers(u64, u64),
    Values(Vec<String>),
}

/// Checks the table.
///
/// # Errors
/// If a range is empty or malformed, or belongs to no option.
pub(super) fn read(
    file: &SystemFile,
    source: Source<'_>,
) -> Result<Vec<(String, OptionRange)>, FolderError> {
    let mut ranges = Vec::new();
    for (name, written) in &file.ranges {
        if !file.options.contains_key(name) {
            let message = format!("there is no option '{name}' for this range");
            return Err(source.error(written.span(), message, "give its default in [options]"));
        }
        let range = OptionRange::of(written.get_ref()).ok_or_else(|| {
            let help = "write \"MIN..MAX\" with whole numbers 0 ≤ MIN ≤ MAX, or a list of values";
            source.error(written.span(), format!("'{name}' has no valid range"), help)
        })?;
        ranges.push((name.clone(), range));
    }
    Ok(ranges)
}

impl OptionRange {
    fn of(written: &WrittenRange) -> Option<OptionRange> {
        match written {
            WrittenRange::Numbers(text) => {
                let (min, max) = text.split_once("..")?;
                let (min, max) = (min.trim().parse().ok()?, max.trim().parse().ok()?);
                (min <= max).then_some(OptionRange::Numbers(min, max))
            }
            WrittenRange::Values(values) => (!values.is_empty()).then(|| {
                OptionRange::Values(values.iter().map(OptionValue::to_text).collect::<Vec<_>>())
            }),
        }
    }

    /// Each doubling is equally likely, because a short run reaches only small thresholds.
    /// Of several `draws`, the smallest number counts.
    fn draw(&self, draws: u32, random: &mut Random) -> String {
        match *self {
            OptionRange::Values(ref values) => random.pick(values).cloned().unwrap_or_default(),
            OptionRange::Numbers(min, max) => {
                let (least, most) = (max.leading_zeros().into(), min.leading_zeros().into());
                let zeros = (0..draws).map(|_| random.between(least, most)).fold(least, u64::max);
                let top = u64::MAX.checked_shr(zeros as u32).unwrap_or(0);
                random.between(min.max(top.div_ceil(2)), max.min(top)).to_string()
            }
        }
    }
}

impl FolderSystem {
    /// Draws a value for each option that has a range. No promise to users.
    #[doc(hidden)]
    pub fn draw_options(&self, seed: Seed) -> Vec<(String, String)> {
        self.draw_ranges(1, seed)
    }

    /// As [`FolderSystem::draw_options`], with most numbers in the lowest third of their doublings.
    #[doc(hidden)]
    pub fn draw_small_options(&self, seed: Seed) -> Vec<(String, String)> {
        self.draw_ranges(3, seed)
    }

    fn draw_ranges(&self, draws: u32, seed: Seed) -> Vec<(String, String)> {
        let random = |name: &str| seed.child(name).random();
        let ranges = self.described.ranges.iter();
        ranges.map(|(name, it)| (name.clone(), it.draw(draws, &mut random(name)))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::super::description::parse;
    use super::*;

    /// Values of 300 seeds. The range is in line 8.
    fn drawn(range: &str) -> Result<Vec<String>, FolderError> {
        let text = format!(
            "name = 'a'\nworkloads = ['set']\nports = {{ p = 80 }}\nprocess = [{{ program = 'a' }}]\n\
             client = {{ port = 'p', speaks = 'redis' }}\noptions = {{ size = 7, fixed = 1 }}\n\
             [ranges]\n{range}"
        );
        let system = FolderSystem::new(parse("s.toml".as_ref(), &text)?, "/".into(), None);
        Ok((0..300).flat_map(|seed| system.draw_options(Seed(seed))).map(|it| it.1).collect())
    }

    #[test]
    fn every_value_of_a_range_is_drawn_and_no_other() {
        let cases = [("'0..2'", "0 1 2"), ("'3 .. 5'", "3 4 5"), ("['a', -1]", "-1 a")];
        for (range, expected) in cases {
            let mut values = drawn(&format!("size = {range}")).unwrap();
            values.sort();
            values.dedup();
            assert_eq!(values.join(" "), expected);
        }
        assert_eq!(drawn(&format!("size = '0..{}'", u64::MAX)).unwrap().len(), 300);
    }

    #[test]
    fn small_numbers_are_as_likely_as_large_ones() {
        let values = drawn("size = '1..1000000'").unwrap();
        assert!((120..180).contains(&values.iter().filter(|it| it.len() <= 3).count()));
    }

    #[test]
    fn a_wrong_range_is_refused_with_its_line() {
        for range in ["'5..4'", "'-1..4'", "'1..'", "'1.5..4'", "'9'", "[]", "9", "[true]", "{}"] {
            assert_eq!(drawn(&format!("size = {range}")).unwrap_err().line, Some(8), "{range}");
        }
        let error = drawn("sise = [1]").unwrap_err();
        assert_eq!(error.to_string(), "s.toml:8: there is no option 'sise' for this range");
    }
}
