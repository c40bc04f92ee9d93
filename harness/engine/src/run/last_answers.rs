//! Last answers of the nodes after the heal.

use std::collections::BTreeMap;

use tribunal_history::{Nanos, NodeId, Object, Value};

/// Time for which the values of a counter must stay equal. Nodes that each lack other additions can
/// have equal sums by chance, but not for long.
const EQUAL_SUMS_TIME: Nanos = Nanos::from_secs(1);

/// Last answer of each node after the heal, if the nodes answer from their own state. Such nodes
/// agree only some time after the heal, so the run repeats its reads until the answers are equal or
/// the recovery limit is reached.
pub(super) struct LastAnswers {
    object: Object,
    /// `None` if the answers need not be compared.
    answers: Option<BTreeMap<NodeId, Value>>,
    /// Time of each node's last answer.
    answered: BTreeMap<NodeId, Nanos>,
    /// Time at which an answer last differed from the previous one of its node.
    changed: Nanos,
    /// Start of each node's last answered read.
    asked: BTreeMap<NodeId, Nanos>,
    /// Time at which the last change of the load was acknowledged.
    acknowledged: Nanos,
    /// Nodes whose last answer is known to lack a change.
    behind: Vec<NodeId>,
}

impl LastAnswers {
    /// Creates an empty collection. `must_agree` is [`super::RunOptions::must_agree`].
    pub(super) fn new(object: Object, must_agree: bool) -> LastAnswers {
        let answers = must_agree.then(BTreeMap::new);
        let (answered, asked, start) = (BTreeMap::new(), BTreeMap::new(), Nanos::ZERO);
        let (changed, acknowledged) = (start, start);
        LastAnswers { object, answers, answered, changed, asked, acknowledged, behind: Vec::new() }
    }

    /// Whether the answers must agree.
    pub(super) const fn are_compared(&self) -> bool {
        self.answers.is_some()
    }

    /// Notes a change that was acknowledged. Earlier reads may miss it, so they must be repeated.
    pub(super) const fn note_change(&mut self, now: Nanos) {
        self.acknowledged = now;
    }

    /// Notes the start of a read that a node has answered.
    pub(super) fn note_start(&mut self, invoked: Nanos, node: NodeId) {
        self.asked.insert(node, invoked);
    }

    pub(super) fn note_lack(&mut self, node: NodeId, lacks_changes: bool) {
        self.behind.retain(|it| *it != node);
        self.behind.extend(lacks_changes.then_some(node));
    }

    /// Whether each node was asked after the last change, and none is known to lack one.
    pub(super) fn are_current(&self) -> bool {
        self.behind.is_empty() && self.asked.values().all(|at| *at >= self.acknowledged)
    }

    pub(super) fn note(&mut self, now: Nanos, node: NodeId, answer: &Value) {
        let Some(answers) = &mut self.answers else { return };
        let answer = comparable(self.object, answer);
        self.answered.insert(node, now);
        if answers.get(&node) != Some(&answer) {
            answers.insert(node, answer);
            self.changed = now;
        }
    }

    /// Whether the last answers of all nodes are equal; for counters, whether each node gave the
    /// same answer again after [`EQUAL_SUMS_TIME`]. Always true if the answers need not be
    /// compared.
    pub(super) fn agree(&self) -> bool {
        let Some(answers) = &self.answers else { return true };
        let is_stable = !matches!(self.object, Object::Counter | Object::PnCounter)
            || self.answered.values().all(|at| at.since(self.changed) >= EQUAL_SUMS_TIME);
        let mut answers = answers.values();
        let first = answers.next();
        is_stable && self.are_current() && answers.all(|answer| Some(answer) == first)
    }
}

/// An answer in a form that is equal for equal copies.
pub(super) fn comparable(object: Object, answer: &Value) -> Value {
    match answer {
        // The elements of a set have no order.
        Value::List(elements) if object == Object::Set => {
            let mut elements = elements.to_vec();
            elements.sort();
            Value::List(elements.into())
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Nanos = Nanos::from_secs(9);

    #[test]
    fn nodes_agree_if_their_last_answers_are_equal() {
        let mut answers = LastAnswers::new(Object::Leader, true);
        assert!(answers.agree());
        answers.note(NOW, NodeId(1), &Value::Int(1));
        answers.note(NOW, NodeId(2), &Value::Int(2));
        assert!(!answers.agree());
        answers.note(NOW, NodeId(1), &Value::Int(2));
        assert!(answers.agree());
    }

    #[test]
    fn a_read_that_began_before_the_last_change_is_repeated() {
        let mut answers = LastAnswers::new(Object::OrSet, true);
        answers.note_change(NOW);
        answers.note_start(Nanos::from_secs(8), NodeId(1));
        assert!(!answers.agree());
        answers.note_start(NOW, NodeId(1));
        assert!(answers.agree());
    }

    #[test]
    fn the_order_of_elements_does_not_matter() {
        let mut answers = LastAnswers::new(Object::Set, true);
        let set = |first, second| Value::pair(Value::Int(first), Value::Int(second));
        answers.note(NOW, NodeId(1), &set(1, 2));
        answers.note(NOW, NodeId(2), &set(2, 1));
        assert!(answers.agree());
        answers.note(NOW, NodeId(2), &set(2, 3));
        assert!(!answers.agree());
    }

    #[test]
    fn equal_sums_count_only_after_some_time() {
        let mut answers = LastAnswers::new(Object::Counter, true);
        for (millis, sum) in [(0, 5), (900, 6)] {
            for node in [NodeId(1), NodeId(2)] {
                answers.note(Nanos::from_millis(millis), node, &Value::Int(sum));
            }
        }
        answers.note(Nanos::from_millis(1_900), NodeId(1), &Value::Int(6));
        assert!(!answers.agree(), "n2 gave its answer only once");
        answers.note(Nanos::from_millis(1_900), NodeId(2), &Value::Int(6));
        assert!(answers.agree());
    }

    #[test]
    fn answers_of_replicated_objects_are_not_compared() {
        let mut answers = LastAnswers::new(Object::Register, false);
        answers.note(NOW, NodeId(1), &Value::Int(1));
        answers.note(NOW, NodeId(2), &Value::Int(2));
        assert!(answers.agree());
    }
}
