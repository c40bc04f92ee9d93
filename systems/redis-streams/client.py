"""Client of the workload `broker` for Redis streams. The message at offset n has the id 0-n."""

from typing import Any

from tribunal_client import Client, Node, Tcp, no_effect, serve

GROUP = "group"
POLL_MESSAGES = 8
# Largest number of messages that one request lists.
LISTED_MAX = 1000

Command = list[Any]


class RedisError(Exception):
    """The server answered with an error."""


def offset(identifier: str) -> int:
    return int(identifier.removeprefix("0-"))


def messages(entries: list[Any]) -> list[list[int]]:
    return [[offset(identifier), int(fields[1])] for identifier, fields in entries]


def polled(streams: list[Any] | None) -> list[Any]:
    return [[int(stream), messages(entries)] for stream, entries in streams or []]


class Streams(Tcp, Client):
    def __init__(self, node: Node) -> None:
        super().__init__(node)
        self.consumer = f"process-{node.process}"
        self.partitions: list[int] = []
        self.call("PING")

    def call(self, *words: Any) -> Any:
        self.send(f"{' '.join(map(str, words))}\r\n".encode())
        return self.answer()

    def answer(self) -> Any:
        line = b""
        while not line.endswith(b"\r\n"):
            line += self.receive(1)
        kind, text = line[:1], line[1:-2].decode()
        if kind == b"-":
            raise RedisError(text)
        if kind in b"+:" or text == "-1":
            return None if text == "-1" else text
        if kind == b"$":
            return self.receive(int(text) + 2)[:-2].decode()
        return [self.answer() for _ in range(int(text))]

    def command(self, step: list[Any]) -> Command:
        if step[0] == "send":
            return ["XADD", step[1], "0-*", "message", step[2]]
        read = ["XREADGROUP", "GROUP", GROUP, self.consumer, "COUNT", POLL_MESSAGES]
        return [*read, "STREAMS", *self.partitions, *[">"] * len(self.partitions)]

    def subscribe(self, partitions: list[int]) -> None:
        self.partitions = partitions
        for partition in partitions:
            try:
                self.call("XGROUP", "CREATE", partition, GROUP, 0, "MKSTREAM")
            except RedisError as error:
                if "BUSYGROUP" not in str(error):
                    raise

    def transaction(self, steps: list[list[Any]]) -> list[Any]:
        with no_effect():
            self.call("MULTI")
            for step in steps:
                self.call(*self.command(step))
        results = zip(steps, self.call("EXEC"), strict=True)
        return [
            ["send", step[1], [offset(it), step[2]]] if step[0] == "send" else ["poll", polled(it)]
            for step, it in results
        ]

    def commit(self, partition: int, last: int) -> None:
        """Acknowledges every message up to this offset, whichever consumer got it."""
        pending = self.call("XPENDING", partition, GROUP, "-", f"0-{last}", LISTED_MAX)
        if pending:
            self.call("XACK", partition, GROUP, *[entry[0] for entry in pending])

    def committed(self, partition: int) -> int:
        """Offset before the first message that was not delivered or not acknowledged."""
        fields = self.call("XINFO", "GROUPS", partition)[0]
        delivered = offset(fields[fields.index("last-delivered-id") + 1])
        first_pending = self.call("XPENDING", partition, GROUP)[1]
        return min(delivered, offset(first_pending) - 1) if first_pending else delivered

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        if f == "send":
            return [offset(self.call(*self.command(["send", key, value]))), value]
        if f == "poll" and key is not None:
            first, most = value or (0, LISTED_MAX)
            return messages(self.call("XRANGE", key, f"0-{first}", "+", "COUNT", most))
        if f in ("poll", "txn") and not self.partitions:
            with no_effect():
                raise ConnectionError("this connection has not subscribed")
        if f == "poll":
            return polled(self.call(*self.command(["poll"])))
        if f == "txn":
            return self.transaction(value)
        if f == "committed":
            return [[partition, self.committed(partition)] for partition in value]
        if f == "subscribe":
            self.subscribe(value)
        else:
            for partition, last in value:
                self.commit(partition, last)
        return value


if __name__ == "__main__":
    serve(Streams)
