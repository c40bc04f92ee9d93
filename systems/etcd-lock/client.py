"""Client that takes a lock by creating a key of etcd under a lease."""

import base64
import contextlib
import http.client
import json
import threading
import time
from typing import Any

from tribunal_client import Client, Fail, Http, Node, no_effect, serve

# Seconds between two renewals of a lease, and time limit of each.
INTERVAL = 0.5


def post(connection: Http, path: str, **body: Any) -> Any:
    """Sends one request to the JSON gateway."""
    status, answer = connection.call("POST", f"/v3/{path}", body)
    if status != 200:
        raise OSError(f"{path}: {answer}")
    return answer


def encode(text: str) -> str:
    return base64.b64encode(text.encode()).decode()


class Locks(Client):
    """Locks of one client. After `close` they end with their leases."""

    def __init__(self, node: Node) -> None:
        self.node, self.http = node, Http(node)
        self.leases: dict[str, str] = {}
        self.closed = threading.Event()
        post(self.http, "maintenance/status")
        threading.Thread(target=self.renew, daemon=True).start()

    def renew(self) -> None:
        with contextlib.closing(Http(self.node, INTERVAL)) as connection:
            while not self.closed.wait(INTERVAL):
                for lease in list(self.leases.values()):
                    try:
                        post(connection, "lease/keepalive", ID=lease)
                    except (OSError, http.client.HTTPException):
                        connection.close()

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        lock, name = encode(f"lock-{key}"), encode(f"set-{key}")
        if f == "acquire":
            return self.acquire(lock)
        if f == "release":
            return self.release(lock)
        if f == "add":
            self.add(lock, name, value)
            return value
        return self.read(name)

    def put_if(self, lock: str, token: int, **put: str) -> int | bool:
        """Writes if the lock has this token, 0 if it is free. Returns the revision, or false."""
        condition = {"key": lock, "target": "CREATE", "create_revision": token}
        answer = post(self.http, "kv/txn", compare=[condition], success=[{"request_put": put}])
        return int(answer["header"]["revision"]) if answer.get("succeeded") else False

    def acquire(self, lock: str) -> int | bool:
        """Returns the fencing token, or false if the lock is taken."""
        lease = post(self.http, "lease/grant", TTL=int(self.node.options["ttl"]))["ID"]
        token = self.put_if(lock, 0, key=lock, lease=lease)
        if token:
            self.leases[lock] = lease
        return token

    def release(self, lock: str) -> bool | None:
        """Returns false if the client does not hold the lock."""
        if lock not in self.leases:
            return False
        post(self.http, "lease/revoke", ID=self.leases.pop(lock))
        return None

    def read(self, name: str) -> Any:
        found = post(self.http, "kv/range", key=name).get("kvs")
        return json.loads(base64.b64decode(found[0]["value"])) if found else []

    def add(self, lock: str, name: str, element: Any) -> None:
        """Reads a set and writes it back with one more element, under its lock."""
        with no_effect():
            token = self.acquire(lock)
            if not token:
                raise Fail("the lock is taken")
            elements = encode(json.dumps([*self.read(name), element]))
            time.sleep(int(self.node.options["hold-ms"]) / 1000)
        if self.node.options["fencing"] == "0":
            post(self.http, "kv/put", key=name, value=elements)
        elif not self.put_if(lock, token, key=name, value=elements):
            del self.leases[lock]
            raise Fail("the lease has ended")
        # The element is written. The lease may be over already, so the answer does not matter.
        self.http.call("POST", "/v3/lease/revoke", {"ID": self.leases.pop(lock)})

    def role(self) -> tuple[str, int]:
        status = post(self.http, "maintenance/status")
        leads = status.get("leader") == status["header"]["member_id"]
        return "leader" if leads else "follower", int(status["raftTerm"])

    def close(self) -> None:
        self.closed.set()
        self.http.close()


if __name__ == "__main__":
    serve(Locks)
