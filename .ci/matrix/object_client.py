"""Client of object_server.py. It does without Tribunal's module, which takes longer to load."""

import json
import socket
import sys
from typing import Any

TIMEOUT_SECONDS = 1.5


def address_of(endpoint: str) -> tuple[str, int]:
    host, port = endpoint.rsplit(":", 1)
    return host, int(port)


class Connection:
    def __init__(self, endpoint: str) -> None:
        self.socket = socket.socket()
        self.socket.settimeout(TIMEOUT_SECONDS)
        host, port = address_of(endpoint)
        # A host in bytes needs no codec, which would be another import.
        self.socket.connect((host.encode(), port))

    def ask(self, request: list[Any]) -> dict[str, Any]:
        line = b""
        try:
            self.socket.sendall(json.dumps(request).encode() + b"\n")
            while not line.endswith(b"\n"):
                data = self.socket.recv(65536)
                if not data:
                    raise ConnectionResetError
                line += data
        except OSError as error:
            return {"type": "info", "error": repr(error)}
        return dict(json.loads(line))


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        if message["type"] == "open":
            workload, process = message["workload"], message["process"]
            try:
                connection = Connection(message["endpoint"])
                answer = {"type": "ok" if connection.ask([])["type"] == "ok" else "fail"}
            except OSError as error:
                answer = {"type": "fail", "error": repr(error)}
        else:
            call = [message["f"], message["key"], message["value"], process]
            answer = connection.ask([workload, *call])
        print(json.dumps({"id": message["id"]} | answer), flush=True)


if __name__ == "__main__":
    main()
