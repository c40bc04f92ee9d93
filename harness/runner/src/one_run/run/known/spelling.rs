//! Finds misspelt names in entries. They are no errors, because users can name their own faults
//! and anomalies.

use tribunal_history::{Claim, FaultFamily};
use tribunal_reports::clean;

use crate::one_run::known::KnownFindings;
use crate::one_run::run::claims::anomalies;

/// Number of characters of a name for each one that may be mistyped.
const CHARS_PER_SLIP: usize = 4;

impl KnownFindings {
    /// A warning for each anomaly and fault whose name is almost a built-in one.
    pub fn misspellings(&self) -> Vec<String> {
        let anomalies = anomalies(&Claim { rungs: Vec::new() });
        let anomalies: Vec<&str> = anomalies.iter().map(String::as_str).collect();
        let faults: Vec<&str> = FaultFamily::ALL.iter().map(|it| it.as_str()).collect();
        let mut all = Vec::new();
        for entry in &self.entries {
            all.extend(warning("anomaly", &entry.anomaly, &anomalies));
            let named = entry.needs.iter().chain(&entry.after);
            all.extend(named.filter_map(|it| warning("fault", it, &faults)));
        }
        all
    }
}

fn warning(kind: &str, typed: &str, names: &[&str]) -> Option<String> {
    let (slips, name) = names.iter().map(|it| (strsim::osa_distance(typed, it), it)).min()?;
    (1..=name.len() / CHARS_PER_SLIP).contains(&slips).then(|| {
        format!("an entry names the {kind} '{}'; did you mean '{name}'?", clean(typed, 80))
    })
}
