//! File with the stalls and gaps of a live run.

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

    /// Disturbances of the run; `None` if it has no readable file of them.
    #[doc(hidden)]
    pub fn disturbances(&self) -> Option<Disturbances> {
        self.read_json(FILE).ok()
    }
}
