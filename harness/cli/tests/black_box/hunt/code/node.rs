//! Native node for Maelstrom's workload unique-ids. Its argument, or the file at that path, names
//! what else it does.

use std::io::stdin;

const SIGTRAP: i32 = 5;
const SIGSEGV: i32 = 11;

unsafe extern "C" {
    fn signal(number: i32, handler: extern "C" fn()) -> usize;
    fn sigprocmask(how: i32, new: &[u64; 16], old: &mut [u64; 16]) -> i32;
}

mod ids {
    pub fn next(count: u64, repeats: bool) -> u64 {
        if repeats { count / 2 } else { count }
    }
}

mod backup {
    pub fn save() {}

    pub fn restore() {}
}

/// Functions whose first instruction is in the way of a probe.
mod awkward {
    #[unsafe(naked)]
    pub extern "C" fn calls() {
        std::arch::naked_asm!("mov eax, 39", "syscall", "ret", ".fill 14, 1, 0x90");
    }

    #[unsafe(naked)]
    pub extern "C" fn traps() {
        std::arch::naked_asm!("int3", "ret", ".fill 14, 1, 0x90");
    }
}

extern "C" fn ignore() {}

/// Blocks these signals too, and returns those that were blocked.
fn block(signals: u64) -> u64 {
    let mut old = [0; 16];
    unsafe { sigprocmask(0, &[signals; 16], &mut old) };
    old[0]
}

fn field<'a>(line: &'a str, name: &str) -> &'a str {
    let rest = line.split(&format!("\"{name}\":")).nth(1).unwrap();
    rest.split([',', '}']).next().unwrap()
}

fn main() {
    let habit = std::env::args().nth(1).unwrap();
    let habit = std::fs::read_to_string(&habit).unwrap_or(habit);
    if habit == "repeats-until-cached" {
        std::fs::write(std::env::args().nth(1).unwrap(), "plain").unwrap();
    }
    let habit = habit.trim_end_matches("-until-cached");
    if habit.ends_with("-unrepeatably") {
        let number: u64;
        unsafe { std::arch::asm!("rdrand {}", out(reg) number) };
        eprintln!("{number}");
    }
    let habit = habit.trim_end_matches("-unrepeatably");
    let is_unpatched = unsafe { *(backup::save as *const u8) } != 0xf4;
    let habit = if habit == "repeats-unless-patched" && is_unpatched { "repeats" } else { habit };
    match habit {
        "backs-up" => _ = (backup::save(), backup::restore()),
        "checks-its-code" => assert_ne!(unsafe { *(backup::save as *const u8) }, 0xf4),
        "checks-late" | "races-and-checks-late" => {
            std::thread::spawn(|| {
                std::thread::sleep(std::time::Duration::from_millis(600));
                if unsafe { *(ids::next as *const u8) } == 0xf4 {
                    std::process::abort();
                }
            });
        }
        "uses-signals" => unsafe {
            signal(SIGTRAP, ignore);
            std::arch::asm!("int3");
            block(1 << (SIGSEGV - 1));
            backup::save();
            assert_eq!(block(0), 1 << (SIGSEGV - 1));
        },
        _ => {}
    }
    for (count, line) in (0..).zip(stdin().lines().map(Result::unwrap)) {
        if habit == "is-awkward" {
            unsafe { signal(SIGTRAP, ignore) };
            _ = (awkward::calls(), awkward::traps());
        }
        if habit == "checks-as-it-serves" {
            assert_ne!(unsafe { *(ids::next as *const u8) }, 0xf4);
        }
        let [from, to, kind, number] = ["src", "dest", "type", "msg_id"].map(|it| field(&line, it));
        let (kind, began) = (kind.trim_matches('"'), std::time::Instant::now());
        let id = if habit == "inlines" { count } else { ids::next(count, habit == "repeats") };
        let was_held = began.elapsed().as_millis() >= 5;
        if was_held && habit == "checks-after-a-wait" {
            assert_ne!(unsafe { *(backup::save as *const u8) }, 0xf4);
        }
        let id = id - u64::from(was_held && habit.starts_with("races"));
        let body = format!(r#""type":"{kind}_ok","in_reply_to":{number},"id":{id}"#);
        println!(r#"{{"src":{to},"dest":{from},"body":{{{body}}}}}"#);
    }
}
