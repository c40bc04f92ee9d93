"""Consumers of one client program."""

import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, TopicPartition
from tribunal_client import time_left
from wire import TOPIC

POLL_MESSAGES = 16
POLL_SECONDS = 0.05
HELD_MAX = 1000
# A rebalance takes about a second, so only one of this many `subscribe` joins the group anew.
REJOIN_INTERVAL = 4

Entry = list[int | None]


def entry_of(message: Message) -> Entry:
    return [message.offset(), int(message.value() or b"")]


def next_offsets(last_offsets: list[list[int]]) -> list[TopicPartition]:
    """Kafka commits the offset after the last message."""
    return [TopicPartition(TOPIC, partition, last + 1) for partition, last in last_offsets]


def require_success(partitions: list[TopicPartition]) -> list[TopicPartition]:
    for partition in partitions:
        if partition.error:
            raise KafkaException(partition.error)
    return partitions


class Consumers:
    """A member of the group, a consumer of assigned partitions, and a reader of one partition."""

    def __init__(self, settings: dict[str, Any]) -> None:
        common = settings | {"group.id": "group", "enable.auto.commit": False}
        polling = common | {"auto.offset.reset": "earliest", "fetch.wait.max.ms": 100}
        self.member = Consumer(polling | {"group.protocol": "consumer"})
        self.outsider = Consumer(polling)
        reading = {"auto.offset.reset": "error", "enable.partition.eof": True}
        self.reader = Consumer(common | reading | {"fetch.wait.max.ms": 10})
        # Number of `subscribe` since the last `assign`.
        self.subscriptions = 0
        # Messages of the member that its next polls return; `None` where a rebalance came.
        self.held: deque[Message | None] = deque()
        # Messages of the member's poll in the current operation.
        self.taken: list[Message] = []
        # The library's commit has no time limit.
        self.committer = ThreadPoolExecutor(1)

    def subscribe(self) -> None:
        if self.subscriptions % REJOIN_INTERVAL == 0:
            self.outsider.unassign()
            self.member.unsubscribe()
            self.member.subscribe([TOPIC], on_assign=lambda *_: self.held.append(None))
        self.subscriptions += 1

    def follow_group(self, wait: float = 0) -> None:
        """The library gives up and takes partitions only in a poll, and the group waits for that."""
        while self.subscriptions and len(self.held) < HELD_MAX:
            if (message := self.member.poll(wait)) is None:
                return
            self.held.append(message)
            wait = 0

    def assign(self, partitions: list[int]) -> None:
        """Goes on from the offsets of the group."""
        self.member.unsubscribe()
        self.outsider.assign([TopicPartition(TOPIC, it) for it in partitions])
        self.subscriptions = 0

    def poll(self) -> list[tuple[int, list[Entry]]]:
        if self.subscriptions:
            messages = self.taken = self.take_held()
        else:
            messages = self.outsider.consume(POLL_MESSAGES, POLL_SECONDS)
        batches: dict[int, list[Entry]] = {}
        for message in messages:
            if not message.error():
                batches.setdefault(message.partition() or 0, []).append(entry_of(message))
        return list(batches.items())

    def undo_poll(self) -> None:
        """Kafka leaves it to the application to go back after a transaction has failed."""
        self.held.extendleft([None, *reversed(self.taken)])
        self.taken = []

    def take_held(self) -> list[Message]:
        """Stops at a rebalance, which may move a member only between two polls."""
        self.follow_group(0 if self.held else POLL_SECONDS)
        taken: list[Message] = []
        while self.held and len(taken) < POLL_MESSAGES:
            if (message := self.held.popleft()) is not None:
                taken.append(message)
            elif taken:
                break
        return taken

    def commit(self, last_offsets: list[list[int]]) -> None:
        offsets = next_offsets(last_offsets)
        done = self.committer.submit(
            lambda: self.member.commit(offsets=offsets, asynchronous=False)
        )
        try:
            require_success(done.result(time_left()))
        finally:
            done.cancel()

    def committed(self, partitions: list[int]) -> list[list[int]]:
        asked = [TopicPartition(TOPIC, it) for it in partitions]
        listed = require_success(self.member.committed(asked, time_left()))
        return [[it.partition, it.offset - 1] for it in listed if it.offset >= 0]

    def log_start(self, partition: int) -> int:
        ends = self.reader.get_watermark_offsets(TopicPartition(TOPIC, partition), time_left())
        if ends is None:
            raise TimeoutError("no answer")
        return ends[0]

    def read(self, partition: int, first: int, most: int, has_retention: bool) -> list[Entry]:
        """Reads one partition outside the group."""
        start = self.log_start(partition) if has_retention else 0
        self.reader.assign([TopicPartition(TOPIC, partition, max(first, start))])
        entries: list[Entry] = []
        try:
            while len(entries) < most and (message := self.next_message()):
                entries.append(entry_of(message))
        finally:
            self.reader.unassign()
        if has_retention and not entries:
            # Retention may have overtaken the read.
            start = self.log_start(partition)
        return [[start, None], *entries] if start > 0 else entries

    def next_message(self) -> Message | None:
        """`None` at the end of the partition, and outside of it."""
        end = time.monotonic() + time_left()
        while (message := self.reader.poll(time_left())) is None:
            if time.monotonic() >= end:
                raise TimeoutError("no answer")
        error = message.error()
        if error and error.code() not in (KafkaError._PARTITION_EOF, KafkaError._AUTO_OFFSET_RESET):
            raise KafkaException(error)
        return None if error else message
