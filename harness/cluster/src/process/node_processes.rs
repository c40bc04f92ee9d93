//! A node with several processes: those that the cluster starts, and their descendants.

use std::io;
use std::sync::Arc;

use futures_util::future::join_all;
use futures_util::future::select_all;
use nix::sys::signal::Signal;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::launch::{Launched, ProcessLauncher, STATE_CHECK_INTERVAL};
use super::offspring::{Offspring, signal_for};
use super::preparation::ProcessSpec;
use crate::live::{End, NodeProcess, quantity};
use crate::{BoxFuture, NodeContext, NodeOutage};

/// Processes of one incarnation of a node. The node ends when the first of them ends.
pub(super) struct NodeProcesses {
    pub(super) launcher: ProcessLauncher,
    pub(super) context: NodeContext,
    pub(super) programs: Vec<ProcessSpec>,
    /// Processes that the cluster started; at least one.
    pub(super) started: Vec<Launched>,
    /// Positions of the programs that a fault has killed on their own.
    pub(super) killed: Vec<usize>,
    /// Id of the process that ended first.
    pub(super) ender: Option<u32>,
    /// Whether the node is one process without children. Its standard output is then no log.
    pub(super) is_single: bool,
}

impl NodeProcesses {
    /// Kills, pauses or continues every process of the node. Returns the signal and the number of
    /// processes as text. Sends all signals even if the caller stops waiting.
    async fn signal(&self, to: NodeOutage) -> io::Result<String> {
        let (trees, node) = (Arc::clone(&self.launcher.trees), self.context.node);
        let signal = signal_for(to);
        let send = move || {
            // Stop the processes first, so that they cannot start others. SIGKILL also ends stopped
            // processes.
            if to.is_down() {
                trees.signal(node, Signal::SIGSTOP)?;
            }
            trees.signal(node, signal)
        };
        let count = match &self.launcher.spawner.supervision {
            Some(supervision) => supervision.set_outage(node, None, to)?,
            None => spawn_blocking(send).await.map_err(io::Error::other)?? as u64,
        };
        Ok(format!("{signal} to {} of {node}", quantity(count, "process")))
    }

    /// Started processes whose end is the end of the node.
    fn watched(&mut self) -> Vec<&mut Launched> {
        let all = self.started.iter_mut().enumerate();
        all.filter(|(position, _)| !self.killed.contains(position)).map(|(_, it)| it).collect()
    }

    /// Kills the other processes of the node after one has ended.
    async fn end_others(&mut self) -> io::Result<()> {
        let running = self.started.iter_mut().filter(|process| !process.is_reaped());
        running.for_each(|process| process.expect_kill());
        self.signal(NodeOutage::Killed).await?;
        for end in join_all(self.started.iter_mut().map(|process| process.ended())).await {
            end?;
        }
        Ok(())
    }
}

impl NodeProcess for NodeProcesses {
    fn name(&self) -> String {
        let names: Vec<_> = self.started.iter().map(NodeProcess::name).collect();
        names.join(", ")
    }

    fn ready(&self) -> BoxFuture<'static, ()> {
        let all: Vec<_> = self.started.iter().map(NodeProcess::ready).collect();
        Box::pin(async move {
            join_all(all).await;
        })
    }

    fn ended(&mut self) -> BoxFuture<'_, io::Result<End>> {
        Box::pin(async {
            if self.watched().is_empty() {
                return std::future::pending().await;
            }
            let all = self.watched().into_iter().map(|process| process.ended());
            let (end, first, others) = select_all(all).await;
            drop(others);
            let end = end?;
            self.ender = self.ender.or(Some(self.watched()[first].pid()));
            // If this call is cancelled here, the next call finds the same end and continues.
            self.end_others().await?;
            let words = match self.started.len() {
                1 => end.words,
                _ => format!("{}: {}", self.watched()[first].program(), end.words),
            };
            Ok(End { words, ..end })
        })
    }

    fn try_ended(&mut self) -> BoxFuture<'_, io::Result<Option<End>>> {
        Box::pin(async {
            for process in self.watched() {
                if let Some(end) = process.try_ended().await? {
                    let pid = process.pid();
                    self.ender.get_or_insert(pid);
                    self.end_others().await?;
                    return Ok(Some(end));
                }
            }
            Ok(None)
        })
    }

    fn kill(&mut self) -> BoxFuture<'_, io::Result<String>> {
        Box::pin(async {
            self.killed.clear();
            self.started.iter_mut().for_each(Launched::expect_kill);
            self.signal(NodeOutage::Killed).await
        })
    }

    fn set_stopped(
        &mut self,
        stopped: bool,
        by: Instant,
    ) -> BoxFuture<'_, io::Result<Option<String>>> {
        Box::pin(async move {
            let to = if stopped { NodeOutage::Paused } else { NodeOutage::Free };
            let sent = self.signal(to).await?;
            if self.launcher.spawner.supervision.is_some() {
                for process in self.watched() {
                    if process.try_ended().await?.is_some() {
                        return Ok(None);
                    }
                }
                return Ok(Some(sent));
            }
            let watched = self.watched();
            let states = watched.iter().map(|process| process.wait_for_state(stopped, by));
            let seen: Option<Vec<String>> = join_all(states).await.into_iter().collect();
            Ok(seen.map(|seen| format!("{sent}; {}", seen.join(", "))))
        })
    }

    fn signal_program(
        &mut self,
        position: usize,
        to: NodeOutage,
    ) -> BoxFuture<'_, io::Result<u64>> {
        Box::pin(async move {
            let (trees, node) = (Arc::clone(&self.launcher.trees), self.context.node);
            let process = self.started.get_mut(position).ok_or(io::ErrorKind::NotFound)?;
            let (program, signal) = ((position, process.pid()), signal_for(to));
            if to.is_down() {
                process.expect_kill();
                self.killed.push(position);
            }
            let send = move || Offspring::signal(program, &|| trees.pids(node), signal);
            let (count, offspring) = match &self.launcher.spawner.supervision {
                Some(supervision) => (supervision.set_outage(node, Some(position), to)?, None),
                None => (0, Some(spawn_blocking(send).await.map_err(io::Error::other)??)),
            };
            if to.is_down() && !process.ended().await?.is_killed {
                self.killed.pop();
                return Err(io::Error::other("it had ended by itself"));
            }
            let Some(offspring) = offspring else { return Ok(count) };
            loop {
                match offspring.confirmed(signal) {
                    Some(count) => return Ok(count),
                    None => sleep(STATE_CHECK_INTERVAL).await,
                }
            }
        })
    }

    fn restart_program(
        &mut self,
        position: usize,
    ) -> BoxFuture<'_, io::Result<BoxFuture<'static, ()>>> {
        Box::pin(async move {
            let process = self.started.get_mut(position).ok_or(io::ErrorKind::NotFound)?;
            let output = process.output.renewed();
            let started =
                self.launcher.start(position, &self.programs[position], output, &self.context);
            *process = started.await.map_err(io::Error::other)?;
            self.killed.retain(|killed| *killed != position);
            Ok(process.ready())
        })
    }

    fn lines_so_far(&self) -> String {
        // Messages quote the very last line.
        let mut all: Vec<_> = self.started.iter().collect();
        all.sort_by_key(|process| Some(process.pid()) == self.ender);
        let tail = if self.is_single { Launched::lines_so_far } else { Launched::either_tail };
        let lines: Vec<_> = all.into_iter().map(tail).collect();
        lines.join("\n").trim().to_owned()
    }

    fn last_lines(&mut self) -> BoxFuture<'_, String> {
        Box::pin(async {
            // Wait until the remaining output has been read.
            join_all(self.started.iter_mut().map(NodeProcess::last_lines)).await;
            self.lines_so_far()
        })
    }
}
