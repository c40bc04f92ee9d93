//! Checker that is a user's program.

use std::collections::BTreeSet;

use tribunal_checkers::{Budget, Checker, own_finding, own_witness};
use tribunal_history::properties::OWN_CHECKER;
use tribunal_history::{Call, Completion, Finding, History, Record, Value, Verdict};
use tribunal_reports::clean;
use tribunal_systems::{OwnProgram, RunningProgram};

use super::json_form::{JsonForm, list, optional_list};
use super::judges::{TEXT_CHARS_MAX, broken, stopped};

/// Maximum number of different anomalies.
const ANOMALIES_MAX: usize = 100;

/// Checker that starts the program for each history.
pub(super) struct CheckerProgram(pub OwnProgram, pub JsonForm);

impl Checker for CheckerProgram {
    fn name(&self) -> &'static str {
        OWN_CHECKER
    }

    fn check(&self, record: &Record, budget: &Budget) -> Vec<Finding> {
        let found = self.0.start().and_then(|mut program| {
            self.ask(&mut program, &record.history, budget).map_err(|why| program.blame(&why))
        });
        match found {
            Ok(found) => found,
            Err(_) if (budget.stop)() => stopped(OWN_CHECKER, &self.0),
            Err(failure) => broken(OWN_CHECKER, failure),
        }
    }
}

impl CheckerProgram {
    fn ask(
        &self,
        program: &mut RunningProgram,
        history: &History,
        budget: &Budget,
    ) -> Result<Vec<Finding>, String> {
        let calls = history.calls();
        let operations: Vec<_> = calls.iter().map(|call| self.operation(call, history)).collect();
        let fields = [("operations", Value::array(operations))];
        program.ask("start", &[], budget.stop)?;
        let mut ask = || {
            let answer = program.ask("check", &fields, budget.stop)?;
            findings(&answer, (history, &calls), program)
                .map_err(|why| program.no_answer(&answer.to_json(), &why))
        };
        let found = ask()?;
        (ask()? == found)
            .then_some(found)
            .ok_or("it answers differently to the same history".into())
    }

    fn operation(&self, call: &Call, history: &History) -> Value {
        let (name, value) = (history.function_name(call.function), history.value(call.argument));
        let kind = match call.completion {
            Completion::Ok(_) => "ok",
            Completion::Fail => "fail",
            Completion::Info => "info",
        };
        let mut fields = vec![
            ("index", Value::Int(call.invoked.into())),
            ("time", Value::Int(call.invoked_at.0 as i64)),
            ("process", Value::Int(call.process.0.into())),
            ("node", call.node.map_or(Value::Nil, |node| Value::text(node.to_string()))),
            ("type", Value::text(kind)),
            ("f", Value::text(name)),
            ("key", self.1.json(&history.value(call.key))),
            ("value", self.1.json(&value)),
        ];
        if let Some(time) = call.completed_at.filter(|_| call.completion != Completion::Info) {
            fields.push(("end_index", Value::Int(call.completed.into())));
            fields.push(("end_time", Value::Int(time.0 as i64)));
        }
        if let Some(result) = call.result() {
            fields.push(("result", self.1.result(name, &value, &history.value(result))));
        }
        Value::object(&fields)
    }
}

/// The earliest finding of each anomaly, because a claim may allow those after a fault.
fn findings(
    answer: &Value,
    of: (&History, &[Call]),
    program: &RunningProgram,
) -> Result<Vec<Finding>, String> {
    let mut kept: Vec<(Finding, usize)> = Vec::new();
    for json in list(answer, "findings")? {
        let new = finding(json, of, program)?;
        match kept.iter_mut().find(|(old, _)| old.anomaly == new.anomaly) {
            Some((old, more)) => {
                *more += 1;
                if new.at.is_some_and(|at| old.at.is_none_or(|old| at < old)) {
                    *old = new;
                }
            }
            None => kept.push((new, 0)),
        }
        if kept.len() > ANOMALIES_MAX {
            return Err(format!("it names more than {ANOMALIES_MAX} kinds of anomalies"));
        }
    }
    if kept.is_empty() {
        let summary = "the checker program found nothing".to_owned();
        kept.push((own_finding(OWN_CHECKER, Verdict::Valid, "", summary), 0));
    }
    let counted = |(mut finding, more): (Finding, usize)| {
        finding.details.extend((more > 0).then(|| format!("and {more} more of this kind")));
        finding.cost.operations = of.1.len() as u64;
        finding
    };
    Ok(kept.into_iter().map(counted).collect::<Vec<_>>())
}

fn finding(
    json: &Value,
    (history, calls): (&History, &[Call]),
    program: &RunningProgram,
) -> Result<Finding, String> {
    let text = |name: &str| {
        let text = json.field(name).and_then(Value::as_text).filter(|text| !text.is_empty());
        let text = text.ok_or_else(|| format!("a finding needs the text `{name}`"));
        text.map(|text| clean(&program.mask(text), TEXT_CHARS_MAX))
    };
    let summary = text("summary")?;
    match json.field("verdict").map(Value::as_text) {
        None | Some(Some("invalid")) => {}
        Some(Some("unknown")) => {
            return Ok(own_finding(OWN_CHECKER, Verdict::Unknown, "", summary));
        }
        Some(_) => return Err("`verdict` is \"invalid\" or \"unknown\"".into()),
    }
    let place = |index: &Value| {
        let found = calls.binary_search_by(|call| Value::Int(call.invoked.into()).cmp(index));
        found.map_err(|_| format!("no operation has the index {index}"))
    };
    let places: BTreeSet<usize> =
        optional_list(json, "operations")?.iter().map(place).collect::<Result<_, _>>()?;
    let shown: Vec<Call> = places.into_iter().map(|place| calls[place]).collect();
    Ok(Finding {
        at: shown.iter().map(|call| call.completed_at.unwrap_or(call.invoked_at)).max(),
        witness: (!shown.is_empty()).then(|| own_witness(history, &shown, &summary)),
        ..own_finding(OWN_CHECKER, Verdict::Invalid, &text("anomaly")?, summary)
    })
}
