"""Client of NATS JetStream for Tribunal. It speaks the protocol itself, so nothing reconnects or repeats.

All sets are in one stream. An element is a message with a subject of its own, `set.KEY.ELEMENT`.

A server answers from its own copy, and a leader that is cut off does not know that another one was
elected. So a read first publishes a marker, and accepts only an answer that covers it.
"""

import json
import os
import time
from contextlib import closing, suppress
from typing import Any

from tribunal_client import Client, Fail, Node, Tcp, serve

Message = dict[str, Any]

STREAM = "tribunal"
MARKER = "marker"
# Fewest nodes of this folder, and most copies that JetStream keeps.
COPIES_MIN, COPIES_MAX = 3, 5
NO_SUITABLE_PEERS = 10005
# Time after which `setup` asks again.
SETUP_SECONDS = 3


class ServerError(Exception):
    """JetStream answered with an error, which does not always mean that nothing happened."""

    def __init__(self, text: str, code: int | None = None) -> None:
        super().__init__(text)
        self.code = code


class Sets(Client):
    """Connection to one server."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.tcp = Tcp(node)
        self.reader = self.tcp.socket.makefile("rb")
        self.sync = node.options.get("sync") != "0"
        self.markers_kept = int(node.options.get("markers-kept", "-1"))
        self.last = 0
        # Answers come to subjects that begin with this.
        self.inbox = f"_INBOX.{os.urandom(8).hex()}"
        self.server: Message = json.loads(self.line().removeprefix(b"INFO "))
        wishes = {"verbose": False, "headers": True, "no_responders": True}
        self.send(f"CONNECT {json.dumps(wishes)}\r\nSUB {self.inbox}.* 1\r\nPING\r\n")
        while self.line() != b"PONG":
            pass

    def send(self, text: str) -> None:
        self.tcp.send(text.encode())

    def line(self) -> bytes:
        line = self.reader.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        return line[:-2]

    def request(self, subject: str, body: str = "") -> Message:
        """Publishes a message, and returns the answer of JetStream."""
        self.last += 1
        inbox = f"{self.inbox}.{self.last}"
        self.send(f"PUB {subject} {inbox} {len(body)}\r\n{body}\r\n")
        while True:
            words = self.line().split()
            if words[0] == b"PING":
                self.send("PONG\r\n")
            elif words[0] == b"-ERR":
                raise ServerError(b" ".join(words).decode())
            elif words[0] in (b"MSG", b"HMSG"):
                data = self.reader.read(int(words[-1]) + 2)
                if words[1].decode() != inbox:
                    continue
                if words[0] == b"HMSG":
                    # The only answer with headers says that no server listens to the subject.
                    raise Fail(data.decode().strip())
                answer: Message = json.loads(data)
                if "error" in answer:
                    raise ServerError(json.dumps(answer["error"]), answer["error"].get("err_code"))
                return answer

    def elements(self, key: Any) -> list[int]:
        """Elements of a set."""
        marker = self.request(MARKER)["seq"] if self.sync else 0
        question = json.dumps({"subjects_filter": f"set.{key}.*"})
        state = self.request(f"$JS.API.STREAM.INFO.{STREAM}", question)["state"]
        if state["last_seq"] < marker:
            raise ServerError("the answer is older than the question")
        return [int(subject.rsplit(".", 1)[1]) for subject in state.get("subjects") or {}]

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        if f == "add":
            self.request(f"set.{key}.{value}")
            return value
        elements = self.elements(key)
        return value in elements if f == "contains" else elements

    def setup(self) -> None:
        """Creates the stream, with a copy on each server."""
        stream = {
            "name": STREAM,
            "subjects": ["set.*.*", MARKER],
            "retention": "limits",
            "storage": "file",
            "max_msgs_per_subject": self.markers_kept,
            "num_replicas": min(COPIES_MAX, max(COPIES_MIN, len(self.server["connect_urls"]))),
        }
        # A new leader may drop the request, or not have heard of all servers yet. The time limit
        # of `setup` ends this.
        while True:
            # A connection cannot be read again after a timeout.
            with closing(Sets(self.node)) as other, suppress(TimeoutError):
                other.tcp.socket.settimeout(SETUP_SECONDS)
                try:
                    other.request(f"$JS.API.STREAM.CREATE.{STREAM}", json.dumps(stream))
                    return
                except ServerError as error:
                    if error.code != NO_SUITABLE_PEERS:
                        raise
            time.sleep(0.2)

    def role(self) -> tuple[str, int]:
        """Whether the server leads the stream."""
        cluster = self.request(f"$JS.API.STREAM.INFO.{STREAM}")["cluster"]
        return "leader" if cluster.get("leader") == self.server["server_name"] else "follower", 0

    def close(self) -> None:
        self.reader.close()
        self.tcp.close()


if __name__ == "__main__":
    serve(Sets)
