"""Client of `server.py`."""

import socket
from typing import Any

from tribunal_client import Client, serve


class Ids(Client):
    def __init__(self, node: Any) -> None:
        self.socket = socket.create_connection((node.host, node.port))

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        self.socket.send(b"?")
        if answer := self.socket.recv(16):
            return answer.decode()
        raise OSError("closed")

    def close(self) -> None:
        self.socket.close()


serve(Ids)
