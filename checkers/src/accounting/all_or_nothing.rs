//! The checker `all-or-nothing`: transactions see each other whole or not at all.

mod registers;
mod text;

use std::collections::HashMap;

use foldhash::fast::FixedState;
use tribunal_history::anomalies::VALUE_FROM_NOWHERE;
use tribunal_history::properties::ALL_OR_NOTHING;
use tribunal_history::{Finding, Function, Record, ValueId};

use super::index::Index;
use super::key_calls::{KeyCalls, is_fail, is_ok};
use super::key_result::KeyResult;
use super::key_totals::{Account, Failed, check, check_from};
use super::unknown_reason::UnknownReason;
use crate::micro_operation::Micro;
use crate::start::{Begins, Start};
use crate::structures::precedence::{Precedence, short_cycle};
use crate::{Budget, Checker};
use registers::Transaction;

/// Checks that no transaction sees only a part of another one.
///
/// Operations: `txn` with the steps `["r" k v]` and `["w" k v]`. All values that are written to one
/// register must differ from each other and from its initial value. Violations are
///
/// - *half a transaction*: a transaction saw one write of another transaction, but in a second
///   register, which the other one wrote too, it saw an older value. Or it saw a value that the
///   other transaction itself replaced;
/// - *non-repeatable read*: a transaction read a register twice and found two values;
/// - *circular reads*: transactions saw each other's writes, so each must come before the others;
/// - *aborted read*: a transaction saw a write of a transaction that failed;
/// - *value from nowhere*: no transaction can have written the value before the read ended;
/// - *own write missed*: a transaction wrote a register, and then read another value there.
///
/// Operations with different keys act on different stores.
///
/// Which of two values is older follows from what transactions saw: if one saw a write of A, and in
/// another register that A wrote too the value of B, then A comes before B. These statements must
/// not form a cycle. This is the model *read atomic* without session order; it does not require
/// that a transaction reads one snapshot.
///
/// The verdict is unknown if no violation was found, and no transaction read a register or a read
/// value has several writers.
///
/// O(n log n + s) for n steps, where s is the number of writes of all transactions that each
/// transaction saw.
#[derive(Clone, Copy, Debug, Default)]
pub struct AllOrNothing;

impl Checker for AllOrNothing {
    fn name(&self) -> &'static str {
        AllOrNothing::NAME
    }

    fn check(&self, record: &Record, budget: &Budget<'_>) -> Vec<Finding> {
        check(self, record, budget)
    }

    fn anomalies(&self) -> Vec<&'static str> {
        vec![
            "half a transaction",
            "non-repeatable read",
            "circular reads",
            "aborted read",
            VALUE_FROM_NOWHERE,
            "own write missed",
        ]
    }
}

impl Begins for AllOrNothing {
    fn check_from(&self, record: &Record, start: &Start, budget: &Budget<'_>) -> Vec<Finding> {
        check_from(self, record, start, budget)
    }
}

impl Account for AllOrNothing {
    const NAME: &'static str = ALL_OR_NOTHING;
    const OBJECT: &'static str = "the store";
    const FAILED: Failed = Failed::Quoted(|call, values| {
        call.function == Function::Txn && Micro::of_registers(call.argument, values).is_some()
    });

    fn claim(&self) -> &'static str {
        "transactions saw each other whole or not at all"
    }

    fn not_judged(&self) -> Vec<&'static str> {
        vec!["stale reads, lost writes and the order of a process's transactions"]
    }

    fn judge(&self, key_calls: KeyCalls<'_>) -> Result<KeyResult, UnknownReason> {
        let store = Store::read(key_calls)?;
        let results = store.compare_reads()?;
        let violation = match results.violation {
            Some(violation) => Some(violation),
            None => store.cycle(&results.precedences),
        };
        let figures = vec![
            ("transactions", store.transactions.len() as u64),
            ("reads", results.reads),
            ("aborted reads", results.aborted),
            ("values from nowhere", results.nowhere),
        ];
        let result = if let Some(violation) = violation {
            KeyResult::invalid(store.describe(&violation), figures)
        } else if results.reads == 0 {
            KeyResult::unknown("no transaction read a register", figures)
        } else if results.ambiguous > 0 {
            let reason = "a value that was read has several writers, or is also the initial value";
            KeyResult::unknown(reason, figures)
        } else {
            KeyResult::valid(figures)
        };
        let precedences = size_of_val(&results.precedences[..]) as u64;
        Ok(result.with(Vec::new(), store.bytes + precedences))
    }
}

/// All transactions of a history, with the writer of each value. The index of a transaction in
/// `transactions` is that of its call in `key_calls`.
struct Store<'a> {
    key_calls: KeyCalls<'a>,
    registers: Index,
    transactions: Vec<Transaction>,
    writers: HashMap<(u32, ValueId), Writer, FixedState>,
    /// Approximate memory of all tables.
    bytes: u64,
}

/// Transaction that wrote a value to a register.
#[derive(Clone, Copy)]
struct Writer {
    transaction: u32,
    kind: WriteKind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum WriteKind {
    /// The last write of the transaction to this register.
    Last,
    /// A write that the transaction itself replaced.
    Replaced,
    /// A write of a transaction that failed.
    Aborted,
    /// Several transactions wrote the value.
    Ambiguous,
}

/// Origin of a value that a transaction read.
enum Source {
    Initial,
    Written(u32),
    Replaced(u32),
    Aborted(u32),
    Nowhere,
    Ambiguous,
}

/// Reason why one transaction comes before another.
#[derive(Clone, Copy, Debug)]
enum Reason {
    /// The later transaction saw the earlier one's write to this register.
    Read { register: u32 },
    /// `reader` saw the earlier transaction's write to `seen`, and the later one's write to
    /// `register`, which the earlier one wrote too.
    Newer { reader: u32, seen: u32, register: u32 },
}

/// Violation. Transactions are indices into `Store::transactions`, and registers are numbers in
/// `Store::registers`.
enum Violation {
    /// `reader` saw the write of `writer` to `seen`, but the initial value in `missed`.
    Half {
        reader: u32,
        writer: u32,
        seen: u32,
        missed: u32,
    },
    /// `reader` saw a value that `writer` itself replaced.
    Replaced {
        reader: u32,
        writer: u32,
        register: u32,
        value: ValueId,
    },
    Aborted {
        reader: u32,
        writer: u32,
        register: u32,
        value: ValueId,
    },
    Nowhere {
        reader: u32,
        register: u32,
        value: ValueId,
    },
    /// `reader` wrote `own` to the register, and then read `value` there.
    Missed {
        reader: u32,
        register: u32,
        own: ValueId,
        value: ValueId,
    },
    Cycle(Vec<Precedence<Reason>>),
}

impl Violation {
    /// Order in which violations are reported.
    const fn rank(&self) -> u8 {
        match self {
            Violation::Half { .. } | Violation::Replaced { .. } => 0,
            Violation::Aborted { .. } => 1,
            Violation::Nowhere { .. } => 2,
            Violation::Missed { .. } => 3,
            Violation::Cycle(_) => 4,
        }
    }
}

/// Results of comparing every read with the write that it saw.
#[derive(Default)]
struct ReadResults {
    precedences: Vec<Precedence<Reason>>,
    /// First of the most severe violations. A cycle of transactions is not among them, because no
    /// single read shows it.
    violation: Option<Violation>,
    reads: u64,
    aborted: u64,
    nowhere: u64,
    ambiguous: u64,
}

impl ReadResults {
    fn add(&mut self, violation: Violation) {
        self.aborted += u64::from(matches!(violation, Violation::Aborted { .. }));
        self.nowhere += u64::from(matches!(violation, Violation::Nowhere { .. }));
        if self.violation.as_ref().is_none_or(|first| violation.rank() < first.rank()) {
            self.violation = Some(violation);
        }
    }
}

impl<'a> Store<'a> {
    fn read(key_calls: KeyCalls<'a>) -> Result<Store<'a>, UnknownReason> {
        let bytes_max = key_calls.budget.bytes;
        let mut store = Store {
            key_calls,
            registers: Index::new(bytes_max),
            transactions: Vec::with_capacity(key_calls.calls.len()),
            writers: HashMap::with_hasher(FixedState::with_seed(0x616c_6c6f)),
            bytes: 0,
        };
        let mut bytes = 0;
        for (position, call) in key_calls.calls.iter().enumerate() {
            let transaction = Transaction::read(key_calls, call, &mut store.registers)?;
            let kinds = match is_fail(call) {
                true => [WriteKind::Aborted, WriteKind::Aborted],
                false => [WriteKind::Last, WriteKind::Replaced],
            };
            for (writes, kind) in [&transaction.writes, &transaction.replaced].iter().zip(kinds) {
                for write in *writes {
                    store.record_writer(*write, Writer { transaction: position as u32, kind });
                }
            }
            bytes += transaction.bytes();
            store.bytes = bytes + store.registers.bytes() + 32 * store.writers.len() as u64;
            store.check_budget(0)?;
            store.transactions.push(transaction);
        }
        Ok(store)
    }

    fn record_writer(&mut self, write: (u32, ValueId), writer: Writer) {
        self.writers
            .entry(write)
            .and_modify(|known| match (known.kind, writer.kind) {
                // A transaction that failed wrote nothing.
                (_, WriteKind::Aborted) => {}
                (WriteKind::Aborted, _) => *known = writer,
                _ => known.kind = WriteKind::Ambiguous,
            })
            .or_insert(writer);
    }

    fn check_budget(&self, extra_bytes: usize) -> Result<(), UnknownReason> {
        let budget = self.key_calls.budget;
        if self.bytes + extra_bytes as u64 > budget.bytes {
            return Err(UnknownReason::Bytes(budget.bytes));
        }
        if (budget.stop)() { Err(UnknownReason::Stopped) } else { Ok(()) }
    }

    /// Finds the writer of every value that a transaction read.
    fn compare_reads(&self) -> Result<ReadResults, UnknownReason> {
        let mut results = ReadResults::default();
        for position in 0..self.transactions.len() {
            if !is_ok(&self.key_calls.calls[position]) {
                continue;
            }
            self.compare_reads_of(position as u32, &mut results);
            self.check_budget(size_of_val(&results.precedences[..]))?;
        }
        Ok(results)
    }

    fn compare_reads_of(&self, reader: u32, results: &mut ReadResults) {
        let Transaction { reads, missed, .. } = &self.transactions[reader as usize];
        if let Some((register, own, value)) = *missed {
            results.add(Violation::Missed { reader, register, own, value });
        }
        // Register and writer of each value that was read, sorted by register; no writer for the
        // initial value.
        let mut sources: Vec<(u32, Option<u32>)> = Vec::with_capacity(reads.len());
        for &(register, value) in reads {
            results.reads += 1;
            match self.source(reader, register, value) {
                Source::Initial => sources.push((register, None)),
                Source::Written(writer) => {
                    let reason = Reason::Read { register };
                    results.precedences.push(Precedence { from: writer, to: reader, reason });
                    sources.push((register, Some(writer)));
                }
                Source::Replaced(writer) => {
                    results.add(Violation::Replaced { reader, writer, register, value });
                }
                Source::Aborted(writer) => {
                    results.add(Violation::Aborted { reader, writer, register, value });
                }
                Source::Nowhere => results.add(Violation::Nowhere { reader, register, value }),
                Source::Ambiguous => results.ambiguous += 1,
            }
        }
        let mut writers: Vec<(u32, u32)> =
            sources.iter().filter_map(|(register, writer)| Some(((*writer)?, *register))).collect();
        writers.sort_unstable();
        writers.dedup_by_key(|(writer, _)| *writer);
        for (writer, seen) in writers {
            for &(register, _) in &self.transactions[writer as usize].writes {
                let first = sources.partition_point(|(other, _)| *other < register);
                let same = sources[first..].iter().take_while(|(other, _)| *other == register);
                // The first other source is enough: two writers of the values that the reader found
                // in one register contradict each other.
                match same.map(|(_, source)| *source).find(|source| *source != Some(writer)) {
                    None => {}
                    Some(None) => {
                        results.add(Violation::Half { reader, writer, seen, missed: register });
                    }
                    Some(Some(later)) => {
                        let reason = Reason::Newer { reader, seen, register };
                        let precedence = Precedence { from: writer, to: later, reason };
                        results.precedences.push(precedence);
                    }
                }
            }
        }
    }

    fn source(&self, reader: u32, register: u32, value: ValueId) -> Source {
        let writer = self.writers.get(&(register, value)).copied();
        let written = writer.filter(|writer| writer.kind != WriteKind::Aborted);
        if value == self.key_calls.first {
            return if written.is_some() { Source::Ambiguous } else { Source::Initial };
        }
        let Some(Writer { transaction, kind }) = writer else { return Source::Nowhere };
        let calls = self.key_calls.calls;
        let ended = calls[reader as usize].completed;
        let began_later = transaction == reader || calls[transaction as usize].invoked > ended;
        match kind {
            WriteKind::Ambiguous => Source::Ambiguous,
            _ if began_later => Source::Nowhere,
            WriteKind::Last => Source::Written(transaction),
            WriteKind::Replaced => Source::Replaced(transaction),
            WriteKind::Aborted => Source::Aborted(transaction),
        }
    }

    /// Cycle of transactions that each come before the next, or `None` if they have an order.
    fn cycle(&self, precedences: &[Precedence<Reason>]) -> Option<Violation> {
        let reads: Vec<Precedence<Reason>> = precedences
            .iter()
            .filter(|precedence| matches!(precedence.reason, Reason::Read { .. }))
            .copied()
            .collect();
        let count = self.transactions.len();
        let cycle = short_cycle(count, &reads).or_else(|| short_cycle(count, precedences));
        cycle.map(Violation::Cycle)
    }
}
