"""Commands of the faults: admin.py ACTION HOST PORT. It speaks the protocol, because pymongo loads slowly."""

import socket
import struct
import sys
from typing import Any

import bson
from bson.errors import InvalidBSON

# Exit status for "not now, or unsure".
UNSURE = 75
TIMEOUT_SECONDS = 3
OP_MSG = 2013
# Header, flags, and the kind of the only section.
HEADER = struct.Struct("<iiiiIB")

INDEX = {"key": {"changes": 1}, "name": "changes"}
ACTIONS: dict[str, list[dict[str, Any]]] = {
    "checkpoint": [{"fsync": 1}],
    "compact": [{"compact": "objects", "force": True, "$db": "tribunal"}],
    "rebuild-index": [
        # This drops all indexes but that of _id, so it also succeeds the first time.
        {"dropIndexes": "objects", "index": "*", "$db": "tribunal"},
        {"createIndexes": "objects", "indexes": [INDEX], "$db": "tribunal"},
    ],
    "step-down": [{"replSetStepDown": 2, "secondaryCatchUpPeriodSecs": 1}],
    # One of these does nothing if the chunk is there already.
    "move-chunk": [
        {"moveChunk": "tribunal.objects", "find": {"_id": 0}, "to": shard, "_waitForDelete": True}
        for shard in ("shard-a", "shard-b")
    ],
}


def call(server: socket.socket, command: dict[str, Any]) -> None:
    body = bson.encode(command if "$db" in command else command | {"$db": "admin"})
    server.sendall(HEADER.pack(HEADER.size + len(body), 1, 0, OP_MSG, 0, 0) + body)
    with server.makefile("rb") as reply:
        length = HEADER.unpack(reply.read(HEADER.size))[0]
        answer: dict[str, Any] = bson.decode(reply.read(length - HEADER.size))
    if not answer["ok"]:
        raise OSError(answer["errmsg"])
    print(f"{next(iter(command))} has succeeded")


def main(action: str, host: str, port: str) -> int:
    try:
        with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as server:
            for command in ACTIONS[action]:
                call(server, command)
    except (OSError, struct.error, InvalidBSON) as error:
        print(error)
        return UNSURE
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
