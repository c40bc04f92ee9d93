//! Changes of a history whose effect on the verdict is known.

use tribunal_history::{ErrorClass, Function, Outcome, Random, Verdict};

use crate::metamorphic::objects::Object;
use crate::metamorphic::plan::{Call, Plan, Step};

/// Function that changes a history; `None` if the change does not apply.
type Make = fn(&Object, &mut Random, &Plan) -> Option<Plan>;

/// Change with its effect on the legal orders.
#[derive(Clone, Copy)]
pub(crate) enum Change {
    /// The changed history has a legal order if and only if the original has one.
    Same(Make),
    /// The changed history has a legal order if the original has one.
    Looser(Make),
    /// The changed history has no legal order if the original has none.
    Stricter(Make),
}

impl Change {
    pub(crate) fn of(self, object: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
        let (Change::Same(make) | Change::Looser(make) | Change::Stricter(make)) = self;
        make(object, random, plan)
    }

    /// Whether the change allows these verdicts before and after it.
    pub(crate) fn allows(self, before: Verdict, after: Verdict) -> bool {
        match self {
            Change::Same(_) => before == after,
            Change::Looser(_) => before != Verdict::Valid || after == Verdict::Valid,
            Change::Stricter(_) => before != Verdict::Invalid || after == Verdict::Invalid,
        }
    }
}

/// Random call among those that `wanted` selects.
fn pick(random: &mut Random, plan: &Plan, wanted: impl Fn(&Call) -> bool) -> Option<usize> {
    let mut calls = plan.present();
    calls.retain(|call| wanted(&plan.calls[*call]));
    random.pick(&calls).copied()
}

/// Position in the plan's steps at which a call begins or ends.
fn place(plan: &Plan, call: usize, ends: bool) -> usize {
    let wanted = Step { call, ends };
    plan.steps.iter().position(|step| *step == wanted).expect("it is there")
}

/// Replaces every value. The new values keep the properties that the model uses: amounts stay in
/// proportion, and priorities and tokens keep their order.
pub(crate) fn other_values(object: &Object, _: &mut Random, plan: &Plan) -> Option<Plan> {
    let mut plan = plan.clone();
    for call in &mut plan.calls {
        call.argument = (object.rename)(call.function, false, &call.argument);
        if let Outcome::Ok(answer) = &mut call.outcome {
            *answer = (object.rename)(call.function, true, answer);
        }
    }
    Some(plan)
}

/// Gives the processes new numbers, in random order.
pub(crate) fn other_processes(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let mut plan = plan.clone();
    let mut names: Vec<u32> = (0..plan.unused_process() * 3).collect();
    random.shuffle(&mut names);
    for call in &mut plan.calls {
        call.process = names[call.process as usize];
    }
    Some(plan)
}

/// Moves the history to the next day, and changes the time between its events.
pub(crate) fn other_times(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let clock = (86_400_000_000_000, random.below(10_000_000_000));
    Some(Plan { clock, ..plan.clone() })
}

/// Exchanges adjacent steps of different processes where `may` allows it.
fn exchanged(
    random: &mut Random,
    plan: &Plan,
    may: impl Fn(&Plan, Step, Step) -> bool,
) -> Option<Plan> {
    let (mut plan, mut done) = (plan.clone(), false);
    for _ in 0..4 * plan.steps.len() {
        let at = random.below((plan.steps.len().max(2) - 1) as u64) as usize;
        let (Some(one), Some(other)) = (plan.steps.get(at), plan.steps.get(at + 1)) else { break };
        let process = |step: &Step| plan.calls[step.call].process;
        if process(one) != process(other) && may(&plan, *one, *other) {
            plan.steps.swap(at, at + 1);
            done = true;
        }
    }
    done.then_some(plan)
}

fn is_ok(plan: &Plan, step: Step) -> bool {
    plan.calls[step.call].is_ok()
}

/// Exchanges adjacent beginnings, adjacent ends, and the end of a failed or crashed operation with
/// any adjacent step. The real-time order stays the same, because only operations that ended `ok`
/// precede others.
pub(crate) fn swapped(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let says_nothing = |plan: &Plan, step: Step| step.ends && !is_ok(plan, step);
    exchanged(random, plan, |plan, one, other| {
        one.ends == other.ends || says_nothing(plan, one) || says_nothing(plan, other)
    })
}

/// Moves ends later, and beginnings earlier.
pub(crate) fn wider(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    exchanged(random, plan, |_, one, other| one.ends && !other.ends)
}

/// Moves ends earlier, and beginnings later.
pub(crate) fn narrower(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    exchanged(random, plan, |_, one, other| !one.ends && other.ends)
}

/// Removes a failed operation and adds another one. Neither changes the verdict, because failed
/// operations had no effect.
pub(crate) fn failures(object: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let failed = pick(random, plan, |call| matches!(call.outcome, Outcome::Fail(_)));
    let plan = failed.map_or_else(|| plan.clone(), |call| plan.without(call));
    Some(invented(object, random, &plan, Outcome::Fail(ErrorClass::NoLeader)))
}

/// Adds a random operation of a new process.
fn invented(object: &Object, random: &mut Random, plan: &Plan, outcome: Outcome) -> Plan {
    let number = random.below(40) as i64;
    let (function, argument) = (object.ask)(random, &[], number);
    let call = Call { process: plan.unused_process(), key: 0, function, argument, outcome };
    let begin = random.below(plan.steps.len() as u64 + 1) as usize;
    let end = random.between(begin as u64, plan.steps.len() as u64) as usize;
    plan.with(call, begin, end)
}

const fn is_read_only(function: Function) -> bool {
    use Function::{Contains, Get, Peek, Poll, Read};
    matches!(function, Read | Get | Peek | Contains | Poll)
}

/// Adds a copy of a completed read, by a new process. The copy begins just before the read and ends
/// just after it, so both can take effect together.
pub(crate) fn read_again(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let read = pick(random, plan, |call| call.is_ok() && is_read_only(call.function))?;
    let (begin, end) = (place(plan, read, false), place(plan, read, true));
    let call = Call { process: plan.unused_process(), ..plan.calls[read].clone() };
    Some(plan.with(call, begin, end + 1))
}

/// Makes the outcome of some process's last operation unknown.
pub(crate) fn crashed(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let is_last = |call: usize| {
        let process = plan.calls[call].process;
        let begin = place(plan, call, false);
        plan.steps[begin + 1..]
            .iter()
            .all(|step| step.ends || plan.calls[step.call].process != process)
    };
    let mut calls = plan.present();
    calls.retain(|call| plan.calls[*call].is_ok() && is_last(*call));
    let call = *random.pick(&calls)?;
    let mut plan = plan.clone();
    plan.calls[call].outcome = Outcome::Info(ErrorClass::Timeout);
    Some(plan)
}

/// Adds an operation of unknown outcome.
pub(crate) fn one_crash_more(object: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    Some(invented(object, random, plan, Outcome::Info(ErrorClass::Timeout)))
}

/// Removes an operation of unknown outcome.
pub(crate) fn one_crash_less(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    pick(random, plan, Call::is_crashed).map(|call| plan.without(call))
}

/// Removes an operation that changes no state.
pub(crate) fn without_a_read(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let read = pick(random, plan, |call| is_read_only(call.function))?;
    Some(plan.without(read))
}

/// Keeps the steps before some moment. Operations that were open then have no end.
pub(crate) fn cut(_: &Object, random: &mut Random, plan: &Plan) -> Option<Plan> {
    let mut plan = plan.clone();
    plan.steps.truncate(random.below(plan.steps.len() as u64) as usize);
    Some(plan)
}
