"""Correct objects of the workloads, as docs/clients.md defines their functions."""

from typing import Any

ACCOUNTS, BALANCE = 5, 100
POLL_MAX = 1000


class Refusal(Exception):
    """The operation had no effect."""


class Store:
    """Registers. No subclass changes a value in place, so a shallow copy is a snapshot."""

    def __init__(self) -> None:
        self.data: dict[Any, Any] = {}

    def copy(self) -> Store:
        other = type(self)()
        other.data = dict(self.data)
        return other

    def after_loss(self) -> Store:
        return type(self)()

    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        found = self.data.get(key)
        if f in ("read", "get"):
            return found
        if f == "cas":
            if found == value[0]:
                self.data[key] = value[1]
            return [found, value[1]]
        self.data[key] = (found or "") + value if f == "append" else value
        return value

    def spoil(self, f: str, answer: Any) -> Any:
        """A wrong form of the answer, for objects whose reads may be stale. Otherwise None."""
        return None


class Sets(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        elements = self.data.get(key, [])
        if f == "read":
            return elements
        if f == "contains":
            return value in elements
        self.data[key] = [it for it in elements if it != value] + ([value] if f == "add" else [])
        return value


class Counters(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        total = self.data.get(key, 0)
        if f == "read":
            return total
        self.data[key] = total + (value if f == "add" else 1)
        return value if f == "add" else total + 1


class Queues(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        elements = self.data.get(key, [])
        if f == "enqueue":
            self.data[key] = [*elements, value]
            return value
        if elements and f != "peek":
            self.data[key] = elements[1:] if f == "dequeue" else []
        return elements if f == "drain" else next(iter(elements), None)


class Locks(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        holder, token = self.data.get(key, (None, 0))
        if f == "acquire" and holder is None:
            self.data[key] = (client, token + 1)
            return token + 1
        if f == "release" and holder == client:
            self.data[key] = (None, token)
            return None
        return False


class Bank(Store):
    def __init__(self) -> None:
        self.data = dict.fromkeys(range(ACCOUNTS), BALANCE)

    def after_loss(self) -> Store:
        # The first balances have the right sum, so a return to them would break no promise.
        other = self.copy()
        other.data[max(self.data, key=self.data.__getitem__)] = 0
        return other

    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        if f == "read":
            return list(self.data.items())
        if f == "transfer":
            source, target, amount = (number for _, number in value)
            if self.data[source] < amount:
                raise Refusal
            self.data[source] -= amount
            self.data[target] += amount
        return value

    def spoil(self, f: str, answer: Any) -> Any:
        return [(0, answer[0][1] + 1), *answer[1:]] if f == "read" else None


def satisfies(predicate: list[Any], key: int, value: int) -> bool:
    name, *args = predicate
    if name == "and":
        return all(satisfies(it, key, value) for it in args)
    return bool(args[0] <= key < args[1] if name == "keys" else value % args[0] == args[1])


class Tables(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        return [[name, key, self.step(name, key, argument)] for name, key, argument in value]

    def step(self, name: str, key: Any, value: Any) -> Any:
        if name == "r":
            return self.data.get(key)
        if name == "rp":
            return [row for row in sorted(self.data.items()) if satisfies(key, *row)]
        if name == "delete":
            return self.data.pop(key, None)
        self.data[key] = [*self.data.get(key, []), value] if name == "append" else value
        return value


class Logs(Store):
    """Partitions, and one group whose members go on after the committed offsets."""

    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        if f == "send":
            self.data[key] = [*self.data.get(key, []), value]
            return len(self.data[key]) - 1
        if f == "poll" and key is not None:
            first, most = value or (0, POLL_MAX)
            return self.messages(key, first)[:most]
        if f == "txn":
            return [self.step(*it) for it in value]
        committed = self.data.get("committed", {})
        if f == "poll":
            partitions = [it for it in self.data if it != "committed"]
            batches = [(it, self.messages(it, committed.get(it, -1) + 1)) for it in partitions]
            return [batch for batch in batches if batch[1]]
        if f == "committed":
            return [(it, committed[it]) for it in value if it in committed]
        if f == "commit":
            offsets = {it: max(offset, committed.get(it, 0)) for it, offset in value}
            self.data["committed"] = committed | offsets
        return value

    def messages(self, key: Any, first: int) -> list[tuple[int, Any]]:
        return list(enumerate(self.data.get(key, [])))[first:]

    def step(self, f: str, key: Any = None, value: Any = None) -> list[Any]:
        result = self.apply(f, key, value, 0)
        return [f, key, [result, value]] if f == "send" else [f, result]

    def spoil(self, f: str, answer: Any) -> Any:
        if f != "poll" or not answer:
            return None
        if not isinstance(answer[0][1], list):
            return answer * 2
        return [(key, messages * 2) for key, messages in answer]


class Revisions(Store):
    def apply(self, f: str, key: Any, value: Any, client: int) -> Any:
        events = self.data.get("events", [])
        # Watches begin at revision 1, which is that of the empty store.
        revision = len(events) + 1
        last = {name: (name, content, number) for number, name, content in events}
        rows = sorted(row for row in last.values() if row[1] is not None)
        if f == "read":
            return [revision, [it for it in rows if not value or value[0] <= it[0] < value[1]]]
        if f == "poll":
            first, *ends = value if isinstance(value, list) else [value]
            later = [it for it in events if it[0] >= first]
            return [it for it in later if not ends or ends[0] <= it[1] < ends[1]]
        if f == "delete" and all(row[0] != key for row in rows):
            return [0, revision]
        self.data["events"] = [*events, (revision + 1, key, value)]
        return [value if f == "put" else 1, revision + 1]

    def spoil(self, f: str, answer: Any) -> Any:
        return answer * 2 if f == "poll" else None


OBJECTS: dict[str, type[Store]] = {
    **dict.fromkeys(["register", "kv-append", "consensus", "lww-register"], Store),
    **dict.fromkeys(["set", "g-set", "or-set", "broadcast"], Sets),
    **dict.fromkeys(["counter", "g-counter", "pn-counter", "unique-ids"], Counters),
    **dict.fromkeys(["list-append", "rw-register", "write-skew", "long-fork"], Tables),
    **dict.fromkeys(["monotonic", "predicate"], Tables),
    **dict.fromkeys(["bank", "rebalance"], Bank),
    **dict.fromkeys(["log", "broker"], Logs),
    "queue": Queues,
    "lock": Locks,
    "watch": Revisions,
}
