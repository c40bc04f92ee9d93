"""Customers who compete for the three seats of a row."""

from collections.abc import Iterable
from random import Random

from tribunal_operations import Json, Workload, operation, serve_workload

# Each operation without an outcome makes the search of its key longer, so rows change.
OPERATIONS_PER_ROW = 300


class Customers(Workload):
    functions = ("hold", "confirm", "release", "look")
    probe = operation("look", "0A")

    def __init__(self) -> None:
        self.count = 0
        self.used: set[str] = set()
        self.held: dict[int, str] = {}

    def next(self, client: int, random: Random) -> Json:
        self.count += 1
        if client in self.held:
            f, seat = random.choice(["confirm", "release"]), self.held[client]
        else:
            f = random.choice(self.functions)
            seat = f"{1 + self.count // OPERATIONS_PER_ROW}{random.choice('ABC')}"
        self.used.add(seat)
        return operation(f, seat, None if f == "look" else {"by": client})

    def completed(self, client: int, outcome: Json) -> None:
        if outcome["f"] == "hold" and (outcome.get("result") or outcome["type"] == "info"):
            self.held[client] = outcome["key"]
        elif outcome["f"] == "release" and outcome["type"] == "ok":
            self.held.pop(client, None)

    def final(self) -> Iterable[Json]:
        return [operation("look", seat) for seat in sorted(self.used)]


serve_workload(Customers())
