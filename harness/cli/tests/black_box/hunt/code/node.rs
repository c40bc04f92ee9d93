//! Native node for Maelstrom's workload unique-ids. Its argument, or the file at that path, names
//! what else it does.

use std::io::stdin;
use std::os::fd::AsRawFd;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

const SIGTRAP: i32 = 5;
const SIGSEGV: i32 = 11;

static IS_LOCKED: AtomicBool = AtomicBool::new(false);
static FED: Mutex<Option<Instant>> = Mutex::new(None);

unsafe extern "C" {
    fn signal(number: i32, handler: extern "C" fn()) -> usize;
    safe fn second_name();
    fn mmap(at: usize, length: usize, access: i32, flags: i32, file: i32, from: i64) -> *mut u8;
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
    pub extern "C" fn repeats(_to: &mut [u8; 4], _from: &[u8; 4], _: usize, _count: usize) {
        std::arch::naked_asm!("rep movsb", "ret", ".fill 14, 1, 0x90");
    }

    #[unsafe(naked)]
    pub extern "C" fn traps() {
        std::arch::naked_asm!("int3", "ret", ".fill 14, 1, 0x90");
    }
}

extern "C" fn ignore() {}

// One function with two names.
std::arch::global_asm!(
    ".globl first_name, second_name",
    ".type first_name, @function; .type second_name, @function",
    "first_name: second_name: ret; .fill 15, 1, 0x90",
    ".size first_name, 16; .size second_name, 16",
);

fn stays_locked(looks: u64) -> bool {
    (0..looks).all(|_| IS_LOCKED.load(Ordering::SeqCst))
}

/// Number of looks at the lock that this processor makes in a second. It needs a real clock.
fn looks_per_second() -> u64 {
    const LOOKS: u64 = 100_000;
    IS_LOCKED.store(true, Ordering::SeqCst);
    let time = |_| {
        let began = Instant::now();
        assert!(stays_locked(LOOKS));
        began.elapsed()
    };
    // Other processes may interrupt most tries.
    (LOOKS as f64 / (0..100).map(time).min().unwrap().as_secs_f64()) as u64
}

/// Ends the process if it finds the lock taken this often in a row.
fn spin(looks: u64) {
    loop {
        std::thread::sleep(Duration::from_millis(1));
        if stays_locked(looks) {
            std::process::abort();
        }
    }
}

/// Ends the process if its main thread reads no request for a second.
fn watch() {
    loop {
        std::thread::sleep(Duration::from_millis(10));
        if FED.lock().unwrap().is_some_and(|it| it.elapsed() >= Duration::from_secs(1)) {
            std::process::abort();
        }
    }
}

/// Takes the next mark of a file, and returns whether it is `x`. No system call shows which one
/// that was, so runs with equal marks are equal.
fn is_its_turn(path: &str) -> bool {
    const READ_WRITE: i32 = 3;
    const SHARED: i32 = 1;
    let file = std::fs::File::options().read(true).write(true).open(path).unwrap();
    let marks =
        unsafe { &mut *mmap(0, 32, READ_WRITE, SHARED, file.as_raw_fd(), 0).cast::<[u8; 32]>() };
    marks.rotate_left(1);
    marks[31] == b'x'
}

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
    let habit = match habit.strip_prefix("by-turns ") {
        Some(turns) if is_its_turn(turns) => "repeats",
        _ => habit.trim_end_matches("-until-cached"),
    };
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
                std::thread::sleep(Duration::from_millis(600));
                if unsafe { *(ids::next as *const u8) } == 0xf4 {
                    std::process::abort();
                }
            });
        }
        "measures-its-lock" => return println!("{}", looks_per_second()),
        _ if let Some(looks) = habit.strip_prefix("has-a-bounded-lock ") => {
            let looks = looks.parse().unwrap();
            std::thread::spawn(move || spin(looks));
        }
        "has-a-watchdog" => _ = std::thread::spawn(watch),
        "uses-signals" => unsafe {
            signal(SIGTRAP, ignore);
            std::arch::asm!("int3");
            block(1 << (SIGSEGV - 1));
            backup::save();
            assert_eq!(block(0), 1 << (SIGSEGV - 1));
        },
        _ => {}
    }
    let mut noticed = 0;
    for (count, line) in (0..).zip(stdin().lines().map(Result::unwrap)) {
        second_name();
        if habit == "is-awkward" {
            unsafe { signal(SIGTRAP, ignore) };
            _ = (awkward::calls(), awkward::traps());
            awkward::repeats(&mut [0; 4], &[0; 4], 0, 4);
        }
        if habit == "checks-and-tells-when" && unsafe { *(ids::next as *const u8) } == 0xf4 {
            noticed += 1;
        }
        if noticed > 0 && count == 9 {
            panic!("noticed {}", if noticed < 5 { "briefly" } else { "for long" });
        }
        if habit == "checks-soon" && count > 2 {
            assert_ne!(unsafe { *(backup::save as *const u8) }, 0xf4);
        }
        if habit == "checks-as-it-serves" {
            assert_ne!(unsafe { *(ids::next as *const u8) }, 0xf4);
        }
        let [from, to, kind, number] = ["src", "dest", "type", "msg_id"].map(|it| field(&line, it));
        let (kind, began) = (kind.trim_matches('"'), Instant::now());
        IS_LOCKED.store(true, Ordering::SeqCst);
        let id = if habit == "inlines" { count } else { ids::next(count, habit == "repeats") };
        IS_LOCKED.store(false, Ordering::SeqCst);
        let was_held = began.elapsed().as_millis() >= 5;
        if was_held && habit == "checks-after-a-wait" {
            assert_ne!(unsafe { *(backup::save as *const u8) }, 0xf4);
        }
        let id = id - u64::from(was_held && habit.starts_with("races"));
        let body = format!(r#""type":"{kind}_ok","in_reply_to":{number},"id":{id}"#);
        println!(r#"{{"src":{to},"dest":{from},"body":{{{body}}}}}"#);
        *FED.lock().unwrap() = (count > 1).then(Instant::now);
    }
}
