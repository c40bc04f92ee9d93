//! File with the stalls and gaps of a live run.

use tribunal_history::{Nanos, NodeId};

use super::{RunFolder, StoreError, log_matches};
use crate::{Disturbances, Excuse};

const FILE: &str = "disturbances.json";

impl RunFolder {
    /// Stores the disturbances, if there were any.
    pub(crate) fn write_disturbances(&self, disturbances: &Disturbances) -> Result<(), StoreError> {
        match *disturbances == Disturbances::default() {
            true => Ok(()),
            false => self.replace_json(FILE, disturbances),
        }
    }

    /// Adds the excuses from calls that a virtual world may have answered unlike Linux.
    ///
    /// # Errors
    /// If the file cannot be written.
    #[doc(hidden)]
    pub fn note_inexact_calls(&self, excuses: Vec<Excuse>) -> Result<(), StoreError> {
        let mut disturbances = self.stored_disturbances().unwrap_or_default();
        disturbances.inexact_calls = excuses;
        // Also without excuses: if the file is missing, the calls put every violation in doubt.
        self.replace_json(FILE, &disturbances)
    }

    /// Adds the holds and delays of a virtual run that count as pauses, each with its node, its
    /// beginning and its length.
    ///
    /// # Errors
    /// If the file cannot be written.
    #[doc(hidden)]
    pub fn note_holds(&self, holds: &[(Option<NodeId>, Nanos, Nanos)]) -> Result<(), StoreError> {
        let mut disturbances = self.stored_disturbances().unwrap_or_default();
        disturbances.note_holds(holds);
        self.write_disturbances(&disturbances)
    }

    /// Disturbances of the run; `None` if it has no readable file of them.
    #[doc(hidden)]
    pub fn disturbances(&self) -> Option<Disturbances> {
        let mut disturbances = self.stored_disturbances()?;
        if !disturbances.inexact_calls.is_empty() || disturbances.stall().is_some() {
            let lines = log_matches(self, Some(&self.fatal_texts())).into_iter();
            disturbances.line_times.extend(lines.filter_map(|found| {
                let time = self.time_and_next_line(&found).0?;
                Some(((found.file, found.line), time))
            }));
        }
        Some(disturbances)
    }

    /// The file alone, without the times of fatal lines.
    pub(super) fn stored_disturbances(&self) -> Option<Disturbances> {
        self.read_json(FILE).ok()
    }
}
