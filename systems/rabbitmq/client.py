"""Client of RabbitMQ for Tribunal. It speaks AMQP 0-9-1 itself, so nothing reconnects or repeats.

Each key is a queue. An enqueue succeeds when the server confirms the message. A dequeue fetches a
message and acknowledges it; if the server does not hear this, it delivers the message again.
"""

import json
import select
import struct
from typing import Any

from tribunal_client import Client, Fail, Node, Tcp, serve

# Frames, and methods by class and number.
METHOD, HEADER, BODY, END = 1, 2, 3, b"\xce"
START, START_OK, TUNE, TUNE_OK = (10, 10), (10, 11), (10, 30), (10, 31)
OPEN, OPEN_OK, CONNECTION_CLOSE = (10, 40), (10, 41), (10, 50)
CHANNEL_OPEN, CHANNEL_OPEN_OK, CHANNEL_CLOSE = (20, 10), (20, 11), (20, 40)
DECLARE, DECLARE_OK = (50, 10), (50, 11)
PUBLISH, RETURN, GET, GET_OK, GET_EMPTY = (60, 40), (60, 50), (60, 70), (60, 71), (60, 72)
CONSUME, CONSUME_OK, CANCEL, CANCEL_OK = (60, 20), (60, 21), (60, 30), (60, 31)
DELIVER, ACK, NACK = (60, 60), (60, 80), (60, 120)
CONFIRM, CONFIRM_OK = (85, 10), (85, 11)

# Keys that Tribunal uses: at most 32 at a time, and -1 to ask whether a node serves.
KEYS = range(-1, 32)
# Seconds without a message after which a consumer has probably got all.
SILENCE = 0.1


class NoQueueError(Fail):
    """The server returned a message, because it belongs to no queue."""


class ServerError(Exception):
    """The server refused a request."""


def short(text: str) -> bytes:
    return bytes([len(text)]) + text.encode()


def long(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


class Connection(Client):
    """Connection to one server, with one channel."""

    def __init__(self, node: Node) -> None:
        self.tcp, self.options = Tcp(node), node.options
        # The server numbers the messages of a channel from 1, and confirms them by number.
        self.published = 0
        self.tcp.send(b"AMQP\0\0\x09\x01")
        self.expect(START)
        login = long(b"") + short("PLAIN") + long(b"\0guest\0guest") + short("en_US")
        self.send(START_OK, login, channel=0)
        limits = self.expect(TUNE)
        # The last number is the interval of heartbeats. Without them, an idle client stays connected.
        self.send(TUNE_OK, limits[:6] + struct.pack(">H", 0), channel=0)
        self.send(OPEN, short("/") + short("") + b"\0", channel=0)
        self.expect(OPEN_OK)
        self.call(CHANNEL_OPEN, short(""), CHANNEL_OPEN_OK)
        self.call(CONFIRM, b"\0", CONFIRM_OK)

    def frame(self) -> tuple[int, bytes]:
        kind, _, length = struct.unpack(">BHI", self.tcp.receive(7))
        return kind, self.tcp.receive(length + 1)[:-1]

    def method(self) -> tuple[tuple[int, int], bytes]:
        """Next method with its arguments."""
        kind, payload = self.frame()
        while kind != METHOD:
            kind, payload = self.frame()
        method, arguments = struct.unpack(">HH", payload[:4]), payload[4:]
        if method in (CONNECTION_CLOSE, CHANNEL_CLOSE):
            raise ServerError(arguments[3 : 3 + arguments[2]].decode())
        return method, arguments

    def expect(self, *methods: tuple[int, int]) -> bytes:
        method, arguments = self.method()
        if method not in methods:
            raise ServerError(f"unexpected method {method}")
        return arguments

    def send(
        self, method: tuple[int, int], arguments: bytes, *content: bytes, channel: int = 1
    ) -> None:
        """Sends a method, and the header and body of its message, if it has one."""
        parts = [struct.pack(">HH", *method) + arguments, *content]
        frames = [
            struct.pack(">BHI", kind, channel, len(part)) + part + END
            for kind, part in zip((METHOD, HEADER, BODY), parts, strict=False)
        ]
        self.tcp.send(b"".join(frames))

    def call(self, method: tuple[int, int], arguments: bytes, answer: tuple[int, int]) -> bytes:
        self.send(method, arguments)
        return self.expect(answer)

    def declare(self, queue: str, settings: dict[str, str]) -> None:
        """Creates a durable queue, unless it exists."""
        table = b"".join(short(k) + b"S" + long(v.encode()) for k, v in settings.items())
        self.call(DECLARE, b"\0\0" + short(queue) + b"\x02" + long(table), DECLARE_OK)

    def publish(self, queue: str, body: bytes) -> None:
        """Sends a persistent message and waits for its confirmation."""
        header = struct.pack(">HHQHB", 60, 0, len(body), 0x1000, 2)
        # The last argument demands the message back if there is no such queue.
        self.send(PUBLISH, b"\0\0" + short("") + short(queue) + b"\x01", header, body)
        self.published += 1
        # A confirmation also follows a returned message, and must not count for the next one.
        is_returned, confirmed = False, 0
        while confirmed < self.published:
            method, arguments = self.method()
            if method == RETURN:
                is_returned = True
            elif method in (ACK, NACK):
                (confirmed,) = struct.unpack(">Q", arguments[:8])
            else:
                raise ServerError(f"unexpected method {method}")
        if is_returned:
            raise NoQueueError("there is no such queue")
        if method != ACK:
            raise ServerError("the server did not take the message")

    def content(self) -> Any:
        """Value of a message whose method has been read."""
        _, header = self.frame()
        (length,) = struct.unpack(">Q", header[4:12])
        body = b""
        while len(body) < length:
            body += self.frame()[1]
        return json.loads(body)

    def get(self, queue: str) -> tuple[bytes, Any] | None:
        """Tag and value of the next message; None if the queue is empty."""
        self.send(GET, b"\0\0" + short(queue) + b"\0")
        method, arguments = self.method()
        if method == GET_EMPTY:
            return None
        if method != GET_OK:
            raise ServerError(f"unexpected method {method}")
        return arguments[:8], self.content()

    def consume(self, queue: str) -> list[tuple[bytes, Any]]:
        """Tags and values of most messages in a queue. This is faster than many single requests."""
        consumer = short("drain")
        received: list[tuple[bytes, Any]] = []
        self.call(CONSUME, b"\0\0" + short(queue) + consumer + b"\0" + long(b""), CONSUME_OK)
        is_cancelled = False
        while True:
            if not is_cancelled and not select.select([self.tcp.socket], [], [], SILENCE)[0]:
                self.send(CANCEL, consumer + b"\0")
                is_cancelled = True
            method, arguments = self.method()
            if method == CANCEL_OK:
                return received
            if method != DELIVER:
                raise ServerError(f"unexpected method {method}")
            received.append((arguments[len(consumer) : len(consumer) + 8], self.content()))

    def acknowledge(self, tag: bytes) -> None:
        """Acknowledges all messages up to this one."""
        self.send(ACK, tag + b"\x01")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        queue = f"queue-{key}"
        if f == "enqueue":
            self.publish(queue, json.dumps(value).encode())
            return value
        # Only an empty answer shows that a drain has got all messages.
        found = self.consume(queue) if f == "drain" else []
        while received := self.get(queue):
            found.append(received)
            if f == "dequeue":
                break
        if found:
            self.acknowledge(found[-1][0])
        values = [value for _, value in found]
        if f == "drain":
            return values
        return values[0] if values else None

    def setup(self) -> None:
        settings = {"x-queue-type": "quorum", "x-queue-leader-locator": "balanced"}
        if self.options["queue"] == "mirrored":
            settings = {"x-queue-type": "classic", "x-queue-master-locator": "min-masters"}
        for key in KEYS:
            self.declare(f"queue-{key}", settings)

    def close(self) -> None:
        self.tcp.close()


if __name__ == "__main__":
    serve(Connection)
