"""Client of the workload `broker`. A key is a partition of one topic.

Unlike other clients, it lets its library find the leaders and repeat requests, because Kafka's
protocol relies on both.
"""

import contextlib
import os
import time
from typing import Any

from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic
from consumers import Consumers, next_offsets
from producers import Settings, Transactions, discard, send_all
from tribunal_client import Client, Fail, Node, no_effect, serve, time_left
from wire import TOPIC, Broker


def settings(node: Node) -> Settings:
    return {
        "bootstrap.servers": node.endpoint,
        "socket.timeout.ms": 1500,
        "socket.connection.setup.timeout.ms": 1000,
        "socket.nagle.disable": True,
        "reconnect.backoff.max.ms": 500,
        "retry.backoff.ms": 20,
        "retry.backoff.max.ms": 200,
        "topic.metadata.refresh.interval.ms": 2000,
        "enable.metrics.push": False,
        "log_level": 2,
    }


class Library:
    """Producers and consumers, which all connections of this program share."""

    def __init__(self, node: Node) -> None:
        sending = settings(node) | {"linger.ms": 0, "request.timeout.ms": 1000}
        # `message.timeout.ms` keeps its default. A message that expires makes the library begin a
        # new epoch, in which the broker cannot recognise a repeated message.
        self.plain_settings = sending | {
            "acks": node.options["acks"],
            "enable.idempotence": node.options["idempotence"],
        }
        self.plain = [Producer(self.plain_settings)]
        self.transactions = Transactions(sending)
        self.consumers = Consumers(settings(node) | {"isolation.level": node.options["isolation"]})

    def send(self, messages: list[tuple[int, int]]) -> list[list[int | None]]:
        try:
            return send_all(self.plain[0], messages)
        except KafkaException as exception:
            if exception.args[0].fatal():
                broken, self.plain = self.plain, [Producer(self.plain_settings)]
                discard(broken)
            raise


class Kafka(Client):
    shared: Library | None = None

    def __init__(self, node: Node) -> None:
        self.node = node
        self.partitions()
        if node.process is not None and not Kafka.shared:
            # The first `open` has more time than an operation.
            self.library.transactions.prepare(time_left())

    def partitions(self) -> Any:
        return Broker(self.node.endpoint, time_left()).partitions()

    @property
    def library(self) -> Library:
        Kafka.shared = Kafka.shared or Library(self.node)
        return Kafka.shared

    def setup(self) -> None:
        count = int(self.node.options["keys"])
        replicas = [[(first + it) % 3 + 1 for it in range(3)] for first in range(count)]
        admin = AdminClient(settings(self.node) | {"socket.timeout.ms": 20_000})
        admin.create_topics([NewTopic(TOPIC, count, replica_assignment=replicas)])[TOPIC].result()
        # Kafka creates its topics of transactions and offsets at their first use.
        self.library.transactions.prepare(time_left())
        while True:
            with contextlib.suppress(KafkaException):
                self.library.consumers.committed([0])
                return
            time.sleep(0.2)

    def role(self) -> tuple[str, int]:
        """The leader is that of partition 0."""
        first = self.partitions()[0]
        return "leader" if first.leader_host == self.node.host else "follower", first.epoch

    def close(self) -> None:
        if Kafka.shared:
            Kafka.shared.transactions.hurry()

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        consumers = self.library.consumers
        consumers.follow_group()
        match f:
            case "send":
                return self.library.send([(key, value)])[0]
            case "send-many":
                sent = self.library.send([(partition, it) for _, partition, it in value])
                return [["send", step[1], it] for step, it in zip(value, sent, strict=True)]
            case "txn":
                consumers.taken = []
                try:
                    return self.transaction(value)
                except Fail:
                    consumers.undo_poll()
                    raise
            case "poll" if key is None:
                return consumers.poll()
            case "poll":
                first, most = value if isinstance(value, list) else (value or 0, 10_000)
                with no_effect():
                    return consumers.read(
                        key, first, most, self.node.options["retention-ms"] != "-1"
                    )
            case "committed":
                with no_effect():
                    return consumers.committed(value)
            case "commit":
                consumers.commit(value)
            case "assign":
                consumers.assign(value)
            case "subscribe":
                consumers.subscribe()
        return value

    def transaction(self, steps: list[list[Any]]) -> list[Any]:
        transactions = self.library.transactions
        with no_effect():
            producer = transactions.begin()
        results: list[Any] = []
        self.partial_result = results
        for step in steps:
            if step[0] == "poll":
                # An interrupted poll may have taken messages, so it must not end with `fail`.
                results.append(["poll", self.library.consumers.poll()])
            else:
                # A transaction for which nobody has asked a commit must never show.
                with no_effect():
                    results.append(self.perform(producer, step))
        transactions.commit()
        return results

    def perform(self, producer: Producer, step: list[Any]) -> list[Any]:
        match step:
            case ["send", partition, message]:
                return ["send", partition, self.library.transactions.send(partition, message)]
            case ["commit", offsets]:
                group = self.library.consumers.member.consumer_group_metadata()
                producer.send_offsets_to_transaction(next_offsets(offsets), group, time_left())
            case ["wait", milliseconds]:
                time.sleep(milliseconds / 1000)
            case ["abort"]:
                self.library.transactions.finish(time_left())
                raise Fail("aborted as asked")
        return step


if __name__ == "__main__":
    serve(Kafka)
    # The library's destructors would wait for the brokers.
    os._exit(0)
