"""Prints a line for each source of chance. The first lines must depend on the seed."""

import ctypes
import mmap
import os
import resource
import socket
import threading
import time
from pathlib import Path


def execute(code: str) -> int:
    memory = mmap.mmap(-1, 4096, prot=mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
    memory.write(bytes.fromhex(code))
    start = ctypes.addressof(ctypes.c_char.from_buffer(memory))
    return int(ctypes.CFUNCTYPE(ctypes.c_uint32)(start)())


def race() -> list[int]:
    order = []

    def run(number: int) -> None:
        for _ in range(40):
            os.stat("/")
            order.append(number)

    threads = [threading.Thread(target=run, args=[it]) for it in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return order


print("seeded", os.getrandom(8))
print("seeded", os.read(os.open("/dev/urandom", os.O_RDONLY), 8))
print("seeded", os.pread(os.open("/dev/urandom", os.O_RDONLY), 8, 0))
print("seeded", Path("/proc/sys/kernel/random/uuid").read_bytes())
print("seeded", race())
print("rdtsc", execute("0f31c3"))
print(time.time_ns(), time.process_time_ns(), resource.getrusage(resource.RUSAGE_SELF))
print(id(object()), os.getpid(), socket.create_server(("", 0)).getsockname())
Path("/tmp/new").write_text("new")
for status in os.stat("/tmp/new"), os.fstat(os.pipe()[0]):
    print(status, status.st_mtime_ns, status.st_ctime_ns)
for name in "stat", "meminfo", "uptime", "loadavg", "self/stat", "self/status":
    print(Path("/proc", name).read_bytes())
