"""Client of RabbitMQ for Tribunal. It speaks AMQP 0-9-1 itself, so nothing reconnects or repeats.

Each key is a queue. An enqueue succeeds when the server confirms the message. A dequeue fetches a
message and acknowledges it; if the server does not hear this, it delivers the message again.
"""

import json
import select
import socket
import struct
import sys
import time
from typing import Any

Message = dict[str, Any]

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


class NoQueueError(Exception):
    """The server returned a message, because it belongs to no queue."""


class ServerError(Exception):
    """The server refused a request."""


def short(text: str) -> bytes:
    return bytes([len(text)]) + text.encode()


def long(data: bytes) -> bytes:
    return struct.pack(">I", len(data)) + data


class Connection:
    """Connection to one server, with one channel."""

    def __init__(self, endpoint: str, timeout: float) -> None:
        host, port = endpoint.rsplit(":", 1)
        self.deadline = time.monotonic() + timeout
        # The server numbers the messages of a channel from 1, and confirms them by number.
        self.published = 0
        self.socket = socket.create_connection((host, int(port)), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.sendall(b"AMQP\0\0\x09\x01")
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

    def exactly(self, length: int) -> bytes:
        data = b""
        while len(data) < length:
            self.socket.settimeout(max(0.001, self.deadline - time.monotonic()))
            part = self.socket.recv(length - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def frame(self) -> tuple[int, bytes]:
        kind, _, length = struct.unpack(">BHI", self.exactly(7))
        return kind, self.exactly(length + 1)[:-1]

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
        self.socket.sendall(b"".join(frames))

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
            raise NoQueueError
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
            if not is_cancelled and not select.select([self.socket], [], [], SILENCE)[0]:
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


def perform(connection: Connection, message: Message) -> Any:
    """Result of an operation."""
    queue = f"queue-{message['key']}"
    if message["f"] == "enqueue":
        connection.publish(queue, json.dumps(message["value"]).encode())
        return message["value"]
    # Only an empty answer shows that a drain has got all messages.
    found = connection.consume(queue) if message["f"] == "drain" else []
    while received := connection.get(queue):
        found.append(received)
        if message["f"] == "dequeue":
            break
    if found:
        connection.acknowledge(found[-1][0])
    values = [value for _, value in found]
    if message["f"] == "drain":
        return values
    return values[0] if values else None


class Client:
    """Answers the messages of Tribunal."""

    def __init__(self) -> None:
        self.connection: Connection | None = None

    def answer(self, message: Message) -> Message:
        timeout = message["timeout_ms"] / 1000
        if message["type"] == "invoke":
            if not self.connection:
                return {"type": "fail", "error": "no connection"}
            self.connection.deadline = time.monotonic() + timeout
            return {"type": "ok", "value": perform(self.connection, message)}
        if self.connection:
            self.connection.socket.close()
            self.connection = None
        self.connection = Connection(message["endpoint"], timeout)
        if message["type"] == "setup":
            settings = {"x-queue-type": "quorum", "x-queue-leader-locator": "balanced"}
            if message["options"]["queue"] == "mirrored":
                settings = {"x-queue-type": "classic", "x-queue-master-locator": "min-masters"}
            for key in KEYS:
                self.connection.declare(f"queue-{key}", settings)
        return {"type": "ok"}


def main() -> None:
    client = Client()
    for line in sys.stdin:
        message: Message = json.loads(line)
        try:
            answer = client.answer(message)
        except NoQueueError:
            answer = {"type": "fail", "error": "there is no such queue"}
        except (OSError, ServerError, struct.error) as error:
            # Without a connection, nothing was sent.
            answer = {
                "type": "fail" if message["type"] != "invoke" else "info",
                "error": repr(error),
            }
        print(json.dumps({"id": message["id"], **answer}), flush=True)


if __name__ == "__main__":
    main()
