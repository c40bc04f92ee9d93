//! Texts of the violations that the checker `all-or-nothing` reports.

use tribunal_history::ValueId;
use tribunal_history::anomalies::VALUE_FROM_NOWHERE;

use super::{Reason, Store, Violation};
use crate::accounting::key_result::KeyViolation;
use crate::accounting::proof::Proof;
use crate::structures::precedence::Precedence;

const HALF_TRANSACTION: &str = "half a transaction";

impl Store<'_> {
    pub(super) fn describe(&self, violation: &Violation) -> KeyViolation {
        match violation {
            Violation::Half { reader, writer, seen, missed } => {
                self.half_violation(*reader, *writer, (*seen, *missed))
            }
            Violation::Replaced { reader, writer, register, value } => {
                self.replaced_violation(*reader, *writer, (*register, *value))
            }
            Violation::Aborted { reader, writer, register, value } => {
                self.aborted_violation(*reader, *writer, (*register, *value))
            }
            Violation::Nowhere { reader, register, value } => {
                self.nowhere_violation(*reader, (*register, *value))
            }
            Violation::Missed { reader, register, own, value } => {
                self.missed_violation(*reader, *register, [*own, *value])
            }
            Violation::Cycle(precedences) => self.cycle_violation(precedences),
        }
    }

    fn register(&self, register: u32) -> String {
        self.key_calls.show(self.registers.id(register as usize))
    }

    /// Text of the last value that a transaction wrote to a register.
    fn written(&self, writer: u32, register: u32) -> String {
        let writes = &self.transactions[writer as usize].writes;
        let write = writes.iter().find(|(other, _)| *other == register);
        self.key_calls.show(write.map_or(ValueId::NIL, |(_, value)| *value))
    }

    fn proof(&self, reader: u32, others: &[u32]) -> Proof<'_> {
        Proof::new(self.key_calls, reader as usize, others.iter().map(|other| *other as usize))
    }

    fn violation(
        &self,
        (anomaly, subject): (&'static str, String),
        headline: String,
        (proof, reader): (Proof<'_>, u32),
        (reason, argument): (&str, Vec<String>),
    ) -> KeyViolation {
        let at = self.key_calls.calls[reader as usize].completed_at;
        KeyViolation { anomaly, subject, headline, at, witness: proof.witness(reason, argument) }
    }

    /// Violation of a transaction that read one register twice and found two values.
    fn two_values_violation(
        &self,
        (reader, writers): (u32, &[u32]),
        register: u32,
        [one, other]: [String; 2],
    ) -> KeyViolation {
        let name = self.register(register);
        let proof = self.proof(reader, writers);
        let a = proof.name(reader as usize);
        let argument = vec![
            format!("{a} read register {name} twice, and saw {one} and {other}"),
            format!("{a} did not change the register in between"),
        ];
        let headline =
            format!("showed both {one} and {other} in register {name} to one transaction");
        let kind = ("non-repeatable read", format!("register {name}"));
        let reason = "it saw two values in one register";
        self.violation(kind, headline, (proof, reader), (reason, argument))
    }

    fn half_violation(&self, reader: u32, writer: u32, (seen, missed): (u32, u32)) -> KeyViolation {
        if seen == missed {
            let values = [self.written(writer, seen), self.key_calls.show(self.key_calls.first)];
            return self.two_values_violation((reader, &[writer]), seen, values);
        }
        let (one, other) = (self.register(seen), self.register(missed));
        let (saw, lacked) = (self.written(writer, seen), self.written(writer, missed));
        let first = self.key_calls.show(self.key_calls.first);
        let proof = self.proof(reader, &[writer]);
        let (a, b) = (proof.name(writer as usize), proof.name(reader as usize));
        let argument = vec![
            format!("{b} saw {saw} in register {one}, which {a} wrote"),
            format!(
                "{a} also wrote {lacked} to register {other}, but {b} saw the initial value {first} \
                 there"
            ),
        ];
        let headline = format!(
            "showed half a transaction: its write of {saw} to register {one}, but not that of \
             {lacked} to register {other}"
        );
        let subject = format!("registers {one} and {other}");
        let reason = "it saw only a part of the other transaction";
        self.violation((HALF_TRANSACTION, subject), headline, (proof, reader), (reason, argument))
    }

    fn replaced_violation(
        &self,
        reader: u32,
        writer: u32,
        (register, value): (u32, ValueId),
    ) -> KeyViolation {
        let (name, saw) = (self.register(register), self.key_calls.show(value));
        let last = self.written(writer, register);
        let proof = self.proof(reader, &[writer]);
        let (a, b) = (proof.name(writer as usize), proof.name(reader as usize));
        let argument = vec![
            format!("{a} wrote {saw} to register {name} and replaced it by {last}"),
            format!("{b} saw {saw}, before {a} was complete"),
        ];
        let headline = format!(
            "showed half a transaction: {saw} in register {name}, which the same transaction \
             replaced by {last}"
        );
        let subject = format!("register {name}");
        let reason = "it saw only a part of the other transaction";
        self.violation((HALF_TRANSACTION, subject), headline, (proof, reader), (reason, argument))
    }

    fn aborted_violation(
        &self,
        reader: u32,
        writer: u32,
        (register, value): (u32, ValueId),
    ) -> KeyViolation {
        let (name, saw) = (self.register(register), self.key_calls.show(value));
        let proof = self.proof(reader, &[writer]);
        let (a, b) = (proof.name(writer as usize), proof.name(reader as usize));
        let argument = vec![
            format!("{a} failed, so none of its writes took effect"),
            format!("{b} saw {saw} in register {name}, which only {a} wrote"),
        ];
        let headline =
            format!("showed {saw} in register {name}, which only a failed transaction wrote");
        let subject = format!("register {name}");
        let reason = "the transaction that wrote the value failed";
        self.violation(("aborted read", subject), headline, (proof, reader), (reason, argument))
    }

    fn nowhere_violation(&self, reader: u32, (register, value): (u32, ValueId)) -> KeyViolation {
        let (name, saw) = (self.register(register), self.key_calls.show(value));
        let proof = self.proof(reader, &[]);
        let b = proof.name(reader as usize);
        let argument = vec![
            format!("{b} saw {saw} in register {name}"),
            format!("no transaction can have written {saw} there before {b} ended"),
        ];
        let headline = format!("showed {saw} in register {name}, which no transaction had written");
        let subject = format!("register {name}");
        let reason = format!("no transaction had written {saw}");
        let kind = (VALUE_FROM_NOWHERE, subject);
        self.violation(kind, headline, (proof, reader), (&reason, argument))
    }

    fn missed_violation(&self, reader: u32, register: u32, values: [ValueId; 2]) -> KeyViolation {
        let (name, [own, saw]) =
            (self.register(register), values.map(|it| self.key_calls.show(it)));
        let proof = self.proof(reader, &[]);
        let a = proof.name(reader as usize);
        let argument = vec![
            format!("{a} wrote {own} to register {name}"),
            format!("{a} then saw {saw} there"),
        ];
        let headline = format!(
            "showed {saw} in register {name} to a transaction that had written {own} there"
        );
        let kind = ("own write missed", format!("register {name}"));
        self.violation(kind, headline, (proof, reader), ("it did not see its own write", argument))
    }

    /// Violation for a cycle of transactions: each must come before the next, and the last one
    /// before the first.
    fn cycle_violation(&self, precedences: &[Precedence<Reason>]) -> KeyViolation {
        let halved = precedences.iter().find_map(|precedence| match precedence.reason {
            Reason::Newer { reader, seen, register } => Some((precedence, reader, seen, register)),
            Reason::Read { .. } => None,
        });
        if let Some((Precedence { from, to, .. }, reader, seen, register)) = halved
            && seen == register
        {
            let values = [self.written(*from, seen), self.written(*to, seen)];
            return self.two_values_violation((reader, &[*from, *to]), seen, values);
        }
        let last = precedences.iter().map(|precedence| precedence.to).max().unwrap_or_default();
        let reader = halved.map_or(last, |(_, reader, _, _)| reader);
        let readers = precedences.iter().filter_map(|precedence| match precedence.reason {
            Reason::Newer { reader, .. } => Some(reader),
            Reason::Read { .. } => None,
        });
        let others: Vec<u32> = precedences.iter().map(|one| one.from).chain(readers).collect();
        let proof = self.proof(reader, &others);
        let name = |transaction: u32| proof.name(transaction as usize);
        let line = |Precedence { from, to, reason }: &Precedence<Reason>| {
            let (a, b) = (name(*from), name(*to));
            match *reason {
                Reason::Read { register } => format!(
                    "{b} saw {} in register {}, which {a} wrote, so {a} comes before {b}",
                    self.written(*from, register),
                    self.register(register)
                ),
                Reason::Newer { reader, seen, register } => format!(
                    "{} saw {} of {a} in register {}, and in register {}, which {a} wrote too, {} \
                     of {b}, so {a} comes before {b}",
                    name(reader),
                    self.written(*from, seen),
                    self.register(seen),
                    self.register(register),
                    self.written(*to, register),
                ),
            }
        };
        let argument: Vec<_> = precedences.iter().map(line).collect();
        match halved {
            Some((Precedence { from, to, .. }, _, seen, register)) => {
                let (one, other) = (self.register(seen), self.register(register));
                let headline = format!(
                    "showed half a transaction: its write of {} to register {one}, but the older \
                     value {} in register {other}",
                    self.written(*from, seen),
                    self.written(*to, register)
                );
                let subject = format!("registers {one} and {other}");
                let reason = "it saw only a part of another transaction";
                self.violation(
                    (HALF_TRANSACTION, subject),
                    headline,
                    (proof, reader),
                    (reason, argument),
                )
            }
            None => {
                let headline =
                    format!("let {} transactions see each other's writes", precedences.len());
                let kind = ("circular reads", String::new());
                let reason = "each transaction must come before the others";
                self.violation(kind, headline, (proof, reader), (reason, argument))
            }
        }
    }
}
