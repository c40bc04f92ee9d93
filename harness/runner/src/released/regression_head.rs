//! The failure of a regression test, which files up to release 0.1.3 have only as text.

use crate::one_run::plan::regression_file::Head;

impl Head {
    /// Property and anomaly of the failure; `None` if the file names none.
    pub(crate) fn property_and_anomaly(&self) -> Option<(&str, &str)> {
        match &self.signature {
            Some(signature) => Some((&signature.property, &signature.anomaly)),
            None => self.failure.rsplit_once(": "),
        }
    }
}
