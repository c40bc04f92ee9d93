"""Server of all objects, with switchable defects. n1 has the data; the others forward to it.

Usage: object_server.py LOG NODE ADDRESS FIRST_ADDRESS [SWITCH...]

Unlike server.py it shares no file between nodes or runs, so a virtual run repeats exactly. It only
appends to LOG which defects have shown. `Planted` in object_cells.py describes the switches.
"""

import json
import os
import select
import socket
import sys
import time
from typing import Any

from object_client import Connection, address_of
from objects import OBJECTS, Refusal, Store, Tables

JOURNAL, SPARED, ALIVE, NOTICED = "journal", "spared", "alive", "noticed"
# Seconds from a node's first operation to a defect that needs no fault. A late one comes just after
# the time of the kill, so only a run without that kill has it.
EARLY, LATE = 0.2, 1.05
# None comes after this time, because a wrong final read would be lasting damage.
LATEST = 1.35
# Seconds after which a node counts as down. Drawn faults are shorter, unless a folder states this.
NOTICE = 9
# Two other clients can each have a change under way, so a stale answer must be older than that.
STALE_CHANGES = 3
# Message and function. The traces end with the same lines, as those of one program usually do.
CRASHES = {
    "crash": ("assignment to entry in nil map", "countRequest"),
    "crash-other-message": ("segment header is damaged", "countRequest"),
    "crash-other-place": ("assignment to entry in nil map", "replayJournal"),
}
TRACE = """panic: {0}

goroutine 18 [running]:
main.{1}(0xc000012080)
\t/src/store/{1}.go:57 +0x2b
main.serve(0xc000012080)
\t/src/store/serve.go:112 +0x9c
created by main.listen in goroutine 1
\t/src/store/serve.go:64 +0x145"""
REFUSED = {"type": "fail", "error": "refused"}

Call = tuple[str, Any, Any, int]


def attempt(store: Store, call: Call) -> tuple[dict[str, Any], Store]:
    """The answer, and the store after it."""
    after = store.copy()
    try:
        return {"type": "ok", "value": after.apply(*call)}, after
    except Refusal:
        return REFUSED, store


class Node:
    def __init__(self, log: str, name: str, first: str, switches: set[str]) -> None:
        self.log, self.name, self.first = log, name, first
        self.was_restarted = os.path.exists(JOURNAL)
        self.journal = os.open(JOURNAL, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
        if os.path.exists(ALIVE) and time.time() - os.stat(ALIVE).st_mtime > NOTICE:
            os.makedirs(NOTICED, exist_ok=True)
        # A later restart must not bring the data back.
        self.was_noticed = os.path.exists(NOTICED)
        self.shown: set[str] = set()
        self.began: float | None = None
        # Every state that a correct server would have had, and the one that this server has.
        self.states: list[Store] = []
        self.store = Store()
        if name == "n1" and not self.was_restarted:
            # In a virtual world the seed decides these bytes, so a repetition has the same ones.
            lot = os.urandom(4)
            if self.is_spared(switches, lot):
                os.mkdir(SPARED)
            self.record(f"begin {lot.hex()}")
        self.switches = set() if os.path.exists(SPARED) else switches

    def is_spared(self, switches: set[str], lot: bytes) -> bool:
        """Whether this run is one of those without the defects."""
        if "by-seed" in switches:
            return lot[0] % 2 == 0
        if "by-turns" in switches:
            with open(self.log) as log:
                return log.read().split().count("begin") % 2 == 0
        return False

    def show(self, event: str) -> None:
        if event not in self.shown:
            self.shown.add(event)
            # The node's output stays with its run, also where a command makes many.
            print(f"planted {event} {time.time_ns()}", flush=True)
            self.record(event)

    def record(self, line: str) -> None:
        with open(self.log, "a") as log:
            log.write(line + "\n")

    def has_since_restart(self, defect: str) -> bool:
        return self.was_restarted and defect in self.switches

    @property
    def loss(self) -> str | None:
        """The defect by which the restart has lost the data."""
        defects = ["data-loss", "unread-loss", *(["loss-after-notice"] * self.was_noticed)]
        return next(filter(self.has_since_restart, defects), None)

    def is_due(self, defect: str) -> bool:
        """Whether it is time for a defect that needs no fault."""
        if defect not in self.switches or self.was_restarted:
            return False
        self.began = self.began or time.monotonic()
        earliest = LATE if "late" in self.switches else EARLY
        return earliest <= time.monotonic() - self.began < LATEST

    def crash(self, defect: str) -> None:
        self.show(defect)
        print(TRACE.format(*CRASHES[defect]), file=sys.stderr, flush=True)
        os._exit(2)

    def answer(self, request: list[Any]) -> dict[str, Any]:
        if not request:
            return {"type": "ok"}
        if self.name == "n1":
            return self.perform(request[0], tuple(request[1:5]), via=request[5:] or [self.name])
        if self.name == "n2" and self.is_due("crash"):
            self.crash("crash")
        if self.name == "n2" and self.has_since_restart("stuck-node"):
            self.show("stuck-node")
            return REFUSED
        for defect in ("crash-other-message", "crash-other-place"):
            if self.name == "n3" and self.has_since_restart(defect):
                self.crash(defect)
        try:
            connection = Connection(self.first)
        except OSError:
            return REFUSED
        answer = connection.ask([*request, self.name])
        connection.socket.close()
        return answer

    def recover(self, workload: str) -> None:
        store = OBJECTS[workload]()
        with open(JOURNAL) as journal:
            for line in journal:
                store.apply(*json.loads(line))
        self.states, self.store = [store], store.after_loss() if self.loss else store
        if self.has_since_restart("forgotten-commits") and store.data.pop("committed", None):
            self.show("forgotten-commits")

    def perform(self, workload: str, call: Call, via: list[str]) -> dict[str, Any]:
        if not self.states:
            self.recover(workload)
        if self.has_since_restart("no-recovery"):
            self.show("no-recovery")
            return REFUSED
        if "loss-after-notice" in self.switches:
            with open(ALIVE, "w") as alive:
                alive.write("alive")
        right, correct = attempt(self.states[-1], call)
        answer, store = attempt(self.store, call)
        is_change = correct.data != self.states[-1].data
        refusals = {
            "refused-changes": True,
            "refusing-node": via == ["n2"],
            "refusing-partition": correct.data.get(1) != self.states[-1].data.get(1),
            "refusing-old-keys": any(
                correct.data.get(key) != self.states[-1].data.get(key)
                for key in self.states[0].data
            ),
        }
        for defect, applies in refusals.items():
            if is_change and applies and self.has_since_restart(defect):
                self.show(defect)
                return REFUSED
        if answer != right and self.has_since_restart("unread-loss"):
            self.show("unread-loss")
            return REFUSED
        if answer != right and self.loss:
            self.show(self.loss)
        if via == ["n2"] and not is_change and self.has_since_restart("frozen-copy"):
            old, after = attempt(self.states[0], call)
            if old != right and after.data == self.states[0].data:
                self.show("frozen-copy")
                return old
        # Every transaction of this workload writes, so its wrong read comes with a right write.
        may_write = workload == "write-skew"
        # Stale transactions have many names. Only if all are known does a loss bring no new one.
        has_turn = "wrong-read" not in self.shown or isinstance(store, Tables)
        if (
            self.is_due("wrong-read")
            and has_turn
            and (wrong := self.wrong_read(call, right, may_write))
        ):
            self.show("wrong-read")
            if not may_write:
                return wrong
            answer = wrong
        if is_change:
            os.write(self.journal, json.dumps(call).encode() + b"\n")
            self.states.append(correct)
        if is_change and self.has_since_restart("dropped-writes"):
            self.show("dropped-writes")
            return right
        # Later writes must not cover a loss that no read has shown. With one key, the next would.
        lost_only_key = self.loss and workload == "lww-register"
        if not lost_only_key and not self.has_since_restart("unread-loss"):
            self.store = store
        return answer

    def wrong_read(
        self, call: Call, right: dict[str, Any], may_write: bool
    ) -> dict[str, Any] | None:
        """An answer that no order of the operations explains."""
        if type(self.store).spoil is not Store.spoil:
            spoiled = self.store.spoil(call[0], right.get("value"))
            return {"type": "ok", "value": spoiled} if spoiled else None
        recent = [attempt(it, call)[0] for it in self.states[-STALE_CHANGES:]]
        for old in reversed(self.states[:-STALE_CHANGES]):
            answer, after = attempt(old, call)
            if (may_write or after.data == old.data) and answer not in recent:
                return answer
        return None


def main() -> None:
    log, name, address, first, *switches = sys.argv[1:]
    node = Node(log, name, first, set(switches))
    listener = socket.create_server(address_of(address))
    print("listening", flush=True)
    inputs: dict[socket.socket, bytes] = {}
    # Tribunal ends the process.
    while True:
        for ready in select.select([listener, *inputs], [], [])[0]:
            if ready is listener:
                inputs[listener.accept()[0]] = b""
                continue
            try:
                data = ready.recv(4096)
                if not data:
                    raise ConnectionResetError
                inputs[ready] += data
                if data.endswith(b"\n"):
                    request, inputs[ready] = json.loads(inputs[ready]), b""
                    ready.sendall(json.dumps(node.answer(request)).encode() + b"\n")
            except ConnectionError:
                del inputs[ready]
                ready.close()


if __name__ == "__main__":
    main()
