//! Runs any program in a world: `inside --seed 7 python3 -c "import time; time.sleep(3600)"`.

use std::io;
use std::process::ExitCode;

use tribunal_world::{WORLD_COMMAND, run_inside, run_world};

fn main() -> io::Result<ExitCode> {
    let args: Vec<_> = std::env::args_os().skip(1).collect();
    if args == [WORLD_COMMAND] {
        return run_world().map(|()| ExitCode::SUCCESS);
    }
    Ok(run_inside(args).into())
}
