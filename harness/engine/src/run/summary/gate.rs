//! Gates and their remedies, before they become text.

use std::fmt;

use tribunal_history::{Check, GateKind};

/// Result of one gate.
pub(in crate::run) struct Gate {
    pub(super) kind: GateKind,
    pub(super) result: GateResult,
    pub(super) figure: String,
    pub(super) remedy: Remedy,
    /// Advice for a special case, which follows the remedy.
    pub(super) hint: Option<String>,
}

/// Judgement of a gate.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum GateResult {
    Passed,
    Failed,
    /// The run lacks the evidence, and Tribunal guesses that the system cannot give it. Files and
    /// batches count such a gate as passed.
    Waived(Waiver),
    /// The run gives no evidence either way.
    Untested,
}

/// Guess about a system that waives a gate. `docs/design/run-rules.md` lists the guesses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Waiver {
    /// The nodes never talk, so no fault of their links can have an effect.
    IdleLinks,
    /// The clients follow the leader, so none succeeds while it is cut off from them.
    ClientsOnlyAtLeader,
    /// No node takes over, so nothing succeeds while the leader is away.
    NoFailover,
}

/// Advice for a failed gate.
pub(super) enum Remedy {
    RaiseTimeLimit,
    RaiseTimeLimitOrRate,
    RaiseRateOrTimeLimit,
    RaiseRecoveryLimit,
    LeaveTimeLimitOut,
    RaiseFaultLength,
    DrawFaults,
    /// The run has waited as long as it may.
    ReadLogs,
    /// Advice for a known cause. The other remedies suppose that the system lacked time.
    Specific(String),
}

impl Gate {
    pub(super) const fn new(kind: GateKind, passed: bool, figure: String, remedy: Remedy) -> Gate {
        let result = if passed { GateResult::Passed } else { GateResult::Failed };
        Gate { kind, result, figure, remedy, hint: None }
    }

    /// Whether the gate has passed or is waived.
    pub(in crate::run) const fn has_passed(&self) -> bool {
        matches!(self.result, GateResult::Passed | GateResult::Waived(_))
    }

    pub(in crate::run) const fn has_failed(&self) -> bool {
        matches!(self.result, GateResult::Failed)
    }

    /// Waives the gate, and adds the reason to its figure.
    pub(super) fn waive(&mut self, waiver: Waiver) {
        self.result = GateResult::Waived(waiver);
        self.figure.push_str(match waiver {
            Waiver::IdleLinks => "; no node ever sent to another",
            Waiver::ClientsOnlyAtLeader => "; clients use only the leader",
            Waiver::NoFailover => "; no node takes over",
        });
    }

    pub(super) fn with_hint(self, hint: Option<&str>) -> Gate {
        Gate { hint: hint.map(str::to_owned), ..self }
    }

    /// The gate as it is stored. An obstacle of the cluster explains a failure better than a lack
    /// of time, and no flag changes a scripted load.
    pub(super) fn into_check(self, is_scripted: bool, obstacle: Option<&Check>) -> Check {
        use Remedy::{RaiseRateOrTimeLimit, RaiseTimeLimit, RaiseTimeLimitOrRate, Specific};
        let passed = (self.result != GateResult::Untested).then_some(self.has_passed());
        let lacks_cause = self.has_failed() && !matches!(self.remedy, Specific(_));
        let needs_load =
            matches!(self.remedy, RaiseTimeLimit | RaiseTimeLimitOrRate | RaiseRateOrTimeLimit);
        let remedy = match (obstacle, self.hint) {
            (Some(obstacle), _) if lacks_cause => obstacle.remedy.clone(),
            (_, Some(hint)) => format!("{}; {hint}", self.remedy),
            _ if is_scripted && needs_load => String::new(),
            _ => self.remedy.to_string(),
        };
        Check { passed, ..self.kind.check(false, self.figure, remedy) }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Remedy::RaiseTimeLimit => "raise --time-limit",
            Remedy::RaiseTimeLimitOrRate => "raise --time-limit or --rate",
            Remedy::RaiseRateOrTimeLimit => "raise --rate or --time-limit",
            Remedy::RaiseRecoveryLimit => "raise --recovery-limit",
            Remedy::LeaveTimeLimitOut => {
                "leave --time-limit out, so that the run can wait for its evidence"
            }
            Remedy::RaiseFaultLength => "raise --fault-length, or leave it out",
            Remedy::DrawFaults => "give the schedule longer faults, or draw faults with --nemesis",
            Remedy::ReadLogs => "read the logs of nodes and clients, because waiting did not help",
            Remedy::Specific(advice) => advice,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kind_of_a_remedy_decides_whether_it_is_replaced() {
        let obstacle = GateKind::Other("links".into()).check(false, "UDP", "use namespaces");
        let advice = |remedy, is_scripted, obstacle| {
            let gate = Gate::new(GateKind::Successes, false, String::new(), remedy);
            gate.into_check(is_scripted, obstacle).remedy
        };
        assert_eq!(advice(Remedy::RaiseTimeLimit, false, Some(&obstacle)), "use namespaces");
        assert_eq!(advice(Remedy::RaiseTimeLimit, true, None), "");
        let same_words = Remedy::Specific(Remedy::RaiseTimeLimit.to_string());
        assert_eq!(advice(same_words, true, Some(&obstacle)), "raise --time-limit");
    }
}
