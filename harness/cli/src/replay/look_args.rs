//! Flags of `replay` that look inside a virtual run.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use tribunal_history::{Nanos, NodeId};
use tribunal_runner::unstable::{LookSettings, ProcessChoice, StopPlace, parse_time};

use crate::args::Format;

/// Flags that look inside a virtual run.
#[derive(Debug, Args)]
#[group(conflicts_with_all = ["cluster", "times", "jobs", "targets", "inevitable"])]
#[command(group(ArgGroup::new("recording").args(["pcap", "calls"]).multiple(true)))]
pub(crate) struct LookArgs {
    /// Write the packets to this file, for Wireshark; secrets are not masked
    #[arg(long, value_name = "FILE")]
    pcap: Option<PathBuf>,
    /// List the system calls of this node
    #[arg(long, value_name = "NODE")]
    calls: Option<NodeId>,
    /// Begin --pcap and --calls at this time of the history [default: 0s]
    #[arg(long, value_name = "TIME", value_parser = parse_time, requires = "recording")]
    from: Option<Nanos>,
    /// Stop at a time, at the wrong `answer`, at `answer:B` or at `call:NUMBER`
    #[arg(long, value_name = "PLACE")]
    until: Option<StopPlace>,
    /// Copy the nodes' files at the stop to this new folder
    #[arg(long, value_name = "FOLDER", requires = "until")]
    files: Option<PathBuf>,
    /// Attach gdb at the stop, and give it the terminal
    #[arg(long, requires = "until")]
    debug: bool,
    /// Attach gdb at the stop, and run this command of it, such as `bt`; can be repeated
    #[arg(long, value_name = "COMMAND", requires = "until")]
    gdb: Vec<String>,
    /// Process to debug [default: the one in whose call the run stops]
    #[arg(long, value_name = "NODE|ID", requires = "until")]
    process: Option<ProcessChoice>,
    /// Run this shell command at the stop; {pid} and {thread} name the process
    #[arg(long, value_name = "COMMAND", requires = "until", conflicts_with_all = ["debug", "gdb"])]
    exec: Option<String>,
}

impl LookArgs {
    /// `None` for a plain replay.
    pub(super) fn settings(&self, format: Format) -> Option<LookSettings> {
        let is_batch = !self.debug && !self.gdb.is_empty();
        let mut command = Vec::from_iter(is_batch.then_some("-batch"));
        command.extend(self.gdb.iter().flat_map(|it| ["-ex", it.as_str()]));
        command.extend(self.exec.iter().flat_map(|it| ["sh", "-c", it.as_str()]));
        let is_wanted = self.pcap.is_some() || self.calls.is_some() || self.until.is_some();
        is_wanted.then(|| LookSettings {
            pcap: self.pcap.clone(),
            calls: self.calls,
            from: self.from.unwrap_or(Nanos::ZERO),
            until: self.until.clone(),
            files: self.files.clone(),
            debug: self.debug || is_batch,
            process: self.process,
            command: command.into_iter().map(str::to_owned).collect(),
            keeps_output: format == Format::Json,
        })
    }
}
