"""Makes the file call on each line of its input, and answers with a number."""

import ctypes
import fcntl
import mmap
import os
import sys
import time

WAIT, WRITE_AND_WAIT = 1, 7
RWF_DSYNC, RWF_SYNC = 2, 4
CLOCK_REALTIME_COARSE = 5
libc = ctypes.CDLL(None, use_errno=True)
files: list[int] = []


def call_libc(name: str, *arguments: int) -> None:
    if getattr(libc, name)(*map(ctypes.c_long, arguments)) != 0:
        raise OSError(ctypes.get_errno(), name)


def notify(*words: object) -> None:
    """Does the work of the tracer. On ext4 it has no effect."""
    os.path.exists(" ".join(map(str, (".tribunal-sync", *words))))


def change_file(call: str, fd: int, start: int, length: int, number: int) -> None:
    status, data = os.fstat(fd), bytes([number]) * length
    # ext4 leaves the inode alone if its time would not change.
    while time.clock_gettime_ns(CLOCK_REALTIME_COARSE) <= status.st_ctime_ns and is_ext4():
        os.sched_yield()
    match call:
        case "write" | "write-dsync" | "write-sync":
            # Some builds of Python cannot pass flags to this call.
            flags = {"write": 0, "write-dsync": RWF_DSYNC, "write-sync": RWF_SYNC}[call]
            buffer = ctypes.create_string_buffer(data, length)
            vector = (ctypes.c_size_t * 2)(ctypes.addressof(buffer), length)
            if libc.pwritev2(fd, vector, 1, ctypes.c_long(start), flags) < 0:
                raise OSError(ctypes.get_errno(), "pwritev2")
        case "write-direct":
            with mmap.mmap(-1, length) as aligned:
                aligned[:] = data
                fcntl.fcntl(fd, fcntl.F_SETFL, os.O_DIRECT)
                os.pwritev(fd, [aligned], start)
                fcntl.fcntl(fd, fcntl.F_SETFL, 0)
        case "write-mapped":
            with mmap.mmap(fd, 0) as mapped:
                mapped.madvise(mmap.MADV_RANDOM)
                mapped[start : start + length] = data
        case "truncate":
            os.ftruncate(fd, start)
        case "fallocate":
            call_libc("fallocate", fd, number, start, length)
        case _:
            raise ValueError(call)


def is_ext4() -> bool:
    return os.path.basename(os.getcwd()) == "ext4"


def use_file(call: str, fd: int, start: int = 0, length: int = 0, number: int = 0) -> None:
    match call:
        case "fsync":
            os.fsync(fd)
        case "fdatasync":
            os.fdatasync(fd)
        case "msync":
            with mmap.mmap(fd, 0) as mapped:
                notify("range", os.getpid(), os.fstat(fd).st_ino, start, start + length)
                mapped.flush(start, length)
        case "send":
            call_libc("sync_file_range", fd, start, length, WRITE_AND_WAIT)
            notify("sent", os.fstat(fd).st_ino, start, start + length)
        case "syncfs":
            call_libc("syncfs", fd)
            notify()
        case "close":
            os.close(os.open(f"/proc/self/fd/{fd}", os.O_WRONLY))
        case _:
            change_file(call, fd, start, length, number)


def perform(words: list[str]) -> int:
    match words:
        case ["enter", *path]:
            os.closerange(3, max(files, default=0) + 1)
            files.clear()
            os.chdir(" ".join(path))
        case ["create", name]:
            files.append(os.open(name, os.O_RDWR | os.O_CREAT | os.O_EXCL))
            return os.fstat(files[-1]).st_ino
        case ["mkdir" | "unlink" | "rename" | "link" as call, *names]:
            getattr(os, call)(*names)
        case ["sync-directory", name]:
            os.fsync(directory := os.open(name, os.O_RDONLY))
            os.close(directory)
        case [call, file, *numbers]:
            use_file(call, files[int(file)], *map(int, numbers))
    return 0


for line in sys.stdin:
    answer = perform(line.split())
    # Wait for what the call has begun in the background.
    for descriptor in files:
        call_libc("sync_file_range", descriptor, 0, 0, WAIT)
    os.statvfs(".")
    print(answer, flush=True)
