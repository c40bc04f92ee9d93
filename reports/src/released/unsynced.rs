//! Data that a power cut met. The released record of a fault has it only in its evidence.

use tribunal_history::{FaultFamily, FaultRecord, NodeId};

use crate::text::{clean, shortened};

/// Words after a number of bytes: of Tribunal's disk, of the simulator, and of our live nodes.
const AMOUNTS: [&str; 4] =
    [" bytes discarded: ", " byte discarded: ", " bytes were unsynced", " bytes unsynced just"];
/// Ends of the evidence about a node that certainly lost no data.
const NOTHING: [&str; 2] = ["nothing discarded", ", 0 bytes were unsynced"];
/// Maximum length of quoted evidence, in characters.
const QUOTE_MAX: usize = 240;

/// Unsynced data of the targets of a fault.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Unsynced {
    /// The fault is no power cut, or its evidence does not tell.
    NotKnown,
    /// No target had any.
    Nothing,
    /// Evidence about each target that had some.
    Data(Vec<(NodeId, String)>),
}

impl Unsynced {
    pub(crate) fn of(record: &FaultRecord) -> Unsynced {
        let fault =
            record.resolved.as_ref().filter(|_| record.planned.family == FaultFamily::Power);
        let Some(fault) = fault else { return Unsynced::NotKnown };
        let evidence = record.injection.iter().chain(&record.healing);
        let (empty, rest): (Vec<&str>, Vec<&str>) = evidence
            .flat_map(|it| it.text().split("; "))
            .partition(|part| NOTHING.iter().any(|end| part.ends_with(end)));
        let quote = |part: &str| {
            let number_end = AMOUNTS.iter().find_map(|words| part.find(words))?;
            let amount = &part[part[..number_end].rfind(' ')? + 1..];
            let name = part.split([' ', ':']).next()?;
            let node = fault.nodes.iter().find(|node| node.to_string() == name)?;
            (!amount.starts_with("0 bytes unsynced"))
                .then(|| (*node, shortened(&clean(amount, 2 * QUOTE_MAX), QUOTE_MAX)))
        };
        match &rest.into_iter().filter_map(quote).collect::<Vec<_>>()[..] {
            [] if empty.len() >= fault.nodes.len().max(1) => Unsynced::Nothing,
            [] => Unsynced::NotKnown,
            losses => Unsynced::Data(losses.to_vec()),
        }
    }
}
