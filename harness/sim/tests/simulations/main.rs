//! Whole runs in the simulator. The first module is shared by the others.

mod rig;

mod as_printed;
mod bounds;
mod clock_faults;
mod conditions;
mod disk_faults;
mod failure_detector;
mod links;
mod membership;
mod message_log;
mod objects;
mod packet_faults;
mod paxos;
mod primary_backup;
mod process_faults;
mod raft;
