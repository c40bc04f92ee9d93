"""Requests to one broker. The library would choose the broker itself, and cannot move replicas."""

import socket
import struct
from dataclasses import dataclass

TOPIC = "messages"
METADATA, ELECT_LEADERS, ALTER_CONFIGS, REASSIGN = 3, 43, 44, 45


def text(words: str) -> bytes:
    return struct.pack(">h", len(words)) + words.encode()


def numbers(*values: int) -> bytes:
    return struct.pack(f">{len(values)}i", *values)


class Answer:
    """Fields of an answer, in their order."""

    def __init__(self, data: bytes) -> None:
        self.data = data

    def take(self, length: int) -> bytes:
        taken, self.data = self.data[:length], self.data[length:]
        if len(taken) < length:
            raise ConnectionError("the answer is too short")
        return taken

    def number(self, length: int = 4) -> int:
        return int.from_bytes(self.take(length), "big", signed=True)

    def numbers(self) -> list[int]:
        return [self.number() for _ in range(self.number())]

    def text(self) -> str:
        return self.take(max(self.number(2), 0)).decode()


@dataclass
class Partition:
    leader: int
    leader_host: str | None
    epoch: int
    replicas: list[int]


@dataclass
class Broker:
    endpoint: str
    timeout: float

    def ask(self, api: int, version: int, body: bytes) -> Answer:
        request = struct.pack(">hhi", api, version, 1) + text("tribunal") + body
        host, port = self.endpoint.rsplit(":", 1)
        with socket.create_connection((host, int(port)), self.timeout) as connection:
            connection.sendall(numbers(len(request)) + request)
            with connection.makefile("rb") as answers:
                answer = Answer(answers.read(Answer(answers.read(4)).number()))
        answer.number()
        return answer

    def partitions(self) -> dict[int, Partition]:
        """Partitions of the topic, as this broker knows them."""
        answer = self.ask(METADATA, 7, numbers(1) + text(TOPIC) + b"\0")
        _throttled, hosts = answer.number(), {}
        for _ in range(answer.number()):
            broker, host, _port = answer.number(), answer.text(), answer.number()
            hosts[broker], _rack = host, answer.text()
        _cluster, _controller, _topics = answer.text(), answer.number(), answer.number()
        _error, _topic, _is_internal = answer.number(2), answer.text(), answer.number(1)
        partitions = {}
        for _ in range(answer.number()):
            _error, index = answer.number(2), answer.number()
            leader, epoch, replicas = answer.number(), answer.number(), answer.numbers()
            _in_sync, _offline = answer.numbers(), answer.numbers()
            partitions[index] = Partition(leader, hosts.get(leader), epoch, replicas)
        return partitions

    def reassign(self, replicas: dict[int, list[int]]) -> None:
        """Sets the replicas of up to 126 partitions. The first of each is the preferred leader."""
        # This request has the compact form: one more than each length, and 0 after each structure.
        body = b"\0" + numbers(3000) + bytes([2, len(TOPIC) + 1]) + TOPIC.encode()
        body += bytes([len(replicas) + 1])
        for index, brokers in replicas.items():
            body += numbers(index) + bytes([len(brokers) + 1]) + numbers(*brokers) + b"\0"
        self.ask(REASSIGN, 0, body + b"\0\0")

    def elect_preferred(self, partitions: list[int]) -> None:
        topics = numbers(1) + text(TOPIC) + numbers(len(partitions), *partitions)
        self.ask(ELECT_LEADERS, 1, b"\0" + topics + numbers(3000))

    def configure(self, name: str, value: str | None) -> None:
        """Sets an option of the topic; `None` restores the broker's default."""
        change = b"\1\xff\xff" if value is None else b"\0" + text(value)
        body = numbers(1) + b"\2" + text(TOPIC) + numbers(1) + text(name) + change + b"\0"
        answer = self.ask(ALTER_CONFIGS, 0, body)
        _throttled, _resources, error = answer.number(), answer.number(), answer.number(2)
        if error:
            raise OSError(f"error {error}: {answer.text()}")
