//! Finds a `fail` that took effect: the checkers reject the history, and accept it with `info`
//! in its place.

use std::time::{Duration, Instant};

use tribunal_checkers::Budget;
use tribunal_history::{Amendment, Completion, ErrorClass, FaultProfile, Record, Verdict};

use super::symptoms::{describe, ended_with};
use super::{Judged, Row};
use crate::one_run::plan::PreparedTest;

/// Time limit for all checks together.
const LIMIT: Duration = Duration::from_secs(30);

pub(super) fn examine(test: &PreparedTest, record: &Record) -> Row {
    let row = |result, found, remedy| Row { name: "fail has no effect", result, found, remedy };
    let mut failed = record.history.calls();
    // The others failed in `open`, so the client never got them.
    failed.retain(|call| {
        call.completion == Completion::Fail
            && !call.function.is_read()
            && !ended_with(&record.history, call, ErrorClass::ConnectionRefused)
    });
    let obligations = test.obligations(FaultProfile::planned(&test.plan.schedule.faults));
    let began = Instant::now();
    let budget = Budget { stop: &|| began.elapsed() > LIMIT, ..Budget::DEFAULT };
    // Worst finding if the first `count` of these operations may have taken effect.
    let judge = |count: usize| {
        let fate = |invoked| match failed[..count].binary_search_by_key(&invoked, |it| it.invoked) {
            Ok(_) => Amendment::Open,
            Err(_) => Amendment::Keep,
        };
        let amended = Record { history: record.history.amended(fate).0, ..record.clone() };
        let findings = obligations.check(&amended, &budget).findings.into_iter();
        findings.filter(|it| it.verdict != Verdict::Valid).max_by_key(|it| it.verdict)
    };
    let Some(finding) = judge(0) else {
        let found = format!("{} changes ended with `fail`, and none was seen later", failed.len());
        return row(Judged::Ok, found, "");
    };
    if finding.verdict != Verdict::Invalid || failed.is_empty() || judge(failed.len()).is_some() {
        let found =
            format!("the run is {} for another reason: {}", finding.verdict, finding.summary);
        return row(Judged::Unknown, found, "see the report");
    }
    let counts: Vec<usize> = (1..failed.len()).collect();
    let culprit = &failed[counts.partition_point(|count| judge(*count).is_some())];
    row(
        Judged::Wrong,
        format!("a `fail` took effect: {}", describe(&record.history, culprit)),
        "answer `info` once the request may have been sent, unless the node says that it refused it",
    )
}
