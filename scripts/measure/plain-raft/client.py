"""Client of `tribunal node`. Its messages are those of nodes/src/request.rs, in postcard's format."""

import itertools
import json
import zlib
from collections.abc import Iterator
from typing import Any

from tribunal_client import Client, Fail, Node, Tcp, no_effect, serve

PROTOCOL = 3
OPEN_SESSION, COMMAND = 0, 1
SESSION, DONE, REFUSED = 0, 1, 2
NIL, INT, TEXT, LIST = range(4)
TXN = 7


def numbers(*values: int) -> bytes:
    data = bytearray()
    for value in values:
        rest = value
        while rest > 127:
            data.append(rest & 127 | 128)
            rest >>= 7
        data.append(rest)
    return bytes(data)


def number(data: Iterator[int]) -> int:
    byte = next(data)
    return byte if byte < 128 else byte & 127 | number(data) << 7


def encode(value: Any) -> bytes:
    if value is None:
        return numbers(NIL)
    if isinstance(value, int):
        return numbers(INT, value << 1 ^ value >> 63)
    if isinstance(value, str):
        return numbers(TEXT, len(value.encode())) + value.encode()
    return numbers(LIST, len(value)) + b"".join(map(encode, value))


def decode(data: Iterator[int]) -> Any:
    tag = number(data)
    if tag == NIL:
        return None
    size = number(data)
    if tag == INT:
        return size >> 1 ^ -(size & 1)
    if tag == TEXT:
        return bytes(itertools.islice(data, size)).decode()
    return [decode(data) for _ in range(size)]


class Transactions(Client):
    """Connection to one node, which forwards to the leader."""

    # A session outlasts its connection, because only a leader with a majority can open one.
    session: int | None = None
    ids = itertools.count(1)

    def __init__(self, node: Node) -> None:
        self.tcp = Tcp(node)
        assert number(self.receive()) == PROTOCOL

    def receive(self) -> Iterator[int]:
        return iter(self.tcp.receive(int.from_bytes(self.tcp.receive(4), "big")))

    def call(self, body: bytes, expected: int) -> Iterator[int]:
        sent = next(self.ids)
        request = numbers(sent, 0) + body
        request += zlib.crc32(request).to_bytes(4, "big")
        self.tcp.send(len(request).to_bytes(4, "big") + request)
        answer = self.receive()
        answered, kind = number(answer), number(answer)
        if (answered, kind) == (sent, REFUSED):
            raise Fail(f"refusal {number(answer)}")
        if (answered, kind) != (sent, expected):
            raise OSError("the outcome is unknown")
        return answer

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        assert f == "txn"
        if Transactions.session is None:
            with no_effect():
                Transactions.session = number(self.call(numbers(OPEN_SESSION), SESSION))
        command = numbers(COMMAND, Transactions.session, next(self.ids), TXN)
        answer = self.call(command + encode(key) + encode(value), DONE)
        return decode(answer) if number(answer) else value

    def close(self) -> None:
        self.tcp.close()


class Roles(Client):
    """Connection to a node's admin port. It ignores the notes that the node sends by itself."""

    def __init__(self, node: Node) -> None:
        self.tcp = Tcp(node)
        self.lines = self.tcp.socket.makefile("rb")
        self.ask({"hello": {"token": "plain", "all_notes": False}})

    def ask(self, question: Any) -> Any:
        self.tcp.send(json.dumps({"number": 0, "ask": question}).encode() + b"\n")
        return next(it["reply"]["reply"] for it in map(json.loads, self.lines) if "reply" in it)

    def role(self) -> tuple[str, int]:
        told = self.ask("role")["role"]
        return told["role"], told["term"]

    def close(self) -> None:
        self.lines.close()
        self.tcp.close()


if __name__ == "__main__":
    serve(Transactions, Roles)
