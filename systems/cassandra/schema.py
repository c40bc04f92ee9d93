"""Creates the tables: `schema.py ENDPOINT,… GC_GRACE_SECONDS`. The step's time limit ends it."""

import sys
import time

from cql import Connection, ServerError

TABLES = {
    "registers": "(k bigint PRIMARY KEY, v bigint, never int)",
    "sets": "(k bigint, e bigint, PRIMARY KEY (k, e))",
    "counters": "(k bigint PRIMARY KEY, n counter)",
}


def wait_for(node: Connection, query: str, level: str, rows: int = 0) -> None:
    """Repeats the query until it succeeds with this many complete rows."""
    while True:
        try:
            if sum(all(row) for row in node.query(query, level)) >= rows:
                return
        except ServerError as error:
            print(f"{query}: {error}", flush=True)
        time.sleep(0.3)


def main() -> None:
    endpoints, grace = sys.argv[1:]
    nodes = [Connection(it, 60) for it in endpoints.split(",")]
    for node in nodes:
        wait_for(node, "SELECT tokens FROM system.peers_v2", "ONE", len(nodes) - 1)
    copies = "{'class': 'SimpleStrategy', 'replication_factor': 3}"
    nodes[0].query(f"CREATE KEYSPACE test WITH replication = {copies}", "ONE")
    for name, columns in TABLES.items():
        nodes[0].query(f"CREATE TABLE test.{name} {columns} WITH gc_grace_seconds = {grace}", "ONE")
    for node in nodes:
        for name in TABLES:
            wait_for(node, f"SELECT k FROM test.{name} WHERE k = -1", "ALL")


if __name__ == "__main__":
    main()
