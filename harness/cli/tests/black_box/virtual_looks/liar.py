"""Server whose fifth read is wrong, and its client. The file `stage` says how far the lie is."""

import _thread
import itertools
import json
import os
import socket
import sys

LIE = 987654321
registers: dict[int, int] = {}
reads = itertools.count(1)
lock = _thread.allocate_lock()


def address(text: str) -> tuple[str, int]:
    host, port = text.rsplit(":", 1)
    return host, int(port)


def note(stage: str) -> None:
    with open("stage", "w") as file:
        os.fsync(file)
        file.write(stage)
    print(f"<b>{stage}", file=sys.stderr)


def serve(connection: socket.socket) -> None:
    for line in connection.makefile():
        _word, function, key, value = json.loads(line)
        kind = "ok"
        with lock:
            if function == "read":
                value = LIE if next(reads) == 5 else registers.get(key)
            elif function == "write":
                registers[key] = value
            elif registers.get(key) == value[0]:
                registers[key] = value[1]
            else:
                kind = "fail"
        if value == LIE:
            note("about to lie")
        connection.sendall(json.dumps({"type": kind, "value": value}).encode())
        if value == LIE:
            note("has lied")


def server() -> None:
    listener = socket.create_server(address(sys.argv[2]))
    print("listening", flush=True)
    while True:
        _thread.start_new_thread(serve, (listener.accept()[0],))


def client() -> None:
    for line in sys.stdin:
        message, answer = json.loads(line), {"type": "ok"}
        try:
            if message["type"] == "open":
                connection = socket.socket()
                connection.connect(address(message["endpoint"]))
            else:
                request = [sys.argv[2], message["f"], message["key"], message.get("value")]
                connection.sendall(json.dumps(request).encode() + b"\n")
                answer = json.loads(connection.recv(1000))
        except (OSError, ValueError) as error:
            answer = {"type": "fail" if message["type"] == "open" else "info", "error": repr(error)}
        print(json.dumps({"id": message["id"], **answer}), flush=True)


{"server": server, "client": client}[sys.argv[1]]()
