"""Client of PostgreSQL for Tribunal. It speaks the protocol itself, so nothing reconnects or repeats.

All sets are in one table. An element is a row, which one statement inserts in a transaction of its own.
"""

import json
import struct
from typing import Any

from tribunal_client import Client, Fail, Node, Tcp, no_effect, serve

# Errors of statements that were not executed: the server is a replica, is starting or is full.
CERTAIN = ("25006", "57P03", "53300")


def server_error(body: bytes) -> Exception:
    """Exception for an error or a warning of the server."""
    fields = {field[:1]: field[1:].decode() for field in body.split(b"\0") if field}
    code = fields.get(b"C", "")
    text = f"{fields.get(b'S')} {code}: {fields.get(b'M')}"
    return Fail(text) if code in CERTAIN else OSError(text)


class Connection(Tcp):
    """Connection to one server."""

    def __init__(self, node: Node, to_router: bytes = b"") -> None:
        """Connects through the router of a node, which gets `to_router` first."""
        super().__init__(node)
        # A large answer has thousands of small messages.
        self.answers = self.socket.makefile("rb")
        names = b"user\0postgres\0database\0postgres\0\0"
        self.send(to_router + struct.pack(">ii", len(names) + 8, 3 << 16) + names)
        self.rows()

    def receive(self, length: int) -> bytes:
        data = self.answers.read(length)
        if len(data) < length:
            raise ConnectionError("the server closed the connection")
        return data

    def close(self) -> None:
        self.answers.close()
        super().close()

    def query(self, statement: str) -> list[int]:
        """Executes a statement, and returns the numbers in its rows."""
        text = statement.encode() + b"\0"
        self.send(b"Q" + struct.pack(">i", len(text) + 4) + text)
        return self.rows()

    def rows(self) -> list[int]:
        """Reads an answer up to its end."""
        rows, error = [], None
        while True:
            kind, length = struct.unpack(">ci", self.receive(5))
            body = self.receive(length - 4)
            if kind == b"D":
                # The number of columns and the length of the only one come first.
                rows.append(int(body[6:]))
            elif kind == b"E" or (kind == b"N" and b"VWARNING\0" in body):
                # A commit that no replica confirmed ends with a warning.
                error = error or server_error(body)
            elif kind == b"Z":
                if error:
                    raise error
                return rows


class Roles(Tcp, Client):
    """Connection to the router of a node, which knows the role of the node."""

    def role(self) -> tuple[str, int]:
        self.send(b"role\n")
        answer = json.loads(self.socket.recv(1 << 12))
        return answer["role"], answer.get("term", 0)


class Sets(Client):
    """Connections to the primary and, for reads that may be stale, to the client's own node."""

    def __init__(self, node: Node) -> None:
        self.node = node
        is_local = node.options.get("local-reads", "0") != "0"
        self.reader = Connection(node, b"own\n" if is_local else b"")
        # Local reads need no primary. The first change connects to it.
        self.writer = None if is_local else self.reader

    def change(self, statement: str) -> None:
        with no_effect():
            self.writer = self.writer or Connection(self.node)
        self.writer.query(statement)

    def setup(self) -> None:
        columns = "key int, element int, primary key (key, element)"
        self.change(f"create table if not exists elements ({columns})")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        if f == "add":
            self.change(f"insert into elements values ({key}, {value})")
            return value
        return self.reader.query(f"select element from elements where key = {key}")

    def close(self) -> None:
        self.reader.close()
        if self.writer:
            self.writer.close()


if __name__ == "__main__":
    serve(Sets, Roles)
