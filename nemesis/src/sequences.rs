//! Faults that a live run adds during another one.
//!
//! An added fault hits the nodes of the first fault, or others. Kills and power cuts go only to the
//! same nodes, so that a majority keeps running. It begins in the first half of the first fault, or
//! when a node becomes leader.

use tribunal_history::{
    Action, At, FaultAim, FaultFamily, Nanos, Place, PlannedFault, Random, Seed, Targets, Trigger,
};

use crate::NemesisInfo;
use crate::fault_template::FaultTemplate;

/// Shortest fault during which others begin.
const FIRST_MIN: Nanos = Nanos::from_millis(500);

/// Planned fault that a sequence can repeat: its position, its nemesis and itself.
type Model<'a> = (usize, &'a NemesisInfo, &'a PlannedFault);

impl NemesisInfo {
    /// Whether its faults can be part of a sequence. A name that chooses targets keeps its meaning.
    #[doc(hidden)]
    pub const fn is_for_sequences(&self) -> bool {
        use FaultTemplate::*;
        matches!(self.template, Partition | Kill(None) | Pause(None) | Power(None) | Clock(None))
            || matches!(self.template, Packet(_) | ClientCut | LoseReply | ClientPacket(_))
    }
}

/// Draws up to two faults for the time of `first`, which has taken a minority away. Each comes with
/// the position of its model, whose id it still has.
#[doc(hidden)]
pub fn draw_sequence(
    first: &PlannedFault,
    has_taken_leader: bool,
    models: &[Model<'_>],
    seed: Seed,
) -> Vec<(usize, PlannedFault, FaultAim)> {
    let mut random = seed.child("nemesis").child_at("sequence", first.id.0.into()).random();
    let count = if first.lasts < Some(FIRST_MIN) { 0 } else { random.below(3) };
    let (mut choices, mut drawn) = (Vec::new(), Vec::new());
    for model in models {
        if !ends_processes(first) && model.2.family != first.family {
            choices.push((model, Place::SameAs(first.id)));
        }
        // Many systems need an operator after a majority was down, so the user must ask for that.
        if !ends_processes(model.2) {
            choices.push((model, Place::OtherThan(first.id)));
        }
    }
    for _ in 0..count {
        let Some(&(model, place)) = random.pick(&choices) else { break };
        choices.retain(|(other, at)| (other.2.family, *at) != (model.2.family, place));
        let mut aim = FaultAim::default();
        aim.place = Some(place);
        let awaits_leader = has_taken_leader && !ends_processes(model.2) && random.chance(2, 3);
        aim.on = awaits_leader.then(|| Trigger::new(Action::Becomes, "leader"));
        drawn.push((model.0, during(first, model, awaits_leader, &mut random), aim));
    }
    drawn
}

const fn ends_processes(fault: &PlannedFault) -> bool {
    matches!(fault.family, FaultFamily::Kill | FaultFamily::Power)
}

fn during(
    first: &PlannedFault,
    (_, nemesis, model): &Model<'_>,
    awaits_leader: bool,
    random: &mut Random,
) -> PlannedFault {
    let whole = first.lasts.unwrap_or_default().0;
    let delay = if awaits_leader { 0 } else { random.between(whole / 10, whole / 2) };
    // Some servers give up if they start while they are cut off.
    let lasts = match ends_processes(model) {
        true => whole - delay,
        false => random.between(whole / 10, whole / 2),
    };
    let targets = if awaits_leader || random.chance(1, 2) { Targets::Leader } else { Targets::One };
    PlannedFault {
        at: At::After { fault: first.id, delay: Nanos(delay) },
        lasts: Some(Nanos(lasts)),
        ..nemesis.aimed(model, targets)
    }
}
