//! Tribunal tests distributed systems by injecting faults. This binary parses flags, calls the
//! runner, prints results and returns exit codes.

mod agent;
mod args;
mod batch;
mod bench;
mod campaign;
mod chatter;
mod check;
mod ci;
mod clean;
mod completions;
mod demo;
mod doctor;
mod exit;
mod explore;
mod export;
mod hunt;
mod index;
mod interrupts;
mod job;
mod known;
mod launch;
mod list;
mod logs;
mod maelstrom;
mod manual;
#[cfg(test)]
#[path = "../../../fuzz/mutator.rs"]
mod mutator;
mod new;
mod node;
mod out_of_memory;
mod output;
mod progress;
mod project;
mod prune;
#[cfg(test)]
mod reference;
mod replay;
mod report;
mod run;
mod schema;
mod serve;
mod show;
mod shrink;
mod terminal;
mod unoptimised;
mod watchdog;

use std::panic::AssertUnwindSafe;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use clap::error::ErrorKind;
use tribunal_runner::unstable::environment;

use args::{Cli, Command};
use exit::{Exit, Failure};

fn main() -> ExitCode {
    if let Some(exit) = launch::dispatch() {
        return exit;
    }
    let cli = match Cli::of_process() {
        Ok(cli) => cli,
        Err(error) => {
            let is_requested =
                matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
            let printed = error.print();
            if !is_requested {
                return ExitCode::from(Exit::Usage.code());
            }
            output::keep_write_error(printed);
            return ExitCode::from(with_write_failure(Exit::Valid).code());
        }
    };
    // The abort of a node is evidence about the system, so it must stay visible.
    if !matches!(cli.command, Command::Node(_)) {
        out_of_memory::install_handler();
    }
    let panics = count_panics();
    let result = std::panic::catch_unwind(AssertUnwindSafe(|| dispatch(&cli)));
    let exit = match result {
        Ok(Ok(exit)) => exit,
        Ok(Err(failure)) => {
            output::failure(&failure);
            failure.status
        }
        Err(_) => Exit::Bug,
    };
    let exit = with_write_failure(exit);
    if panics.missing_threads.load(Ordering::Relaxed) > 0 {
        output::failure(&environment::no_threads(1));
        // If the command panicked, the missing thread is the cause.
        let exit = if exit == Exit::Bug { Exit::Environment } else { exit };
        return ExitCode::from(exit.merge(Exit::Environment).code());
    }
    // A panic in a background task ends only that task, so the results so far may be wrong.
    let has_bug = panics.bugs.load(Ordering::Relaxed) > 0;
    if has_bug {
        output::failure(&Failure::new(
            Exit::Bug,
            "this is a bug in tribunal, not in the system under test",
            "please report it with the lines above and the run's folder",
        ));
    }
    ExitCode::from(if has_bug { exit.merge(Exit::Bug) } else { exit }.code())
}

/// Exit of a command after writing its result: `exit`, or a more severe one if the result could not
/// be written. Prints the write error.
fn with_write_failure(exit: Exit) -> Exit {
    let Some(failure) = output::write_failure() else { return exit };
    output::failure(&failure);
    exit.merge(failure.status)
}

/// Numbers of panics so far, on all threads.
#[derive(Default)]
struct Panics {
    /// Panics of tribunal itself.
    bugs: AtomicU32,
    /// Panics of libraries that could not start a thread, which they report in no other way.
    missing_threads: AtomicU32,
}

/// Installs a panic hook that counts panics and still prints those of tribunal.
fn count_panics() -> Arc<Panics> {
    let panics = Arc::new(Panics::default());
    let (counter, default_hook) = (Arc::clone(&panics), std::panic::take_hook());
    std::panic::set_hook(Box::new(move |info| {
        // A panic of a simulated or explored node is a finding about the node, not a bug of
        // tribunal.
        if tribunal_nodes::in_core() {
            return;
        }
        if environment::lacks_threads(tribunal_nodes::words_of(info.payload())) {
            counter.missing_threads.fetch_add(1, Ordering::Relaxed);
            return;
        }
        counter.bugs.fetch_add(1, Ordering::Relaxed);
        default_hook(info);
    }));
    panics
}

fn dispatch(cli: &Cli) -> Result<Exit, Failure> {
    if !cfg!(target_os = "linux") {
        return Err(Failure::new(
            Exit::Environment,
            "tribunal needs Linux, because its faults use signals and /proc",
            "run it on a Linux machine or in a container",
        ));
    }
    if starts_threads(&cli.command) {
        environment::require_command_files()?;
        environment::require_threads()?;
    }
    known::load(cli)?;
    match &cli.command {
        Command::Run(args) => run::command(cli, args),
        Command::Hunt(args) => hunt::command(cli, args),
        Command::Campaign(args) => campaign::command(cli, args),
        Command::Maelstrom(args) => maelstrom::command(cli, args),
        Command::Merge(args) => campaign::merge_command(cli, args),
        Command::Job(args) => job::command(cli, args),
        Command::Demo(args) => demo::command(cli, args),
        Command::Check(args) => check::command(cli, args),
        Command::Explore(args) => explore::command(cli, args),
        Command::Report(args) => report::command(cli, args),
        Command::Export(args) => export::command(cli, args),
        Command::Logs(args) => logs::command(cli, args),
        Command::Show(args) => show::command(cli, args),
        Command::Shrink(args) => shrink::command(cli, args),
        Command::Replay(args) => replay::command(cli, args),
        Command::Known(args) => known::command(cli, args),
        Command::New(args) => new::command(args),
        Command::List(args) => list::command(cli, args),
        Command::Doctor(args) => doctor::command(cli, args),
        Command::Clean(args) => clean::command(cli, args),
        Command::Index(args) => index::command(cli, args),
        Command::Serve(args) => serve::command(cli, args),
        Command::Help(args) => manual::help(args),
        Command::Schema(args) => Ok(schema::command(args)),
        Command::Man(args) => manual::man(args),
        Command::Bench(args) => bench::command(cli, args),
        Command::Completions(args) => completions::command(args),
        Command::Node(args) => node::command(args),
        Command::Agent(args) => agent::command(args),
        Command::Chatter(args) => chatter::command(args),
        Command::Watchdog(args) => watchdog::command(args),
        Command::Trace(args) => run::trace_command(cli, args),
    }
}

/// Whether the command starts threads, and fails without them.
fn starts_threads(command: &Command) -> bool {
    match command {
        Command::Run(_)
        | Command::Hunt(_)
        | Command::Campaign(_)
        | Command::Job(_)
        | Command::Maelstrom(_)
        | Command::Demo(_)
        | Command::Explore(_)
        | Command::Shrink(_)
        | Command::Replay(_)
        | Command::Serve(_)
        | Command::Bench(_) => true,
        Command::Doctor(args) => args.system.is_some(),
        // `check` starts threads only for a large history, and trying them takes longer than a
        // small one. It reports a missing thread when it needs it.
        Command::Check(_)
        | Command::Report(_)
        | Command::Logs(_)
        | Command::Show(_)
        | Command::Export(_)
        | Command::List(_)
        | Command::Clean(_)
        | Command::Index(_)
        | Command::Merge(_)
        | Command::Known(_)
        | Command::New(_)
        | Command::Help(_)
        | Command::Schema(_)
        | Command::Man(_)
        | Command::Completions(_)
        | Command::Node(_)
        | Command::Agent(_)
        | Command::Chatter(_)
        | Command::Watchdog(_)
        | Command::Trace(_) => false,
    }
}
