"""Prints what reads, writes and wakes do after so many that a world answers them without a stop."""

import ctypes
import errno
import mmap
import os
import random
import select
import signal
import socket
import tempfile
import threading
import zlib

LIBC = ctypes.CDLL(None, use_errno=True)
FUTEX, WAIT, WAKE = 202, 128, 129
ROOM = ctypes.create_string_buffer(9000)
CHANCE = random.Random(1)


def memory_file(name: bytes) -> int:
    """Some builds of Python lack `os.memfd_create`."""
    return int(ctypes.CDLL(None).memfd_create(name, 1))


def named(result: int) -> object:
    return result if result >= 0 else errno.errorcode[ctypes.get_errno()]


def read(file: int, length: int) -> object:
    result = LIBC.read(file, ROOM, length)
    return named(result), zlib.crc32(ROOM.raw[: max(result, 0)])


def connection() -> list[int]:
    with socket.create_server(("127.0.0.1", 0)) as server:
        ends = [socket.create_connection(server.getsockname()), server.accept()[0]]
    for end in ends:
        end.setblocking(False)
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return [end.detach() for end in ends]


def mix_calls() -> None:
    """Uses both ends of a connection, a copy of one, a pipe and a file in a random order."""
    ends, pipe, events = connection(), os.pipe2(os.O_NONBLOCK), select.epoll()
    with tempfile.TemporaryFile() as file:
        readers = [*ends, os.dup(ends[0]), pipe[0], file.fileno()]
        events.register(ends[0], select.EPOLLIN)
        events.register(pipe[0], select.EPOLLIN)
        for _ in range(1500):
            length, reader = CHANCE.choice([0, 1, 7, 300, 5000]), CHANCE.choice(readers)
            writer, data = (
                CHANCE.choice([*ends, pipe[1], file.fileno()]),
                CHANCE.randbytes(length % 4000),
            )
            seen = [named(LIBC.write(writer, data, len(data))) if CHANCE.random() < 0.4 else None]
            seen += [
                read(reader, length),
                read(reader, 9000),
                sorted(readers.index(it) for it, _ in events.poll(0)),
            ]
            print(seen)


def use_bad_memory() -> None:
    ours, theirs = connection()
    for _ in range(40):
        os.write(theirs, b"abc")
        print(read(ours, 1), named(LIBC.read(ours, 8, 1)), read(ours, 9))


def keep_flags() -> None:
    """The code compares its fourth argument with 1, calls `write`, and returns the flags."""
    code = mmap.mmap(
        -1, 4096, prot=mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC, flags=mmap.MAP_PRIVATE
    )
    code.write(bytes.fromhex("90" * 16 + "4883f901 b801000000 0f05 9c58 25d5080000 c3"))
    kind = ctypes.CFUNCTYPE(
        ctypes.c_int, ctypes.c_int, ctypes.c_char_p, ctypes.c_long, ctypes.c_long
    )
    write = kind(ctypes.addressof(ctypes.c_char.from_buffer(code)))
    for file in (memory_file(b"flags"), connection()[0], -1):
        print([write(file, b"a", 1, value) for value in [0, 1, 2, -(1 << 63)] * 15])


def write_to_closed_pipes() -> None:
    signals = []
    signal.signal(signal.SIGPIPE, lambda *_: signals.append(1))
    reader, writer = os.pipe2(os.O_NONBLOCK)
    os.close(reader)
    print({named(LIBC.write(writer, b"a", 1)) for _ in range(40)}, len(signals))


def reuse_descriptors() -> None:
    for _ in range(40):
        file = memory_file(b"old")
        os.write(file, b"old")
        os.close(file)
        reader, writer = os.pipe2(os.O_NONBLOCK)
        print(
            reader == file,
            read(reader, 9),
            named(LIBC.close(reader)),
            read(reader, 9),
            named(LIBC.close(writer)),
        )


def wake_threads() -> None:
    word = ctypes.c_int()
    for count in [0, 1, 2] * 15:
        waiters = [
            threading.Thread(target=LIBC.syscall, args=[FUTEX, ctypes.byref(word), WAIT, 0, None])
            for _ in range(count)
        ]
        woken = 0
        for waiter in waiters:
            waiter.start()
        while any(waiter.is_alive() for waiter in waiters):
            woken += LIBC.syscall(FUTEX, ctypes.byref(word), WAKE, 1)
        print(woken, LIBC.syscall(FUTEX, ctypes.byref(word), WAKE, 1))


# The C library has other code for these calls once a process has had a thread.
for part in [
    mix_calls,
    keep_flags,
    use_bad_memory,
    write_to_closed_pipes,
    reuse_descriptors,
    wake_threads,
] * 2:
    part()
