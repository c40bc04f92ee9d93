"""Version 4 of Cassandra's protocol, on one connection.

A driver would discover other nodes, retry, and stamp writes with the client's clock.
"""

import socket
import struct
from typing import Any

ERROR, STARTUP, QUERY = 0, 1, 7
ROWS = 2
LEVELS = {"ONE": 1, "TWO": 2, "QUORUM": 4, "ALL": 5, "SERIAL": 8}
BIGINT, BOOLEAN, COUNTER, INT = 2, 4, 5, 9
LIST, SET = 0x20, 0x22
UNAVAILABLE, WRITE_TIMEOUT, READ_TIMEOUT = 0x1000, 0x1100, 0x1200


class ServerError(Exception):
    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


class Fields:
    """Fields of an answer, in their order."""

    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, length: int) -> bytes:
        self.at += length
        if self.at > len(self.data):
            raise ConnectionError("the server closed the connection")
        return self.data[self.at - length : self.at]

    def number(self, length: int = 4) -> int:
        return int.from_bytes(self.take(length), "big", signed=True)

    def text(self) -> str:
        return self.take(self.number(2)).decode(errors="replace")

    def column_type(self, has_table: bool) -> int:
        for _name in range(3 if has_table else 1):
            self.text()
        kind = self.number(2)
        if kind in (LIST, SET):
            self.number(2)
        return kind

    def cell(self, kind: int) -> Any:
        """A number, `None`, or the bytes of any other value."""
        length = self.number()
        if length < 0:
            return None
        return self.number(length) if kind in (BIGINT, BOOLEAN, COUNTER, INT) else self.take(length)

    def rows(self) -> list[list[Any]]:
        flags, columns = self.number(), self.number()
        has_one_table = bool(flags & 1)
        for _name in range(2 if has_one_table else 0):
            self.text()
        kinds = [self.column_type(not has_one_table) for _ in range(columns)]
        return [[self.cell(kind) for kind in kinds] for _ in range(self.number())]


def text(words: str) -> bytes:
    return struct.pack(">h", len(words)) + words.encode()


class Connection:
    def __init__(self, endpoint: str, timeout: float | None = None) -> None:
        host, port = endpoint.rsplit(":", 1)
        self.socket = socket.create_connection((host, int(port)), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.answers = self.socket.makefile("rb")
        self.ask(STARTUP, b"\0\1" + text("CQL_VERSION") + text("3.0.0"))

    def ask(self, operation: int, body: bytes) -> Fields:
        self.socket.sendall(struct.pack(">BBhBi", 4, 0, 0, operation, len(body)) + body)
        _, flags, _, kind, length = struct.unpack(">BBhBi", Fields(self.answers.read(9)).take(9))
        answer = Fields(Fields(self.answers.read(length)).take(length))
        for _warning in range(answer.number(2) if flags & 8 else 0):
            answer.text()
        if kind == ERROR:
            raise ServerError(answer.number(), answer.text())
        return answer

    def query(self, words: str, level: str) -> list[list[Any]]:
        """Returns all rows, in one page."""
        body = struct.pack(">i", len(words)) + words.encode() + struct.pack(">hB", LEVELS[level], 0)
        answer = self.ask(QUERY, body)
        return answer.rows() if answer.number() == ROWS else []

    def close(self) -> None:
        self.answers.close()
        self.socket.close()
