//! Runs the debugger, or another command, in a world that has stopped.

use tribunal_cluster::launching::end_of;
use tribunal_cluster::program_command;
use tribunal_history::Status;
use tribunal_world::{Standstill, StoppedProcess, VISIT_COMMAND};

use super::{LookSettings, ProcessChoice};
use crate::failure::{Failure, usage};
use crate::one_run::context::Context;

/// Waits for the command, which ends with the world at the latest.
pub(super) fn run(
    context: &Context,
    settings: &LookSettings,
    standstill: &Standstill,
) -> Result<(), Failure> {
    let words = words(settings, standstill)?;
    let mut command = program_command(&context.program.clone().unwrap_or_default());
    command.arg(VISIT_COMMAND).arg(standstill.supervisor.to_string()).args(&words);
    if settings.keeps_output {
        command.stdout(std::io::stderr());
    }
    let message = match command.status() {
        Ok(status) if status.success() => return Ok(()),
        Ok(status) => format!("the command ended with {}", end_of(status).words),
        Err(error) => format!("cannot start the command: {error}"),
    };
    let help = "`tribunal help debugging` says which files and processes it sees";
    Err(Failure::new(Status::Environment, message, help))
}

fn words(settings: &LookSettings, standstill: &Standstill) -> Result<Vec<String>, Failure> {
    if !settings.needs_process() {
        return Ok(settings.command.clone());
    }
    let caller = standstill.caller.as_ref().map(|it| it.0);
    let choice = settings.process.unwrap_or(ProcessChoice::Id(caller.unwrap_or(0)));
    let process = chosen(&standstill.processes, choice)?;
    let wanted = match choice {
        ProcessChoice::Id(id) if id != process.pid => Some(id),
        _ => caller,
    };
    let position = process.threads.iter().position(|it| Some(*it) == wanted).unwrap_or(0);
    let (pid, thread) = (process.pid.to_string(), process.threads[position].to_string());
    // gdb numbers the threads from 1, the oldest first.
    let selection = format!("thread {}", position + 1);
    let gdb = ["gdb", "-q", "-p", "{pid}", "-ex", &selection].into_iter();
    let all = gdb.filter(|_| settings.debug).chain(settings.command.iter().map(String::as_str));
    Ok(all.map(|word| word.replace("{pid}", &pid).replace("{thread}", &thread)).collect())
}

fn chosen(all: &[StoppedProcess], choice: ProcessChoice) -> Result<&StoppedProcess, Failure> {
    let fitting = all.iter().filter(|it| match choice {
        ProcessChoice::Node(node) => it.node == Some(node),
        ProcessChoice::Id(id) => it.threads.contains(&id),
    });
    let message = match (&fitting.collect::<Vec<_>>()[..], choice) {
        ([process], _) if process.is_attachable => return Ok(process),
        ([process], _) => {
            let message = format!("no debugger can attach to process {} here", process.pid);
            let help = "it is starting a program, opens a FIFO, or has lost its main thread";
            return Err(usage(message, format!("{help}; stop at another place")));
        }
        (all, ProcessChoice::Node(node)) => format!("{node} has {} processes here", all.len()),
        (_, ProcessChoice::Id(id)) => format!("there is no process {id} here"),
    };
    Err(usage(message, "give --process an id from the list; ids are the same in every replay"))
}
