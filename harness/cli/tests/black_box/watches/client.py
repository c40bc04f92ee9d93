"""Client of etcd for the workload `watch`. With `skips=1` it resumes a watch one revision late."""

import base64
import json
import select
import socket
from typing import Any

from tribunal_client import Client, Http, Node, no_effect, serve

ALL_KEYS = [0, 10**9]


def encoded(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


def key_range(bounds: list[int]) -> dict[str, str]:
    low, high = bounds or ALL_KEYS
    return {"key": encoded(f"{low:010}"), "range_end": encoded(f"{high:010}")}


def row(pair: dict[str, str]) -> list[Any]:
    value = int(base64.b64decode(pair["value"])) if "value" in pair else None
    return [int(base64.b64decode(pair["key"])), value, int(pair["mod_revision"])]


class Etcd(Client):
    def __init__(self, node: Node) -> None:
        self.node, self.http = node, Http(node)
        self.http.call("GET", "/version")
        self.stream: socket.socket | None = None
        self.received = b""
        self.position: list[int] = []

    def post(self, path: str, request: dict[str, str]) -> Any:
        answer = self.http.call("POST", path, request)[1]
        return answer, int(answer["header"]["revision"])

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        if f == "poll":
            with no_effect():
                return self.poll(value if isinstance(value, list) else [value])
        if f == "read":
            answer, revision = self.post("/v3/kv/range", key_range(value))
            return [revision, [row(pair) for pair in answer.get("kvs", [])]]
        name = encoded(f"{key:010}")
        if f == "put":
            return [value, self.post("/v3/kv/put", {"key": name, "value": encoded(str(value))})[1]]
        answer, revision = self.post("/v3/kv/deleterange", {"key": name})
        return [int(answer.get("deleted", 0)), revision]

    def watch(self, start: int, bounds: list[int]) -> socket.socket:
        if self.stream:
            self.stream.close()
            start += int(self.node.options["skips"])
        body = json.dumps({"create_request": {**key_range(bounds), "start_revision": start}})
        stream = socket.create_connection((self.node.host, self.node.port))
        # HTTP/1.0 has no chunks, so each message is a line.
        head = f"POST /v3/watch HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n"
        stream.sendall((head + body).encode())
        self.received = b""
        return stream

    def poll(self, position: list[int]) -> list[list[Any]]:
        wait = 0.01
        if not self.stream or position != self.position:
            self.stream, wait = self.watch(position[0], position[1:]), 0.25
        events: list[list[Any]] = []
        while not events and select.select([self.stream], [], [], wait)[0]:
            data = self.stream.recv(1 << 20)
            if not data:
                raise ConnectionError("the watch has ended")
            *lines, self.received = (self.received + data).split(b"\n")
            messages = [json.loads(line)["result"] for line in lines if line.startswith(b"{")]
            rows = [row(event["kv"]) for message in messages for event in message.get("events", [])]
            events = [[revision, key, value] for key, value, revision in rows]
        self.position = [events[-1][0] + 1, *position[1:]] if events else position
        return events


if __name__ == "__main__":
    serve(Etcd)
