//! Strongest consistency model that a key still satisfies.

use tribunal_history::{
    Call, Completion, Event, EventKind, Function, History, Record, ValueId, Values, Verdict,
};

use super::causal::{Causal, causal};
use super::meter::Meter;
use super::per_key::coherent;
use super::phrase::listed;
use super::read_sources::ReadSources;
use super::regular::irregular;
use super::session::{Guarantees, guarantees};
pub(crate) use super::trace::Subject;
use super::trace::Trace;
use crate::start::{Begins, Start};
use crate::{Budget, Linearizable, Malformed};

/// Consistency model for one key, strongest first; [`ModelRung::Regular`] is a separate branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ModelRung {
    /// The key behaves as one atomic copy.
    Linearizable,
    /// One order of all operations keeps the order of each process.
    Sequential,
    /// Causal convergence holds.
    Causal,
    /// All four session guarantees hold: read your writes, monotonic reads, monotonic writes,
    /// writes follow reads.
    Session,
    /// Reads respect real time but need no common order. Only linearizability implies this model,
    /// and it implies only [`ModelRung::Written`].
    Regular,
    /// Some operation wrote each value that was read.
    Written,
}

impl ModelRung {
    /// All models, strongest first.
    pub(crate) const ALL: [ModelRung; 6] = [
        ModelRung::Linearizable,
        ModelRung::Sequential,
        ModelRung::Causal,
        ModelRung::Session,
        ModelRung::Regular,
        ModelRung::Written,
    ];

    /// Name in a sentence.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            ModelRung::Linearizable => "linearizable",
            ModelRung::Sequential => "sequentially consistent",
            ModelRung::Causal => "causally convergent",
            ModelRung::Session => "within the session guarantees",
            ModelRung::Regular => "regular",
            ModelRung::Written => "free of invented values",
        }
    }
}

/// Verdict on each model for one key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Ladder {
    /// Each model with its verdict, strongest first.
    pub rungs: [(ModelRung, Verdict); 6],
}

impl Ladder {
    /// Verdict on one model.
    pub(crate) fn verdict(&self, rung: ModelRung) -> Verdict {
        let found = self.rungs.iter().find(|(one, _)| *one == rung);
        found.map_or(Verdict::Unknown, |(_, verdict)| *verdict)
    }

    /// First model in the order of [`ModelRung::ALL`] whose verdict is *valid*.
    pub(crate) fn strongest(&self) -> Option<ModelRung> {
        self.rungs.iter().find(|(_, verdict)| *verdict == Verdict::Valid).map(|(rung, _)| *rung)
    }

    /// Sentence without a full stop, such as `still causally convergent and regular; not
    /// linearizable and not sequentially consistent`.
    pub(crate) fn describe(&self) -> String {
        let mut kept: Vec<String> =
            self.strongest().iter().map(|rung| rung.name().to_owned()).collect();
        let branch = self
            .strongest()
            .is_some_and(|rung| rung > ModelRung::Linearizable && rung < ModelRung::Regular);
        if branch && self.verdict(ModelRung::Regular) == Verdict::Valid {
            kept.push(ModelRung::Regular.name().to_owned());
        }
        let of = |wanted: Verdict, prefix: &str| -> Vec<String> {
            let rungs = self.rungs.iter().filter(|(_, verdict)| *verdict == wanted);
            rungs.map(|(rung, _)| format!("{prefix}{}", rung.name())).collect()
        };
        let (broken, unknown) = (of(Verdict::Invalid, "not "), of(Verdict::Unknown, ""));
        let mut parts = Vec::new();
        if !kept.is_empty() {
            let still = if broken.is_empty() { "" } else { "still " };
            parts.push(format!("{still}{}", listed(&kept)));
        }
        if !broken.is_empty() {
            parts.push(listed(&broken));
        }
        if !unknown.is_empty() {
            parts.push(format!("unknown whether {}", listed(&unknown)));
        }
        parts.join("; ")
    }
}

/// Verdicts on all models for the calls of one key. For calls of several keys, each model is judged
/// on all keys together.
///
/// The function starts with the strongest model and uses implications: sequential implies causal,
/// causal implies session, and linearizable implies all. So a model may be known to hold even where
/// repeated values prevent its own check. `linearizable` is the verdict on linearizability, if the
/// caller knows it. The cost is at most a search for linearizability and one for sequential
/// consistency, each within `budget`, and O(n log n).
///
/// # Errors
///
/// If a call is not an operation of a store of keys.
pub(crate) fn judge_all_models(
    subject: Subject<'_>,
    budget: &Budget<'_>,
    linearizable: Option<Verdict>,
) -> Result<Ladder, Malformed> {
    let full_trace = Trace::of(subject)?;
    let read_sources = ReadSources::of(&full_trace);
    let linearizable = linearizable.unwrap_or_else(|| judge_linearizability(&full_trace, budget));
    let implied = |stronger: Verdict, own: &mut dyn FnMut() -> Verdict| match stronger {
        Verdict::Valid => Verdict::Valid,
        Verdict::Unknown | Verdict::Invalid => own(),
    };
    let unless_doubt =
        || if read_sources.doubt.is_some() { Verdict::Unknown } else { Verdict::Valid };
    let sequential = implied(linearizable, &mut || {
        coherent(&full_trace, &read_sources, &mut Meter::new(budget, &full_trace)).verdict()
    });
    let causal = implied(sequential, &mut || match causal(
        &read_sources,
        true,
        &mut Meter::new(budget, &full_trace),
    ) {
        Causal::Holds => unless_doubt(),
        Causal::Contradiction(..) => Verdict::Invalid,
        Causal::Exhausted(_) => Verdict::Unknown,
    });
    let session = implied(causal, &mut || match guarantees(
        &read_sources,
        &mut Meter::new(budget, &full_trace),
    ) {
        Guarantees::Hold => unless_doubt(),
        Guarantees::Nowhere(_) | Guarantees::Contradictory(..) => Verdict::Invalid,
        Guarantees::Exhausted(_) => Verdict::Unknown,
    });
    let regular = implied(linearizable, &mut || match irregular(&full_trace) {
        None => Verdict::Valid,
        Some(_) => Verdict::Invalid,
    });
    let written = match read_sources.nowhere {
        None => Verdict::Valid,
        Some(_) => Verdict::Invalid,
    };
    let verdicts = [linearizable, sequential, causal, session, regular, written];
    let mut rungs = ModelRung::ALL.map(|rung| (rung, Verdict::Unknown));
    for ((_, verdict), found) in rungs.iter_mut().zip(verdicts) {
        *verdict = found;
    }
    Ok(Ladder { rungs })
}

/// Verdict on linearizability for the calls of these accesses, which all belong to one key.
pub(crate) fn judge_linearizability(trace: &Trace<'_>, budget: &Budget<'_>) -> Verdict {
    let members = trace.accesses.iter().map(|access| trace.calls[access.call as usize]);
    let Some(history) = history(members.collect::<Vec<_>>(), trace.values) else {
        return Verdict::Unknown;
    };
    let record = Record { history, ..Record::default() };
    let first = trace.values.get(trace.first);
    let step = (Function::Write, first.clone(), first.clone());
    let steps = if first.is_nil() { &[][..] } else { std::slice::from_ref(&step) };
    let (record, start) = Start::of(&record, &first, steps);
    Linearizable::kv().verdict_from(&record, &start, budget)
}

/// History of these calls alone.
fn history(calls: Vec<Call>, values: &Values) -> Option<History> {
    let mut events: Vec<(u32, usize, bool)> = Vec::new();
    for (index, call) in calls.iter().enumerate() {
        events.push((call.invoked, index, true));
        if call.completion != Completion::Info {
            events.push((call.completed, index, false));
        }
    }
    events.sort_unstable();
    let mut history = History::new();
    for (_, index, begins) in events {
        let call = &calls[index];
        let kind = match (begins, call.completion) {
            (true, _) => EventKind::Invoke,
            (false, Completion::Ok(_)) => EventKind::Ok,
            (false, _) => EventKind::Fail,
        };
        let value = if begins { call.argument } else { call.result().unwrap_or(ValueId::NIL) };
        let value = history.values_mut().intern(&values.get(value));
        let key = history.values_mut().intern(&values.get(call.key));
        let function = match call.function {
            Function::Other(name) => {
                Function::Other(history.values_mut().intern(&values.get(name)))
            }
            known => known,
        };
        let time = if begins { call.invoked_at } else { call.completed_at.unwrap_or_default() };
        let (process, node, error) = (call.process, call.node, ValueId::NIL);
        history.push(Event { time, process, node, kind, function, key, value, error }).ok()?;
    }
    Some(history)
}

#[cfg(test)]
mod tests {
    use tribunal_history::{Finding, Seed};

    use super::*;
    use crate::rig::{self, Shape, brute_verdict, picture, random_history};
    use crate::{CausalConsistency, Checker, PerKeySequential, Regular, SessionGuarantees};

    fn judged(history: &History) -> Result<Ladder, Malformed> {
        let (calls, first) = (history.calls(), ValueId::NIL);
        let subject = Subject { calls: &calls, values: history.values(), first };
        judge_all_models(subject, &Budget::DEFAULT, None)
    }

    fn ladder(history: &History) -> Ladder {
        judged(history).unwrap()
    }

    #[test]
    fn each_history_has_its_strongest_model() {
        let cases = [
            (
                "c0 |--write x 1--| |--write x 2--|\nc1 |------------------------read x 1------|",
                "linearizable",
            ),
            (
                "c0 |--write x 1--| |--write x 2--|\nc1                                  |--read x 1--|",
                "still sequentially consistent; not linearizable and not regular",
            ),
            (
                "c0 |--write x 1--| |----write x 2------------------------------|\n\
                 c1                      |--read x 2--|\n\
                 c2                                      |--read x 1--|",
                "still sequentially consistent and regular; not linearizable",
            ),
            (
                "c0 |--cas x nil 1--|\nc1 |--cas x nil 2--|",
                "still causally convergent and regular; not linearizable and not sequentially \
                 consistent",
            ),
            (
                "c0 |--write x 1--|\n\
                 c1 |--write x 2--|\n\
                 c2                  |--read x 1--|  |--read x 2--|\n\
                 c3                  |--read x 2--|  |--read x 1--|",
                "still regular; not linearizable, not sequentially consistent, not causally \
                 convergent and not within the session guarantees",
            ),
            (
                "c0 |--write x 1--|  |--write x 2--|  |--read x 1--|",
                "still free of invented values; not linearizable, not sequentially consistent, not \
                 causally convergent, not within the session guarantees and not regular",
            ),
            (
                "c0 |--read x 9--|",
                "not linearizable, not sequentially consistent, not causally convergent, not \
                 within the session guarantees, not regular and not free of invented values",
            ),
        ];
        for (text, words) in cases {
            assert_eq!(ladder(&picture::history(text)).describe(), words, "{text}");
        }
    }

    #[test]
    fn implied_models_are_known_despite_repeated_values() {
        let text = "c0 |--put x 1--| |--put x 2--| |--put x 1--|\n\
                 c1                              |----get x 1---| |--get x 2--| |--get x 1--|";
        let found = ladder(&picture::history(text));
        assert_eq!(found.verdict(ModelRung::Linearizable), Verdict::Invalid);
        assert_eq!(found.strongest(), Some(ModelRung::Sequential));
        assert_eq!(found.verdict(ModelRung::Session), Verdict::Valid);
    }

    #[test]
    fn a_function_other_than_read_or_write_is_an_error() {
        let history = picture::history("c0 |--append x a--|");
        let refused = judged(&history);
        assert!(refused.is_err_and(|why| why.to_string().contains("append")));
    }

    #[test]
    fn every_rung_equals_the_verdict_of_its_checker() {
        let mut seen = [[0; 3]; 6];
        for number in 0..6_000 {
            let mut random = Seed(5).child_at("ladder", number).random();
            let shape = Shape {
                operations: random.between(3, 9),
                unique: number % 4 != 0,
                lie_every: 3,
                ..Shape::SMALL
            };
            let history = random_history(&mut random, shape);
            let found = ladder(&history);
            let record = Record { history: history.clone(), ..Record::default() };
            let verdict = |checker: &dyn Checker| -> Verdict {
                let findings = checker.check(&record, &Budget::DEFAULT);
                findings.iter().map(|finding: &Finding| finding.verdict).collect()
            };
            let expected = [
                brute_verdict(&history),
                verdict(&PerKeySequential),
                verdict(&CausalConsistency::convergent()),
                verdict(&SessionGuarantees),
                verdict(&Regular),
            ];
            for (place, (rung, verdict)) in found.rungs.iter().enumerate() {
                let text = rig::show(&history);
                // With ambiguous sources, the findings do not name the broken guarantee and stay
                // *unknown*, but the ladder still knows that not all four hold.
                let is_unattributed = *rung == ModelRung::Session && *verdict == Verdict::Invalid;
                if let Some(expected) = expected.get(place)
                    && !(is_unattributed && *expected == Verdict::Unknown)
                {
                    assert_eq!(verdict, expected, "{} of\n{text}", rung.name());
                }
                seen[place][*verdict as usize] += 1;
            }
        }
        for [valid, _, invalid] in seen {
            assert!(
                valid > 300 && invalid > 30,
                "{seen:?}: the generator makes too few histories of a kind"
            );
        }
    }
}
