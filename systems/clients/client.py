"""Client for Tribunal. `tribunal_client` has the loop, and interrupts a method at its deadline.

Raise `Fail` only if the operation certainly did not happen and never will. Every other error makes
its outcome unknown. Never repeat an operation: the second one could take effect as well.
"""

from typing import Any

from tribunal_client import Client, Fail, Http, Node, serve


class Registers(Client):
    """Connection to one node."""

    def __init__(self, node: Node) -> None:
        self.http = Http(node)
        # A fault may accept connections for a dead node, so wait for an answer of the node itself.
        self.http.call("GET", "/ready")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        status, result = self.http.call("POST", "/", {"f": f, "key": key, "value": value})
        if status == 503:
            raise Fail(result)
        if status != 200:
            raise OSError(result)
        return result

    def close(self) -> None:
        self.http.close()


if __name__ == "__main__":
    serve(Registers)
