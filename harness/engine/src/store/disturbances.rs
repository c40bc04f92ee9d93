//! File with the stalls and gaps of a live run.

use tribunal_history::Nanos;

use super::{RunFolder, StoreError};
use crate::Disturbances;

const FILE: &str = "disturbances.json";

impl RunFolder {
    /// Stores the disturbances, if there were any.
    pub(crate) fn write_disturbances(&self, disturbances: &Disturbances) -> Result<(), StoreError> {
        match *disturbances == Disturbances::default() {
            true => Ok(()),
            false => self.replace_json(FILE, disturbances),
        }
    }

    /// Adds that a virtual world may have answered a call unlike Linux.
    ///
    /// # Errors
    /// If the file cannot be written.
    #[doc(hidden)]
    pub fn note_inexact_calls(&self) -> Result<(), StoreError> {
        let mut disturbances = self.disturbances().unwrap_or_default();
        disturbances.has_inexact_calls = true;
        self.write_disturbances(&disturbances)
    }

    /// Adds the holds of a virtual run that count as pauses, each with its beginning and length.
    ///
    /// # Errors
    /// If the file cannot be written.
    #[doc(hidden)]
    pub fn note_holds(&self, holds: &[(Nanos, Nanos)]) -> Result<(), StoreError> {
        let mut disturbances = self.disturbances().unwrap_or_default();
        disturbances.note_holds(holds);
        self.write_disturbances(&disturbances)
    }

    /// Disturbances of the run; `None` if it has no readable file of them.
    #[doc(hidden)]
    pub fn disturbances(&self) -> Option<Disturbances> {
        self.read_json(FILE).ok()
    }
}
