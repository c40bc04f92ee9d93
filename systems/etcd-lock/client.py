"""Client that takes a lock by creating a key of etcd under a lease."""

import base64
import contextlib
import http.client
import json
import sys
import threading
from typing import Any

Json = dict[str, Any]
ERRORS = (OSError, ValueError, http.client.HTTPException)
# Seconds between two renewals of a lease, and time limit of each request.
INTERVAL = 0.5


def post(endpoint: str, path: str, body: Json) -> Json:
    """Sends one request to the JSON gateway."""
    with contextlib.closing(http.client.HTTPConnection(endpoint, timeout=INTERVAL)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(body))
        response = connection.getresponse()
        answer: Json = json.load(response)
    if response.status != 200:
        raise OSError(f"{path}: {answer.get('error')}")
    return answer


class Locks:
    """Locks of one client."""

    def __init__(self) -> None:
        self.endpoint, self.ttl = "", 0
        self.leases: dict[str, str] = {}
        threading.Thread(target=self.renew, daemon=True).start()

    def renew(self) -> None:
        while not threading.Event().wait(INTERVAL):
            for lease in list(self.leases.values()):
                with contextlib.suppress(*ERRORS):
                    post(self.endpoint, "lease/keepalive", {"ID": lease})

    def acquire(self, name: str) -> int | bool:
        """Returns the fencing token, or false if the lock is taken."""
        key = base64.b64encode(name.encode()).decode()
        lease = post(self.endpoint, "lease/grant", {"TTL": self.ttl})["ID"]
        is_free = {"key": key, "target": "CREATE", "create_revision": 0}
        take = {"request_put": {"key": key, "lease": lease}}
        answer = post(self.endpoint, "kv/txn", {"compare": [is_free], "success": [take]})
        if not answer.get("succeeded"):
            return False
        self.leases[name] = lease
        return int(answer["header"]["revision"])

    def release(self, name: str) -> bool | None:
        """Returns false if the client does not hold the lock."""
        if name not in self.leases:
            return False
        post(self.endpoint, "lease/revoke", {"ID": self.leases.pop(name)})
        return None


def main() -> None:
    locks = Locks()
    for line in sys.stdin:
        message = json.loads(line)
        answer: Json = {"type": "ok"}
        try:
            if message["type"] == "role":
                status = post(message["endpoint"], "maintenance/status", {})
                leads = status.get("leader") == status["header"]["member_id"]
                answer.update(role="leader" if leads else "follower", term=int(status["raftTerm"]))
            elif message["type"] == "open":
                # The locks of the last client end with their leases.
                locks.leases.clear()
                locks.endpoint, locks.ttl = message["endpoint"], int(message["options"]["ttl"])
            else:
                call = locks.acquire if message["f"] == "acquire" else locks.release
                answer["value"] = call(f"lock-{message['key']}")
        except ERRORS as error:
            answer = {"type": "info", "error": str(error)}
        print(json.dumps({"id": message["id"], **answer}), flush=True)


if __name__ == "__main__":
    main()
