"""Node that greets its peer on two paths: at the declared address, and on a chosen route."""

import socket
import sys
import threading
import time

route, node, listen, peer, shared = sys.argv[1:]
host, port = listen.split(":")
peer_host = peer.split(":")[0]
# The process cluster binds at the dialled address minus 128.
network, last = peer_host.rsplit(".", 1)
peer_bound = f"{network}.{int(last) % 128}"
other = "n2" if node == "n1" else "n1"


def answer(server: socket.socket) -> None:
    while True:
        with server.accept()[0] as caller:
            caller.recv(1)
            time.sleep(0.01)


def receive(inbox: socket.socket) -> None:
    while True:
        inbox.recv(1)


def greet(family: int, kind: int, address: str | tuple[str, int]) -> None:
    while True:
        try:
            with socket.socket(family, kind) as out:
                out.settimeout(0.2)
                out.connect(address)
                out.send(b"!")
                out.recv(1)
        except OSError:
            pass
        time.sleep(0.05)


def open_path(family: int, kind: int, own: str | tuple[str, int]) -> None:
    server = socket.socket(family, kind)
    server.bind(own)
    if kind == socket.SOCK_STREAM:
        server.listen()
    serve = answer if kind == socket.SOCK_STREAM else receive
    threading.Thread(target=serve, args=[server]).start()


TCP = (socket.AF_INET, socket.SOCK_STREAM)
UDP = (socket.AF_INET, socket.SOCK_DGRAM)
UNIX = (socket.AF_UNIX, socket.SOCK_STREAM)
open_path(*TCP, (host, int(port)))
open_path(*TCP, (host, 7001))
open_path(*UDP, (host, 7002))
unix = {"unix": f"{shared}/", "unix-outside": f"{shared}/../", "abstract": f"\0{shared}"}
if route in unix:
    open_path(*UNIX, f"{unix[route]}{node}.sock")
routes = {
    "itself": (*TCP, (host, 7001)),
    "bound": (*TCP, (peer_bound, int(port))),
    "other-port": (*TCP, (peer_bound, 7001)),
    "udp": (*UDP, (peer_bound, 7002)),
    **{name: (*UNIX, f"{start}{other}.sock") for name, start in unix.items()},
}
threading.Thread(target=greet, args=routes[route]).start()
print("up", flush=True)
greet(*TCP, (peer_host, int(port)))
