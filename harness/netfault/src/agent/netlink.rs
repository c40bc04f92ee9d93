//! Netlink errors, and batches that the kernel acknowledges once.

use netlink_bindings::builtin::Nlmsghdr;
use netlink_bindings::nftables::ChainedFinal;
use netlink_bindings::traits::{LookupFn, NetlinkChained};
use netlink_socket2::ReplyError;

/// Describes an error without the library's remark that the kernel gave no details.
pub(super) fn describe<E: Into<ReplyError>>(error: E) -> String {
    error.into().to_string().replace(" (no extended ack)", "")
}

/// Error number of the system call, if there is one.
pub(super) fn code(error: &ReplyError) -> Option<i32> {
    error.as_io_error().raw_os_error()
}

/// A batch that requests one acknowledgement, for its last message before the end message.
///
/// The library requests an acknowledgement for each message. The kernel sends them all after the
/// commit, and a few hundred of them overflow the socket's buffer: the caller would then read an
/// error although the batch is in force. The kernel reports errors of every message, even if the
/// message requests no acknowledgement.
pub(super) struct AckLast(ChainedFinal<'static>);

impl AckLast {
    pub(super) fn new(mut batch: ChainedFinal<'static>) -> AckLast {
        let last = batch.chain_len().saturating_sub(2);
        let (bytes, mut at) = (batch.buf_mut(), 0);
        for index in 0.. {
            let Some(header) = bytes.get_mut(at..at + Nlmsghdr::len()) else { break };
            let mut changed = Nlmsghdr::new_from_zeroed(header);
            if index != last {
                changed.flags &= !(libc::NLM_F_ACK as u16);
            }
            header.copy_from_slice(changed.as_slice());
            at += (changed.len as usize).max(Nlmsghdr::len());
        }
        AckLast(batch)
    }
}

impl NetlinkChained for AckLast {
    fn protonum(&self) -> u16 {
        self.0.protonum()
    }

    fn payload(&self) -> &[u8] {
        self.0.payload()
    }

    fn chain_len(&self) -> usize {
        // If the number of messages is a multiple of 64, the library (0.3.5) treats the last 64 as
        // answered and would not read their errors. One additional, nonexistent message prevents
        // this.
        let count = self.0.chain_len();
        count + usize::from(count.is_multiple_of(64))
    }

    fn get_index(&self, seq: u32) -> Option<usize> {
        NetlinkChained::get_index(&self.0, seq)
    }

    fn name(&self, index: usize) -> &'static str {
        self.0.name(index)
    }

    fn lookup(&self, index: usize) -> LookupFn {
        self.0.lookup(index)
    }

    fn supports_ack(&self, index: usize) -> Option<bool> {
        Some(index + 2 == self.0.chain_len())
    }
}

#[cfg(test)]
mod tests {
    use netlink_bindings::nftables::{Chained, Nfgenmsg};

    use super::*;

    /// Indexes of the messages that request an acknowledgement.
    fn requesting(batch: &AckLast) -> Vec<usize> {
        let (bytes, mut at, mut requesting) = (batch.payload(), 0, Vec::new());
        for index in 0.. {
            let Some(header) = bytes.get(at..at + Nlmsghdr::len()) else { break };
            let header = Nlmsghdr::new_from_zeroed(header);
            if header.flags & libc::NLM_F_ACK as u16 != 0 {
                requesting.push(index);
            }
            at += header.len as usize;
        }
        requesting
    }

    #[test]
    fn only_the_last_message_requests_an_acknowledgement() {
        for count in 3..200 {
            let mut batch = Chained::new(1);
            for _ in 0..count {
                let mut message = batch.request().op_deltable_do(&Nfgenmsg::default());
                message.encode().push_name(c"x");
            }
            let batch = AckLast::new(batch.finalize());
            assert_eq!(requesting(&batch), [count - 2]);
            let awaited: Vec<_> =
                (0..batch.chain_len()).filter(|at| batch.supports_ack(*at) == Some(true)).collect();
            assert_eq!(awaited, [count - 2]);
            assert!(!batch.chain_len().is_multiple_of(64), "{count}");
        }
    }
}
