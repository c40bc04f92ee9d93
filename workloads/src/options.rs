//! Options of generators.

use std::collections::BTreeMap;

use tribunal_history::{Random, Seed, UserMix};

use crate::TransactionShape;

/// Options of a generator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GeneratorOptions {
    /// Seed of the run; each thread draws from its child `client`.
    pub seed: Seed,
    /// Number of threads.
    pub concurrency: u32,
    /// Number of keys in use at a time; `None` for a default that keeps keys contended.
    pub keys: Option<u32>,
    /// Whether registers, sets and counters use one key for the whole run, whatever `keys` says.
    pub has_one_key: bool,
    /// Whether a poll may miss the newest messages of a log, so that final polls must be repeated.
    pub has_stale_polls: bool,
    /// Definition of the workload, if the system's folder defines it.
    pub mix: Option<UserMix>,
    /// Lengths and keys of transactions.
    pub transactions: TransactionShape,
}

/// Invalid value of an option.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OptionError {
    /// The value is not a number in the option's range.
    #[error("option '{name}' takes a number from {low} to {high}, not '{value}'")]
    Number {
        /// Name of the option.
        name: &'static str,
        /// Smallest valid value.
        low: u32,
        /// Largest valid value.
        high: u32,
        /// Value that was given.
        value: String,
    },
    /// The value is not the name of a distribution of keys.
    #[error("option 'key-dist' takes uniform, exponential or zipf, not '{0}'")]
    Distribution(String),
}

/// Value of an option that is a number from `low` to `high`; `None` if it is not given.
pub(crate) fn number(
    options: &BTreeMap<String, String>,
    name: &'static str,
    (low, high): (u32, u32),
) -> Result<Option<u32>, OptionError> {
    let read = |text: &String| {
        let number = text.parse().ok().filter(|number| (low..=high).contains(number));
        number.ok_or_else(|| OptionError::Number { name, low, high, value: text.clone() })
    };
    options.get(name).map(read).transpose()
}

impl GeneratorOptions {
    /// Names of the options that workloads read from a plan; all other options belong to the
    /// system.
    pub const NAMES: &[&str] =
        &["keys", "key-dist", "min-txn-length", "max-txn-length", "max-writes-per-key"];

    /// Largest number of keys in use at a time.
    pub const KEYS_MAX: u32 = 10_000;

    /// Default options.
    pub const fn new(seed: Seed, concurrency: u32) -> GeneratorOptions {
        GeneratorOptions {
            seed,
            concurrency,
            keys: None,
            has_one_key: false,
            has_stale_polls: false,
            mix: None,
            transactions: TransactionShape::DEFAULT,
        }
    }

    /// Reads the options in [`GeneratorOptions::NAMES`] from a plan's options.
    ///
    /// # Errors
    /// If an option has an invalid value.
    pub fn read(
        seed: Seed,
        concurrency: u32,
        options: &BTreeMap<String, String>,
    ) -> Result<GeneratorOptions, OptionError> {
        let keys = number(options, "keys", (1, Self::KEYS_MAX))?;
        let transactions = TransactionShape::read(options)?;
        Ok(GeneratorOptions { keys, transactions, ..GeneratorOptions::new(seed, concurrency) })
    }

    /// Random generator of a thread. Its draws do not depend on those of other threads.
    pub(crate) fn random_of(&self, thread: u32) -> Random {
        self.seed.child_at("client", u64::from(thread)).random()
    }

    /// Number of keys in use at a time: as given, else two for every three threads, from 2 to 32.
    /// With more keys, clients would rarely use the same key at once; with fewer, each fault would
    /// leave more unanswered operations on a key than a checker can handle.
    #[doc(hidden)]
    pub fn active_keys(&self) -> u32 {
        match self.keys {
            Some(keys) => keys.clamp(1, Self::KEYS_MAX),
            None => (self.concurrency / 3).clamp(1, 16) * 2,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<GeneratorOptions, OptionError> {
        let options = BTreeMap::from([("keys".into(), text.into())]);
        GeneratorOptions::read(Seed(1), 10, &options)
    }

    #[test]
    fn keys_are_a_number_in_range() {
        assert_eq!(read("7").unwrap().active_keys(), 7);
        for bad in ["0", "10001", "-1", "few", ""] {
            let error = read(bad).unwrap_err().to_string();
            assert_eq!(error, format!("option 'keys' takes a number from 1 to 10000, not '{bad}'"));
        }
    }

    #[test]
    fn keys_grow_with_concurrency() {
        let keys = |concurrency| GeneratorOptions::new(Seed(1), concurrency).active_keys();
        assert_eq!([0, 1, 3, 10, 30, 1_000].map(keys), [2, 2, 2, 6, 20, 32]);
    }
}
