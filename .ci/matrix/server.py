"""Replica of registers with switchable defects. It speaks enough of Redis for the built-in client.

Usage: server.py LOG RUN NODE HOST PORT FIRST LAST [SWITCH...]

The replicas order their writes in a shared log, and each applies the log to its own copy before it
answers. So without a defect they are linearizable under every fault. The log also says which
defects and disturbances happened; record.py reads it. The switches apply to the runs from number
FIRST to LAST of the log.

The matrix starts this program thousands of times, so it imports little.
"""

import fcntl
import os
import select
import signal
import socket
import sys
import time

NODES = {"n1", "n2"}
# Tribunal waits for a leader. Both nodes serve reads and writes all the same.
ROLES = {"n1": "*1\r\n$6\r\nmaster\r\n", "n2": "*1\r\n$5\r\nslave\r\n"}
# Node with the defects of a single replica.
BAD_NODE = "n2"
DISTURBANCES = {"stall", "gap", "uncovered"}
# Seconds: less than the smallest jump of a clock, and more than a step of /proc/uptime.
JUMP_MIN = 0.05
WARM_UP_WRITES = 12
SO_TIMESTAMP = 29
REFUSAL = "-TRYAGAIN\r\n"


def uptime() -> float:
    """Seconds on a clock that no fault changes."""
    with open("/proc/uptime", "rb", buffering=0) as file:
        return float(file.read(64).split()[0])


class Log:
    """The shared log, and this replica's copy of the state that follows from it."""

    def __init__(self, path: str, run: str, node: str) -> None:
        self.file = os.open(path, os.O_RDWR | os.O_APPEND | os.O_CREAT)
        self.run, self.node, self.offset = run, node, 0
        self.runs = {run}
        # Nodes that have logged each event.
        self.events: dict[str, set[str]] = {}
        # All values of each key, in order.
        self.values: dict[str, list[str]] = {}
        # Keys that take no write until these nodes have answered a read. An early write would make
        # a stale read look like a lost write, or hide a loss.
        self.held: dict[str, set[str]] = {}
        # Keys with a write whose answer has reached the client.
        self.acknowledged: set[str] = set()

    def __enter__(self) -> None:
        fcntl.flock(self.file, fcntl.LOCK_EX)
        data = os.pread(self.file, os.fstat(self.file).st_size - self.offset, self.offset)
        data = data[: data.rfind(b"\n") + 1]
        self.offset += len(data)
        for line in data.decode().splitlines():
            _, run, node, event, *words = line.split()
            self.runs.add(run)
            if run == self.run:
                self.apply(node, event, words)

    def __exit__(self, *_: object) -> None:
        fcntl.flock(self.file, fcntl.LOCK_UN)

    def apply(self, node: str, event: str, words: list[str]) -> None:
        self.events.setdefault(event, set()).add(node)
        if event == "write":
            self.values.setdefault(words[0], []).append(words[1])
        elif event == "hold":
            self.held[words[0]] = set(NODES)
        elif event == "release":
            self.held[words[0]].discard(node)
        elif event == "acknowledged":
            self.acknowledged.add(words[0])
        elif event == "wipe":
            self.values, self.held = {}, {key: set(NODES) for key in self.acknowledged}

    def add(self, *words: str) -> None:
        os.write(self.file, f"{uptime()} {self.run} {self.node} {' '.join(words)}\n".encode())


class Session:
    """State of one connection."""

    def __init__(self) -> None:
        self.input = b""
        # Values that the client has read or written.
        self.known: set[tuple[str, str]] = set()
        # For each key, the client's last write, if the client knew the value before it.
        self.overwrote: dict[str, str] = {}
        # Entries for the log about the last answer. Only the next request proves that it arrived.
        self.receipts: list[str] = []


class Replica:
    def __init__(self, log: Log, switches: set[str]) -> None:
        self.log, self.switches = log, switches
        self.was_restarted = log.node in log.events.get("start", ())
        self.frozen: dict[str, str] = {}
        self.clock_offsets = clock_offsets()

    def start(self) -> None:
        self.log.add("restart" if self.was_restarted else "start")
        crash = "crash-at-restart" if self.was_restarted else "crash-at-start"
        if self.log.node == BAD_NODE and crash in self.switches and crash not in self.log.events:
            print("the replica crashed", file=sys.stderr, flush=True)
            self.log.add(crash)
            # Python's orderly exit takes long enough for the next kill to come first. The log
            # would then have a crash that never happened.
            os._exit(1)
        if "timestamps" in self.switches:
            # The tracer cannot translate the timestamps of packets.
            with socket.socket(type=socket.SOCK_DGRAM) as unused:
                unused.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)

    def watch_clocks(self) -> None:
        if "timestamps" in self.switches and "gap" not in self.log.events:
            for (low, high), (old_low, old_high) in zip(clock_offsets(), self.clock_offsets):
                if max(low - old_high, old_low - high) > JUMP_MIN:
                    self.log.add("gap")

    def is_due(self, defect: str) -> bool:
        """Whether a defect is switched on, and has yet to show."""
        events = self.log.events
        if defect not in self.switches or defect in events:
            return False
        if "warm-up" in self.switches and sum(map(len, self.log.values.values())) < WARM_UP_WRITES:
            return False
        if "stale-read-first" in self.switches:
            if defect == "stale-read":
                return True
            if "stale-read" not in events:
                return False
        return "disturbance-first" not in self.switches or not DISTURBANCES.isdisjoint(events)

    def answer(self, session: Session, command: str, *words: str) -> str:
        self.watch_clocks()
        log = self.log
        if command == "ROLE":
            return ROLES[log.node]
        # These begin with the first request after a restart, unless they wait for another event.
        if self.was_restarted:
            if "no-recovery" in log.events:
                return REFUSAL
            if self.is_due("no-recovery") and log.acknowledged:
                log.add("no-recovery")
                return REFUSAL
            if self.is_due("data-loss") and log.acknowledged and "wipe" not in log.events:
                log.add("wipe")
                return REFUSAL
        if command == "SET":
            return self.write(session, *words)
        value = self.read(session, *words)
        return "$-1\r\n" if value is None else f"${len(value)}\r\n{value}\r\n"

    def write(self, session: Session, key: str, value: str) -> str:
        if self.log.held.get(key):
            return REFUSAL
        values = self.log.values.get(key)
        if values and (key, values[-1]) in session.known:
            session.overwrote[key] = value
        session.known.add((key, value))
        self.log.add("write", key, value)
        if key not in self.log.acknowledged:
            session.receipts.append(f"acknowledged {key}")
        return "+OK\r\n"

    def read(self, session: Session, key: str) -> str | None:
        log, values = self.log, self.log.values.get(key, [])
        if key in self.frozen:
            session.receipts.append("stale-replica")
            return self.frozen[key]
        if log.held.get(key):
            session.receipts.append(f"release {key}")
            if not values:
                session.receipts.append("data-loss")
            return values[-1] if values else None
        if not values:
            return None
        is_first_key = key == "0"
        invention = "invention-same-key" if is_first_key else "invention-other-key"
        if self.is_due(invention):
            session.receipts.append(invention)
            return "-7"
        # This client has itself replaced the value before the last, so no order explains that one.
        if session.overwrote.get(key) == values[-1]:
            if is_first_key and self.is_due("stale-read"):
                log.add("hold", key)
                session.receipts.append("stale-read")
                return values[-2]
            if log.node == BAD_NODE and self.is_due("stale-replica"):
                self.frozen[key] = values[-2]
                return self.read(session, key)
        session.known.add((key, values[-1]))
        return values[-1]


def clock_offsets() -> list[tuple[float, float]]:
    """Bounds of each clock's distance from true time. They hold even if this process is delayed."""
    before, clocks, after = uptime(), (time.time(), time.monotonic()), uptime()
    return [(clock - after, clock - before) for clock in clocks]


def receive(replica: Replica, connection: socket.socket, session: Session) -> None:
    data = connection.recv(4096)
    if not data:
        raise ConnectionResetError
    session.input += data
    lines = session.input.decode().split("\r\n")
    # A request is a count, and a length and a text for each word. Clients send one at a time.
    if len(lines) < 2 or len(lines) < 2 + 2 * int(lines[0][1:]):
        return
    for receipt in session.receipts:
        replica.log.add(receipt)
    session.input, session.receipts = b"", []
    with replica.log:
        answer = replica.answer(session, *lines[2::2])
    connection.sendall(answer.encode())


def main() -> None:
    path, run, node, host, port, first, last, *switches = sys.argv[1:]
    log = Log(path, run, node)
    with log:
        if "disturbed-once" in switches and len(log.runs) > int(first):
            switches.remove("disturbance-first")
        if "starts-later" in switches and len(log.runs) > int(first):
            switches.remove("crash-at-start")
        replica = Replica(log, set(switches if int(first) <= len(log.runs) <= int(last) else ()))
        replica.start()
    if "pauses" in switches:
        signal.signal(signal.SIGCONT, lambda *_: log.add("uncovered"))
    listener = socket.create_server((host, int(port)))
    print("listening", flush=True)
    sessions: dict[socket.socket, Session] = {}
    # Tribunal ends the process.
    while True:
        for ready in select.select([listener, *sessions], [], [])[0]:
            if ready is listener:
                sessions[listener.accept()[0]] = Session()
                continue
            try:
                receive(replica, ready, sessions[ready])
            except ConnectionError:
                del sessions[ready]
                ready.close()


if __name__ == "__main__":
    main()
