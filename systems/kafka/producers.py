"""Producers of one client program. As in an application, they outlast a connection."""

import contextlib
import os
import threading
from typing import Any

from confluent_kafka import KafkaError, KafkaException, Message, Producer
from tribunal_client import time_left
from wire import TOPIC

Settings = dict[str, Any]
DISCARD_SECONDS = 2


def send_all(producer: Producer, messages: list[tuple[int, int]]) -> list[list[int | None]]:
    """Sends each message to its partition, all at once, and returns their offsets and values."""
    reports: dict[int, tuple[KafkaError | None, int | None]] = {}

    def report(error: KafkaError | None, message: Message) -> None:
        reports[int(message.value() or b"")] = error, message.offset()

    for partition, value in messages:
        producer.produce(TOPIC, str(value), partition=partition, on_delivery=report)
    while len(reports) < len(messages):
        producer.poll(time_left())
    results = []
    for _, value in messages:
        error, offset = reports[value]
        if error:
            raise KafkaException(error)
        results.append([offset if offset is not None and offset >= 0 else None, value])
    return results


def discard(holder: list[Producer]) -> None:
    """Drops the last reference later and in another thread, because that waits for the brokers."""
    timer = threading.Timer(DISCARD_SECONDS, holder.clear)
    timer.daemon = True
    timer.start()


class Transactions:
    """Transactional producer.

    It repeats a commit that has timed out. After any other error a new producer takes over, whose
    higher epoch ends the open transaction.
    """

    def __init__(self, settings: Settings) -> None:
        own = {"transactional.id": f"client-{os.getpid()}", "transaction.timeout.ms": 15_000}
        self.settings = settings | own
        self.current: list[Producer] = []
        # Name of the method that must succeed before the next transaction.
        self.unfinished: str | None = None

    def prepare(self, seconds: float) -> None:
        if self.unfinished == "abort_transaction":
            self.replace()
        if not self.current:
            self.unfinished = "init_transactions"
            self.current.append(Producer(self.settings))
        self.finish(seconds)

    def begin(self) -> Producer:
        self.prepare(time_left())
        self.unfinished = "abort_transaction"
        self.current[0].begin_transaction()
        return self.current[0]

    def send(self, partition: int, value: int) -> list[int | None]:
        return send_all(self.current[0], [(partition, value)])[0]

    def replace(self) -> None:
        old, self.current = self.current, []
        discard(old)

    def commit(self) -> None:
        self.unfinished = "commit_transaction"
        self.finish(time_left())

    def hurry(self) -> None:
        """Starts to end a transaction that has failed, because consumers wait for it."""
        with contextlib.suppress(KafkaException):
            self.prepare(0.01)

    def finish(self, seconds: float) -> None:
        """Aborts the open transaction, unless its commit has begun."""
        if not self.unfinished or not self.current:
            return
        try:
            getattr(self.current[0], self.unfinished)(seconds)
        except KafkaException as exception:
            if not exception.args[0].retriable():
                self.replace()
            raise
        self.unfinished = None
