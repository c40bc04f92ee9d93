//! Reasons for which a call fails.

use std::io;

use nix::errno::Errno;

pub(crate) type Result<T> = std::result::Result<T, Failure>;

/// Reason for which a call fails. All but `Ordinary` become a [`Gap`](crate::Gap).
#[derive(Debug)]
pub(crate) enum Failure {
    /// An error that any file system would return, or an injected one.
    Ordinary(Errno),
    /// A feature that many file systems lack, so that programs probe for it.
    Unsupported(Errno, String),
    /// A limit of this file system, with its description. The node gets `ENOSPC`.
    Limit(String),
    /// An error of the host's file system.
    Backing(io::Error),
}

pub(crate) fn refuse<T>(errno: Errno) -> Result<T> {
    Err(Failure::Ordinary(errno))
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        Failure::Backing(error)
    }
}

impl From<Errno> for Failure {
    fn from(errno: Errno) -> Self {
        Failure::Backing(errno.into())
    }
}

impl From<Failure> for io::Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Ordinary(errno) | Failure::Unsupported(errno, _) => errno.into(),
            Failure::Limit(what) => io::Error::other(what),
            Failure::Backing(error) => error,
        }
    }
}
