//! Functions of operations, such as `read` and `cas`.

mod own;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::{ValueId, Values};

macro_rules! functions {
    ($($(#[$doc:meta])* $name:ident = $text:literal),* $(,)?) => {
        /// Function of an operation.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Function {
            $($(#[$doc])* $name,)*
            /// A result of [`Function::named`]; or a function of another tool's history, whose id
            /// is its name, interned in that history.
            #[serde(rename = "own", with = "own")]
            Other(ValueId),
        }

        impl Function {
            /// All functions except [`Function::Other`].
            pub const ALL: &[Function] = &[$(Function::$name),*];

            /// Name in files and reports; `None` for [`Function::Other`].
            pub const fn name(self) -> Option<&'static str> {
                match self {
                    $(Function::$name => Some($text),)*
                    Function::Other(_) => None,
                }
            }

            /// Returns the function with this name in UTF-8.
            pub(crate) fn from_bytes(name: &[u8]) -> Option<Function> {
                $(if name == $text.as_bytes() {
                    return Some(Function::$name);
                })*
                None
            }
        }
    };
}

functions! {
    /// Read a register. The value is nil at the invocation and the result at the completion.
    Read = "read",
    /// Write a register.
    Write = "write",
    /// Compare and set. The argument is `[expected, new]`, the result of an `ok` is `[seen, new]`.
    /// The write was refused if `seen` differs from `expected`.
    Cas = "cas",
    /// Read a key of a map. For a missing key the result is `ok` with nil.
    Get = "get",
    /// Set a key of a map.
    Put = "put",
    /// Remove a key of a map.
    Delete = "delete",
    /// Append text to a key of a map, or an element to a list.
    Append = "append",
    /// A transaction: a list of micro-operations.
    Txn = "txn",
    /// Add an element to a set or an amount to a counter.
    Add = "add",
    /// Remove an element from a set.
    Remove = "remove",
    /// Add an element to a queue.
    Enqueue = "enqueue",
    /// Remove the next element of a queue and return it.
    Dequeue = "dequeue",
    /// Remove all elements of a queue and return them.
    Drain = "drain",
    /// Acquire a lock.
    Acquire = "acquire",
    /// Release a lock.
    Release = "release",
    /// Request a unique id.
    Generate = "generate",
    /// Read the next element of a queue or a stack without removing it.
    Peek = "peek",
    /// Push an element onto a stack.
    Push = "push",
    /// Remove the top element of a stack and return it.
    Pop = "pop",
    /// Check whether a set contains an element.
    Contains = "contains",
    /// Add to a number and return its previous value.
    FetchAdd = "fetch-add",
    /// Send a message to a log; the result is its offset.
    Send = "send",
    /// Read messages from a log; the result contains offsets and values.
    Poll = "poll",
    /// Move an amount from one account to another.
    Transfer = "transfer",
}

impl Function {
    /// Returns the function with this name; `None` for names of other tools' functions.
    pub fn from_name(name: &str) -> Option<Function> {
        Function::from_bytes(name.as_bytes())
    }

    /// Function with this name, which may be a workload's own.
    ///
    /// # Panics
    /// If [`Function::try_named`] refuses the name.
    pub fn named(name: &str) -> Function {
        Function::try_named(name).unwrap_or_else(|why| panic!("function {name:?}: {why}"))
    }

    /// As [`Function::named`].
    ///
    /// # Errors
    /// Unless the name has 1 to 40 letters, digits, `-`, `_` and `.`; or after 1,000 other names.
    pub fn try_named(name: &str) -> Result<Function, &'static str> {
        Function::from_name(name).map_or_else(|| own::id(name).map(Function::Other), Ok)
    }

    /// Name of a built-in function or of a workload's own; `other` for one of another tool.
    pub fn as_str(self) -> &'static str {
        let name = if let Function::Other(id) = self { own::name(id) } else { self.name() };
        name.unwrap_or("other")
    }

    /// Name of any function of the history that has these values.
    pub fn name_in(self, values: &Values) -> &str {
        let name = if let Function::Other(id) = self { values.text(id) } else { None };
        name.unwrap_or_else(|| self.as_str())
    }

    /// Returns true for [`Function::Read`] and [`Function::Get`].
    pub const fn is_read(self) -> bool {
        matches!(self, Function::Read | Function::Get)
    }
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
