//! Micro-operations: the steps of a transaction, as histories write them.

use tribunal_history::{ValueId, Values};

/// Effect of a micro-operation on its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
    Append,
}

impl Access {
    /// Access with this name in a history.
    #[inline]
    pub(crate) fn named(name: &str) -> Option<Access> {
        match name {
            "r" | "read" => Some(Access::Read),
            "w" | "write" => Some(Access::Write),
            "append" => Some(Access::Append),
            _ => None,
        }
    }
}

/// Step of a transaction: `["r" key value]`, `["w" key value]` or `["append" key value]`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Micro {
    pub access: Access,
    pub key: ValueId,
    /// Value that was written or read; nil if the step has none.
    pub value: ValueId,
}

impl Micro {
    /// Reads the parts of a step; `None` if they have another form.
    #[inline]
    pub(crate) fn of_parts(parts: &[ValueId], values: &Values) -> Option<Micro> {
        let (name, key, value) = match *parts {
            [name, key, value] => (name, key, value),
            [name, key] => (name, key, ValueId::NIL),
            _ => return None,
        };
        Some(Micro { access: Access::named(values.text(name)?)?, key, value })
    }

    /// Reads a step that reads or writes a register; `None` for any other value.
    pub(crate) fn of_register(step: ValueId, values: &Values) -> Option<Micro> {
        Micro::of_parts(values.list(step)?, values).filter(|micro| micro.access != Access::Append)
    }

    /// Reads a list of steps on registers; `None` for any other value.
    pub(crate) fn of_registers(steps: ValueId, values: &Values) -> Option<Vec<Micro>> {
        values.list(steps)?.iter().map(|step| Micro::of_register(*step, values)).collect()
    }

    /// Whether the step changes its key.
    pub(crate) fn writes(self) -> bool {
        self.access != Access::Read
    }

    /// Whether this step of a result repeats the step `asked`, with any value if it is a read.
    pub(crate) fn answers(self, asked: Micro) -> bool {
        (self.access, self.key) == (asked.access, asked.key)
            && (!self.writes() || self.value == asked.value)
    }
}

/// Whether the steps of a result repeat the steps that were asked for, in the same order.
pub(crate) fn answer_all(answered: &[Micro], asked: &[Micro]) -> bool {
    answered.len() == asked.len() && answered.iter().zip(asked).all(|(it, to)| it.answers(*to))
}
