//! Wishes of a user who looks inside a run.

use std::fs::{DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use tribunal_history::{Nanos, NodeId};
use tribunal_world::{Looking, Until};

use crate::failure::{Failure, usage};
use crate::one_run::settings::parse_time;

/// Settings of a look inside a virtual run.
#[derive(Debug, Default)]
pub struct LookSettings {
    /// File for the packets.
    pub pcap: Option<PathBuf>,
    /// Node whose system calls are listed.
    pub calls: Option<NodeId>,
    /// Time of the first packet and call.
    pub from: Nanos,
    /// Place at which the world stops.
    pub until: Option<StopPlace>,
    /// New folder for the nodes' data at that place.
    pub files: Option<PathBuf>,
    /// Whether `gdb` attaches there.
    pub debug: bool,
    /// Process for the debugger; `None` for the one in whose call the world stands.
    pub process: Option<ProcessChoice>,
    /// Command to run there, or further arguments of `gdb`.
    pub command: Vec<String>,
    /// Whether the command must leave standard output to the caller.
    pub keeps_output: bool,
}

/// Value of `--until`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopPlace {
    /// A time or a call.
    At(Until),
    /// The send that answers this operation of the counterexample, or the wrong one.
    Answer(Option<String>),
}

/// Value of `--process`.
#[derive(Clone, Copy, Debug)]
pub enum ProcessChoice {
    /// The only process of a node.
    Node(NodeId),
    /// The process that has the thread with this id.
    Id(i32),
}

impl FromStr for StopPlace {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<StopPlace, Self::Err> {
        let until = match text.split_once(':') {
            None if text == "answer" => return Ok(StopPlace::Answer(None)),
            Some(("answer", name)) => return Ok(StopPlace::Answer(Some(name.to_uppercase()))),
            Some(("call", number)) => number.parse().ok().filter(|it| *it > 0).map(Until::Call),
            _ => parse_time(text).ok().map(Until::Time),
        };
        until.map(StopPlace::At).ok_or("give a time such as 3.25s, answer, answer:B or call:1234")
    }
}

impl FromStr for ProcessChoice {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<ProcessChoice, Self::Err> {
        let id = text.parse().map(ProcessChoice::Id);
        id.or_else(|_| text.parse().map(ProcessChoice::Node))
            .map_err(|_| "give a node such as n2, or an id that --until lists")
    }
}

impl LookSettings {
    pub(super) const fn has_command(&self) -> bool {
        self.debug || !self.command.is_empty()
    }

    pub(super) fn needs_process(&self) -> bool {
        self.debug || self.command.iter().any(|it| it.contains("{pid}") || it.contains("{thread}"))
    }

    /// Refuses what would otherwise fail only after the repetition.
    pub(super) fn check(&self, nodes: u16) -> Result<(), Failure> {
        let chosen = match self.process {
            Some(ProcessChoice::Node(node)) => Some(node),
            _ => None,
        };
        if let Some(node) = chosen.into_iter().chain(self.calls).find(|it| it.0 > nodes) {
            return Err(usage(
                format!("the run has no node {node}"),
                format!("its last is n{nodes}"),
            ));
        }
        if self.process.is_some() && !self.needs_process() {
            return Err(usage(
                "nothing uses --process",
                "add --debug, --gdb, or --exec with {pid}",
            ));
        }
        let Some(StopPlace::At(Until::Time(until))) = self.until else { return Ok(()) };
        if self.from > until {
            return Err(usage("--from is after --until", "give an earlier time"));
        }
        if self.needs_process() && self.process.is_none() {
            let help = "add --process with a node, or with an id that --until alone lists";
            return Err(usage("a time does not say which process to debug", help));
        }
        Ok(())
    }

    /// Creates the file and the folder, for their owner alone, because they may hold secrets.
    pub(super) fn create_outputs(&self) -> Result<Looking, Failure> {
        let refusal = |path: &Path, error: io::Error, help: &str| {
            usage(format!("cannot create {}: {error}", path.display()), help)
        };
        if let Some(path) = &self.pcap {
            let created = match path.metadata() {
                // Opening a FIFO would wait.
                Ok(it) if !it.is_file() => Err(io::Error::other("it is no regular file")),
                _ => File::options().append(true).create(true).mode(0o600).open(path),
            };
            created.map_err(|it| refusal(path, it, "give --pcap a file that you may write"))?;
        }
        if let Some(path) = &self.files
            && !path.read_dir().is_ok_and(|mut entries| entries.next().is_none())
        {
            let created = DirBuilder::new().mode(0o700).create(path);
            created.map_err(|it| refusal(path, it, "give --files a new or empty folder"))?;
        }
        Ok(Looking {
            packets: self.pcap.clone().map(|path| (path, self.from)),
            calls: self.calls.map(|node| (node, self.from)),
            files: self.files.clone(),
            ..Looking::default()
        })
    }

    pub(super) fn secrets_notes(&self) -> impl Iterator<Item = String> {
        let paths = self.pcap.iter().chain(&self.files).map(|it| it.display().to_string());
        let raw = paths.chain(self.has_command().then(|| "the command's output".into()));
        let calls = "note: the calls show the node's data, in which only known secrets are masked";
        raw.map(|it| format!("note: {it} may hold secrets, because nothing in it is masked"))
            .chain(self.calls.map(|_| calls.into()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_is_a_time_a_call_or_an_answer() {
        for time in ["3.250001s", "3.250001", "3250001us"] {
            assert_eq!(time.parse(), Ok(StopPlace::At(Until::Time(Nanos(3_250_001_000)))));
        }
        assert_eq!("call:7".parse(), Ok(StopPlace::At(Until::Call(7))));
        assert_eq!("answer:b".parse(), Ok(StopPlace::Answer(Some("B".into()))));
        for wrong in ["", "call:0", "call:", "-1s", "answers"] {
            assert!(wrong.parse::<StopPlace>().is_err(), "{wrong}");
        }
    }
}
