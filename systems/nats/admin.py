"""Commands of the faults: admin.py ACTION HOST PORT."""

import json
import os
import socket
import sys
import time
from typing import Any

# Exit status for "not now, or unsure".
UNSURE = 75
TIMEOUT_SECONDS = 2


def call(address: tuple[str, int], verb: str, **request: object) -> Any:
    """Sends a request about the stream to JetStream, and returns the answer."""
    inbox, body = f"_INBOX.{os.urandom(8).hex()}", json.dumps(request) if request else ""
    with socket.create_connection(address, TIMEOUT_SECONDS) as server:
        lines = server.makefile("rb")
        lines.readline()
        publish = f"PUB $JS.API.STREAM.{verb}.tribunal {inbox} {len(body)}\r\n{body}"
        server.sendall(f'CONNECT {{"verbose":false}}\r\nSUB {inbox} 1\r\n{publish}\r\n'.encode())
        if not any(line.startswith(b"MSG ") for line in lines):
            raise ConnectionError("the server closed the connection")
        answer = json.loads(lines.readline())
    if "error" in answer:
        raise OSError(answer["error"])
    return answer


def perform(action: str, address: tuple[str, int]) -> str:
    if action == "step-down":
        call(address, "LEADER.STEPDOWN")
        return "the leader has stepped down"
    if action == "purge-markers":
        return f"purged {call(address, 'PURGE', filter='marker')['purged']} markers"
    if action == "update-stream":
        config = call(address, "INFO")["config"] | {"description": f"updated at {time.time():.3f}"}
        return str(call(address, "UPDATE", **config)["config"]["description"])
    sys.exit(f"there is no action '{action}'")


def main(action: str, host: str, port: str) -> int:
    try:
        print(perform(action, (host, int(port))))
    except (OSError, ValueError) as error:
        print(error)
        return UNSURE
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
