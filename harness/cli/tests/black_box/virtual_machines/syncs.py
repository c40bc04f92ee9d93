"""Overwrites files, and makes each durable in another way. Only `forgotten` gets no sync."""

import mmap
import os


def create(name: str, flags: int = 0) -> int:
    file = os.open(name, os.O_RDWR | os.O_CREAT | flags)
    os.write(file, b"old")
    return file


create("by-sync")
synced, mapped, forgotten = create("by-fsync"), create("by-msync"), create("forgotten")
flagged = create("by-flag", os.O_DSYNC)
os.sync()
for descriptor in (synced, flagged, forgotten):
    os.pwrite(descriptor, b"new", 0)
os.fsync(synced)
with mmap.mmap(mapped, 3) as pages:
    pages[:] = b"new"
    pages.flush()
