"""Socket calls that wait, fill buffers, or have rare arguments."""

import ctypes
import errno
import itertools
import os
import random
import select
import signal
import socket as net
import struct
import tempfile
import threading
from collections.abc import Callable
from typing import Any

IP_FREEBIND = 15
SHORT = struct.pack("ll", 0, 20_000)
DATA = random.Random(1).randbytes(1 << 20)


def show(name: str, function: Callable[..., Any], *args: Any) -> None:
    try:
        print(name, function(*args))
    except OSError as error:
        print(name, errno.errorcode[error.errno or 0])


def pair() -> tuple[net.socket, net.socket]:
    with net.create_server(("127.0.0.1", 0)) as server:
        client = net.socket()
        client.connect(server.getsockname())
        return client, server.accept()[0]


def large_write() -> None:
    one, other = pair()
    sent: list[int] = []
    writer = threading.Thread(target=lambda: sent.append(os.writev(one.fileno(), [DATA] * 9)))
    writer.start()
    print("whole", other.recv(9 * len(DATA), net.MSG_WAITALL) == DATA * 9)
    writer.join()
    print("sent", sent)


def full_buffer() -> None:
    one, other = pair()
    one.setsockopt(net.SOL_SOCKET, net.SO_SNDBUF, 65_536)
    one.setsockopt(net.SOL_SOCKET, net.SO_SNDTIMEO, SHORT)
    with select.epoll() as edges:
        edges.register(one, select.EPOLLOUT | select.EPOLLET)
        edges.poll()
        count = one.send(DATA)
        print("partial", 65_536 < count < len(DATA))
        print("read", other.recv(count, net.MSG_WAITALL) == DATA[:count])
        print("edge", [bits for _, bits in edges.poll(10)])


def timeouts() -> None:
    one, other = pair()
    other.setsockopt(net.SOL_SOCKET, net.SO_RCVTIMEO, SHORT)
    show("silence", other.recv, 5)
    one.send(b"abc")
    other.setsockopt(net.SOL_SOCKET, net.SO_RCVLOWAT, 4)
    print("below low water", select.select([other], [], [], 0)[0])
    show("peek", other.recv, 5, net.MSG_WAITALL | net.MSG_PEEK)
    show("part", other.recv, 5, net.MSG_WAITALL)
    show("no wait", one.recv, 5, net.MSG_DONTWAIT)
    with net.create_server(("127.0.0.1", 0), backlog=1) as server:
        server.setsockopt(net.SOL_SOCKET, net.SO_RCVTIMEO, SHORT)
        show("accept", server.accept)
        for client in [net.socket() for _ in range(3)]:
            client.setsockopt(net.SOL_SOCKET, net.SO_SNDTIMEO, SHORT)
            show("backlog", client.connect, server.getsockname())


def signals() -> None:
    one, other = pair()
    one.send(b"abc")
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    show("interrupted", other.recvfrom, 5, net.MSG_WAITALL)
    signal.setitimer(signal.ITIMER_REAL, 0)
    one.shutdown(net.SHUT_WR)
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGPIPE])
    for flags in net.MSG_NOSIGNAL, 0:
        show("closed", one.send, b"x", flags)
        print(signal.sigpending())


def shutdown_ends_accept() -> None:
    with net.create_server(("127.0.0.1", 0)) as server:
        timer = threading.Timer(0.01, server.shutdown, [net.SHUT_RDWR])
        timer.start()
        show("accept", server.accept)
        timer.join()


def send_file() -> None:
    one, other = pair()
    with tempfile.TemporaryFile(buffering=0) as file:
        file.write(b"0123456789")
        file.seek(2)
        for offset in None, 8, 10, -1, None:
            show("sendfile", os.sendfile, one.fileno(), file.fileno(), offset, 3)
        one.close()
        print(file.tell(), other.recv(99, net.MSG_WAITALL))


def shared_ports() -> None:
    kinds = [net.SOCK_STREAM, net.SOCK_DGRAM]
    ways = [net.SO_KEEPALIVE, net.SO_REUSEADDR, net.SO_REUSEPORT]
    for kind, first, second in itertools.product(kinds, ways, ways):
        with net.socket(net.AF_INET6, kind) as one, net.socket(net.AF_INET, kind) as other:
            one.bind(("::", 0))
            one.setsockopt(net.SOL_SOCKET, first, 1)
            other.setsockopt(net.SOL_SOCKET, second, 1)
            show(f"bind {kind} {first} {second}", other.bind, ("127.0.0.1", one.getsockname()[1]))
            show("listen", one.listen)
            show("listen", other.listen)


def options() -> None:
    names = {
        net.SOL_SOCKET: "SO_KEEPALIVE SO_BROADCAST SO_RCVLOWAT SO_SNDBUF SO_RCVBUF",
        net.SOL_TCP: "TCP_NODELAY TCP_KEEPIDLE TCP_KEEPINTVL TCP_KEEPCNT TCP_USER_TIMEOUT",
        net.IPPROTO_IPV6: "IPV6_V6ONLY IPV6_UNICAST_HOPS",
    }
    for level, words in names.items():
        for name, family in itertools.product(words.split(), [net.AF_INET, net.AF_INET6]):
            with net.socket(family) as socket:
                for value in 5, 0, 40_000, b"x":
                    show(f"{name} {value!r}", socket.setsockopt, level, getattr(net, name), value)
                    show("is", socket.getsockopt, level, getattr(net, name))


def datagrams() -> None:
    with net.socket(net.AF_INET6, net.SOCK_DGRAM) as socket:
        socket.bind(("::1", 0))
        socket.connect(socket.getsockname())
        socket.setsockopt(net.IPPROTO_IPV6, net.IPV6_RECVPKTINFO, 1)
        show("too long", socket.send, bytes(65_528))
        for room in 0, 20, 100:
            socket.send(bytes(65_527))
            print(socket.recvmsg(2, room)[:3])
        libc, data = ctypes.CDLL(None), ctypes.create_string_buffer(b"abcd")
        vector = (ctypes.c_size_t * 2)(ctypes.addressof(data), 4)
        for function, count in (libc.sendmmsg, 2), (libc.recvmmsg, 3):
            headers = (ctypes.c_size_t * 24)(*[0, 0, ctypes.addressof(vector), 1, 0, 0, 0, 0] * 3)
            print(function(socket.fileno(), headers, count, net.MSG_DONTWAIT, None), headers[7::8])


def lists() -> None:
    with (
        net.create_server(("::", 7001), family=net.AF_INET6, dualstack_ipv6=True) as server,
        net.create_connection(("127.0.0.1", 7001), source_address=("", 7002)) as client,
        server.accept()[0] as accepted,
        net.socket(type=net.SOCK_DGRAM) as udp,
    ):
        show("foreign address", udp.bind, ("192.0.2.1", 7003))
        udp.setsockopt(net.IPPROTO_IP, IP_FREEBIND, 1)
        udp.bind(("192.0.2.1", 7003))
        for socket, name in (server, "tcp6"), (client, "tcp"), (accepted, "tcp6"), (udp, "udp"):
            inode = os.fstat(socket.fileno()).st_ino
            print(os.readlink(f"/proc/self/fd/{socket.fileno()}") == f"socket:[{inode}]")
            with open(f"/proc/net/{name}") as rows:
                print([row[1:4] for row in map(str.split, rows) if row[9] == str(inode)])


if __name__ == "__main__":
    lists()
    shared_ports()
    options()
    large_write()
    full_buffer()
    timeouts()
    signals()
    shutdown_ends_accept()
    send_file()
    datagrams()
