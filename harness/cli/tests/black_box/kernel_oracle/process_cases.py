"""Prints what signals, timers, locks, pipes and children do. No line depends on speed."""

import ctypes
import errno
import fcntl
import multiprocessing
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from typing import Any

LIBC = ctypes.CDLL(None, use_errno=True)


def case(function: Callable[[], object]) -> None:
    print(function.__name__, function(), flush=True)


def child(function: Callable[[], object]) -> int:
    pid = os.fork()
    if pid == 0:
        function()
        os._exit(0)
    return pid


def status(pid: int) -> int:
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def named(result: int) -> object:
    return result if result >= 0 else errno.errorcode[ctypes.get_errno()]


def signal_set(number: int) -> bytes:
    return (1 << number - 1).to_bytes(128, "little")


def python(code: str) -> subprocess.CompletedProcess[bytes]:
    return subprocess.run([sys.executable, "-Sc", code], capture_output=True, check=False)


@case
def a_signal_interrupts_or_restarts_a_read() -> object:
    results = []
    for interrupts in (True, False):
        reader, writer = os.pipe()
        os.set_blocking(writer, False)
        signal.set_wakeup_fd(-1 if interrupts else writer)
        signal.signal(signal.SIGALRM, lambda *_: None)
        signal.siginterrupt(signal.SIGALRM, interrupts)
        signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
        results.append(named(LIBC.read(reader, ctypes.create_string_buffer(1), 1)))
        signal.setitimer(signal.ITIMER_REAL, 0)
    signal.set_wakeup_fd(-1)
    return results


@case
def ppoll_unblocks_a_signal_only_while_it_waits() -> object:
    seen = []
    signal.signal(signal.SIGUSR1, lambda number, _: seen.append(number))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    os.kill(os.getpid(), signal.SIGUSR1)
    result = named(LIBC.ppoll(None, 0, None, bytes(128)))
    return result, signal.pthread_sigmask(signal.SIG_SETMASK, []), seen


@case
def a_signalfd_reports_a_child_through_two_epolls() -> object:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCHLD])
    file = LIBC.signalfd(-1, signal_set(signal.SIGCHLD), 0)
    inner, outer = select.epoll(), select.epoll()
    inner.register(file, select.EPOLLIN)
    outer.register(inner, select.EPOLLIN)
    before, pid = outer.poll(0), child(lambda: os._exit(3))
    seen = before, len(outer.poll()), os.read(file, 128)[0], outer.poll(0), status(pid)
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    return seen


@case
def a_copy_of_a_timerfd_expires_once() -> object:
    first = LIBC.timerfd_create(time.CLOCK_MONOTONIC, 0)
    began, copy = time.monotonic(), os.dup(first)
    LIBC.timerfd_settime(first, 0, struct.pack("4q", 0, 0, 0, 10**7), None)
    os.close(first)
    return os.read(copy, 8), time.monotonic() - began >= 0.01, select.select([copy], [], [], 0)


@case
def a_posix_timer_sends_its_signal() -> object:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    timer = ctypes.c_void_p()
    LIBC.timer_create(time.CLOCK_REALTIME, None, ctypes.byref(timer))
    LIBC.timer_settime(timer, 0, struct.pack("4q", 0, 0, 0, 10**6), None)
    code = signal.sigwaitinfo([signal.SIGALRM]).si_code
    return code, [named(LIBC.timer_delete(timer)) for _ in range(2)]


@case
def a_long_write_to_a_pipe_is_whole() -> object:
    reader, writer = os.pipe()
    parts = [bytes([it]) * 100_001 for it in range(3)]
    pid = child(lambda: os._exit(os.writev(writer, parts) % 256))
    os.close(writer)
    with open(reader, "rb") as file:
        return file.read() == b"".join(parts), status(pid)


@case
def a_lock_is_free_after_the_kill_of_its_holder() -> object:
    reader, writer = os.pipe()
    with tempfile.TemporaryFile() as file:

        def hold() -> None:
            fcntl.lockf(file, fcntl.LOCK_EX)
            os.write(writer, b"!")
            signal.pause()

        pid = child(hold)
        os.read(reader, 1)
        killer = threading.Timer(0.01, os.kill, (pid, signal.SIGKILL))
        killer.start()
        fcntl.lockf(file, fcntl.LOCK_EX)
        killer.join()
        return status(pid)


@case
def semaphores_wake_another_process() -> object:
    posix, system_v = multiprocessing.Semaphore(0), LIBC.semget(0, 1, 0o600)
    pid = child(lambda: posix.acquire() and LIBC.semop(system_v, struct.pack("3h", 0, 1, 0), 1))
    take = struct.pack("3h", 0, -1, 0)
    early = named(LIBC.semtimedop(system_v, take, 1, struct.pack("2q", 0, 10**7)))
    posix.release()
    return early, LIBC.semop(system_v, take, 1), status(pid), LIBC.semctl(system_v, 0, 0)


@case
def both_ends_of_a_fifo_meet() -> object:
    with tempfile.TemporaryDirectory() as folder:
        script = "mkfifo f; echo one > f & cat f; wait; cat f & echo two > f; wait"
        return subprocess.check_output(["sh", "-c", script], cwd=folder)


@case
def a_sent_socket_stays_open() -> object:
    one, other = socket.socketpair()
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = server.getsockname()
        socket.send_fds(one, [b"!"], [server.fileno()])
    socket.create_connection(address).sendall(b"hello")
    return socket.socket(fileno=socket.recv_fds(other, 1, 1)[1][0]).accept()[0].recv(9)


@case
def a_second_thread_can_exec() -> object:
    start = "_thread.start_new_thread(os.execlp, ('echo', 'echo', 'hi'))"
    return python(f"import os,_thread,signal; {start}; signal.pause()").stdout


@case
def a_thread_outlives_the_main_thread() -> object:
    start = "threading.Timer(0.01, os._exit, [7]).start(); ctypes.CDLL(None).syscall(60, 0)"
    return python(f"import ctypes,os,threading; {start}").returncode


@case
def a_fault_reaches_its_handler_after_rdtsc_under_a_mask() -> object:
    ended = python("""if True:
        import ctypes, faulthandler, mmap, signal
        faulthandler.enable()
        code = mmap.mmap(-1, 4096, prot=7)
        code.write(bytes.fromhex("0f31c3"))
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGSEGV])
        ctypes.CFUNCTYPE(None)(ctypes.addressof(ctypes.c_char.from_buffer(code)))()
        signal.pthread_sigmask(signal.SIG_SETMASK, [])
        ctypes.string_at(0)""")
    return ended.returncode, b"Segmentation fault" in ended.stderr


@case
def a_spin_lock_lets_its_holder_run() -> object:
    lock = ctypes.byref(ctypes.c_int())
    LIBC.pthread_spin_init(lock, 0)
    LIBC.pthread_spin_lock(lock)
    threading.Timer(0.01, LIBC.pthread_spin_unlock, [lock]).start()
    return LIBC.pthread_spin_lock(lock)


@case
def a_large_allocation_keeps_data_and_adds_zeros() -> object:
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"head")
        results = []
        for mode, start, mebibytes in (0, 1, 3), (0, 0, 2), (1, 0, 4), (0, -1, 2):
            span = ctypes.c_long(start), ctypes.c_long(mebibytes << 20)
            result = named(LIBC.fallocate(file.fileno(), mode, *span))
            results.append((result, os.fstat(file.fileno()).st_size))
        return results, os.pread(file.fileno(), 6, 0), os.pread(file.fileno(), 6, 3 << 20)


@case
def a_file_has_one_time_under_all_its_names() -> object:
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"new")
        names = f"/dev/fd/{file.fileno()}", f"/proc/self/fd/{file.fileno()}"
        return len({os.stat(name).st_mtime_ns for name in names})


@case
def file_times_follow_the_clock() -> object:
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        os.utime(file.name, (5, 7))
        old, began = os.stat(file.name), time.time()
        file.write(b"new")
        new = os.stat(file.name).st_mtime
        is_stable = new == os.fstat(file.fileno()).st_mtime
        return old.st_atime, old.st_mtime, began - 1 < new <= time.time(), is_stable


@case
def a_poll_that_does_not_wait_lets_a_signal_in() -> object:
    seen: list[int] = []
    signal.signal(signal.SIGUSR1, lambda number, _: seen.append(number))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
    signal.raise_signal(signal.SIGUSR1)
    masks = signal_set(signal.SIGUSR1), bytes(128)
    results = [(named(LIBC.ppoll(None, 0, bytes(16), mask)), len(seen)) for mask in masks]
    signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGUSR1])
    return results


@case
def a_poll_follows_a_socket_that_another_thread_closes() -> object:
    with socket.create_server(("127.0.0.1", 0)) as server:
        theirs = socket.create_connection(server.getsockname()).detach()
        ours = server.accept()[0].detach()
    files = select.poll()
    files.register(ours, select.POLLIN)

    def close_both() -> None:
        os.close(ours)
        os.close(theirs)

    began = time.monotonic()
    threading.Timer(0.1, close_both).start()
    return [events for _, events in files.poll(60_000)], time.monotonic() - began < 30


@case
def a_file_of_proc_is_new_at_each_read_from_its_start() -> object:
    with open("/proc/sys/kernel/random/uuid", "rb", buffering=0) as file:
        texts = {file.read(99), os.pread(file.fileno(), 99, 0)}
        file.seek(0)
        return len(texts | {file.read(99)})


@case
def every_copy_of_the_auxiliary_vector_names_one_vdso() -> object:
    vdso_entry, get_vector = 33, 0x41555856
    LIBC.getauxval.restype = ctypes.c_ulong
    room = ctypes.create_string_buffer(1024)
    with open("/proc/self/auxv", "rb") as file:
        vectors = [file.read()]
    if LIBC.prctl(get_vector, room, *map(ctypes.c_long, (len(room), 0, 0))) > 0:
        vectors.append(room.raw)
    named_ones = [dict(struct.iter_unpack("QQ", vector))[vdso_entry] for vector in vectors]
    return [address == LIBC.getauxval(vdso_entry) for address in named_ones]


@case
def two_timers_with_one_signal_both_fire() -> object:
    results = []
    for number in (signal.SIGRTMIN, signal.SIGUSR2):
        signal.pthread_sigmask(signal.SIG_BLOCK, [number])
        timers = [ctypes.c_void_p(), ctypes.c_void_p()]
        for value, timer in enumerate(timers):
            LIBC.timer_create(
                time.CLOCK_MONOTONIC, struct.pack("qii48x", value, number, 0), ctypes.byref(timer)
            )
            LIBC.timer_settime(timer, 0, struct.pack("4q", 0, 10**7, 0, 10**7), None)
        time.sleep(0.1)
        info, values = ctypes.create_string_buffer(128), set()
        for _ in range(6):
            LIBC.sigwaitinfo(signal_set(number), info)
            values.add(info.raw[24])
            time.sleep(0.03)
        results.append(sorted(values))
        for timer in timers:
            LIBC.timer_delete(timer)
    return results


@case
def a_released_semaphore_goes_to_the_process_that_waits() -> object:
    down, zero, up = (struct.pack("3h", 0, change, 0) for change in (-1, 0, 1))
    results = []
    for first, then, wanted in ((up, down, down), (down, up, zero)):
        semaphore = LIBC.semget(0, 1, 0o600)
        if wanted == zero:
            LIBC.semop(semaphore, up, 1)

        def cycle(semaphore: int = semaphore, first: bytes = first, then: bytes = then) -> None:
            while True:
                time.sleep(0.2)
                LIBC.semop(semaphore, first, 1)
                LIBC.semop(semaphore, then, 1)

        pid = child(cycle)
        results.append(named(LIBC.semtimedop(semaphore, wanted, 1, struct.pack("2q", 5, 0))))
        os.kill(pid, signal.SIGKILL)
        results.append((status(pid), LIBC.semctl(semaphore, 0, 0)))
    return results


@case
def a_waiting_call_keeps_its_pipe() -> object:
    reader, writer = os.pipe()
    counts = []
    thread = threading.Thread(target=lambda: counts.append(os.write(writer, bytes(1 << 18))))
    thread.start()
    select.select([reader], [], [])
    with tempfile.TemporaryFile() as other, open(reader, "rb") as pipe:
        os.dup2(other.fileno(), writer)
        received = len(pipe.read())
        thread.join()
        return counts, received, os.fstat(writer).st_size


@case
def a_hurried_read_of_a_socket_does_not_wait() -> object:
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as ours,
    ):
        # Some builds of Python cannot pass flags to this call.
        buffer, no_wait = ctypes.create_string_buffer(1), 8
        vector = struct.pack("PN", ctypes.addressof(buffer), 1)
        return LIBC.preadv2(
            ours.fileno(), vector, 1, ctypes.c_long(-1), no_wait
        ), ctypes.get_errno()


@case
def a_waiter_learns_that_its_semaphore_is_gone() -> object:
    semaphore = LIBC.semget(0, 1, 0o600)
    threading.Timer(0.2, LIBC.semctl, [semaphore, 0, 0]).start()
    return named(LIBC.semop(semaphore, struct.pack("3h", 0, -1, 0), 1))


@case
def only_a_waiting_thread_sleeps() -> object:
    def state(pid: int) -> str:
        with open(f"/proc/{pid}/stat") as file:
            return file.read().rsplit(") ", 1)[1][0]

    pid = child(signal.pause)
    while state(pid) != "S":
        time.sleep(0.01)
    os.kill(pid, signal.SIGKILL)
    return state(os.getpid()), status(pid)


@case
def wrong_arguments_of_timers_and_random_bytes_are_refused() -> object:
    timer, room = LIBC.timerfd_create(time.CLOCK_MONOTONIC, 0), ctypes.create_string_buffer(32)
    calls: list[tuple[Any, ...]] = [
        (LIBC.timerfd_settime, timer, -1, room, None),
        (LIBC.getrandom, room, 1, -1),
        (LIBC.sigsuspend, 8),
    ]
    return [named(function(*arguments)) for function, *arguments in calls]


@case
def a_stopped_process_takes_no_wake() -> object:
    semaphore, waiters = multiprocessing.Semaphore(0), []
    for _ in range(2):
        waiters.append(child(lambda: os._exit(semaphore.acquire(timeout=5))))
        time.sleep(0.2)
    os.kill(waiters[0], signal.SIGSTOP)
    time.sleep(0.2)
    began = time.monotonic()
    semaphore.release()
    seen = status(waiters[1]), time.monotonic() - began < 3
    os.kill(waiters[0], signal.SIGKILL)
    return seen, status(waiters[0])
