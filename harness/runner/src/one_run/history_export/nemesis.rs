//! Faults as operations of Jepsen's nemesis.

use tribunal_history::{FaultFamily, Nanos, Record};

use super::edn::{keyword, string};

/// Times and fields of the entries for all installed faults, in order. As in Jepsen, the start and
/// the end of a fault each have two entries of the type `info`.
pub(super) fn entries(record: &Record) -> Vec<(Nanos, String)> {
    let mut entries = Vec::new();
    for fault in record.faults.iter().filter(|fault| fault.is_installed()) {
        let Some(resolved) = &fault.resolved else { continue };
        let own = record.test().aim(fault.planned.id).own.as_deref();
        let [start, stop] = match fault.planned.family {
            FaultFamily::Kill => ["kill", "start"].map(keyword),
            FaultFamily::Pause => ["pause", "resume"].map(keyword),
            family => {
                let name = own.unwrap_or(family.as_str());
                ["start", "stop"].map(|verb| keyword(&format!("{verb}-{name}")))
            }
        };
        let nodes = resolved.nodes.iter().map(|node| string(&node.to_string()));
        let links = resolved.links.iter().map(|it| format!(r#"["{}" "{}"]"#, it.from, it.to));
        let targets = nodes.chain(links).collect::<Vec<_>>().join(" ");
        let times = [fault.begun.or(fault.installed), fault.installed, fault.healed, fault.healed];
        for (time, function) in times.into_iter().zip([&start, &start, &stop, &stop]) {
            let fields =
                format!(":type :info, :process :nemesis, :f {function}, :value [{targets}]");
            entries.extend(time.map(|time| (time, fields)));
        }
    }
    entries.sort_by_key(|(time, _)| *time);
    entries
}
