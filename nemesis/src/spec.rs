//! Parser for the option `--nemesis`.

use std::fmt;
use std::str::FromStr;

use tribunal_history::FaultFamily;

use crate::{NEMESES, NemesisInfo};

/// A list of nemeses, such as `partition,kill`; empty for `none`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Spec {
    items: Vec<&'static NemesisInfo>,
}

/// Reason for refusing a value of `--nemesis`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SpecError {
    /// There is no nemesis with this name.
    #[error("unknown nemesis '{name}'; use one of none, {}", nemesis_names())]
    Unknown {
        /// The unknown name.
        name: String,
    },
    /// The value, or a name between two commas, is empty.
    #[error("empty nemesis name; use 'none' for a run without faults")]
    Empty,
    /// A nemesis occurs twice.
    #[error("nemesis '{0}' occurs twice; remove one")]
    Twice(&'static str),
    /// `none` is combined with other nemeses.
    #[error("'none' cannot be combined with other nemeses")]
    NoneAmongOthers,
}

fn nemesis_names() -> String {
    let names: Vec<_> = NEMESES.iter().map(|nemesis| nemesis.name).collect();
    names.join(", ")
}

impl Spec {
    /// The specification without faults.
    pub const NONE: Spec = Spec { items: Vec::new() };

    /// The nemeses in the given order.
    pub fn items(&self) -> &[&'static NemesisInfo] {
        &self.items
    }

    /// Returns true if the specification contains no nemesis.
    pub fn is_none(&self) -> bool {
        self.items.is_empty()
    }

    /// Families of the nemeses, in the order of reports.
    pub fn families(&self) -> Vec<FaultFamily> {
        let named = |family: &FaultFamily| self.items.iter().any(|item| item.family == *family);
        FaultFamily::ALL.iter().copied().filter(named).collect()
    }
}

impl FromStr for Spec {
    type Err = SpecError;

    fn from_str(text: &str) -> Result<Spec, SpecError> {
        if text.trim() == "none" {
            return Ok(Spec::NONE);
        }
        let mut spec = Spec::default();
        for name in text.split(',').map(str::trim) {
            let known = NEMESES.iter().find(|nemesis| nemesis.name == name);
            let item = match (name, known) {
                ("", _) => return Err(SpecError::Empty),
                ("none", _) => return Err(SpecError::NoneAmongOthers),
                (_, None) => return Err(SpecError::Unknown { name: name.to_owned() }),
                (_, Some(item)) => item,
            };
            if spec.items.contains(&item) {
                return Err(SpecError::Twice(item.name));
            }
            spec.items.push(item);
        }
        Ok(spec)
    }
}

/// Format that `--nemesis` accepts.
impl fmt::Display for Spec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_none() {
            return f.write_str("none");
        }
        let names: Vec<_> = self.items.iter().map(|item| item.name).collect();
        f.write_str(&names.join(","))
    }
}

/// Describes a specification in one line per nemesis, such as `kill: kills one node, …`.
pub fn describe(spec: &Spec) -> String {
    if spec.is_none() {
        return "none: no faults".to_owned();
    }
    let line = |item: &&NemesisInfo| format!("{}: {}", item.name, item.about);
    spec.items.iter().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_nemesis_name_parses_and_prints() {
        for nemesis in NEMESES {
            let spec: Spec = nemesis.name.parse().unwrap();
            assert_eq!(spec.to_string(), nemesis.name);
            assert_eq!(spec.families(), [nemesis.family]);
        }
        let all = nemesis_names().replace(' ', "");
        assert_eq!(all.parse::<Spec>().unwrap().items().len(), NEMESES.len(), "no name twice");
        assert_eq!("none".parse::<Spec>().unwrap().to_string(), "none");
        let spec: Spec = " kill, partition:bridge".parse().unwrap();
        assert_eq!(spec.to_string(), "kill,partition:bridge");
        assert_eq!(spec.families(), [FaultFamily::Partition, FaultFamily::Kill]);
        assert_eq!(
            describe(&spec),
            "kill: kills one node, a minority or the leader\n\
             partition:bridge: separates two groups that only one node connects"
        );
    }

    #[test]
    fn unknown_and_duplicate_names_are_refused() {
        let error = |text: &str| text.parse::<Spec>().unwrap_err().to_string();
        let known =
            "; use one of none, partition, kill, pause, clock, power, packet, disk, membership";
        for name in ["packets", "disks", "members", "Kill", "kill:", "partition:star"] {
            let text = error(&format!("kill,{name}"));
            assert!(text.starts_with(&format!("unknown nemesis '{name}'{known}")), "{text}");
        }
        assert_eq!(error(""), "empty nemesis name; use 'none' for a run without faults");
        assert_eq!(error("kill,"), "empty nemesis name; use 'none' for a run without faults");
        assert_eq!(error("kill,none"), "'none' cannot be combined with other nemeses");
        assert_eq!(error("kill,kill"), "nemesis 'kill' occurs twice; remove one");
    }
}
