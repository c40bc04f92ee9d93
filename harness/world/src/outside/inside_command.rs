//! Command that runs any program in a world, to compare it with the kernel.

use std::ffi::OsString;
use std::io::{self, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::{ExitStatus, Stdio};
use std::time::Duration;

use tribunal_cluster::THIS_PROGRAM;
use tribunal_history::Seed;

use super::{RunningWorld, WorldOptions};
use crate::Ending;

/// Name of the hidden subcommand that calls [`run_inside`].
pub const INSIDE_COMMAND: &str = "inside";

const USAGE: &str = "usage: inside [--seed N] [--trace FILE] [--expected FILE] [--keep PATH]... \
                     [--env NAME=VALUE]... [--time-limit SECONDS] [--real-limit SECONDS] \
                     PROGRAM [ARGUMENT]...";

/// Exit code if the world fails, as that of `env` and `timeout` for their own failures.
const FAILURE_EXIT: u8 = 125;

/// Runs the program in `args`, and prints the [`Ending`] as the last line of standard error.
/// Returns the program's exit code, or 128 plus its signal. This executable must offer
/// [`WORLD_COMMAND`](crate::WORLD_COMMAND).
pub fn run_inside(args: Vec<OsString>) -> u8 {
    let (line, code) = match run(args) {
        Ok(ending) => (serde_json::to_string(&ending).unwrap_or_default(), exit_code(&ending)),
        Err(message) => (message, None),
    };
    // The exit code remains if nobody reads.
    let _ = writeln!(io::stderr(), "{line}");
    code.unwrap_or(FAILURE_EXIT)
}

fn run(args: Vec<OsString>) -> Result<Ending, String> {
    let options = parse(args).ok_or(USAGE)?;
    let stdio = [(); 3].map(|()| Stdio::inherit());
    let world = RunningWorld::start(THIS_PROGRAM.as_ref(), &options, stdio);
    world.and_then(RunningWorld::wait).map_err(|error| error.to_string())
}

fn exit_code(ending: &Ending) -> Option<u8> {
    let status = ExitStatus::from_raw(ending.status.filter(|_| ending.failure.is_none())?);
    status.code().or(status.signal().map(|signal| 128 + signal))?.try_into().ok()
}

fn parse(args: Vec<OsString>) -> Option<WorldOptions> {
    let mut options = WorldOptions::new(Seed(1), Vec::new());
    let mut words = args.into_iter().peekable();
    while let Some(flag) = words.next_if(|word| word.as_encoded_bytes().starts_with(b"--")) {
        if flag == "--" {
            break;
        }
        let value = words.next()?;
        let number = value.to_str().and_then(|text| text.parse().ok());
        match flag.to_str()? {
            "--seed" => options.seed = Seed(number?),
            "--trace" => options.trace = Some(value.into()),
            "--expected" => options.expected = Some(value.into()),
            "--keep" => options.kept.push(value.into()),
            "--time-limit" => options.time_limit = Duration::from_secs(number?),
            "--real-limit" => options.real_limit = Duration::from_secs(number?),
            "--env" => {
                let (name, text) = value.to_str()?.split_once('=')?;
                options.env.retain(|(other, _)| other != name);
                options.env.push((name.into(), text.into()));
            }
            _ => return None,
        }
    }
    Some(WorldOptions { program: Some(words.next()?.into()), args: words.collect(), ..options })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Option<WorldOptions> {
        parse(line.split(' ').map(OsString::from).collect())
    }

    #[test]
    fn flags_after_the_program_are_its_arguments() {
        let options = parsed("--seed 7 echo --seed 8").unwrap();
        assert_eq!((options.seed, options.args), (Seed(7), vec!["--seed".into(), "8".into()]));
    }

    #[test]
    fn wrong_flags_and_a_missing_program_are_refused() {
        for line in ["--seed x echo", "--sed 1 echo", "--env A echo", "--seed 1", "--seed"] {
            assert!(parsed(line).is_none(), "{line}");
        }
    }
}
