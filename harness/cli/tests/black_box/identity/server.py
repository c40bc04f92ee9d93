"""Registers in one file that all nodes share. The last argument names the bugs."""

import ctypes
import fcntl
import json
import os
import selectors
import socket
import sys
from pathlib import Path
from typing import Any

address, node, shared = sys.argv[1:4]
bugs = sys.argv[4].split("+")
was_restarted = Path("started").exists()
Path("started").touch()
log = Path(shared, "log").open("a+")  # noqa: SIM115
requests = 0
is_stuck = "sometimes-stuck" in bugs and node == "n2" and os.urandom(1)[0] % 2 == 0


def metrics() -> None:
    raise KeyError(requests)


def storage() -> None:
    raise KeyError(requests)


def misbehave() -> None:
    if node == "n1" and requests >= 4 and "n1-crashes" in bugs:
        storage()
    if node == "n2" and was_restarted and "gives-up-when-ready" in bugs:
        sys.exit("cannot read the table of members")
    if node != "n2" or requests < 3:
        return
    if "crash-in-metrics" in bugs:
        metrics()
    if "crash-in-storage" in bugs:
        storage()
    if "torn-log" in bugs:
        raise OSError("torn")
    if "segfault" in bugs:
        ctypes.string_at(0)
    if "abort" in bugs:
        os.abort()


def step(kind: str, key: Any, value: Any) -> Any:
    if kind == "w":
        if not ("forgets" in bugs and was_restarted):
            print(json.dumps([key, value]), file=log, flush=True)
        return value
    log.seek(0)
    values = [None] + [written for it, written in map(json.loads, log) if it == key]
    is_late = "lags" in bugs and not was_restarted and len(values) > 1
    return values[-2] if is_late else values[-1]


def apply(f: str, key: Any, value: Any) -> Any:
    if f == "txn":
        return [[kind, it, step(kind, it, argument)] for kind, it, argument in value]
    if f == "cas":
        seen = step("r", key, None)
        return [seen, step("w", key, value[1]) if seen == value[0] else value[1]]
    return step(f[0], key, value)


def answer(peer: socket.socket) -> bool:
    """Returns False if the connection is to be closed."""
    globals()["requests"] += 1
    request = peer.recv(4096)
    refuses = f"{node}-refuses" in bugs and was_restarted or is_stuck and requests > 3
    if not request or refuses:
        return False
    misbehave()
    fcntl.flock(log, fcntl.LOCK_EX)
    result = apply(*json.loads(request))
    fcntl.flock(log, fcntl.LOCK_UN)
    peer.send(json.dumps(result).encode() + b"\n")
    return True


if node == "n2" and was_restarted and "gives-up-at-start" in bugs:
    sys.exit("cannot read the table of members")
host, port = address.split(":")
server = socket.create_server((host, int(port)))
sockets = selectors.DefaultSelector()
sockets.register(server, selectors.EVENT_READ, server)
print("up", flush=True)
while True:
    for ready, _ in sockets.select():
        if ready.data is server:
            peer = server.accept()[0]
            sockets.register(peer, selectors.EVENT_READ, peer)
        elif not answer(ready.data):
            sockets.unregister(ready.data)
            ready.data.close()
