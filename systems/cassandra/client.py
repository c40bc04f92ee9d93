"""Client of Cassandra. It asks only its own node, whose clock then orders the writes."""

from typing import Any

from cql import READ_TIMEOUT, UNAVAILABLE, WRITE_TIMEOUT, Connection, ServerError
from tribunal_client import Client, GivenUp, Node, no_effect, serve


class Cassandra(Client):
    def __init__(self, node: Node) -> None:
        self.options, self.workload = node.options, node.workload
        self.connection = Connection(node.endpoint)

    def close(self) -> None:
        self.connection.close()

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        if self.workload == "counter":
            return self.on_counter(f, key, value)
        if self.workload in ("set", "or-set"):
            return self.on_set(f, key, value)
        return self.on_register(f, key, value)

    def read(self, query: str, level: str | None = None) -> list[Any]:
        """Returns the first column."""
        with no_effect():
            return [row[0] for row in self.connection.query(query, level or self.options["read"])]

    def write(self, query: str) -> list[list[Any]]:
        """After any error, a hint or a repair may still spread the write."""
        return self.connection.query(query, self.options["write"])

    def on_register(self, f: str, key: int, value: Any) -> Any:
        if f == "read":
            found = self.read(f"SELECT v FROM test.registers WHERE k = {key}", "SERIAL")
            return found[0] if found else None
        old, new = value if f == "cas" else (None, value)
        # Nobody writes `never`, so that condition only makes the write a lightweight transaction.
        condition = f"{'v' if f == 'cas' else 'never'} = {'null' if old is None else old}"
        try:
            [[is_applied, *found]] = self.write(
                f"UPDATE test.registers SET v = {new} WHERE k = {key} IF {condition}"
            )
        except ServerError as error:
            # The next round of Paxos on this key completes the proposal, or replaces it for good.
            if error.code in (UNAVAILABLE, WRITE_TIMEOUT, READ_TIMEOUT):
                raise GivenUp(str(error)) from error
            raise
        return value if is_applied else [found[0] if found else None, new]

    def on_set(self, f: str, key: int, value: Any) -> Any:
        if f == "read":
            return self.read(f"SELECT e FROM test.sets WHERE k = {key}")
        if f == "contains":
            return bool(self.read(f"SELECT e FROM test.sets WHERE k = {key} AND e = {value}"))
        if f == "remove":
            self.write(f"DELETE FROM test.sets WHERE k = {key} AND e = {value}")
        else:
            self.write(f"INSERT INTO test.sets (k, e) VALUES ({key}, {value})")
        return value

    def on_counter(self, f: str, key: int, value: Any) -> Any:
        if f == "read":
            return sum(self.read(f"SELECT n FROM test.counters WHERE k = {key}"))
        self.write(f"UPDATE test.counters SET n = n + {value} WHERE k = {key}")
        return value


if __name__ == "__main__":
    serve(Cassandra)
