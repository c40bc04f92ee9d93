#!/usr/bin/env python3
"""A node that speaks Maelstrom's protocol, as an example and for Tribunal's own tests.

It serves the workloads echo, unique-ids, broadcast, g-set, lin-kv, kafka, txn-list-append and
txn-rw-register, and with the argument `counter` also g-counter and pn-counter. Other arguments
switch on mistakes that Tribunal finds:

  once     tells each neighbour each element once, so that a partition loses it
  random   draws ids from a small range
  stale    answers reads of lin-kv from its own memory
  hide     returns only the first five messages of a log
  alone    performs transactions on its own data
"""

import json
import random
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

Body = dict[str, Any]

GOSSIP_INTERVAL = 0.1
"""Seconds between two messages to the same neighbour."""


class Node:
    """A node with its elements and counts."""

    def __init__(self, arguments: list[str]) -> None:
        self.arguments = arguments
        self.name = ""
        self.others: list[str] = []
        self.elements: set[int] = set()
        self.counts: dict[str, list[int]] = {}
        self.cache: dict[str, Any] = {}
        self.logs: dict[str, list[Any]] = {}
        self.committed: dict[str, int] = {}
        self.data: dict[int, Any] = {}
        self.first = ""
        self.last = 0
        self.waiting: dict[int, Callable[[Body], None]] = {}
        self.lock = threading.RLock()

    def send(self, to: str, body: Body) -> None:
        """Sends a message."""
        with self.lock:
            print(json.dumps({"src": self.name, "dest": to, "body": body}), flush=True)

    def ask(self, to: str, body: Body, then: Callable[[Body], None]) -> None:
        """Sends a request and passes the answer on."""
        self.last += 1
        self.waiting[self.last] = then
        self.send(to, {**body, "msg_id": self.last})

    def gossip(self) -> None:
        """Tells the others everything, again and again."""
        while True:
            time.sleep(GOSSIP_INTERVAL)
            with self.lock:
                body = {"type": "gossip", "all": sorted(self.elements), "counts": self.counts}
                for other in self.others:
                    self.send(other, body)

    def merge(self, body: Body) -> None:
        """Adds what another node knows."""
        self.elements.update(body["all"])
        for node, (up, down) in body["counts"].items():
            own = self.counts.setdefault(node, [0, 0])
            self.counts[node] = [max(own[0], up), max(own[1], down)]

    def add_element(self, element: int) -> None:
        """Adds an element."""
        self.elements.add(element)
        if "once" in self.arguments:
            for other in self.others:
                self.send(other, {"type": "gossip", "all": [element], "counts": {}})

    def add_amount(self, delta: int) -> None:
        """Counts up or down."""
        own = self.counts.setdefault(self.name, [0, 0])
        own[0 if delta >= 0 else 1] += abs(delta)

    def total(self) -> int:
        """Value of the counter."""
        return sum(up - down for up, down in self.counts.values())

    def forward(self, client: str, body: Body) -> Body | None:
        """Lets the service lin-kv perform a request."""
        key = str(body["key"])
        if body["type"] == "read" and "stale" in self.arguments and key in self.cache:
            return {"type": "read_ok", "value": self.cache[key]}

        def then(answer: Body) -> None:
            if answer["type"] == "read_ok":
                self.cache[key] = answer["value"]
            self.send(client, {**answer, "in_reply_to": body["msg_id"]})

        self.ask("lin-kv", body, then)
        return None

    def ask_first(self, client: str, body: Body) -> None:
        """Lets the first node answer a request."""
        self.ask(
            self.first,
            body,
            lambda answer: self.send(client, {**answer, "in_reply_to": body["msg_id"]}),
        )

    def transaction(self, client: str, body: Body) -> Body | None:
        """Performs a transaction. The first node keeps all data."""
        if self.name != self.first and "alone" not in self.arguments:
            self.ask_first(client, body)
            return None
        steps = []
        for name, key, value in body["txn"]:
            if name == "w":
                self.data[key] = value
            elif name == "append":
                self.data[key] = [*self.data.get(key, []), value]
            steps.append([name, key, self.data.get(key) if name == "r" else value])
        return {"type": "txn_ok", "txn": steps}

    def log(self, client: str, body: Body) -> Body | None:
        """Handles a request for a log. The first node keeps all of them."""
        if self.name != self.first:
            self.ask_first(client, body)
            return None
        if body["type"] == "send":
            entries = self.logs.setdefault(body["key"], [])
            entries.append(body["msg"])
            return {"type": "send_ok", "offset": len(entries) - 1}
        if body["type"] == "commit_offsets":
            self.committed.update(body["offsets"])
            return {"type": "commit_offsets_ok"}
        if body["type"] == "list_committed_offsets":
            offsets = {key: self.committed[key] for key in body["keys"] if key in self.committed}
            return {"type": "list_committed_offsets_ok", "offsets": offsets}
        end = 5 if "hide" in self.arguments else None
        found = {
            key: list(enumerate(self.logs.get(key, [])))[offset:end]
            for key, offset in body["offsets"].items()
        }
        return {"type": "poll_ok", "msgs": found}

    def handle(self, sender: str, body: Body) -> Body | None:
        """Handles a message. Returns the answer, if there is one now."""
        kind = body["type"]
        if body.get("in_reply_to") is not None:
            self.waiting.pop(body["in_reply_to"], lambda _: None)(body)
            return None
        if kind == "gossip":
            self.merge(body)
            return None
        if kind == "init":
            self.name = body["node_id"]
            self.first = body["node_ids"][0]
            self.others = [node for node in body["node_ids"] if node != self.name]
            if "once" not in self.arguments:
                threading.Thread(target=self.gossip, daemon=True).start()
        elif kind == "echo":
            return {"type": "echo_ok", "echo": body["echo"]}
        elif kind == "generate":
            self.last += 1
            unique = f"{self.name}-{self.last}"
            drawn = random.randrange(1000) if "random" in self.arguments else unique
            return {"type": "generate_ok", "id": drawn}
        elif kind == "broadcast":
            self.add_element(body["message"])
        elif kind == "add" and "element" in body:
            self.add_element(body["element"])
        elif kind == "add":
            self.add_amount(body["delta"])
        elif "key" in body and kind in ("read", "write", "cas"):
            return self.forward(sender, body)
        elif kind == "read":
            elements = sorted(self.elements)
            value = self.total() if "counter" in self.arguments else elements
            return {"type": "read_ok", "messages": elements, "value": value}
        elif kind in ("send", "poll", "commit_offsets", "list_committed_offsets"):
            return self.log(sender, body)
        elif kind == "txn":
            return self.transaction(sender, body)
        elif kind != "topology":
            return {"type": "error", "code": 10, "text": f"{kind} is not supported"}
        return {"type": f"{kind}_ok"}


def main() -> None:
    """Handles messages until standard input ends."""
    node = Node(sys.argv[1:])
    for line in sys.stdin:
        message = json.loads(line)
        body = message["body"]
        with node.lock:
            answer = node.handle(message["src"], body)
            if answer is not None:
                node.send(message["src"], {**answer, "in_reply_to": body.get("msg_id")})


if __name__ == "__main__":
    main()
