"""Files and command line of a cell."""

import json
import sys
from pathlib import Path

from cells import Cell, Claim, Command, Defect, Disturbance, Timing

SERVER = Path(__file__).resolve().with_name("server.py")
LOG = "servers.log"
RUNS = 2
# More runs than any command makes.
ALL_RUNS = 1000
WINDOW = "--window=8"
RATE = 80
LOAD_SECONDS = 2
RECOVERY_LIMIT = "1s"
# The other defects need no restart, and one would end the staleness of a replica.
KILLED = {Defect.NONE, Defect.DATA_LOSS, Defect.NO_RECOVERY, Defect.CRASH_AT_RESTART}

SYSTEM = """name = "replicas"
nodes = {{ min = 2, max = 2, default = 2 }}
cluster = "process"
ports = {{ client = 7400 }}
times = {{ failover = "never" }}
client = {{ port = "client", speaks = "redis" }}

[[workload]]
name = "reads-and-writes"
object = "register"
functions = {{ read = 1, write = 1 }}
operations = 10000

[[process]]
program = {program}
args = {args}
ready = {{ line = "listening" }}
"""


def defective_runs(cell: Cell) -> range:
    """Numbers of the runs with the defect, from 1.

    Where possible the runs before and after are correct, because their passes must not outweigh
    the defect. A defect stays if Tribunal may have to repeat the run to be sure of it.
    """
    # The second run of a hunt aims at the claimed faults, and may lack the uncovered one.
    is_aimed = cell.command is Command.HUNT and cell.disturbance is Disturbance.UNCOVERED
    first = 1 if cell.command is Command.RUN or is_aimed else RUNS
    stays = not cell.covers_pauses or cell.defect is Defect.NO_RECOVERY
    return range(first, ALL_RUNS if stays else first + 1)


def switches(cell: Cell) -> list[str]:
    conditions = {
        # Otherwise the first part would have the violation, and no operation would be dropped.
        "warm-up": cell.command is Command.BATCH,
        "stale-read-first": cell.adds_allowed,
        "disturbance-first": cell.timing is not Timing.LATE,
        "disturbed-once": cell.timing is Timing.ONCE,
        "timestamps": cell.disturbance is Disturbance.GAP,
        "pauses": cell.disturbance is Disturbance.UNCOVERED,
    }
    return sorted(it.value for it in cell.defects) + [it for it, on in conditions.items() if on]


def claim(cell: Cell) -> str:
    def level(faults: list[str], allows: list[str]) -> str:
        return "\n[[claim]]\n" + toml(
            {"promise": "linearizable", "faults": faults, "allows": allows}
        )

    faults = ["kill", "clock"] + (["pause"] if cell.covers_pauses else [])
    strict, wide = level(faults, []), level([*faults, "partition"], ["stale read"])
    return {
        Claim.PLAIN: strict,
        Claim.WIDE_FIRST: wide + strict,
        Claim.STRICT_FIRST: strict + wide,
        Claim.ALLOWS_STALE: level(faults, ["stale read"]),
    }[cell.claim]


def faults(cell: Cell, stretch: int = 1) -> list[dict[str, object]]:
    kill_at, disturbance_at = (400, 1600) if cell.timing is Timing.LATE else (900, 200)
    rows: list[tuple[int, int, str, object]] = []
    if cell.defect in KILLED:
        rows.append((kill_at, 200, "kill", "kill"))
    if cell.disturbance is Disturbance.UNCOVERED:
        rows.append((disturbance_at, 200, "pause", "pause"))
    if cell.disturbance is Disturbance.GAP:
        jump = {"clock-jump": {"clock": "wall", "by_ns": 2 * 10**9}}
        rows.append((disturbance_at, 300, "clock", jump))
    return [
        {"id": number, "family": family, "kind": kind, "targets": "all"}
        | {"at": {"time": f"{at * stretch}ms"}, "lasts": f"{lasts * stretch}ms"}
        for number, (at, lasts, family, kind) in enumerate(sorted(rows), 1)
    ]


def nemesis(cell: Cell) -> str:
    """The same families as `faults`, for the commands that take no schedule."""
    names = {"kill": "kill:all", "pause": "pause:all", "clock": "clock:jump"}
    return ",".join(names[str(fault["family"])] for fault in faults(cell)) or "none"


def toml(values: dict[str, object]) -> str:
    return "".join(f"{key} = {json.dumps(value)}\n" for key, value in values.items())


def write_system(cell: Cell, folder: Path) -> None:
    runs = defective_runs(cell)
    args = ["-IS", str(SERVER), str(folder / LOG), "{run}", "{node}"]
    args += ["{listen.client.host}", "{listen.client.port}", str(runs[0]), str(runs[-1])]
    text = SYSTEM.format(program=json.dumps(sys.executable), args=json.dumps(args + switches(cell)))
    (folder / "system").mkdir()
    (folder / "system/system.toml").write_text(text + claim(cell))
    (folder / LOG).touch()


def prepare(cell: Cell, folder: Path, seed: int, stretch: int) -> list[str]:
    """Writes the inputs into `folder`. Returns the arguments of Tribunal, which must run there.

    `stretch` multiplies the times of the load and its faults.
    """
    if cell.command is Command.CHECK:
        return ["check", "latest"]
    if cell.command is Command.CHECK_IN_PARTS:
        return ["check", "latest", WINDOW]
    write_system(cell, folder)
    settings: dict[str, object] = {"seed": seed, "concurrency": 2, "rate": RATE}
    settings |= {"time-limit": f"{LOAD_SECONDS * stretch}s"}
    settings |= {"recovery-limit": RECOVERY_LIMIT, "operation-timeout": "2s"}
    system = ["--no-project", "--system=./system"]
    flags = [*system, "--option=keys=2", *(f"--{key}={value}" for key, value in settings.items())]
    schedule = {"tribunal_schedule": 1, "faults": faults(cell, stretch)}
    match cell.command:
        case Command.RUN | Command.BATCH:
            (folder / "schedule.json").write_text(json.dumps(schedule))
            if cell.command is Command.BATCH:
                flags += [f"--runs={RUNS}", "--keep-going", "--keep-all", WINDOW]
            return ["run", *flags, "--schedule=schedule.json"]
        case Command.HUNT:
            flags += [f"--nemesis={nemesis(cell)}", f"--runs={RUNS}", "--shrink-budget=0"]
            return ["hunt", *flags]
        case Command.CAMPAIGN:
            settings |= {"systems": ["./system"], "nemeses": [nemesis(cell)], "options.keys": 2}
            settings |= {"runs": RUNS, "keep-going": True}
            (folder / "campaign.toml").write_text('name = "cell"\n[[matrix]]\n' + toml(settings))
            return ["campaign", "--no-project", "campaign.toml"]
        case Command.REGRESSION:
            plan = {key.replace("-", "_"): value for key, value in settings.items()}
            plan |= {"tribunal_plan": 1, "system": "replicas", "cluster": "process", "nodes": 2}
            plan |= {"workload": "reads-and-writes", "options": {"keys": "2"}, "bugs": []}
            plan |= {"nemesis": "schedule", "schedule": schedule}
            test = {
                "tribunal_regression": 1,
                "failure": "linearizable: stale read",
                "needs": nemesis(cell),
                "failed": "100 of 100 runs",
                "runs": RUNS,
                "effective_faults": len(faults(cell)),
                "plan": plan,
            }
            (folder / "regression.json").write_text(json.dumps(test))
            return ["run", *system, "--plan=regression.json"]
