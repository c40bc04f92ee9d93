//! Real processes under the tracer. The test program is also the launcher and the traced program.
#![cfg(all(target_arch = "x86_64", target_env = "gnu"))]

mod clocks;
mod files;
mod holds;
mod node;
mod notices;
mod processes;
mod program;
mod timeouts;

/// Takes the other roles before the test harness starts its threads.
#[used]
#[unsafe(link_section = ".init_array")]
static BEFORE_MAIN: extern "C" fn() = take_role;

extern "C" fn take_role() {
    match &std::env::args_os().collect::<Vec<_>>()[1..] {
        [role, folder, dashes, program, args @ ..] if role == "launch" && dashes == "--" => {
            eprintln!("{}", tribunal_tracer::launch(folder.as_ref(), program, args));
            std::process::exit(tribunal_tracer::FAILURE_EXIT);
        }
        [role] if role == program::FLAG => program::run(),
        _ => {}
    }
}
