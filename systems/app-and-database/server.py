"""A database of registers, or an application in front of it. Both speak lines of JSON.

server.py db LISTEN
server.py app LISTEN DATABASE CACHE
"""

import contextlib
import json
import os
import socket
import socketserver
import sys
import threading
from pathlib import Path
from typing import Any, TextIO

DATABASE_TIMEOUT = 0.3
LOG = Path("log")
values: dict[int, Any] = {}
lock = threading.Lock()


def address(text: str) -> tuple[str, int]:
    host, port = text.rsplit(":", 1)
    return host, int(port)


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        with contextlib.suppress(OSError):
            for line in self.rfile:
                f, key, value = json.loads(line)
                answer = {"value": None} if f == "ping" else self.perform(f, key, value)
                self.wfile.write(json.dumps(answer).encode() + b"\n")

    def perform(self, f: str, key: int, value: Any) -> dict[str, Any]:
        raise NotImplementedError


class Database(Handler):
    def perform(self, f: str, key: int, value: Any) -> dict[str, Any]:
        with lock:
            seen = values.get(key)
            if f == "write" or (f == "cas" and seen == value[0]):
                new = value if f == "write" else value[1]
                with LOG.open("a") as log:
                    print(json.dumps([key, new]), file=log, flush=True)
                    os.fsync(log)
                values[key] = new
            result = [seen, value[1]] if f == "cas" else values.get(key)
            return {"value": result, "now": values.get(key)}


class Application(Handler):
    database: TextIO | None = None

    def perform(self, f: str, key: int, value: Any) -> dict[str, Any]:
        try:
            if self.database is None:
                connection = socket.create_connection(address(sys.argv[3]), DATABASE_TIMEOUT)
                self.database = connection.makefile("rw")
            print(json.dumps([f, key, value]), file=self.database, flush=True)
            answer: dict[str, Any] = json.loads(self.database.readline())
        except (OSError, ValueError) as error:
            # A late answer must not pass for that of the next request.
            self.database = None
            if f == "read" and sys.argv[4] == "1":
                return {"value": values.get(key)}
            return {"error": f"no answer from the database: {error}"}
        values[key] = answer["now"]
        return answer


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    request_queue_size = 128


if LOG.exists():
    values.update(json.loads(line) for line in LOG.read_text().splitlines())
Server(address(sys.argv[2]), Database if sys.argv[1] == "db" else Application).serve_forever()
