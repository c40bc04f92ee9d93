//! Search for a violation of a wanted class behind those of other classes.
//!
//! The search judges each key alone, and then takes back the answers that cause unwanted
//! violations, one after the other. A correct history stays correct if an outcome becomes unknown,
//! so every violation that remains is one of the whole history.

use std::cell::Cell;
use std::ops::ControlFlow;

use tribunal_checkers::Budget;
use tribunal_history::anomalies::{
    Anomaly, COUNT_TOO_HIGH, COUNT_TOO_LOW, DUPLICATE_APPEND, LOST_ELEMENT, LOST_WRITE,
    NOT_LINEARIZABLE, REMOVED_ELEMENT, STALE_READ, VALUE_FROM_NOWHERE,
};
use tribunal_history::extent::{read_out_of_order, read_with_gap};
use tribunal_history::properties::{LINEARIZABLE, NOTHING_INVENTED, Property, SearchMethod};
use tribunal_history::{
    Amendment, Call, Finding, Function, NodeEvent, NodeState, Record, Values, Verdict,
};

use super::excerpt::{Excerpt, only_reads};
use super::{Search, judges_cells};

/// Largest number of events and states in the checks after answers were taken back.
const WORK_MAX: u64 = 2_000_000;
/// Largest number of states in one such check behind a known finding, which each run repeats.
const KNOWN_STATES_MAX: u64 = 200_000;
/// Names that an invented value of a counter can get.
const WRONG_COUNTS: [&str; 2] = [COUNT_TOO_LOW, COUNT_TOO_HIGH];

/// Result of a search.
pub(super) enum Hidden {
    /// There is no wanted violation.
    Nothing,
    Violation(Finding),
    /// The checker's budget ended.
    Exhausted(Finding),
    /// The search reached its limit, or the checker cannot judge parts of a record.
    NotJudged,
}

impl Hidden {
    /// The result of this search and a further one, which is made only if it can matter.
    fn or_else(self, further: impl FnOnce() -> Hidden) -> Hidden {
        if matches!(self, Hidden::Violation(_)) {
            return self;
        }
        match (self, further()) {
            (first, Hidden::Nothing) | (first @ Hidden::Exhausted(_), Hidden::NotJudged) => first,
            (_, further) => further,
        }
    }
}

/// One checker's search in a record or a prefix.
pub(super) struct HiddenSearch<'a> {
    search: &'a Search<'a>,
    record: &'a Record,
    wanted: Vec<&'static str>,
    /// Further condition for a wanted violation.
    accepts: &'a dyn Fn(&Finding) -> bool,
    /// Whether the record is one of cells, and their reads may be stale.
    ignores_staleness: bool,
    has_appends: bool,
    work_left: Cell<u64>,
}

impl<'a> HiddenSearch<'a> {
    pub(super) fn new(
        search: &'a Search<'a>,
        record: &'a Record,
        mut wanted: Vec<&'static str>,
        accepts: &'a dyn Fn(&Finding) -> bool,
    ) -> HiddenSearch<'a> {
        let has = |function| record.history.events().iter().any(|it| it.function == function);
        let has_appends = has(Function::Append);
        wanted.retain(|anomaly| match *anomaly {
            DUPLICATE_APPEND => has_appends,
            REMOVED_ELEMENT => has(Function::Remove),
            _ => true,
        });
        let ignores_staleness = judges_cells(search.checker) && !wanted.contains(&STALE_READ);
        let work_left = Cell::new(WORK_MAX.min(search.budget.states));
        HiddenSearch { search, record, wanted, accepts, ignores_staleness, has_appends, work_left }
    }

    /// A wanted violation among the findings that the checker has `shown`, or behind them.
    pub(super) fn behind(&self, shown: Vec<Finding>) -> Hidden {
        let name = self.search.checker.name();
        let (mut result, mut hides) = (Hidden::Nothing, false);
        for finding in shown {
            result = result.or_else(|| match finding.verdict {
                Verdict::Valid => Hidden::Nothing,
                Verdict::Unknown => self.of_unknown(finding),
                Verdict::Invalid if self.is_wanted(&finding) && !self.may_be_stale(&finding) => {
                    Hidden::Violation(finding)
                }
                Verdict::Invalid => {
                    hides = !Property::of(name).names_all && !self.wanted.is_empty();
                    Hidden::Nothing
                }
            });
        }
        if hides { result.or_else(|| self.in_parts()) } else { result }
    }

    /// Searches in the way that suits the checker.
    fn in_parts(&self) -> Hidden {
        let Search { checker, budget, .. } = *self.search;
        if let Some(found) = checker.check_for(&self.wanted, self.record, budget) {
            return self.first_wanted(found);
        }
        match Property::of(checker.name()).search {
            _ if !self.search.is_ours() => Hidden::NotJudged,
            Some(SearchMethod::OtherNodes) => self.of_other_nodes(),
            Some(SearchMethod::EachKey) => self.in_each_key(),
            Some(SearchMethod::AllKeys) => {
                self.take_answers_back(Excerpt::of(self.record, |_| true))
            }
            None if self.left_to_the_search().is_empty() => Hidden::Nothing,
            None => Hidden::NotJudged,
        }
    }

    fn first_wanted(&self, found: Vec<Finding>) -> Hidden {
        found.into_iter().find(|it| self.is_wanted(it)).map_or(Hidden::Nothing, Hidden::Violation)
    }

    /// An invented value, if such values are wanted. One pass finds it behind any number of other
    /// violations.
    pub(super) fn invention(&self) -> Option<Finding> {
        let of_counter = WRONG_COUNTS.iter().all(|it| self.wanted.contains(it));
        let named = self.wanted.iter().find(|it| Anomaly::of(it).is_invention);
        let anomaly = named.or(of_counter.then_some(&VALUE_FROM_NOWHERE))?;
        let applies = self.search.is_ours() && self.search.checker.name() != NOTHING_INVENTED;
        let found =
            self.search.inventions.filter(|_| applies)?.check(self.record, self.search.budget);
        let invention = found.into_iter().find(|it| it.verdict == Verdict::Invalid)?;
        // The claim would have to allow it under this name.
        Some(Finding { anomaly: (*anomaly).to_owned(), ..invention })
    }

    /// Wanted anomalies that [`HiddenSearch::invention`] does not find.
    pub(super) fn left_to_the_search(&self) -> Vec<&'static str> {
        let is_left = |it: &&str| self.search.inventions.is_none() || !Anomaly::of(it).is_invention;
        self.wanted.iter().copied().filter(is_left).collect()
    }

    fn is_wanted(&self, violation: &Finding) -> bool {
        self.wanted.contains(&&*violation.anomaly) && (self.accepts)(violation)
    }

    /// Whether allowed stale reads can be all that is behind this name. The final reads and the
    /// changes alone decide that.
    fn may_be_stale(&self, violation: &Finding) -> bool {
        self.ignores_staleness
            && (violation.anomaly == LOST_WRITE
                || violation.anomaly == NOT_LINEARIZABLE && !self.has_appends)
    }

    /// An *unknown* counts if it has another cause than too few operations, or no final reads.
    fn of_unknown(&self, unknown: Finding) -> Hidden {
        let budget = self.search.budget;
        let is_exhausted = unknown.checker == LINEARIZABLE
            || unknown.cost.states >= budget.states
            || unknown.is_defect()
            || (budget.stop)();
        if is_exhausted { Hidden::Exhausted(unknown) } else { Hidden::NotJudged }
    }

    /// A node that crashes logs a fatal line, so only the lines of other nodes are a further class.
    fn of_other_nodes(&self) -> Hidden {
        let mut log_matches = self.record.log_matches.clone();
        for event in &self.record.node_events {
            if let NodeEvent::State { node, state: NodeState::Down, asked: false, .. } = event {
                log_matches.retain(|line| line.node != *node);
            }
        }
        let found = self
            .search
            .checker
            .check(&Record { log_matches, ..Record::default() }, self.search.budget);
        self.first_wanted(found)
    }

    fn in_each_key(&self) -> Hidden {
        let mut result = Hidden::Nothing;
        let _ = Excerpt::of(self.record, |_| true).each_key(&mut |key| {
            result = std::mem::replace(&mut result, Hidden::Nothing).or_else(|| self.in_key(key));
            match result {
                Hidden::Violation(_) => ControlFlow::Break(()),
                _ => ControlFlow::Continue(()),
            }
        });
        result
    }

    fn in_key(&self, key: &Excerpt) -> Hidden {
        let Search { checker, budget, .. } = *self.search;
        let Some(found) = key.check(checker, budget) else { return Hidden::NotJudged };
        match found.verdict {
            Verdict::Valid => Hidden::Nothing,
            Verdict::Unknown => self.of_unknown(found),
            _ if self.is_wanted(&found) && !self.may_be_stale(&found) => Hidden::Violation(found),
            _ if self.left_to_the_search().is_empty() => Hidden::Nothing,
            _ if checker.name() != LINEARIZABLE => self.take_answers_back(key.clone()),
            // To take back each read with a duplicate would leave nearly no read of the key.
            _ if self.has_appends && !self.wanted.contains(&DUPLICATE_APPEND) => {
                self.in_cell(&key.without_repeated_appends())
            }
            _ => self.in_cell(key),
        }
    }

    /// Searches a key that is not linearizable.
    fn in_cell(&self, key: &Excerpt) -> Hidden {
        // Without the reads, one check gets past any number of stale ones.
        self.take_answers_back(key.changes_and(None)).or_else(|| {
            match (self.ignores_staleness, self.has_appends) {
                // A read of a register shows a current, an old or an invented value.
                (true, false) if self.search.inventions.is_some() => Hidden::Nothing,
                (true, true) => self
                    .lost_change(key)
                    .or_else(|| self.swapped_changes(key))
                    .or_else(|| self.take_answers_back(key.clone())),
                _ => self.take_answers_back(key.clone()),
            }
        })
    }

    /// A change that a read lacks before a later append. The checker calls that a stale read, but
    /// no older state had this text, and a later put leaves the final reads nothing to show.
    fn lost_change(&self, key: &Excerpt) -> Hidden {
        self.in_one_read(
            key,
            read_with_gap,
            LOST_WRITE,
            "lost an acknowledged write, but kept later ones",
        )
    }

    /// Changes that a read shows in the wrong order. If the read is stale too, the checker may name
    /// only that.
    fn swapped_changes(&self, key: &Excerpt) -> Hidden {
        self.in_one_read(
            key,
            read_out_of_order,
            NOT_LINEARIZABLE,
            "shows changes in the wrong order",
        )
    }

    /// The proof for the read that `find` returns, under this anomaly and these words.
    fn in_one_read(
        &self,
        key: &Excerpt,
        find: for<'c> fn(&'c [Call], &Values) -> Option<&'c Call>,
        anomaly: &str,
        words: &str,
    ) -> Hidden {
        let history = &key.record.history;
        let calls = history.calls();
        let Search { checker, budget, .. } = *self.search;
        let proof = find(&calls, history.values())
            .and_then(|read| key.changes_and(Some(read)).check(checker, budget))
            .filter(|it| it.verdict == Verdict::Invalid);
        let named = proof.map(|proof| Finding {
            anomaly: anomaly.to_owned(),
            summary: format!("{} {words}", proof.subject),
            ..proof
        });
        self.first_wanted(named.into_iter().collect())
    }

    /// Takes back the answer behind each unwanted violation, until none is left.
    fn take_answers_back(&self, mut part: Excerpt) -> Hidden {
        let Search { checker, budget, .. } = *self.search;
        let mut is_amended = false;
        let is_known = !self.search.excuses.circumstances.set_aside.is_empty();
        let brief = Budget { states: budget.states.min(KNOWN_STATES_MAX), ..*budget };
        while let Some(mut found) =
            part.check(checker, if is_known && is_amended { &brief } else { budget })
        {
            match found.verdict {
                Verdict::Valid => return Hidden::Nothing,
                Verdict::Unknown if (budget.stop)() => return Hidden::Exhausted(found),
                Verdict::Unknown => break,
                Verdict::Invalid => {}
            }
            let (calls, values) = (part.calls_of(&found), part.record.history.values());
            let has_read = calls.iter().any(|call| only_reads(call, values));
            if self.ignores_staleness && !has_read && found.anomaly == STALE_READ {
                found.anomaly = LOST_WRITE.to_owned();
                found.summary = format!(
                    "{} was changed as if an acknowledged write had not happened",
                    found.subject
                );
            }
            // What remains of an unwanted violation may lack the operations that gave it its name.
            let is_remainder = is_amended && found.anomaly == NOT_LINEARIZABLE;
            if self.is_wanted(&found) && !is_remainder && !(has_read && self.may_be_stale(&found)) {
                return Hidden::Violation(found);
            }
            let work = part.record.history.len() as u64 + found.cost.states;
            self.work_left.set(self.work_left.get().saturating_sub(work));
            let blamed = calls.iter().max_by_key(|it| (it.completed_at == found.at, it.completed));
            let Some(blamed) = blamed.filter(|_| self.work_left.get() > 0) else { break };
            // The read that lacks an element may be the only one, and have other anomalies too.
            let forgives_losses = checker.name() != LINEARIZABLE && found.anomaly == LOST_ELEMENT;
            let is_addition =
                |call: &Call| matches!(call.function, Function::Add | Function::Enqueue);
            let forgives_losses = forgives_losses && calls.iter().any(is_addition);
            part = part.amended(|call| match forgives_losses {
                true if is_addition(call) && call.result().is_some() => Amendment::Open,
                false if call == blamed => Amendment::Open,
                _ => Amendment::Keep,
            });
            is_amended = true;
        }
        Hidden::NotJudged
    }
}
