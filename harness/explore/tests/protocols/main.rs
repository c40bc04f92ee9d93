//! Searches of each protocol, with and without its planted bugs.

mod commit;
mod multi_paxos;
mod paxos;
mod primary_backup;
mod raft;
