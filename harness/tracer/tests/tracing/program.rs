//! Traced program, which answers each command on its input with a number.

use std::io::Write;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::IntoRawFd;
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::thread;

use libc::*;
use nix::errno::Errno;

use crate::node::{SECOND, now};

pub(crate) const FLAG: &str = "--traced-program";

pub(crate) fn run() {
    for line in std::io::stdin().lines() {
        match line.unwrap() {
            line if line.starts_with('&') => drop(thread::spawn(move || answer(&line[1..]))),
            line => answer(&line),
        }
    }
    std::process::exit(0);
}

fn answer(line: &str) {
    let mut words = line.split_whitespace();
    let name = words.next().unwrap();
    let numbers: Vec<i64> = words.map(|it| it.parse().unwrap()).collect();
    let result = match (name, &numbers[..]) {
        ("call", [number, arguments @ ..]) => call(*number, arguments),
        ("now", &[id]) => now(id),
        ("direct", &[id]) => {
            let mut time = [0; 2];
            call(SYS_clock_gettime, &[id, &raw mut time as i64]);
            time[0] * SECOND + time[1]
        }
        // SAFETY: the pointer may be null.
        ("time", []) => (unsafe { time(std::ptr::null_mut()) }) * SECOND,
        ("day", []) => {
            let mut time = timeval { tv_sec: 0, tv_usec: 0 };
            // SAFETY: the zone may be null.
            unsafe { gettimeofday(&raw mut time, std::ptr::null_mut()) };
            time.tv_sec * SECOND + time.tv_usec * 1000
        }
        ("steps-back", &[duration]) => {
            let (start, mut last, mut count) = (now(0), 0, 0);
            while now(0) < start + duration {
                count += i64::from(std::mem::replace(&mut last, now(1)) > last);
            }
            count
        }
        ("await-input", &[timeout]) => {
            let (poll, mut event) = (call(SYS_epoll_create1, &[]), [EPOLLIN; 3]);
            call(SYS_epoll_ctl, &[poll, EPOLL_CTL_ADD.into(), 0, &raw mut event as i64]);
            call(SYS_epoll_wait, &[poll, &raw mut event as i64, 1, timeout])
        }
        ("udp", &[port, count]) => {
            let (socket, pair) =
                (UdpSocket::bind("127.0.0.1:0").unwrap(), UnixDatagram::pair().unwrap());
            for _ in 0..count {
                pair.0.send(b"not counted").unwrap();
                socket.send_to(b"x", ("127.0.0.1", port as u16)).unwrap();
            }
            count
        }
        ("tcp", []) => {
            let listener = TcpListener::bind("127.0.0.1:0").unwrap();
            TcpStream::connect(listener.local_addr().unwrap()).unwrap().write(b"x").unwrap() as i64
        }
        ("append", [name]) => open_to_append(&name.to_string()),
        ("exec", []) => panic!("{}", Command::new("/proc/self/exe").arg(FLAG).exec()),
        ("handle", &[number]) => {
            extern "C" fn handler(_: i32) {}
            // SAFETY: the handler does nothing.
            unsafe { signal(number as i32, handler as *const () as usize) as i64 }
        }
        ("remainder", &[number, seconds]) => {
            let mut time = [seconds, 0];
            let at = &raw mut time as i64;
            let arguments = if number == SYS_nanosleep { [at; 5] } else { [0, 0, 0, 0, at] };
            assert_eq!(call(number, &arguments), -i64::from(EINTR));
            time[0]
        }
        ("hourly" | "ticks" | "left" | "suspend", &[number]) => use_timer(name, number),
        (_, &[duration]) => time_out(name, duration),
        (_, &[id, duration]) => wait(name, id, duration),
        _ => panic!("unknown command {line}"),
    };
    println!("{result}");
}

/// Makes a system call. An error is negative.
fn call(number: i64, arguments: &[i64]) -> i64 {
    let at = |index| arguments.get(index).copied().unwrap_or(0_i64);
    // SAFETY: the tests pass numbers, and addresses of live values of the right size.
    let result = unsafe { syscall(number, at(0), at(1), at(2), at(3), at(4), at(5)) };
    Errno::result(result).unwrap_or_else(|error| -(error as i64))
}

fn open_to_append(name: &str) -> i64 {
    std::fs::File::options().read(true).append(true).open(name).unwrap().into_raw_fd().into()
}

/// Starts an hourly timerfd of a clock, or asks one for its ticks or its remaining seconds.
fn use_timer(command: &str, number: i64) -> i64 {
    let (mut times, never) = ([3600_i64, 0, 3600, 0], [0_i64; 4]);
    let at = &raw mut times as i64;
    match command {
        "hourly" => {
            let fd = call(SYS_timerfd_create, &[number]);
            call(SYS_timerfd_settime, &[fd, 0, at]);
            return fd;
        }
        "ticks" => call(SYS_read, &[number, at + 16, 8]),
        "left" => call(SYS_timerfd_gettime, &[number, at]),
        _ => call(SYS_timerfd_settime, &[number, 0, &raw const never as i64, at]),
    };
    assert_eq!(times[..2], [3600, 0]);
    times[2]
}

/// Waits for a duration, and returns by how much the monotonic clock has passed its end.
fn time_out(kind: &str, duration: i64) -> i64 {
    let (seconds, fraction, millis) = (duration / SECOND, duration % SECOND, duration / 1_000_000);
    let (mut times, mut memory) =
        ([0, 0, seconds, fraction, 0, 0, seconds, fraction / 1000], [0; 8]);
    let (timer, word) = (&raw mut times as i64, &raw mut memory as i64);
    let (spec, val, again) = (timer + 16, timer + 48, -i64::from(EAGAIN));
    let (deadline, epoll) = (now(1) + duration, || call(SYS_epoll_create1, &[]));
    let (result, expected) = match kind {
        "poll" => (call(SYS_poll, &[0, 0, millis]), 0),
        "ppoll" => (call(SYS_ppoll, &[0, 0, spec]), 0),
        "select" => (call(SYS_select, &[0, 0, 0, 0, val]), 0),
        "pselect" => (call(SYS_pselect6, &[0, 0, 0, 0, spec]), 0),
        "epoll" => (call(SYS_epoll_wait, &[epoll(), word, 1, millis]), 0),
        "pwait" => (call(SYS_epoll_pwait, &[epoll(), word, 1, millis]), 0),
        "pwait2" => (call(SYS_epoll_pwait2, &[epoll(), word, 1, spec]), 0),
        "nanosleep" => (call(SYS_nanosleep, &[spec]), 0),
        "sleep" => (call(SYS_clock_nanosleep, &[0, 0, spec]), 0),
        "futex" => (call(SYS_futex, &[word, FUTEX_WAIT.into(), 0, spec]), -i64::from(ETIMEDOUT)),
        "signal" => (call(SYS_rt_sigtimedwait, &[word, 0, spec, 8]), again),
        "semaphore" => {
            let (set, down) = (call(SYS_semget, &[0, 1, 0o600]), [0_i16, -1, 0]);
            let result = call(SYS_semtimedop, &[set, &raw const down as i64, 1, spec]);
            call(SYS_semctl, &[set, 0, IPC_RMID.into()]);
            (result, again)
        }
        "events" => {
            call(SYS_io_setup, &[1, word]);
            (call(SYS_io_getevents, &[memory[0], 1, 1, word, spec]), 0)
        }
        "timerfd" => {
            let fd = call(SYS_timerfd_create, &[0]);
            call(SYS_timerfd_settime, &[fd, 0, timer]);
            (call(SYS_read, &[fd, word, 8]), 8)
        }
        "alarm" => {
            let alarm = 1_i64 << (SIGALRM - 1);
            call(SYS_rt_sigprocmask, &[SIG_BLOCK.into(), &raw const alarm as i64, 0, 8]);
            call(SYS_setitimer, &[ITIMER_REAL.into(), val - 16]);
            (call(SYS_rt_sigtimedwait, &[&raw const alarm as i64, 0, 0, 8]), SIGALRM.into())
        }
        "socket" => {
            let fd = call(SYS_socket, &[AF_UNIX.into(), SOCK_DGRAM.into()]);
            call(SYS_setsockopt, &[fd, SOL_SOCKET.into(), SO_RCVTIMEO.into(), val, 16]);
            (call(SYS_read, &[fd, word, 8]), again)
        }
        _ => panic!("unknown timeout {kind}"),
    };
    if result == -i64::from(ENOSYS) {
        return time_out("poll", duration);
    }
    assert_eq!(result, expected, "{kind}");
    now(1) - deadline
}

/// Waits once, and returns by how much the clock has passed the deadline.
fn wait(kind: &str, id: i64, duration: i64) -> i64 {
    let split = |time| [time / SECOND, time % SECOND];
    let deadline = now(id) + duration;
    let times = [split(if kind == "periodic" { duration } else { 0 }), split(deadline)];
    let (timer, time) = (&raw const times as i64, &raw const times[1] as i64);
    let mut memory = [0_i64; 8];
    let (word, timeout) = (&raw mut memory as i64, -i64::from(ETIMEDOUT));
    let (result, expected) = match kind {
        "sleep" => (call(SYS_clock_nanosleep, &[id, 1, time]), 0),
        "relative" => (call(SYS_clock_nanosleep, &[id, 0, split(duration).as_ptr() as i64]), 0),
        "futex" => {
            let command = FUTEX_WAIT_BITSET | if id == 0 { FUTEX_CLOCK_REALTIME } else { 0 };
            (call(SYS_futex, &[word, command.into(), 0, time, 0, -1]), timeout)
        }
        "pi" => {
            let mut owner = nix::unistd::getppid().as_raw();
            (call(SYS_futex, &[&raw mut owner as i64, FUTEX_LOCK_PI.into(), 0, time]), timeout)
        }
        "waitv" => match call(SYS_futex_waitv, &[[0, word, 2].as_ptr() as i64, 1, 0, time, id]) {
            result if result == -i64::from(ENOSYS) => return wait("futex", id, duration),
            result => (result, timeout),
        },
        "queue" => {
            let name = format!("tribunal-test-{}\0", std::process::id());
            let (name, sizes) = (name.as_ptr() as i64, [0_i64, 1, 8, 0, 0, 0, 0, 0]);
            let queue = call(SYS_mq_open, &[name, O_CREAT.into(), 0o600, &raw const sizes as i64]);
            call(SYS_mq_unlink, &[name]);
            (call(SYS_mq_timedreceive, &[queue, word, 8, 0, time]), timeout)
        }
        "timerfd" | "periodic" => {
            let fd = call(SYS_timerfd_create, &[id]);
            call(SYS_timerfd_settime, &[fd, 1, timer]);
            let result = call(SYS_read, &[fd, word, 8]);
            call(SYS_close, &[fd]);
            (result, 8)
        }
        "timer" => {
            let (mut number, alarm) = (0_i32, 1_i64 << (SIGALRM - 1));
            call(SYS_rt_sigprocmask, &[SIG_BLOCK.into(), &raw const alarm as i64, 0, 8]);
            call(SYS_timer_create, &[id, 0, &raw mut number as i64]);
            call(SYS_timer_settime, &[number.into(), 1, timer]);
            (call(SYS_rt_sigtimedwait, &[&raw const alarm as i64, 0, 0, 8]), SIGALRM.into())
        }
        _ => panic!("unknown wait {kind}"),
    };
    assert_eq!(result, expected, "{kind}");
    now(id) - deadline
}
