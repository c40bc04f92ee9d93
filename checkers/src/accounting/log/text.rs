//! Texts of the violations that the checker `log` reports.

use super::class::{Class, Example, with_article};
use super::index::{LogIndex, Message, NONE};
use crate::accounting::key_calls::is_fail;
use crate::accounting::key_result::KeyViolation;
use crate::accounting::proof::Proof;
use crate::count::with_thousands;

/// Violation for a class with `count` cases, proved by one of them.
pub(crate) fn violation(
    index: &LogIndex<'_>,
    class: Class,
    example: &Example,
    count: u64,
) -> KeyViolation {
    let key_calls = index.key_calls;
    let culprit = example.culprit as usize;
    let others = example.others.iter().filter(|call| **call != NONE).map(|call| *call as usize);
    let proof = Proof::new(key_calls, culprit, others);
    let partition = key_calls.show(index.partitions.id(example.partition as usize));
    let (fact, argument) = describe(index, class, example, &proof);
    let times = match count {
        1 => String::new(),
        more => format!(", one of {}", with_thousands(more)),
    };
    KeyViolation {
        anomaly: class.name(),
        subject: format!("partition {partition}"),
        headline: format!(
            "has {} in partition {partition}{times}: {fact}",
            with_article(class.name())
        ),
        at: key_calls.calls[culprit].completed_at,
        witness: proof.witness(fact, argument),
    }
}

/// Short description of the case, and the lines of its proof.
fn describe(
    index: &LogIndex<'_>,
    class: Class,
    example: &Example,
    proof: &Proof<'_>,
) -> (String, Vec<String>) {
    let show = |place: usize| index.key_calls.show(example.values[place]);
    let z = proof.name(example.culprit as usize);
    let other = example.others[0];
    let a = if other == NONE { String::new() } else { proof.name(other as usize) };
    let [from, to] = example.offsets;
    let is_polled = |it: &Message| {
        (it.partition, it.value) == (example.partition, example.values[0]) && it.polled != NONE
    };
    let there = if index.messages.iter().any(is_polled) { " there" } else { "" };
    match class {
        Class::LostWrite if example.others[1] != NONE => (
            format!("two sends of {} were acknowledged at offset {from}", show(0)),
            vec![
                format!("{a} was acknowledged: {} is at offset {from}", show(0)),
                format!("so was {}", proof.name(example.others[1] as usize)),
                "an offset holds one message".to_owned(),
            ],
        ),
        Class::LostWrite => (
            format!("{} was acknowledged at offset {from}, and no poll shows it{there}", show(0)),
            vec![
                format!("{a} was acknowledged: {} is at offset {from}", show(0)),
                format!("{z} polled up to offset {to}, which is no lower"),
                format!("no poll shows {}{there}", show(0)),
            ],
        ),
        Class::InconsistentOffsets => (
            format!("offset {from} holds {} and {}", show(0), show(1)),
            vec![
                "an offset holds one value".to_owned(),
                format!("{a} shows {} at offset {from}", show(0)),
                format!("{z} shows {} there", show(1)),
            ],
        ),
        Class::Duplicate => (
            format!("{} is at offsets {from} and {to}", show(0)),
            vec![
                format!("{a} shows {} at offset {from}", show(0)),
                format!("{z} shows it at offset {to}"),
                "so the log holds it more often than it was sent".to_owned(),
            ],
        ),
        Class::AbortedRead => (
            format!("{} was polled, and its send failed", show(0)),
            vec![
                format!("{a} sends {}, but failed, as did every other send of it", show(0)),
                format!("{z} polled {}", show(0)),
            ],
        ),
        Class::Nowhere => nowhere(index, example, proof),
        _ => describe_step(class, (from, to), (&a, &z)),
    }
}

fn nowhere(index: &LogIndex<'_>, example: &Example, proof: &Proof<'_>) -> (String, Vec<String>) {
    let value = index.key_calls.show(example.values[0]);
    let z = proof.name(example.culprit as usize);
    let mut argument = vec![format!("{z} polled {value}")];
    let sender = example.others[0];
    if sender != NONE && !is_fail(&index.key_calls.calls[sender as usize]) {
        argument.push(format!("{} began after {z} had ended", proof.name(sender as usize)));
    }
    argument.push(format!("no operation can have sent {value} before {z} ended"));
    (format!("{value} was polled, and no operation had sent it"), argument)
}

/// Short description and proof of a violation in which a process went from one offset to another.
fn describe_step(
    class: Class,
    (from, to): (i64, i64),
    (a, z): (&str, &str),
) -> (String, Vec<String>) {
    let sends = matches!(class, Class::InternalNonmonotonicSend | Class::NonmonotonicSend);
    let verb = if sends { "sent to" } else { "polled" };
    let back = matches!(
        class,
        Class::InternalNonmonotonicPoll
            | Class::NonmonotonicPoll
            | Class::InternalNonmonotonicSend
            | Class::NonmonotonicSend
    );
    let before = match a == z {
        true => format!("{z} {verb} offset {from} first, and offset {to} next"),
        false => format!("{a} {verb} offset {from}, and {z} of the same process offset {to} next"),
    };
    let rule = match (back, sends) {
        (true, true) => "a later send of a process gets a higher offset",
        (true, false) => "a later poll of a process returns a higher offset",
        (false, _) => "there is a message between the two offsets, and a poll must not skip it",
    };
    let fact = match back {
        true => format!("offset {to} came after offset {from}"),
        false => format!(
            "offset {to} came after offset {from}, and the messages between them were skipped"
        ),
    };
    (fact, vec![rule.to_owned(), before])
}
