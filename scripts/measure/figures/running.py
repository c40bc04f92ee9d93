"""Sections on runs: simulated, explored and live."""

import json
import statistics
import subprocess
import sys

from bench import CALL_LIMIT, ROOT, Bench, cost, span, table

SCHEDULES = ROOT / "scripts/measure/figures"


def first_runs(bench: Bench) -> str:
    run, demo = bench.call(f"run --seed {bench.seed}"), bench.thrice("demo", [1])
    size = bench.program.stat().st_size / 1e6
    return f"""## First runs

`tribunal run --seed {bench.seed}` took {run.seconds:.0f} s, and `tribunal demo`
{span((call.seconds for call in demo), 1)} s. The program's file has {size:.0f} MB.
"""


def simulator(bench: Bench) -> str:
    rows, runs = [], 50
    flags = f"--cluster sim --swarm --runs {runs} --time-limit 10s --jobs 1 --seed SEED000"
    for system in ["raft", "multi-paxos", "gossip"]:
        calls = bench.thrice(f"run --system {system} {flags}", (0, 2))
        rows.append(f"`{system}` | {span(runs / call.seconds for call in calls)}")
    return f"""## Simulator

```sh
tribunal run --system SYSTEM {flags}
```

Each run simulates ten seconds under random faults, and checks the history.

{table("System | Runs a second, on one core", rows)}
"""


def model_checking(bench: Bench) -> str:
    rows = []
    for bounds in ["terms=1,timeouts=2,crashes=1", "terms=2,timeouts=2,crashes=0"]:
        calls = bench.thrice(f"explore --bound {bounds} --format json")
        rows.append(f"`{bounds}` | {span(it.json()['states'] for it in calls)} | {cost(calls)}")
    return f"""## Model checking

```sh
tribunal explore --bound BOUNDS
```

The search visits every state of three Raft nodes. Raising a bound multiplies the states, so only
small bounds finish.

{table("Bounds | States | Time | Memory", rows)}
"""


def planted_bugs(bench: Bench) -> str:
    script = "scripts/measure/planted-bugs"
    command = [*CALL_LIMIT, script, str(bench.program), str(bench.seed)]
    # It ends with 1 if it misses a bug, which is a figure too.
    ended = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    rows = [it.strip("| ").split(" | ") for it in ended.stdout.splitlines() if it[:3] == "| `"]
    if ended.returncode > 1 or not rows:
        sys.exit(f"error: {script} ended with {ended.returncode}: {ended.stderr}")
    found = [row for row in rows if row[2].isdigit() or row[2] == "explored"]
    times = sorted((float(row[3].removesuffix(" s")), row[1]) for row in found)
    missed = "".join(f"\nThey missed {row[1]} of {row[0]}." for row in rows if row not in found)
    return f"""## Planted bugs

```sh
{script} target/dist/tribunal {bench.seed}
```

Each [planted bug](planted-bugs.md) has a command with a workload and faults that suit it, so this
is no blind search. Of {len(rows)} commands, {len(found)} found their bug.{missed}
The median processor time was {statistics.median(it[0] for it in times):.1f} s. The longest was
{times[-1][0]:.1f} s, for {times[-1][1]}.
"""


def throughput(bench: Bench, arguments: str) -> float:
    """Successful operations a second during the load."""
    # A fault that is too mild to test anything leaves the run unknown.
    phases = bench.call(f"{arguments} --format json", (0, 2)).json()["phases"]
    began, ended = next((it["began"], it["ended"]) for it in phases if it["phase"] == "load")
    with (bench.folder / "store/latest/history.jsonl").open() as file:
        times = (event["time"] for event in map(json.loads, file) if event.get("type") == "ok")
        return float(sum(began <= time <= ended for time in times) * 1e9 / (ended - began))


def live_clusters(bench: Bench) -> str:
    flags = "--rate max --concurrency 10 --time-limit 2s"
    setups = ["--cluster process --nemesis none", "--cluster namespace --nemesis none"]
    setups += [
        f"--cluster namespace --schedule '{SCHEDULES}/{it}.json'" for it in ["clock", "disk"]
    ]
    rows = []
    for system in ["etcd", "./systems/redis-single"]:
        run = f"run --system {system} --workload register {flags}"
        # The set-ups take turns, so that a slow spell of the machine does not hit only one.
        turns = [
            [throughput(bench, f"{run} {setup} --seed {seed}") for setup in setups]
            for seed in bench.seeds
        ]
        rows.append(" | ".join([f"`{system}`", *map(span, zip(*turns, strict=True))]))
    return f"""## Live clusters

```sh
tribunal run --system SYSTEM --workload register --cluster CLUSTER --nemesis none \\
    {flags} --seed SEED
```

The table gives successful operations a second, with servers and clients on the same cores. The
last two columns show what it costs to give the nodes their own clocks or disks. They use
`namespace`, and `--schedule` with a harmless fault: `clock.json` or `disk.json` of
`scripts/measure/figures`. Tribunal's disk can be faster than yours, because no sync reaches a
device.

{table("System | `process` | `namespace` | With clocks | With disks", rows)}
"""


def virtual_time(bench: Bench) -> str:
    rows = []
    flags = "--cluster virtual --nemesis none --time-limit 60s --seed SEED"
    for system in ["etcd", "redis"]:
        for rate in [10, 100]:
            calls = bench.thrice(f"run --system {system} --rate {rate} {flags} --format json")
            ends = [max(it.get("ended") or 0 for it in call.json()["phases"]) for call in calls]
            speeds = (end / 1e9 / call.seconds for end, call in zip(ends, calls, strict=True))
            rows.append(f"`{system}` | {rate} | {span(speeds, 1)}")
    return f"""## Virtual time

```sh
tribunal run --system SYSTEM --rate RATE {flags}
```

The speed is the [virtual time](virtual.md) of a run, divided by the real time of the whole command,
with set-up, check and report. A world uses one core.

{table("System | Operations a second | Speed", rows)}
"""
