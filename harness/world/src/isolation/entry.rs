//! Life of the supervisor's process: isolation, supervision, and the copy of the data.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::{env, io};

use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_name;
use nix::sys::stat::{Mode, umask};
use nix::unistd::{AccessFlags, access, setsid};
use tribunal_cluster::THIS_PROGRAM;
use tribunal_namespace::isolating::{IdleNetworks, Refusal, Step, mount_proc, send};

use super::hosts::{self, Spaces};
use super::{Report, folders, names, node_data};
use crate::{Ending, WorldOptions};

/// Runs the world as the first process of its pid namespace, and reports the result to `channel`.
/// Returns the exit code.
pub(super) fn run(options: &WorldOptions, channel: &OwnedFd) -> i32 {
    let _ = set_name(c"tribunal-world");
    let sent = isolate_and_supervise(options, channel).and_then(|it| send(channel, &it, &[]));
    i32::from(sent.or_else(|error| send(channel, &Report::Failed(error.to_string()), &[])).is_err())
}

fn isolate_and_supervise(options: &WorldOptions, channel: &OwnedFd) -> io::Result<Report> {
    // These paths may be hidden afterwards.
    let trace = open(options.trace.as_deref(), |path| File::create(path))?;
    let expected = open(options.expected.as_deref(), |path| File::open(path))?;
    let view =
        open(options.code_view.as_deref(), |it| File::options().read(true).write(true).open(it))?;
    let program = find_program(options)?;
    let supervise = prepare(options, program.clone(), [trace, expected, view], channel)?;
    let (hosts, _cables) = match isolate(options, &program) {
        Ok(hosts) => hosts,
        Err(refusal) => return Ok(Report::Refused(refusal.explain())),
    };
    send(channel, &Report::Ready, &[])?;
    let ending = supervise(hosts)?;
    if options.keeps_data && options.run_folder.is_some() {
        node_data::copy_out(options.nodes);
    }
    Ok(Report::Ended(Box::new(ending)))
}

fn open(path: Option<&Path>, how: fn(&Path) -> io::Result<File>) -> io::Result<Option<File>> {
    let Some(path) = path else { return Ok(None) };
    let named = |error| io::Error::other(format!("cannot open {}: {error}", path.display()));
    how(path).map(Some).map_err(named)
}

fn find_program(options: &WorldOptions) -> io::Result<PathBuf> {
    let Some(program) = &options.program else { return Ok(THIS_PROGRAM.into()) };
    let mut candidates = vec![program.clone()];
    if program.components().count() == 1 {
        let lists = options.env.iter().filter(|(name, _)| name == "PATH");
        candidates =
            lists.flat_map(|it| env::split_paths(&it.1)).map(|it| it.join(program)).collect();
    }
    let found =
        candidates.into_iter().find(|it| it.is_file() && access(it, AccessFlags::X_OK).is_ok());
    found.ok_or_else(|| io::Error::other(format!("there is no program {}", program.display())))
}

fn isolate(options: &WorldOptions, program: &Path) -> Result<(Vec<Spaces>, IdleNetworks), Refusal> {
    for (flag, name) in [(CloneFlags::CLONE_NEWNS, "mnt"), (CloneFlags::CLONE_NEWUTS, "uts")] {
        unshare(flag).map_err(Step::Namespace(name).failed())?;
    }
    mount_proc().map_err(Step::MountProc.failed())?;
    // Without a terminal, no program can wait for the user.
    setsid().map_err(Step::Other("leave the terminal").failed())?;
    umask(Mode::from_bits_truncate(0o022));
    let files = names::files(options.nodes);
    folders::mount_all(options, program)
        .map_err(Step::Other("mount a private /tmp and /run").failed())?;
    names::install(&files).map_err(Step::Other("mount a private /etc/hosts").failed())?;
    if options.has_processors {
        super::listed_processors::complete()
            .map_err(Step::Other("mount a private list of processors").failed())?;
    }
    hosts::create(options.nodes)
}

/// Returns the function that supervises the isolated world.
#[cfg(target_arch = "x86_64")]
fn prepare(
    options: &WorldOptions,
    program: PathBuf,
    [trace, expected, code_view]: [Option<File>; 3],
    channel: &OwnedFd,
) -> io::Result<impl FnOnce(Vec<Spaces>) -> io::Result<Ending>> {
    let watch = crate::supervisor::Watch::open(options, channel)?;
    // Its network is still the machine's, in which other worlds see its name.
    let claim = std::os::unix::net::UnixDatagram::unbound()?.into();
    Ok(move |hosts| {
        crate::supervisor::supervise(crate::supervisor::Setup {
            seed: options.seed,
            program,
            args: options.args.clone(),
            env: options.env.clone(),
            is_controller: options.program.is_none(),
            time_limit: options.time_limit.as_nanos().try_into().unwrap_or(i64::MAX),
            real_limit: options.real_limit,
            clock_file: crate::layout::CLOCK_FILE.into(),
            own_folders: folders::own(),
            hosts,
            named_entries: options.named_entries.clone(),
            claim,
            date: options.date,
            has_processors: options.has_processors,
            trace,
            expected,
            code_view,
            watch,
        })
    })
}

#[cfg(not(target_arch = "x86_64"))]
fn prepare(
    _: &WorldOptions,
    _: PathBuf,
    _: [Option<File>; 3],
    _: &OwnedFd,
) -> io::Result<fn(Vec<Spaces>) -> io::Result<Ending>> {
    Err(io::ErrorKind::Unsupported.into())
}
