"""Prints what n1 sees of its connections to n2 while that one restarts."""

import fcntl
import os
import socket
import sys
import termios

ADDRESS = ("n2", 7400)


def serve() -> None:
    """Greets with a name of this start. The first connection also gets more than it can take."""
    listener, name = socket.create_server(ADDRESS), os.urandom(8)
    kept: list[socket.socket] = []
    while True:
        connection = listener.accept()[0]
        connection.setblocking(False)
        connection.send(name if kept else name * 1_000_000)
        kept = kept[:2] + [connection]


def dial(errors: list[str]) -> tuple[socket.socket, bytes]:
    while True:
        try:
            connection = socket.create_connection(ADDRESS, 0.2)
            if name := connection.recv(8):
                return connection, name
        except OSError as error:
            errors.append(type(error).__name__)


def outcome(connection: socket.socket, seconds: float) -> tuple[int, str]:
    """Number of bytes that arrive, and how they end."""
    connection.settimeout(seconds)
    count = 0
    try:
        while data := connection.recv(1 << 20):
            count += len(data)
        return count, "closed"
    except TimeoutError:
        return count, "silent"
    except ConnectionResetError:
        return count, "reset"


def watch() -> None:
    (full, first), (idle, _) = dial([]), dial([])
    errors: list[str] = []
    print("watching", flush=True)
    while dial(errors)[1] == first:
        outcome(idle, 0.05)
    arrived = int.from_bytes(fcntl.ioctl(full, termios.FIONREAD, bytes(4)), sys.byteorder)
    late, before = outcome(full, 0.2)[0] - arrived, outcome(idle, 0.1)[1]
    idle.send(b"x")
    print(f"new: {errors[0]}; old: {before}, then {outcome(idle, 5)[1]}; late: {late}", flush=True)


if sys.argv[1] == "n2":
    serve()
else:
    watch()
