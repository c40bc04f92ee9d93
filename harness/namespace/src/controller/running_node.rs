//! One incarnation of a node, controlled through its init.

use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures_util::future::join_all;
use tokio::io::Interest;
use tokio::net::UnixStream;
use tokio::time::{Instant, sleep};
use tribunal_cluster::launching::{ProcessOutput, end_of, signal_for};
use tribunal_cluster::{BoxFuture, End, NodeOutage, NodeProcess, quantity};
use tribunal_history::{Nanos, NodeId};

use super::InitParent;
use crate::channel;
use crate::protocol::{Ender, Report, Request};

/// Interval between checks of the states of the processes after a signal.
const STATE_CHECK_INTERVAL: Duration = Duration::from_millis(1);

/// Processes of a node. Dropping the value ends them.
pub(super) struct RunningNode {
    node: NodeId,
    parent: Box<dyn InitParent>,
    channel: Arc<UnixStream>,
    outputs: Vec<ProcessOutput>,
    /// Number of requests without an answer. Their callers may have stopped waiting.
    unanswered: u32,
    is_kill_sent: bool,
    /// Content of [`Report::Ended`], once it has come.
    end: Option<Result<(Ender, i32), String>>,
}

impl RunningNode {
    pub(super) fn new(
        node: NodeId,
        parent: Box<dyn InitParent>,
        channel: std::os::unix::net::UnixStream,
    ) -> io::Result<RunningNode> {
        channel.set_nonblocking(true)?;
        let (channel, outputs) = (Arc::new(UnixStream::from_std(channel)?), Vec::new());
        let (unanswered, is_kill_sent, end) = (0, false, None);
        Ok(RunningNode { node, parent, channel, outputs, unanswered, is_kill_sent, end })
    }

    /// Channel for requests that have no answer on it.
    pub(super) fn channel(&self) -> Weak<UnixStream> {
        Arc::downgrade(&self.channel)
    }

    /// Waits until the init has started the next process, whose output then goes to `output`.
    pub(super) async fn await_start(&mut self, mut output: ProcessOutput) -> io::Result<()> {
        let Some((Report::Started, pipes)) = self.next_report().await? else {
            return self.failed_start().await;
        };
        output.read(channel::exactly(pipes)?)?;
        self.outputs.push(output);
        Ok(())
    }

    /// Waits until the keeper of a boot is ready, and returns its process id.
    pub(super) async fn await_boot(&mut self) -> io::Result<u32> {
        match self.next_report().await? {
            Some((Report::Booted(pid), _)) => Ok(pid),
            _ => self.failed_start().await,
        }
    }

    async fn failed_start<T>(&mut self) -> io::Result<T> {
        let words = self.ended().await?.words;
        Err(io::Error::other(match self.end.take() {
            Some(Err(reason)) => reason,
            _ => format!("the init of its namespaces ended with {words}"),
        }))
    }

    /// Next report; `None` if the node or its init has ended. Cancel safe.
    async fn next_report(&mut self) -> io::Result<Option<(Report, Vec<OwnedFd>)>> {
        if self.end.is_none() {
            let receive = || channel::receive(&self.channel);
            match self.channel.async_io(Interest::READABLE, receive).await {
                Ok((Report::Ended(end), _)) => self.end = Some(end),
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
                other => return other.map(Some),
            }
        }
        Ok(None)
    }

    fn send(&mut self, request: Request) -> io::Result<()> {
        use io::ErrorKind::{BrokenPipe, ConnectionReset};
        match channel::send(&self.channel, &request, &[]) {
            Err(error) if !matches!(error.kind(), BrokenPipe | ConnectionReset) => {
                return Err(error);
            }
            // An init that has ended answers with its last report.
            _ => self.unanswered += 1,
        }
        Ok(())
    }

    /// Waits for the answer to the latest request, or for the end of the node. Cancel safe.
    async fn answer(&mut self) -> io::Result<Option<u64>> {
        let mut latest = None;
        while self.unanswered > 0 {
            let Some((report, _)) = self.next_report().await? else {
                let lost = || io::Error::other("the init of its namespaces has ended");
                return self.end.as_ref().map(|_| None).ok_or_else(lost);
            };
            let count = if let Report::Signalled(count) = report { count } else { None };
            (latest, self.unanswered) = (count, self.unanswered - 1);
        }
        Ok(latest)
    }
}

impl NodeProcess for RunningNode {
    fn name(&self) -> String {
        self.parent.name()
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        let all: Vec<_> = self.outputs.iter().map(ProcessOutput::ready).collect();
        Box::pin(async move {
            join_all(all).await;
        })
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        Box::pin(async {
            let of_parent = self.parent.ended().await?;
            while self.next_report().await?.is_some() {}
            let (Ender { name: program, .. }, status) = match self.end.clone() {
                // An unrequested SIGKILL is a failure of the harness, as an error is.
                Some(Err(reason)) if !self.is_kill_sent => {
                    let words = format!("signal SIGKILL: {reason}");
                    return Ok(End { code: None, is_killed: true, words });
                }
                Some(end) => end.map_err(io::Error::other)?,
                None if of_parent.is_killed => return Ok(of_parent),
                None => {
                    let reason = format!("the parent of its init ended with {}", of_parent.words);
                    return Err(io::Error::other(reason));
                }
            };
            let mut end = self.parent.attributed(end_of(ExitStatus::from_raw(status)));
            if self.outputs.len() > 1 && !program.is_empty() {
                end.words = format!("{program}: {}", end.words);
            }
            Ok(end)
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        Box::pin(async {
            match self.parent.has_ended()? {
                true => self.ended().await.map(Some),
                false => Ok(None),
            }
        })
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        Box::pin(async {
            self.parent.expect_kill();
            if !self.is_kill_sent {
                self.send(Request::Kill)?;
                self.is_kill_sent = true;
            }
            self.answer().await?;
            Ok(format!("SIGKILL to all processes of {}", self.node))
        })
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        Box::pin(async move {
            let (began, signal) = (Instant::now(), if stopped { "SIGSTOP" } else { "SIGCONT" });
            loop {
                self.send(Request::SetStopped(stopped))?;
                if let Some(count) = self.answer().await? {
                    let (all, took) = (quantity(count, "process"), Nanos::from(began.elapsed()));
                    let sent = format!("{signal} to {all} of {}", self.node);
                    return Ok(Some(format!("{sent}; /proc showed the new state after {took}")));
                }
                if self.end.is_some() || Instant::now() >= by {
                    return Ok(None);
                }
                sleep(STATE_CHECK_INTERVAL).await;
            }
        })
    }

    fn signal_program(
        &mut self,
        position: usize,
        to: NodeOutage,
    ) -> BoxFuture<'_, io::Result<u64>> {
        Box::pin(async move {
            self.send(Request::SignalProgram(position, signal_for(to) as i32))?;
            loop {
                match self.answer().await? {
                    Some(count) => return Ok(count),
                    None if self.end.is_some() => {
                        return Err(io::Error::other("its node has ended"));
                    }
                    None => sleep(STATE_CHECK_INTERVAL).await,
                }
                self.send(Request::ConfirmSignal)?;
            }
        })
    }

    fn restart_program(
        &mut self,
        position: usize,
    ) -> BoxFuture<'_, io::Result<BoxFuture<'static, ()>>> {
        Box::pin(async move {
            let mut output = self.outputs.get(position).ok_or(io::ErrorKind::NotFound)?.renewed();
            self.answer().await?;
            self.send(Request::RestartProgram(position))?;
            let Some((Report::Started, pipes)) = self.next_report().await? else {
                return Err(io::Error::other("its node has ended"));
            };
            self.unanswered -= 1;
            output.read(channel::exactly(pipes)?)?;
            self.outputs[position] = output;
            Ok(self.outputs[position].ready())
        })
    }

    fn lines_so_far(&self) -> String {
        let mut lines: Vec<_> = self.outputs.iter().map(ProcessOutput::either_tail).collect();
        // Messages quote the very last line.
        let ender = self.end.iter().flatten().find_map(|(ender, _)| ender.position);
        if let Some(position) = ender.filter(|it| *it < lines.len()) {
            lines[position..].rotate_left(1);
        }
        lines.join("\n").trim().to_owned()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(async {
            for output in &mut self.outputs {
                output.drain().await;
            }
            self.lines_so_far()
        })
    }
}
