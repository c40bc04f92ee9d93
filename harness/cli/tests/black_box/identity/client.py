"""Client of `server.py`."""

import json
import socket
from typing import Any

from tribunal_client import Client, serve


class Registers(Client):
    def __init__(self, node: Any) -> None:
        self.lines = socket.create_connection((node.host, node.port)).makefile("rw")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        print(json.dumps([f, key, value]), file=self.lines, flush=True)
        return json.loads(self.lines.readline())

    def close(self) -> None:
        self.lines.close()


serve(Registers)
