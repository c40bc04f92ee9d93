//! The `[[claim]]` tables of `system.toml`.

use serde::{Deserialize, Deserializer};
use tribunal_history::anomalies::LATE_WRITE;
use tribunal_history::properties::STRICTLY_LINEARIZABLE;
use tribunal_history::reading::with_look_alike;
use tribunal_history::{ClaimLevel, DiskFault, FaultAim, FaultFamily, Promise, TestFile, UserMix};

use super::file::{self, SystemFile};
use super::problem::{FolderError, Source};
use super::spanned::Spanned;

/// Faults that a system without `[[claim]]` is expected to survive.
const USUAL_FAULTS: &[FaultFamily] = &[
    FaultFamily::Partition,
    FaultFamily::Client,
    FaultFamily::Kill,
    FaultFamily::Pause,
    FaultFamily::Clock,
    FaultFamily::Power,
    FaultFamily::Packet,
    FaultFamily::Disk,
];

/// Promise as a folder states it. [`Promise`] can get no further variant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum StatedPromise {
    Plain(Promise),
    StrictlyLinearizable,
}

impl<'de> Deserialize<'de> for StatedPromise {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<StatedPromise, D::Error> {
        match String::deserialize(deserializer)?.as_str() {
            STRICTLY_LINEARIZABLE => Ok(StatedPromise::StrictlyLinearizable),
            text => text.parse().map(StatedPromise::Plain).map_err(serde::de::Error::custom),
        }
    }
}

#[cfg(feature = "schema")]
impl schemars::JsonSchema for StatedPromise {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        Promise::schema_name()
    }

    fn json_schema(generator: &mut schemars::SchemaGenerator) -> schemars::Schema {
        let mut schema = Promise::json_schema(generator);
        let meaning = "as linearizable, and a change that its server gave up does not happen later";
        let strict = serde_json::json!({
            "type": "string",
            "const": STRICTLY_LINEARIZABLE,
            "description": meaning,
        });
        if let Some(forms) = schema.get_mut("oneOf").and_then(|it| it.as_array_mut()) {
            forms.insert(1, strict);
        }
        schema
    }
}

/// Level of the claim: a promise, and the faults under which the system keeps it.
#[derive(Clone, Debug)]
pub(super) struct Level {
    pub(super) level: ClaimLevel,
    /// Whether its promise `linearizable` stands for strict linearizability.
    pub(super) is_strict: bool,
    /// Own faults and kinds of faults under which it holds.
    pub(super) own: Vec<String>,
    /// Options, with the values for which this level applies. All other options may have any value.
    pub(super) options: Vec<(String, String)>,
    /// Workloads that this level is about; all if there are none.
    workloads: Vec<String>,
}

impl Level {
    pub(super) fn is_about(&self, workload: &str) -> bool {
        self.workloads.is_empty() || self.workloads.iter().any(|name| name == workload)
    }

    /// The level in a claim with these levels. Beside a strict one, a plain promise of
    /// linearizability allows late writes.
    pub(super) fn among(&self, all: &[&Level]) -> ClaimLevel {
        let mut level = self.level.clone();
        let is_plain = level.promise == Promise::Linearizable && !self.is_strict;
        if is_plain && all.iter().any(|other| other.is_strict) {
            level.allows.push(LATE_WRITE.into());
        }
        level
    }
}

/// Levels of the claim of a system that has these options.
///
/// # Errors
/// If a level names an option or a workload that the system lacks, or a workload has no level.
pub(super) fn levels(
    file: &SystemFile,
    source: Source<'_>,
    known_options: &[(String, String)],
    of_commands: &[(String, UserMix)],
) -> Result<Vec<Level>, FolderError> {
    if file.claims.is_empty() {
        let level = ClaimLevel::new(USUAL_FAULTS.to_vec(), Promise::Linearizable);
        let own = file.faults.iter().filter(|fault| !fault.loses_data());
        let own: Vec<_> = own.map(|fault| fault.name.get_ref().clone()).collect();
        let (options, workloads) = (Vec::new(), Vec::new());
        return Ok(vec![Level { level, is_strict: false, own, options, workloads }]);
    }
    let own = file.own_workloads.iter().map(|workload| &workload.get_ref().name);
    let named = |(name, _): &(String, UserMix)| Spanned::new(file.name.span(), name.clone());
    let of_commands: Vec<_> = of_commands.iter().map(named).collect();
    let served: Vec<_> = file.workloads.iter().chain(own).chain(&of_commands).collect();
    let read = |claim: &Spanned<file::Claim>| {
        let file::Claim { faults, promise, allows, options, workloads } = claim.get_ref();
        let is_known = |name: &String| known_options.iter().any(|(it, _)| it == name);
        if let Some(name) = options.keys().find(|name| !is_known(name)) {
            let message = format!("the claim depends on the option '{name}', which is missing");
            return Err(source.error(claim.span(), message, "add it to [options]"));
        }
        if let Some(name) = workloads.iter().find(|name| !served.contains(name)) {
            let message = format!("the system does not serve the workload '{}'", name.get_ref());
            let names: Vec<&str> = served.iter().map(|name| name.get_ref().as_str()).collect();
            return Err(source.error(
                name.span(),
                message,
                format!("it serves {}", names.join(", ")),
            ));
        }
        let is_of_commands = file.has_only_commands()
            || !workloads.is_empty() && workloads.iter().all(|it| of_commands.contains(it));
        let is_strict = *promise == Some(StatedPromise::StrictlyLinearizable);
        let promise = promise.map(|stated| match stated {
            StatedPromise::Plain(promise) => promise,
            StatedPromise::StrictlyLinearizable => Promise::Linearizable,
        });
        // As for a user's checker, this promise then means only that nothing is found.
        let Some(promise) = promise.or(is_of_commands.then_some(Promise::Linearizable)) else {
            let help = "see `tribunal help claims`";
            return Err(source.error(claim.span(), "missing field `promise`", help));
        };
        let (families, own) = named_faults(faults, file, source)?;
        let allows: Vec<_> = allows.iter().map(|name| without_item(name)).collect();
        Ok(Level {
            own,
            is_strict,
            level: ClaimLevel { allows, ..ClaimLevel::new(families, promise) },
            options: options.iter().map(|(name, value)| (name.clone(), value.to_text())).collect(),
            workloads: workloads.iter().map(|name| name.get_ref().clone()).collect(),
        })
    };
    let levels: Vec<Level> = file.claims.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    match served.iter().find(|name| !levels.iter().any(|level| level.is_about(name.get_ref()))) {
        Some(name) => {
            let message = format!("no [[claim]] is about the workload '{}'", name.get_ref());
            Err(source.error(name.span(), message, "add it to `workloads` of a [[claim]]"))
        }
        None => Ok(levels),
    }
}

/// Name in findings for an anomaly that Elle calls `G-single-item` or `G-nonadjacent-item`.
fn without_item(name: &str) -> String {
    name.replace("G-single-item", "G-single").replace("G-nonadjacent-item", "G-nonadjacent")
}

/// Families among these names, and the other names.
fn named_faults(
    names: &[file::Text],
    file: &SystemFile,
    source: Source<'_>,
) -> Result<(Vec<FaultFamily>, Vec<String>), FolderError> {
    let defined = file.faults.iter().map(|fault| fault.name.get_ref().as_str());
    // Own faults count only by name, so that a new one is not claimed by accident.
    let usable =
        FaultFamily::ALL.iter().filter(|it| file.faults.is_empty() || **it != FaultAim::OWN_FAMILY);
    let (mut families, mut own) = (Vec::new(), Vec::new());
    for name in names {
        let text = name.get_ref().as_str();
        if defined.clone().chain(DiskFault::KINDS).any(|it| it == text)
            || text == TestFile::POWER_OF_MINORITY
        {
            own.push(text.to_owned());
        } else if let Some(family) = usable.clone().find(|it| it.as_str() == text) {
            families.push(*family);
        } else if text.starts_with("power:") {
            let help = format!("write power, or {}", TestFile::POWER_OF_MINORITY);
            return Err(source.error(name.span(), format!("a claim cannot name '{text}'"), help));
        } else if text.starts_with("disk:") {
            let kinds = DiskFault::KINDS.join(", ");
            let help = format!("write disk, disk-loss for lost data, or one of: {kinds}");
            return Err(source.error(name.span(), format!("a claim cannot name '{text}'"), help));
        } else {
            let known: Vec<&str> = usable.map(|it| it.as_str()).chain(defined).collect();
            let help = format!("write one of: {}", known.join(", "));
            let message = with_look_alike(&format!("unknown fault '{text}'"), text, 0);
            return Err(source.error(name.span(), message, help));
        }
    }
    if families.contains(&FaultFamily::Disk) {
        own.retain(|name| !DiskFault::KINDS.contains(&name.as_str()));
    }
    if families.contains(&FaultFamily::Power) {
        own.retain(|name| name != TestFile::POWER_OF_MINORITY);
    }
    Ok((families, own))
}
