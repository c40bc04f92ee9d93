//! Thread that owns a node's `LocalMachine`, with a table of descriptors of its own.
//!
//! The supervisor's main thread makes calls on the disks, and not even SIGKILL ends such a call
//! while `/dev/fuse` is open. With a shared table, a killed supervisor would wait for itself.

use std::io;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;

use tribunal_cluster::launching::LocalMachine;

use crate::sys::inheritance::spawn_apart;

type Job = Box<dyn FnOnce(&Arc<LocalMachine>) + Send>;

pub(super) struct MachineThread {
    /// Queue of at most one job, because the supervisor waits for each. `None` ends the thread.
    jobs: mpsc::Sender<Option<Job>>,
    thread: Option<JoinHandle<()>>,
}

impl MachineThread {
    pub(super) fn start(
        open: impl FnOnce() -> io::Result<LocalMachine> + Send + 'static,
    ) -> io::Result<MachineThread> {
        let ((jobs, queue), (report, opened)) = (mpsc::channel::<Option<Job>>(), mpsc::channel());
        let thread = spawn_apart("machine", move |separated| {
            match separated.and_then(|()| open()).map(Arc::new) {
                Ok(machine) => {
                    let _ = report.send(Ok(()));
                    queue.iter().map_while(|job| job).for_each(|job| job(&machine));
                }
                Err(error) => _ = report.send(Err(error)),
            }
        })?;
        opened.recv().map_err(ended)??;
        Ok(MachineThread { jobs, thread: Some(thread) })
    }

    /// Runs a job, and waits for its result. Neither may contain a descriptor.
    pub(super) fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Arc<LocalMachine>) -> T + Send + 'static,
    ) -> io::Result<T> {
        let (answer, answered) = mpsc::sync_channel(1);
        // A job that nobody takes is dropped, which ends the wait.
        let _ = self.jobs.send(Some(Box::new(move |machine| _ = answer.send(job(machine)))));
        answered.recv().map_err(ended)
    }
}

impl Drop for MachineThread {
    fn drop(&mut self) {
        let _ = self.jobs.send(None);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

fn ended(_: mpsc::RecvError) -> io::Error {
    io::Error::other("the thread of a node's disk has ended")
}
