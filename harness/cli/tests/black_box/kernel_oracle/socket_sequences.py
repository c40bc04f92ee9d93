"""Seeded sequences of socket calls that never wait, with all that poll and epoll then report.

Usage: socket_sequences.py [FIRST_SEED COUNT]. It uses fixed ports, so give it its own network.
"""

import ctypes
import errno
import fcntl
import os
import random
import select
import socket as net
import struct
import sys
import termios
from collections.abc import Callable
from typing import Any

STEPS = 30
SOCKETS_MAX = 6
EPHEMERAL = 32768
FIN_WAIT1, LAST_ACK, CLOSING = 4, 9, 11
EVENTS = select.POLLIN | select.POLLOUT | select.POLLPRI | select.POLLRDHUP
HOSTS = {
    net.AF_INET: ["127.0.0.1", "127.0.0.1", "0.0.0.0", "127.0.0.2"],
    net.AF_INET6: ["::1", "::", "::", "::ffff:127.0.0.1"],
}
LIBC = ctypes.CDLL(None)


def shown(value: Any) -> Any:
    """Hides the ports that the kernel chooses."""
    if isinstance(value, tuple):
        return tuple(shown(part) for part in value)
    return "ephemeral" if isinstance(value, int) and value >= EPHEMERAL else value


class Sequence:
    """Sockets of one seed. Each seed has its own ports, because connections linger."""

    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.port = 2000 + seed % 15000 * 2
        self.kind = net.SOCK_DGRAM if seed % 4 == 3 else net.SOCK_STREAM
        self.sockets: list[net.socket] = []
        self.roles: dict[net.socket, str] = {}
        self.lines = [f"seed {seed}"]
        self.levels = select.poll()
        self.edges = select.epoll()

    def add(self, socket: net.socket) -> net.socket:
        socket.setblocking(False)
        if self.kind == net.SOCK_STREAM:
            socket.setsockopt(net.SOL_TCP, net.TCP_NODELAY, 1)
        self.sockets.append(socket)
        self.levels.register(socket, EVENTS)
        self.edges.register(socket, EVENTS | select.EPOLLET)
        return socket

    def open(self, family: net.AddressFamily) -> net.socket:
        socket = self.add(net.socket(family, self.kind))
        reuses = self.random.random() < 0.5
        self.lines.append(f"{socket.fileno()} is {family.name} {self.kind.name}, reuse {reuses}")
        socket.setsockopt(net.SOL_SOCKET, net.SO_REUSEADDR, reuses)
        return socket

    def accept(self, listener: net.socket) -> Any:
        socket, peer = listener.accept()
        self.roles[socket] = "connect"
        return self.add(socket).fileno(), peer

    def close(self, socket: net.socket) -> None:
        self.sockets.remove(socket)
        self.levels.unregister(socket)
        socket.close()

    def disconnect(self, socket: net.socket) -> Any:
        return LIBC.connect(socket.fileno(), bytes(16), 16)

    def unread(self, socket: net.socket) -> Any:
        return struct.unpack("i", fcntl.ioctl(socket, termios.FIONREAD, bytes(4)))

    def settle(self) -> None:
        """Waits until each FIN is acknowledged, which the kernel delays by up to 200 ms."""
        for _ in range(10_000):
            states = {it.getsockopt(net.SOL_TCP, net.TCP_INFO, 1)[0] for it in self.sockets}
            if not states & {FIN_WAIT1, LAST_ACK, CLOSING}:
                return
            select.select([], [], [], 0.001)
        raise TimeoutError("\n".join(self.lines))

    def is_left_out(self, socket: net.socket, name: str, args: tuple[Any, ...]) -> bool:
        """Whether the call changes a socket's role in a way that the design page excludes."""
        if self.kind == net.SOCK_DGRAM:
            role = str("." in args[0][0]) if name == "connect" else None
        else:
            role = name if name in ("connect", "listen") else None
        return role is not None and self.roles.setdefault(socket, role) != role

    def call(self, socket: net.socket, function: Callable[..., Any], *args: Any) -> None:
        if self.is_left_out(socket, function.__name__, args):
            return
        line = f"{socket.fileno()} {function.__name__}{args}"
        try:
            result = shown(function(socket, *args))
        except OSError as error:
            result = errno.errorcode[error.errno or 0]
        if self.kind == net.SOCK_STREAM:
            self.settle()
        levels, edges = sorted(self.levels.poll(0)), sorted(self.edges.poll(0))
        self.lines.append(f"{line} = {result}; poll {levels}, edges {edges}")

    def step(self) -> None:
        pick, on = self.random.choice, net.socket
        if not self.sockets or (len(self.sockets) < SOCKETS_MAX and self.random.random() < 0.1):
            self.open(pick(list(HOSTS)))
        socket = pick(self.sockets)
        address = pick(HOSTS[socket.family]), self.port + pick([0, 0, 1])
        data = self.random.randbytes(pick([0, 1, 4])).hex().encode()
        flags = int(pick([0, 0, net.MSG_PEEK, net.MSG_WAITALL]))
        calls: list[tuple[Any, ...]] = [
            *[(on.send, data), (on.connect, address)] * 3,
            *[(on.sendto, data, address), (on.shutdown, pick([0, 1, 1, 2]))] * 2,
            *[(self.accept,), (self.close,)] * 2,
            (on.bind, address),
            (on.bind, pick([address, (address[0], 0)])),
            (on.listen, STEPS),
            (on.sendmsg, [data, b"+"]),
            (on.recv, 100, flags),
            (on.recvfrom, 3, flags),
            (on.recvmsg, pick([0, 5]), 0, flags),
            (on.getsockname,),
            (on.getpeername,),
            (on.getsockopt, net.SOL_SOCKET, net.SO_ERROR),
            (on.getsockopt, net.SOL_TCP, net.TCP_INFO, 1),
            (on.setsockopt, net.SOL_SOCKET, net.SO_LINGER, struct.pack("ii", 1, 0)),
            (on.setsockopt, net.IPPROTO_IPV6, net.IPV6_V6ONLY, 1),
            pick([(self.unread,), (self.unread,), (self.disconnect,)]),
        ]
        self.call(socket, *pick(calls))

    def run(self) -> None:
        # Most sequences begin with a connection, which chance alone would seldom make.
        if self.random.random() < 0.8:
            server, client = (self.open(self.random.choice(list(HOSTS))) for _ in range(2))
            self.call(server, net.socket.bind, ("", self.port))
            self.call(server, net.socket.listen, STEPS)
            host = self.random.choice(HOSTS[client.family])
            self.call(client, net.socket.connect, (host, self.port))
            self.call(server, self.accept)
        for _ in range(STEPS):
            self.step()
        for socket in self.sockets:
            socket.close()
        self.edges.close()
        print("\n".join(self.lines))


if __name__ == "__main__":
    os.closerange(3, 64)  # Inherited descriptors would shift the numbers.
    first, count = map(int, sys.argv[1:] or ["0", "60"])
    for number in range(first, first + count):
        Sequence(number).run()
