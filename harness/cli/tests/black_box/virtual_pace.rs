//! Speed of threads in a virtual world that work, poll or spin.

use tribunal_world::DelayCause;

use crate::virtual_supervisor::{inside, python};

#[test]
fn many_reads_take_about_as_long_as_on_a_real_machine() {
    let code = "import ctypes, os, time
file = ctypes.CDLL(None).memfd_create(b'log', 0)
os.ftruncate(file, 1 << 20); began = time.monotonic()
while os.read(file, 32): pass
print(time.monotonic() - began)";
    for seed in ["1", "2", "3"] {
        let Some((output, ending)) = inside(&["--seed", seed, "python3", "-Sc", code]) else {
            return;
        };
        assert!(output.trim().parse::<f64>().unwrap() < 0.2, "{output}");
        assert_eq!(ending.delays, []);
    }
}

#[test]
fn most_reads_of_a_file_do_not_stop() {
    let code = "import ctypes, os\nfile = ctypes.CDLL(None).memfd_create(b'log', 0); os.ftruncate(file, 20_000)\nwhile os.pread(file, 1, 0) and os.read(file, 1): pass";
    let Some((_, ending)) = python(code) else { return };
    let stops: u64 = ending.usage.iter().map(|it| it.calls).sum();
    // Another C library may have instructions that no patch knows.
    let is_known = python("import os; print(os.confstr('CS_GNU_LIBC_VERSION'))")
        .is_some_and(|it| it.0.as_str() < "glibc 2.41");
    assert!(!is_known || stops < ending.calls * 3 / 4, "{stops} of {}", ending.calls);
}

#[test]
fn a_waiter_gets_a_lock_that_is_free_for_a_moment() {
    let code = "import fcntl, os, time
open('/tmp/lock', 'w'); is_child = os.fork() == 0; file = open('/tmp/lock')
began = time.monotonic()
for _ in range(2000 if is_child else 50):
    fcntl.flock(file, fcntl.LOCK_EX); is_child and time.sleep(0.005)
    fcntl.flock(file, fcntl.LOCK_UN); time.sleep(0.0002)
is_child or print(time.monotonic() - began)";
    let Some((output, _)) = python(code) else { return };
    assert!(output.trim().parse::<f64>().unwrap() < 1.0, "{output}");
}

#[test]
fn questions_about_many_files_are_work() {
    let code = "import os\nfor number in range(30_000): os.access(f'/none/{number}', os.R_OK)";
    let Some((_, ending)) = python(code) else { return };
    assert!(ending.virtual_ns < 300_000_000 && ending.delays.is_empty(), "{ending:?}");
}

#[test]
fn the_rests_of_a_thread_that_polls_are_recorded() {
    let file = "import ctypes; file = ctypes.CDLL(None).memfd_create(b'log', 0)";
    for (question, cause) in [
        ("os.read(file, 1)", DelayCause::Polling),
        ("os.access('/none', os.R_OK)", DelayCause::Polling),
        ("os.sched_yield()", DelayCause::Yielding),
        ("[os.sched_yield() for _ in range(90)]; os.write(file, b'x')", DelayCause::Yielding),
    ] {
        let code = format!(
            "import os, time; {file}; end = time.monotonic() + 3\n\
             while time.monotonic() < end: {question}"
        );
        let Some((_, ending)) = python(&code) else { return };
        let [delay] = &ending.delays[..] else { panic!("{question}: {ending:?}") };
        assert_eq!(delay.cause, cause);
        assert!((2_000..3_100).contains(&delay.lasted.as_millis()), "{question}: {delay:?}");
    }
}

#[test]
fn a_thread_that_spins_sees_a_change_at_once() {
    // The machine code waits until the word at `rdi` is not 0, clears it, and begins again.
    let code = "import ctypes as c, mmap, os, threading, time
m = mmap.mmap(-1, 4096, prot=7); m.write(bytes.fromhex('833f0074fbc70700000000ebf3'))
work, job = c.CFUNCTYPE(None, c.c_void_p)(c.addressof(c.c_char.from_buffer(m))), c.c_int()
threading.Thread(target=work, args=[c.byref(job)], daemon=True).start()
for _ in range(3): time.sleep(5); job.value = 1; time.sleep(0.01); print(job.value, flush=True)
os._exit(0)";
    let runs = [python(code), python(code)];
    let [Some((output, ending)), Some((_, again))] = runs else { return };
    assert_eq!((output.as_str(), ending.digest), ("0\n0\n0\n", again.digest));
    assert!(ending.delays.is_empty() && ending.gaps.is_empty(), "{ending:?}");
}
