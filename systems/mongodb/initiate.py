"""Makes a replica set of running servers, and waits until all follow one primary.

Usage: initiate.py NAME MEMBERS ELECTION_MS, with the members' addresses between commas.
Servers that were started with --configsvr become the config servers of a sharded cluster.
"""

import sys
import time
from typing import Any

from pymongo import MongoClient
from pymongo.errors import AutoReconnect

# Seconds between two questions. The step's `within` limits the wait.
INTERVAL = 0.2


def has_joined(server: MongoClient[Any]) -> bool:
    try:
        state = server.admin.command("isMaster")
    except AutoReconnect:
        return False
    if state.get("primary") == state.get("me"):
        return bool(state["ismaster"])
    return bool(state["secondary"]) and "primary" in state


def main() -> None:
    name, members, election_ms = sys.argv[1], sys.argv[2].split(","), int(sys.argv[3])
    servers = [MongoClient[Any](member, directConnection=True) for member in members]
    admin = servers[0].admin
    config = {
        "_id": name,
        "configsvr": "--configsvr" in admin.command("getCmdLineOpts")["argv"],
        "members": [{"_id": index, "host": host} for index, host in enumerate(members)],
        "settings": {
            "electionTimeoutMillis": election_ms,
            # The ratio of MongoDB's defaults.
            "heartbeatIntervalMillis": election_ms // 5,
        },
    }
    admin.command("replSetInitiate", config)
    for member, server in zip(members, servers):
        print(f"waiting for {member}", flush=True)
        while not has_joined(server):
            time.sleep(INTERVAL)


if __name__ == "__main__":
    main()
