//! The list of all nemeses for `--nemesis`.

use tribunal_history::{CrashPoint, FaultFamily, PartitionShape};

use crate::SupportedOn;
use crate::disks::DiskForm;
use crate::fault_template::{ClockForm, FaultTemplate, TargetChoice};
use crate::members::{ChangingMembers, MemberChange};
use crate::packets::Impairment;

/// A nemesis that `--nemesis` accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NemesisInfo {
    /// Name of the nemesis.
    pub name: &'static str,
    /// Description in one line.
    pub about: &'static str,
    /// Family of the faults; for a template with several families, the first one.
    pub family: FaultFamily,
    /// Template of the faults.
    pub(crate) template: FaultTemplate,
}

impl NemesisInfo {
    /// Whether it may take the power from a majority of the nodes at once.
    #[doc(hidden)]
    pub const fn cuts_power_of_majority(&self) -> bool {
        use TargetChoice::{All, MajorityWithLeader};
        matches!(
            self.template,
            FaultTemplate::Power(Some(All | MajorityWithLeader)) | FaultTemplate::CrashAt(_)
        )
    }

    /// Whether each of its faults stops a majority of the nodes.
    #[doc(hidden)]
    pub const fn always_stops_majority(&self) -> bool {
        use FaultTemplate::{Kill, Pause, Power};
        let (Kill(targets) | Pause(targets) | Power(targets)) = self.template else { return false };
        matches!(targets, Some(TargetChoice::All | TargetChoice::MajorityWithLeader))
    }

    /// Whether some of its faults have no effect on a cluster of one node.
    #[doc(hidden)]
    pub const fn needs_peers(&self) -> bool {
        use FaultTemplate::{Disk, LeaderKillCycle};
        matches!(self.family, FaultFamily::Partition | FaultFamily::Packet)
            || matches!(self.template, LeaderKillCycle | Disk(Some(DiskForm::Swap)))
    }

    /// Clusters that support the nemesis.
    pub const fn reach(&self) -> SupportedOn {
        self.template.reach()
    }

    /// Options that the nemesis needs, if a cluster with these `members` lacks them.
    pub const fn missing_option(&self, members: Option<ChangingMembers>) -> Option<&'static str> {
        let FaultTemplate::Membership(Some(change)) = self.template else { return None };
        match (change, members) {
            (_, None) => Some("--system raft with --option membership=single or membership=joint"),
            (
                MemberChange::Add | MemberChange::Replace,
                Some(ChangingMembers { joiners: 0, .. }),
            ) => Some("--option joiners=1 or more, and more nodes than joiners"),
            _ => None,
        }
    }
}

const fn info(
    name: &'static str,
    about: &'static str,
    family: FaultFamily,
    template: FaultTemplate,
) -> NemesisInfo {
    NemesisInfo { name, about, family, template }
}

/// All nemeses: first the fault families, then their variants, then patterns of several faults such
/// as `isolate-leader`.
pub const NEMESES: &[NemesisInfo] = &[
    info(
        "partition",
        "cuts links between nodes, in all shapes below",
        FaultFamily::Partition,
        FaultTemplate::Partition,
    ),
    info(
        "kill",
        "kills one node, a minority or the leader",
        FaultFamily::Kill,
        FaultTemplate::Kill(None),
    ),
    info(
        "pause",
        "pauses one node, a minority or the leader",
        FaultFamily::Pause,
        FaultTemplate::Pause(None),
    ),
    info("clock", "makes clocks jump and drift", FaultFamily::Clock, FaultTemplate::Clock(None)),
    info(
        "power",
        "kills a minority, which loses its unsynced data",
        FaultFamily::Power,
        FaultTemplate::Power(None),
    ),
    info(
        "packet",
        "delays, loses, duplicates, reorders and throttles packets, as far as the cluster can",
        FaultFamily::Packet,
        FaultTemplate::Packet(None),
    ),
    info(
        "disk",
        "makes disks fail, fill up or slow down, with all faults below that lose no data for good",
        FaultFamily::Disk,
        FaultTemplate::Disk(None),
    ),
    info(
        "membership",
        "nodes join late, leave, and join again; with --option membership the members change",
        FaultFamily::Membership,
        FaultTemplate::Membership(None),
    ),
    info(
        "partition:halves",
        "separates a minority from the other nodes",
        FaultFamily::Partition,
        FaultTemplate::Shape(PartitionShape::Halves),
    ),
    info(
        "partition:one",
        "separates one node from all others",
        FaultFamily::Partition,
        FaultTemplate::Shape(PartitionShape::One),
    ),
    info(
        "partition:majorities-ring",
        "lets every node reach a different majority",
        FaultFamily::Partition,
        FaultTemplate::Shape(PartitionShape::MajoritiesRing),
    ),
    info(
        "partition:bridge",
        "separates two groups that only one node connects",
        FaultFamily::Partition,
        FaultTemplate::Shape(PartitionShape::Bridge),
    ),
    info(
        "partition:one-way",
        "cuts only the messages to one node, or only those from it",
        FaultFamily::Partition,
        FaultTemplate::OneWay,
    ),
    info(
        "kill:one",
        "kills one node",
        FaultFamily::Kill,
        FaultTemplate::Kill(Some(TargetChoice::One)),
    ),
    info(
        "kill:leader",
        "kills the leader",
        FaultFamily::Kill,
        FaultTemplate::Kill(Some(TargetChoice::Leader)),
    ),
    info(
        "kill:minority",
        "kills a minority",
        FaultFamily::Kill,
        FaultTemplate::Kill(Some(TargetChoice::Minority)),
    ),
    info(
        "kill:majority",
        "kills a majority",
        FaultFamily::Kill,
        FaultTemplate::Kill(Some(TargetChoice::Majority)),
    ),
    info(
        "kill:all",
        "kills every node",
        FaultFamily::Kill,
        FaultTemplate::Kill(Some(TargetChoice::All)),
    ),
    info(
        "pause:one",
        "pauses one node",
        FaultFamily::Pause,
        FaultTemplate::Pause(Some(TargetChoice::One)),
    ),
    info(
        "pause:leader",
        "pauses the leader",
        FaultFamily::Pause,
        FaultTemplate::Pause(Some(TargetChoice::Leader)),
    ),
    info(
        "pause:minority",
        "pauses a minority",
        FaultFamily::Pause,
        FaultTemplate::Pause(Some(TargetChoice::Minority)),
    ),
    info(
        "pause:majority",
        "pauses a majority",
        FaultFamily::Pause,
        FaultTemplate::Pause(Some(TargetChoice::Majority)),
    ),
    info(
        "pause:all",
        "pauses every node",
        FaultFamily::Pause,
        FaultTemplate::Pause(Some(TargetChoice::All)),
    ),
    info(
        "pause:slow",
        "lets one node, a minority or the leader run for only 2 to 32 ms of every 100 ms",
        FaultFamily::Pause,
        FaultTemplate::Slow(None),
    ),
    info(
        "pause:slow:leader",
        "as pause:slow, always for the leader",
        FaultFamily::Pause,
        FaultTemplate::Slow(Some(TargetChoice::Leader)),
    ),
    info(
        "clock:jump",
        "makes a clock jump by 100 ms to 10 s",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Jump)),
    ),
    info(
        "clock:drift",
        "makes a clock run 5 % to 50 % too fast or too slow",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Drift)),
    ),
    info(
        "clock:strobe",
        "makes a wall clock jump back and forth, every 1 ms to 256 ms",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Strobe)),
    ),
    info(
        "clock:freeze",
        "stops a clock",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Freeze)),
    ),
    info(
        "clock:suspend",
        "suspends machines: processes and monotonic clocks stop, wall clocks continue",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Suspend)),
    ),
    info(
        "clock:leap",
        "simulates a leap second: wall clocks repeat a second, or run slower for a while",
        FaultFamily::Clock,
        FaultTemplate::Clock(Some(ClockForm::Leap)),
    ),
    info(
        "power:one",
        "kills one node, which loses its unsynced data",
        FaultFamily::Power,
        FaultTemplate::Power(Some(TargetChoice::One)),
    ),
    info(
        "power:leader",
        "kills the leader, which loses its unsynced data",
        FaultFamily::Power,
        FaultTemplate::Power(Some(TargetChoice::Leader)),
    ),
    info(
        "power:all",
        "kills every node; each loses its unsynced data",
        FaultFamily::Power,
        FaultTemplate::Power(Some(TargetChoice::All)),
    ),
    info(
        "packet:loss",
        "loses 5 % to 30 % of packets",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Loss)),
    ),
    info(
        "packet:delay",
        "delays packets by 20 ms to 200 ms, all equally or with jitter",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Delay)),
    ),
    info(
        "packet:duplicate",
        "duplicates 5 % to 50 % of packets",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Duplicate)),
    ),
    info(
        "packet:reorder",
        "lets 5 % to 50 % of packets overtake the others, which are delayed by 10 ms to 50 ms",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Reorder)),
    ),
    info(
        "packet:bandwidth",
        "limits each link to 4 kB to 128 kB per second",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Bandwidth)),
    ),
    info(
        "disk:fsync-fails",
        "makes a sync fail, as on ext4, XFS or Btrfs; the node stops and its machine restarts",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::SyncError)),
    ),
    info(
        "disk:write-error",
        "makes a write fail after a part of its data; the node stops",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::WriteError)),
    ),
    info(
        "disk:read-error",
        "restarts nodes while all reads fail",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::ReadError)),
    ),
    info(
        "disk:no-space",
        "leaves less than 8 kB of free space on disks; the node stops when they are full",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::NoSpace)),
    ),
    info(
        "disk:slow",
        "makes syncs 5 ms to 160 ms slower",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::Slow)),
    ),
    info(
        "disk:rot",
        "restarts one node with flipped bits on its disk; the heal restores them",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::BitRot)),
    ),
    info(
        "disk:truncate",
        "restarts one node with a file that has lost its end; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::Truncation)),
    ),
    info(
        "disk:lying-sync",
        "makes syncs of one node write nothing, until it loses power; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::LyingSync)),
    ),
    info(
        "disk:lost-write",
        "loses one block of a sync; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::LostWrite)),
    ),
    info(
        "disk:misdirected-write",
        "writes one block of a sync to the place of another; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::MisdirectedWrite)),
    ),
    info(
        "disk:stale-read",
        "restarts one node, which reads an old version of a block; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::StaleRead)),
    ),
    info(
        "disk:rollback",
        "resets the disk of one node to an older state; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::Rollback)),
    ),
    info(
        "packet:burst-loss",
        "loses 50 % to 100 % of packets in bursts of 10 ms to 100 ms",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Burst)),
    ),
    info(
        "packet:corrupt",
        "flips bits in 0.1 % to 3.2 % of packets",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Corrupt)),
    ),
    info(
        "packet:replay",
        "sends old packets again, also to nodes that have restarted or entered a new term",
        FaultFamily::Packet,
        FaultTemplate::Packet(Some(Impairment::Replay)),
    ),
    info(
        "membership:add",
        "starts new nodes with empty disks, which become members",
        FaultFamily::Membership,
        FaultTemplate::Membership(Some(MemberChange::Add)),
    ),
    info(
        "membership:remove",
        "removes members, also the leader, until the load ends; they keep running",
        FaultFamily::Membership,
        FaultTemplate::Membership(Some(MemberChange::Remove)),
    ),
    info(
        "membership:replace",
        "starts a new node, and removes a member until the load ends",
        FaultFamily::Membership,
        FaultTemplate::Membership(Some(MemberChange::Replace)),
    ),
    info(
        "membership:rejoin",
        "removes one member, the leader or a minority, and adds them again at the heal",
        FaultFamily::Membership,
        FaultTemplate::Membership(Some(MemberChange::Rejoin)),
    ),
    info(
        "membership:handover",
        "tells the leader to pass its role to another member",
        FaultFamily::Membership,
        FaultTemplate::Membership(Some(MemberChange::HandOver)),
    ),
    info(
        "isolate-leader",
        "repeatedly separates the leader from all other nodes",
        FaultFamily::Partition,
        FaultTemplate::IsolateLeader,
    ),
    info(
        "client-cut",
        "repeatedly separates clients from a few nodes",
        FaultFamily::Client,
        FaultTemplate::ClientCut,
    ),
    info(
        "lose-reply",
        "loses the answers of nodes for short periods, although they execute the requests",
        FaultFamily::Client,
        FaultTemplate::LoseReply,
    ),
    info(
        "client-packet",
        "delays and throttles messages between clients and nodes",
        FaultFamily::Client,
        FaultTemplate::ClientPacket(None),
    ),
    info(
        "client-packet:corrupt",
        "flips bits in 0.1 % to 3.2 % of messages between clients and nodes",
        FaultFamily::Client,
        FaultTemplate::ClientPacket(Some(Impairment::Corrupt)),
    ),
    info(
        "restart-storm",
        "kills random nodes one after the other and restarts them immediately",
        FaultFamily::Kill,
        FaultTemplate::RestartStorm,
    ),
    info(
        "restart-storm:followers",
        "as restart-storm, but spares the leader",
        FaultFamily::Kill,
        FaultTemplate::FollowerRestartStorm,
    ),
    info(
        "clog",
        "repeatedly holds back the messages of a node and delivers them all at once",
        FaultFamily::Partition,
        FaultTemplate::Clog,
    ),
    info(
        "swizzle-clog",
        "holds back the messages of several nodes, one by one, and releases them in another order",
        FaultFamily::Partition,
        FaultTemplate::SwizzleClog,
    ),
    info(
        "rolling-restart",
        "kills and restarts the nodes one after the other, in order",
        FaultFamily::Kill,
        FaultTemplate::RollingRestart,
    ),
    info(
        "crash-at-write",
        "cuts the power of nodes at one of their writes",
        FaultFamily::Power,
        FaultTemplate::CrashAt(CrashPoint::Write),
    ),
    info(
        "crash-at-sync",
        "cuts the power of nodes at one of their syncs",
        FaultFamily::Power,
        FaultTemplate::CrashAt(CrashPoint::Sync),
    ),
    info(
        "crash-at-send",
        "cuts the power of nodes right after one of their messages",
        FaultFamily::Power,
        FaultTemplate::CrashAt(CrashPoint::Send),
    ),
    info(
        "swap-disks",
        "restarts a minority with their disks swapped",
        FaultFamily::Disk,
        FaultTemplate::Disk(Some(DiskForm::Swap)),
    ),
    info(
        "wipe",
        "restarts one node with an empty disk, as the same member; confirmed changes may be lost",
        FaultFamily::DiskLoss,
        FaultTemplate::Disk(Some(DiskForm::Wipe)),
    ),
    info(
        "leader-kill-cycle",
        "kills the leader, isolates the next one, and so on",
        FaultFamily::Kill,
        FaultTemplate::LeaderKillCycle,
    ),
    info(
        "power-majority",
        "kills a majority including the leader at the same time; each loses its unsynced data",
        FaultFamily::Power,
        FaultTemplate::Power(Some(TargetChoice::MajorityWithLeader)),
    ),
];
