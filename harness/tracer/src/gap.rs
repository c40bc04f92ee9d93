//! Calls and programs that a tracer cannot translate or follow.

/// One kind of call or program that tracers could not translate or follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// Name for reports, such as "a 32-bit program".
    pub what: String,
    /// Number of occurrences.
    pub count: u64,
    /// Whether it could explain a violation under clock faults.
    pub concerns_clocks: bool,
    /// Whether it could explain a violation under power cuts.
    pub concerns_syncs: bool,
    /// Whether the program runs differently because it is traced, also before any fault.
    pub changes_program: bool,
}

#[derive(Clone, Copy)]
pub(crate) enum GapKind {
    Bits32,
    Setuid,
    Ptrace,
    NoStub,
    Unreachable,
    Limit,
    IoUring,
    PosixTimer,
    Timerfd,
    Adjtimex,
    SetClock,
    PacketTimes,
    UnknownSend,
    MappedFile,
    WriteOut,
    Timeout,
    Alarm,
    SocketTimeout,
    FileTimes,
}

impl GapKind {
    pub(crate) const ALL: [Self; 19] = [
        Self::Bits32,
        Self::Setuid,
        Self::Ptrace,
        Self::NoStub,
        Self::Unreachable,
        Self::Limit,
        Self::IoUring,
        Self::PosixTimer,
        Self::Timerfd,
        Self::Adjtimex,
        Self::SetClock,
        Self::PacketTimes,
        Self::UnknownSend,
        Self::MappedFile,
        Self::WriteOut,
        Self::Timeout,
        Self::Alarm,
        Self::SocketTimeout,
        Self::FileTimes,
    ];

    pub(crate) fn with_count(self, count: u64) -> Gap {
        let what = match self {
            Self::Bits32 => "a 32-bit program",
            Self::Setuid => "a setuid or setgid program, which ran without its privilege",
            Self::Ptrace => "ptrace, which fails in a traced node",
            Self::NoStub => "a program that kept the host's clocks",
            Self::Unreachable => "a clock call of a process that is not dumpable or has no stub",
            Self::Limit => "a deadline beyond the limit of threads or timers",
            Self::IoUring => "io_uring",
            Self::PosixTimer => "a deadline of timer_settime that did not follow the clock",
            Self::Timerfd => "a deadline of a timerfd that did not follow the clock",
            Self::Adjtimex => "adjtimex, which shows the host's clock",
            Self::SetClock => "a refused attempt to set the clock",
            Self::PacketTimes => "timestamps of packets, which show the host's clock",
            Self::MappedFile => "a sync that may have missed stores to a mapped file",
            Self::WriteOut => "a sync_file_range that the disk did not learn of",
            Self::Timeout => "an io_getevents that a change of the clock ended early",
            Self::Alarm => "an alarm, setitimer or timer_settime that was early by a slow clock",
            Self::SocketTimeout => "timeouts of sockets, which end early by a slow clock",
            Self::FileTimes => "file times, which stayed the host's in a fault of the wall clock",
            Self::UnknownSend => "a possible send of a process that is not dumpable",
        };
        Gap {
            what: what.to_owned(),
            count,
            concerns_clocks: !matches!(
                self,
                Self::UnknownSend | Self::FileTimes | Self::MappedFile | Self::WriteOut
            ),
            changes_program: matches!(self, Self::Setuid | Self::Ptrace | Self::SetClock),
            concerns_syncs: matches!(
                self,
                Self::Bits32 | Self::Setuid | Self::Ptrace | Self::MappedFile | Self::WriteOut
            ),
        }
    }
}
