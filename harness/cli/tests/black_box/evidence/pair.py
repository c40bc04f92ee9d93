"""Two stores of registers behind a proxy, which turns to the other store after 8 s of silence."""

import json
import socket
import sys
import threading
import time
from pathlib import Path

listen, file, *stores = sys.argv[1:]
lock = threading.Lock()
primary = 0
silent_since: float | None = None


def address(text: str) -> tuple[str, int]:
    host, port = text.split(":")
    return host, int(port)


def store(request: bytes) -> bytes:
    f, key, value = json.loads(request)
    path = Path(f"{file}-{key}")
    seen = json.loads(path.read_text()) if path.exists() else None
    if f == "write" or f == "cas" and seen == value[0]:
        path.write_text(json.dumps(value if f == "write" else value[1]))
    result = {"read": seen, "write": value}[f] if f != "cas" else [seen, value[1]]
    return json.dumps(result).encode() + b"\n"


def forward(request: bytes) -> bytes:
    global primary, silent_since
    try:
        with socket.create_connection(address(stores[primary]), 0.2) as out:
            out.send(request)
            reply = out.recv(4096)
        silent_since = None
        return reply
    except OSError:
        silent_since = silent_since or time.monotonic()
        if time.monotonic() > silent_since + 8:
            primary, silent_since = 1 - primary, None
        raise


def serve(peer: socket.socket) -> None:
    with peer:
        try:
            while request := peer.recv(4096):
                with lock:
                    peer.send(forward(request) if stores else store(request))
                # A request that a cut has held back must not arrive later on this connection.
                if not stores:
                    return
        except OSError:
            pass


server = socket.create_server(address(listen))
while True:
    threading.Thread(target=serve, args=server.accept()[:1]).start()
