"""Client of the key-value store of Consul. Each register is a key.

Consul compares indexes, not values. So a compare-and-set reads both, and writes only over this index.
"""

import base64
import json
from typing import Any

from tribunal_client import Client, Fail, Http, Node, no_effect, serve

QUERIES = {"consistent": "?consistent", "default": "", "stale": "?stale"}


class Registers(Client):
    """Connection to one server, which forwards to the leader."""

    def __init__(self, node: Node) -> None:
        self.mode = node.options.get("mode", "consistent")
        if self.mode not in QUERIES:
            raise Fail(f"there is no mode '{self.mode}'; give {', '.join(QUERIES)}")
        self.http = Http(node)
        self.request("GET", "agent/checks")

    def request(self, method: str, path: str, body: Any = None) -> Any:
        status, answer = self.http.call(method, f"/v1/{path}", body)
        if status == 404 and method == "GET":
            return None
        if status != 200:
            raise OSError(f"status {status}: {answer}")
        return answer

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        path = f"kv/registers/{key}"
        if f == "write":
            self.request("PUT", path, value)
            return value
        with no_effect():
            entries = self.request("GET", path + QUERIES[self.mode])
        seen = json.loads(base64.b64decode(entries[0]["Value"])) if entries else None
        if f == "read":
            return seen
        expected, new = value
        index = entries[0]["ModifyIndex"] if entries else 0
        if seen == expected and not self.request("PUT", f"{path}?cas={index}", new):
            # No `Fail`: a server may have forwarded the request twice, and the first one has written.
            raise OSError("the index has changed")
        return [seen, new]

    def role(self) -> tuple[str, int]:
        raft = self.request("GET", "agent/self")["Stats"]["raft"]
        if raft["state"] == "Shutdown":
            raise Fail("the server is stopping")
        return raft["state"].lower(), int(raft["term"])

    def close(self) -> None:
        self.http.close()


if __name__ == "__main__":
    serve(Registers)
