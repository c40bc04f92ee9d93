//! Explains lost, unexpected and duplicated elements of a queue.

use tribunal_history::anomalies::{LOST_ELEMENT, UNEXPECTED_ELEMENT};

use super::flow::{Flow, NONE, Urgency};
use crate::accounting::key_calls::is_fail;
use crate::accounting::key_result::KeyViolation;
use crate::accounting::listed::times;
use crate::accounting::proof::Proof;
use crate::count::plural;

impl Flow<'_> {
    fn violation(
        &self,
        (number, at): (usize, usize),
        anomaly: &'static str,
        headline: String,
        (proof, reason, argument): (Proof<'_>, String, Vec<String>),
    ) -> KeyViolation {
        KeyViolation {
            anomaly,
            subject: format!("element {}", self.key_calls.show(self.index.id(number))),
            headline,
            at: self.key_calls.calls[at].completed_at,
            witness: proof.witness(reason, argument),
        }
    }

    pub(super) fn lost_violation(&self, number: usize, certain: u64) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let put = element.top[Urgency::Due as usize] as usize;
        let empty = self.emptied.unwrap_or_default();
        let delivery = (element.delivery != NONE).then_some(element.delivery as usize);
        let proof = Proof::new(self.key_calls, empty, std::iter::once(put).chain(delivery))
            .about(self.index.id(number));
        let (a, z) = (proof.name(put), proof.name(empty));
        let mut argument = vec![
            format!("{a} had put {name} in and was acknowledged before {z} began"),
            format!("{z} left the queue empty"),
            match element.delivered {
                0 => format!("{name} was never delivered"),
                count => format!(
                    "{name} was delivered {}, but before {a} began or for another enqueue",
                    times(u64::from(count))
                ),
            },
        ];
        argument.push(match self.crashed_dequeues {
            0 => "no dequeue has an unknown outcome, so no other operation can have taken it"
                .to_owned(),
            more => format!(
                "the {} of unknown outcome cannot hold all that is missing, at least {} is lost",
                plural(more, "dequeue"),
                plural(certain, "element")
            ),
        });
        let headline = format!(
            "lost {}: {name} was acknowledged, the queue was emptied, and no operation returned it",
            plural(certain, "element")
        );
        let proof =
            (proof, format!("it left the queue empty, and no operation returned {name}"), argument);
        self.violation((number, empty), LOST_ELEMENT, headline, proof)
    }

    pub(super) fn unexpected_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let taker = element.unexpected as usize;
        let put = [element.attempt, element.failed].into_iter().find(|put| *put != NONE);
        let put = put.map(|put| put as usize);
        let proof = Proof::new(self.key_calls, taker, put).about(self.index.id(number));
        let z = proof.name(taker);
        let mut argument = vec![format!("{z} delivered {name}")];
        if let Some(put) = put {
            let failed = is_fail(&self.key_calls.calls[put]);
            let why =
                if failed { "failed".to_owned() } else { format!("began after {z} had ended") };
            argument.push(format!("{} puts {name} in, but {why}", proof.name(put)));
        }
        argument.push(format!("no operation can have put {name} in before {z} ended"));
        let headline = format!(
            "delivered {}: no operation had put {name} in",
            plural(self.sum(|one| u64::from(one.unexpected != NONE)), "unexpected element")
        );
        let proof = (proof, format!("no operation had put {name} in"), argument);
        self.violation((number, taker), UNEXPECTED_ELEMENT, headline, proof)
    }

    pub(super) fn duplicated_violation(&self, number: usize) -> KeyViolation {
        let element = &self.elements[number];
        let name = self.key_calls.show(self.index.id(number));
        let taker = element.duplicated as usize;
        let others = [element.attempt as usize, element.delivery as usize];
        let proof = Proof::new(self.key_calls, taker, others).about(self.index.id(number));
        let z = proof.name(taker);
        let most = times(u64::from(element.attempts));
        let argument = vec![
            format!("{name} was put in at most {most}"),
            format!("with {z}, it was delivered more often than it had been put in"),
        ];
        let headline = format!(
            "delivered {} too many: {name} came out more often than it was put in",
            plural(self.sum(|one| u64::from(one.extra)), "element")
        );
        let proof = (proof, format!("{name} had been delivered before"), argument);
        self.violation((number, taker), "duplicate element", headline, proof)
    }
}
