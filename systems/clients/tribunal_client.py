"""What every client of Tribunal needs: the loop, the deadline and the rule for `info`.

Subclass `Client`, and pass the class to `serve`. `tribunal help clients` has an example.

An operation is `ok` if `invoke` returns, `fail` if it raises `Fail`, and `info` if it raises
anything else or passes its deadline. Nothing is ever repeated.
"""

import contextlib
import http.client
import json
import signal
import socket
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

# These are mistakes in the client and say nothing about the system, so they end the program.
_MISTAKES = (AssertionError, AttributeError, ImportError, NameError, NotImplementedError, TypeError)
# Seconds for `close`, and between two interrupts if a library swallows the first.
_GRACE = 0.1
_deadline: float | None = None


class Fail(Exception):
    """The operation certainly did not happen, and never will. The connection stays in use."""


class _Broken(Fail):
    """The same, but the next operation needs a new connection."""


class _Late(BaseException):
    """The deadline has passed. It is no `Exception`, so that no library retries after it."""


class Node:
    """The node to connect to, and the settings of the run."""

    def __init__(self, message: dict[str, Any]) -> None:
        self.endpoint: str = message["endpoint"]
        host, port = self.endpoint.rsplit(":", 1)
        self.host, self.port = host.strip("[]"), int(port)
        self.workload: str = message.get("workload", "")
        self.options: dict[str, str] = message.get("options", {})
        # Connections for `setup` and `role` have neither.
        self.name: str | None = message.get("node")
        self.process: int | None = message.get("process")


class Client:
    """Connection to one node. Its constructor gets a `Node`, connects, and awaits an answer."""

    # `invoke` may set this to the name or address of the node that answered.
    answered_by: str | None = None

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        """Performs an operation once, and returns its result as a value for JSON."""
        raise NotImplementedError("the client has no method `invoke`")

    def setup(self) -> None:
        """Creates tables or queues; only with `setup = true`."""
        raise NotImplementedError("the client has no method `setup`")

    def role(self) -> tuple[str, int]:
        """Returns "leader", "follower" or "candidate", and the term; only with `roles = true`."""
        raise NotImplementedError("the client has no method `role`")

    def close(self) -> None:
        """Drops the connection, within 0.1 s. The object is not used again."""


class Tcp:
    """Connection for a client that speaks a protocol itself."""

    def __init__(self, node: Node) -> None:
        self.socket = socket.create_connection((node.host, node.port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def send(self, data: bytes) -> None:
        self.socket.sendall(data)

    def receive(self, length: int) -> bytes:
        """Reads exactly this many bytes."""
        data = bytearray()
        while len(data) < length:
            part = self.socket.recv(length - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return bytes(data)

    def close(self) -> None:
        self.socket.close()


class Http(http.client.HTTPConnection):
    """Connection that follows no redirect, uses no proxy and sends no request twice."""

    def __init__(self, node: Node, timeout: float | None = None) -> None:
        """Only other threads than that of `serve` need a `timeout`."""
        super().__init__(node.host, node.port, timeout)

    def call(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Sends `body` as JSON. Returns the status, and the answer as JSON or else as text."""
        data = None if body is None else json.dumps(body).encode()
        self.request(method, path, data, {"Content-Type": "application/json"})
        response = self.getresponse()
        # http.client takes the end of the connection for the end of the headers.
        text = response.read().decode(errors="replace")
        if not text and response.length is None and not response.chunked:
            raise ConnectionError("the server closed the connection")
        try:
            return response.status, json.loads(text)
        except ValueError:
            return response.status, text


def time_left() -> float:
    """Seconds until the deadline, for a library in C, which `serve` cannot interrupt."""
    return max(0.001, (_deadline or 0) - time.monotonic())


@contextlib.contextmanager
def no_effect() -> Iterator[None]:
    """Makes errors and the deadline a `fail`, for all steps before the first that has an effect."""
    try:
        yield
    except (Fail, *_MISTAKES):
        raise
    except (Exception, _Late) as error:
        raise _Broken(_describe(error)) from error


def _describe(error: BaseException) -> str:
    return str(error) if isinstance(error, (Fail, _Late)) else f"{type(error).__name__}: {error}"


def _interrupt(*_: object) -> None:
    if _deadline is not None:
        raise _Late("timed out")


def _within(seconds: float, function: Callable[..., Any], *arguments: Any) -> Any:
    global _deadline
    try:
        _deadline = time.monotonic() + seconds
        signal.setitimer(signal.ITIMER_REAL, max(seconds, 0.001), _GRACE)
        return function(*arguments)
    finally:
        _deadline = None
        signal.setitimer(signal.ITIMER_REAL, 0)


def serve(connect: Callable[[Node], Client], roles: Callable[[Node], Client] | None = None) -> None:
    """Answers messages until the input ends. `roles` connects for `role`, if `connect` cannot."""
    client: Client | None = None
    opened: dict[str, Any] = {}

    def close() -> None:
        nonlocal client
        old, client = client, None
        if old is not None:
            with contextlib.suppress(Exception, _Late):
                _within(_GRACE, old.close)

    def perform(kind: str, message: dict[str, Any]) -> dict[str, Any]:
        nonlocal client
        if client is None:
            with no_effect():
                client = (roles if roles and kind == "role" else connect)(Node(opened))
        if kind == "invoke":
            client.answered_by = None
            value = client.invoke(message["f"], message["key"], message["value"])
            return {"value": value, "answered_by": client.answered_by}
        if kind == "role":
            role, term = client.role()
            return {"role": role, "term": term}
        if kind == "setup":
            client.setup()
        return {}

    signal.signal(signal.SIGALRM, _interrupt)
    # A `print` of the client must not look like an answer.
    answers, sys.stdout = sys.stdout, sys.stderr
    for line in sys.stdin:
        message = json.loads(line)
        kind, is_broken = message["type"], False
        end = time.monotonic() + message["timeout_ms"] / 1000
        if kind != "invoke":
            opened = message
        if kind in ("open", "setup"):
            close()
        try:
            answer = {"type": "ok", **_within(end - time.monotonic(), perform, kind, message)}
        except Fail as error:
            answer, is_broken = {"type": "fail", "error": str(error)}, isinstance(error, _Broken)
        except (Exception, _Late) as error:
            # A library that was interrupted may raise anything.
            if isinstance(error, _MISTAKES) and time.monotonic() < end:
                raise
            answer = {"type": "info" if kind == "invoke" else "fail", "error": _describe(error)}
            is_broken = True
        print(json.dumps({"id": message["id"], **answer}), file=answers, flush=True)
        if is_broken:
            close()
    close()
