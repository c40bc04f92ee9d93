"""Client of ZooKeeper for Tribunal. It speaks the protocol itself, so nothing reconnects or repeats.

Each register is a node below the root. A compare-and-set reads value and version, and then writes only
over this version.
"""

import json
import struct
import threading
import time
from typing import Any

from tribunal_client import Client, Fail, Node, Tcp, serve

CREATE, GET_DATA, SET_DATA, SYNC = 1, 4, 5, 9
NO_NODE, BAD_VERSION, NODE_EXISTS = -101, -103, -110
# Milliseconds after which the server ends a silent session.
SESSION_TIMEOUT = 6000
# Seconds between two pings, which keep the session of an idle client.
PING_INTERVAL = 2
PING = struct.pack(">ii", -2, 11)
# Everybody may do everything.
OPEN_ACL = struct.pack(">ii", 1, 31)


class Refused(Fail):
    """The server refused a request."""

    def __init__(self, code: int) -> None:
        super().__init__(f"error {code}")
        self.code = code


def text(value: str) -> bytes:
    return buffer(value.encode())


def buffer(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


class Session(Client):
    """Connection to one server."""

    def __init__(self, node: Node) -> None:
        self.tcp = Tcp(node)
        self.sync = node.options["sync"] != "0"
        self.last = 0
        hello = struct.pack(">iqiq", 0, 0, SESSION_TIMEOUT, 0) + buffer(bytes(16)) + b"\0"
        self.sending = threading.Lock()
        self.send(hello)
        self.receive()
        threading.Thread(target=self.keep_alive, daemon=True).start()

    def send(self, packet: bytes) -> None:
        with self.sending:
            self.tcp.send(buffer(packet))

    def close(self) -> None:
        with self.sending:
            self.tcp.close()

    def keep_alive(self) -> None:
        """Pings until the connection ends. The next request skips the answers."""
        while True:
            time.sleep(PING_INTERVAL)
            try:
                self.send(PING)
            except OSError:
                return

    def receive(self) -> bytes:
        (length,) = struct.unpack(">i", self.tcp.receive(4))
        return self.tcp.receive(length)

    def request(self, kind: int, body: bytes) -> bytes:
        self.last += 1
        self.send(struct.pack(">ii", self.last, kind) + body)
        while True:
            reply = self.receive()
            number, _, error = struct.unpack(">iqi", reply[:16])
            if number == self.last:
                break
        if error in (NO_NODE, BAD_VERSION, NODE_EXISTS):
            raise Refused(error)
        if error:
            raise OSError(f"error {error}")
        return reply[16:]

    def read(self, path: str) -> tuple[Any, int]:
        """Value and version of a node. A missing one has the version -1."""
        try:
            reply = self.request(GET_DATA, text(path) + b"\0")
        except Refused as error:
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

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        path = f"/register-{key}"
        if f == "read":
            if self.sync:
                self.request(SYNC, text(path))
            return self.read(path)[0]
        if f == "write":
            try:
                self.write(path, value, -1)
            except Refused as error:
                if error.code != NO_NODE:
                    raise
                self.create(path, value)
            return value
        expected, new = value
        seen, version = self.read(path)
        if seen != expected:
            # The server may be behind, so this does not say what the register holds.
            raise Refused(BAD_VERSION)
        if version < 0:
            self.create(path, new)
        else:
            self.write(path, new, version)
        return value


class Roles(Client):
    """Asks a server for its role with the command srvr, after which it closes the connection."""

    def __init__(self, node: Node) -> None:
        self.node = node

    def role(self) -> tuple[str, int]:
        with Tcp(self.node).socket as connection, connection.makefile("rb") as answer:
            connection.sendall(b"srvr")
            return "leader" if b"Mode: leader" in answer.read() else "follower", 0


if __name__ == "__main__":
    serve(Session, Roles)
