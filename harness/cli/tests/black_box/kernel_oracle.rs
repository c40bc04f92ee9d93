//! Programs in the folder `kernel_oracle` print the same on the kernel and in a virtual world.

use std::path::Path;
use std::process::Command;

use crate::ended::Ended;
use crate::support::{has_program, program};
use crate::virtual_world::has_worlds;

/// Lines that a failure shows before the first difference.
const CONTEXT: usize = 40;

fn on_kernel(python: &str, script: &Path) -> String {
    // In its own network, a program can use any port and reaches nothing else.
    let mut command = Command::new("unshare");
    command.args(["-rn", "sh", "-c", r#"ip link set lo up && exec "$@""#, "sh", python]);
    Ended::of(command.arg(script)).exits(0).stdout
}

fn in_world(python: &str, script: &Path) -> String {
    let mut command = Command::new(program());
    Ended::of(command.args(["inside", python]).arg(script)).exits(0).stdout
}

#[test]
#[ignore = "slow; .ci/slow-tests runs it"]
fn slow_test_a_world_answers_calls_as_the_kernel_does() {
    if !["python3", "unshare", "ip"].into_iter().all(has_program) || !has_worlds() {
        return;
    }
    // The `python3` of a version manager is a slow script.
    let asked =
        Ended::of(Command::new("python3").args(["-c", "import sys; print(sys.executable)"]));
    let python = asked.stdout.trim_end();
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/black_box/kernel_oracle");
    let files = folder.read_dir().unwrap().map(|entry| entry.unwrap().path());
    let mut scripts: Vec<_> = files.filter(|it| it.extension() == Some("py".as_ref())).collect();
    scripts.sort();
    assert!(!scripts.is_empty());
    for script in scripts {
        let outputs = [on_kernel(python, &script), in_world(python, &script)];
        let [kernel, world] = outputs.each_ref().map(|it| it.lines().collect::<Vec<_>>());
        assert!(!kernel.is_empty(), "{script:?} prints nothing");
        let equal = kernel.iter().zip(&world).take_while(|(one, other)| one == other).count();
        let before = kernel[equal.saturating_sub(CONTEXT)..equal].join("\n");
        assert_eq!(
            kernel.get(equal),
            world.get(equal),
            "kernel, world: {script:?} after\n{before}"
        );
    }
}
