"""Files and command lines for object_server.py."""

import json
import sys
from pathlib import Path

from inputs import LOG
from object_cells import CONVERGENT, Cluster, ObjectCell, Planted, Use
from object_server import NOTICE
from objects import OBJECTS, Bank, Tables

HERE = Path(__file__).resolve().parent
SYSTEM_FLAGS = ["--no-project", "--system=./system"]
KILL = {"id": 1, "family": "kill", "kind": "kill", "targets": "all"}
SCHEDULE = {"tribunal_schedule": 1, "faults": [KILL | {"at": {"time": "1s"}, "lasts": "300ms"}]}
# The load ends soon after the restart and has many keys, so new writes cannot cover a loss.
LOAD, KEYS = "1500ms", 4
# Writes can be dropped only if the load goes on for longer.
LOAD_OF_MANY_RUNS = "2s"
RATE = 40
RUNS = {Use.BATCH: 8, Use.HUNT: 8, Use.REGRESSION: 3}

SYSTEM = """name = "objects"
nodes = {{ min = {nodes}, max = {nodes}, default = {nodes} }}
ports = {{ client = 7400 }}
times = {{ failover = "never"{notice} }}
workloads = ["{workload}"]
# The log tells runs apart only by their order.
parallel = false
client = {{ port = "client", program = {python}, args = {client} }}

[[process]]
program = {python}
args = {server}
ready = {{ line = "listening" }}

[[claim]]
promise = "{promise}"
faults = ["kill", "pause"]
"""


def promise(workload: str) -> str:
    if workload in CONVERGENT:
        return "convergent"
    if OBJECTS[workload] in (Tables, Bank):
        return "strict-serializable"
    return "nothing-lost" if workload in ("log", "broker") else "linearizable"


def write_system(cell: ObjectCell, folder: Path, switches: list[str]) -> None:
    # Unlike -I, these flags let a script import its neighbours.
    server = ["-BES", str(HERE / "object_server.py"), str(folder / LOG), "{node}"]
    server += ["{listen.client}", "{first.client}", *switches]
    text = SYSTEM.format(
        nodes=cell.nodes,
        notice=f', notice = "{NOTICE}s"' if cell.defect is Planted.LOSS_AFTER_NOTICE else "",
        workload=cell.workload,
        python=json.dumps(sys.executable),
        client=json.dumps(["-BES", str(HERE / "object_client.py")]),
        server=json.dumps(server),
        promise=promise(cell.workload),
    )
    (folder / "system").mkdir(exist_ok=True)
    (folder / "system/system.toml").write_text(text)


def arguments(cell: ObjectCell, use: Use, folder: Path, seed: int) -> list[str]:
    """Arguments of a command that starts from nothing. Writes the files that they name."""
    settings: dict[str, object] = {"cluster": cell.cluster.value, "workload": cell.workload}
    # Puts are rare in this workload, and a run without one is unknown.
    rate = 4 * RATE if cell.workload == "kv-append" else RATE
    # Only many changes before the kill show that every node takes them.
    rate *= 4 if cell.defect is Planted.REFUSING_NODE else 1
    settings |= {"seed": seed, "concurrency": cell.nodes, "rate": rate}
    settings |= {"time-limit": LOAD_OF_MANY_RUNS if use in RUNS else LOAD}
    # Until a counter has had time to converge, a missing add may only be late.
    recovery_limit = "15s" if cell.workload in ("pn-counter", "g-counter") else "1s"
    # Only many refusals rule out chance.
    refusals = (Planted.REFUSED_CHANGES, Planted.REFUSING_NODE, Planted.REFUSING_OLD_KEYS)
    recovery_limit = "5s" if cell.defect in refusals else recovery_limit
    # A partition gets few of the sends, and a frozen copy may only be late too.
    is_slow = cell.defect in (Planted.REFUSING_PARTITION, Planted.FROZEN_COPY)
    recovery_limit = "15s" if is_slow else recovery_limit
    settings |= {"recovery-limit": recovery_limit, "operation-timeout": "2s"}
    if cell.defect is Planted.LOSS_AFTER_NOTICE:
        # Tribunal must choose the lengths itself.
        del settings["time-limit"]
        settings |= {"nemesis": "kill:all", "rate": rate // 4}
    elif use is Use.RUN and cell.defect in (Planted.DROPPED_WRITES, Planted.FROZEN_COPY):
        settings |= {"time-limit": LOAD_OF_MANY_RUNS}
    # With many keys, most changes after the restart go to new ones and succeed.
    options = {"keys": str(10 * KEYS if cell.defect is Planted.REFUSING_OLD_KEYS else KEYS)}
    if cell.workload == "rw-register":
        # With single steps, a stale read and a loss are the same anomaly.
        options["max-txn-length"] = "1"
    flags = [*SYSTEM_FLAGS, *(f"--option={key}={value}" for key, value in options.items())]
    flags += [f"--{key}={value}" for key, value in settings.items()]
    if use is Use.HUNT:
        flags += ["--nemesis=kill:all", f"--runs={RUNS[use]}", "--shrink-budget=0"]
        flags += ["--live-runs=0"] if cell.cluster is Cluster.VIRTUAL else []
        return ["hunt", *flags]
    if use is Use.REGRESSION:
        plan = {key.replace("-", "_"): value for key, value in settings.items()}
        plan |= {"tribunal_plan": 1, "system": "objects", "nodes": cell.nodes, "bugs": []}
        plan |= {"options": options, "nemesis": "schedule", "schedule": SCHEDULE}
        test = {"tribunal_regression": 1, "failure": "lost write", "needs": "a kill"}
        test |= {"failed": "5 of 10 runs", "runs": RUNS[use], "effective_faults": 1, "plan": plan}
        (folder / "regression.json").write_text(json.dumps(test))
        return ["run", *SYSTEM_FLAGS, "--plan=regression.json"]
    if "nemesis" in settings:
        return ["run", *flags]
    (folder / "schedule.json").write_text(json.dumps(SCHEDULE))
    flags += [f"--runs={RUNS[use]}"] if use is Use.BATCH else []
    return ["run", *flags, "--schedule=schedule.json"]
