"""Client of ZooKeeper for Tribunal. It speaks the protocol itself, so nothing reconnects or repeats.

Each register is a node below the root. A compare-and-set reads value and version, and then writes only
over this version.
"""

import json
import socket
import struct
import sys
import threading
import time
from typing import Any

Message = dict[str, Any]

CREATE, GET_DATA, SET_DATA, SYNC = 1, 4, 5, 9
NO_NODE, BAD_VERSION, NODE_EXISTS = -101, -103, -110
# Milliseconds after which the server ends a silent session.
SESSION_TIMEOUT = 6000
# Seconds between two pings, which keep the session of an idle client.
PING_INTERVAL = 2
PING = struct.pack(">ii", -2, 11)
# Everybody may do everything.
OPEN_ACL = struct.pack(">ii", 1, 31)


class ServerError(Exception):
    """The server refused a request."""

    def __init__(self, code: int) -> None:
        super().__init__(f"error {code}")
        self.code = code


def text(value: str) -> bytes:
    return buffer(value.encode())


def buffer(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


class Session:
    """Connection to one server."""

    def __init__(self, endpoint: str, timeout: float) -> None:
        host, port = endpoint.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.last = 0
        self.deadline = time.monotonic() + timeout
        hello = struct.pack(">iqiq", 0, 0, SESSION_TIMEOUT, 0) + buffer(bytes(16)) + b"\0"
        self.sending = threading.Lock()
        self.send(hello)
        self.receive()
        threading.Thread(target=self.keep_alive, daemon=True).start()

    def send(self, packet: bytes) -> None:
        with self.sending:
            self.socket.sendall(buffer(packet))

    def close(self) -> None:
        with self.sending:
            self.socket.close()

    def keep_alive(self) -> None:
        """Pings until the connection ends. The next request skips the answers."""
        while True:
            time.sleep(PING_INTERVAL)
            try:
                self.send(PING)
            except OSError:
                return

    def receive(self) -> bytes:
        (length,) = struct.unpack(">i", self.exactly(4))
        return self.exactly(length)

    def exactly(self, length: int) -> bytes:
        data = b""
        while len(data) < length:
            self.socket.settimeout(max(0.001, self.deadline - time.monotonic()))
            part = self.socket.recv(length - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def request(self, kind: int, body: bytes) -> bytes:
        self.last += 1
        self.send(struct.pack(">ii", self.last, kind) + body)
        while True:
            reply = self.receive()
            number, _, error = struct.unpack(">iqi", reply[:16])
            if number == self.last:
                break
        if error:
            raise ServerError(error)
        return reply[16:]

    def read(self, path: str) -> tuple[Any, int]:
        """Value and version of a node. A missing one has the version -1."""
        try:
            reply = self.request(GET_DATA, text(path) + b"\0")
        except ServerError as error:
            if error.code == NO_NODE:
                return None, -1
            raise
        (length,) = struct.unpack(">i", reply[:4])
        # The version follows four numbers of eight bytes.
        (version,) = struct.unpack(">i", reply[4 + length + 32 : 4 + length + 36])
        return json.loads(reply[4 : 4 + length]), version

    def write(self, path: str, value: Any, version: int) -> None:
        data = buffer(json.dumps(value).encode())
        self.request(SET_DATA, text(path) + data + struct.pack(">i", version))

    def create(self, path: str, value: Any) -> None:
        data = buffer(json.dumps(value).encode())
        owner = text("world") + text("anyone")
        self.request(CREATE, text(path) + data + OPEN_ACL + owner + struct.pack(">i", 0))


def perform(session: Session, message: Message, sync: bool) -> Any:
    """Result of an operation. A refused request has no effect."""
    function, value = message["f"], message["value"]
    path = f"/register-{message['key']}"
    if function == "read":
        if sync:
            session.request(SYNC, text(path))
        return session.read(path)[0]
    if function == "write":
        try:
            session.write(path, value, -1)
        except ServerError as error:
            if error.code != NO_NODE:
                raise
            session.create(path, value)
        return value
    expected, new = value
    seen, version = session.read(path)
    if seen != expected:
        # The server may be behind, so this does not say what the register holds.
        raise ServerError(BAD_VERSION)
    if version < 0:
        session.create(path, new)
    else:
        session.write(path, new, version)
    return value


def role(endpoint: str, timeout: float) -> Message:
    """Role of a server, from its answer to the command srvr."""
    host, port = endpoint.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout) as connection:
        connection.sendall(b"srvr")
        answer = b""
        while part := connection.recv(4096):
            answer += part
    return {"type": "ok", "role": "leader" if b"Mode: leader" in answer else "follower", "term": 0}


class Client:
    """Answers the messages of Tribunal."""

    def __init__(self) -> None:
        self.session: Session | None = None
        self.sync = True

    def answer(self, message: Message) -> Message:
        timeout = message["timeout_ms"] / 1000
        if message["type"] == "role":
            return role(message["endpoint"], timeout)
        if message["type"] == "open":
            if self.session:
                self.session.close()
                self.session = None
            self.sync = message["options"]["sync"] != "0"
            self.session = Session(message["endpoint"], timeout)
            return {"type": "ok"}
        if not self.session:
            return {"type": "fail", "error": "no connection"}
        self.session.deadline = time.monotonic() + timeout
        return {"type": "ok", "value": perform(self.session, message, self.sync)}


def main() -> None:
    client = Client()
    for line in sys.stdin:
        message: Message = json.loads(line)
        try:
            answer = client.answer(message)
        except ServerError as error:
            certain = error.code in (NO_NODE, BAD_VERSION, NODE_EXISTS)
            answer = {"type": "fail" if certain else "info", "error": str(error)}
        except (OSError, struct.error) as error:
            # Nothing was sent if there was no connection.
            answer = {"type": "fail" if message["type"] == "open" else "info", "error": repr(error)}
        print(json.dumps({"id": message["id"], **answer}), flush=True)


if __name__ == "__main__":
    main()
