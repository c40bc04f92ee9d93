"""Client of the application."""

import json
from typing import Any

from tribunal_client import Client, Node, Tcp, serve


class Registers(Client):
    def __init__(self, node: Node) -> None:
        self.connection = Tcp(node)
        self.answers = self.connection.socket.makefile()
        self.invoke("ping", None, None)

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        self.connection.send(json.dumps([f, key, value]).encode() + b"\n")
        answer = json.loads(self.answers.readline())
        if "error" in answer:
            # The database may have got the request, so the outcome is `info`.
            raise ConnectionError(answer["error"])
        return answer["value"]

    def close(self) -> None:
        self.answers.close()
        self.connection.close()


serve(Registers)
