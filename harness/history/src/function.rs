//! Functions of operations, such as `read` and `cas`.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ValueId;

macro_rules! functions {
    ($($(#[$doc:meta])* $name:ident = $text:literal),* $(,)?) => {
        /// Function of an operation. Histories of Tribunal contain only the functions with a name
        /// here; [`Function::Other`] occurs in histories of other tools.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Function {
            $($(#[$doc])* $name,)*
            /// A function of another tool's history; the id is its name, interned in that history.
            #[serde(skip)]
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

    /// Returns true for [`Function::Read`] and [`Function::Get`].
    pub const fn is_read(self) -> bool {
        matches!(self, Function::Read | Function::Get)
    }
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name().unwrap_or("other"))
    }
}
