"""Server of unique ids. It executes the file `script.py` at its start and for each request."""

import ctypes
import os
import socket
import sys
import threading
import time
from pathlib import Path

node, host, memory = sys.argv[1:]
script = Path(__file__).with_name("script.py").read_text()
# This file lies outside the node's data, so it also counts the starts before a wipe.
with open(f"{memory}/{node}.log", "a") as starts:
    starts.write(".")
    start = starts.tell()
Path("db").write_text("data")
began = time.monotonic()


def age() -> float:
    return time.monotonic() - began


def crash() -> None:
    os._exit(1)


def ask_for_ring(size: int = 8) -> None:
    """Calls io_uring_setup, which a world refuses."""
    ctypes.CDLL(None).syscall(425, size, 0)


def make_inexact_call() -> None:
    """Sets O_ASYNC."""
    ctypes.CDLL(None).syscall(72, 0, 4, os.O_ASYNC)


def try_socket(protocol: int, address: str = "") -> None:
    try:
        with socket.socket(socket.AF_INET, socket.SOCK_STREAM, protocol) as it:
            it.connect((address, 9))
    except OSError:
        pass


def serve(peer: socket.socket) -> None:
    while peer.recv(1):
        globals()["request"] += 1
        exec(script, globals())  # noqa: S102
        peer.send(os.urandom(8).hex().encode())


request = 0
exec(script)  # noqa: S102
server = socket.create_server((host, 7000))
print("up", flush=True)
while True:
    threading.Thread(target=serve, args=server.accept()[:1], daemon=True).start()
