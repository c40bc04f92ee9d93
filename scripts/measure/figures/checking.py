"""Sections on the checkers."""

import shlex
import subprocess
from typing import Any

from bench import ROOT, VERDICTS, Bench, Peer, cost, span, table


def write_history(bench: Bench, command: str) -> None:
    with (bench.folder / "history.jsonl").open("w") as file:
        subprocess.run(command.split(), cwd=ROOT, stdout=file, check=True)


def linearizability(bench: Bench) -> str:
    rows = []
    command = f"bench check --suite SUITE --seed {bench.seed}"
    for suite in ["million", "hard"]:
        call = bench.call(command.replace("SUITE", suite) + " --format json", (0, 2))
        costs = [row["cost"] for row in call.json()]
        decided = sum(it["verdict"] != "unknown" for it in costs)
        times = span((it["nanoseconds"] / 1e9 for it in costs), 3)
        memory = max(it["peak_bytes"] for it in costs) / 1e6
        rows.append(f"`{suite}` | {decided} of {len(costs)} | {times} s | {memory:,.0f} MB")
    return f"""## Linearizability

```sh
tribunal {command}
```

Each history of `million` has a million operations, and every write has a unique value. That is the
best case. The histories of `hard` are shorter, but repeat five values, so the checker must search.
One thread judges each history once, in memory.
[Evidence](design/evidence.md#other-checkers) describes the suites, and how to time another
checker on them.

{table("Suite | Decided | Fastest to slowest history | Most memory", rows)}
"""


def files(bench: Bench) -> str:
    rows = []
    for arguments, code in [("1000000", 0), ("1000000 stale", 1), ("5000000", 0)]:
        write_history(bench, f"scripts/measure/long-history {arguments}")
        calls = bench.thrice("check history.jsonl", [code])
        rows.append(f"`{arguments}` | {VERDICTS[code]} | {cost(calls)}")
    return f"""## Long files

```sh
scripts/measure/long-history OPERATIONS > history.jsonl
tribunal check history.jsonl
```

Sixteen clients use 100 registers. The time includes reading the file. With `stale`, the last read
is wrong, and the time also includes making the counterexample.

{table("Operations | Verdict | Time | Memory", rows)}
"""


def timed_table(header: str, rows: list[tuple[str, Any]], name: str, peer: Peer | None) -> str:
    """Table of the rows of `bench check`, each after its first cells."""
    lines = []
    for cells, row in rows:
        ours, ratios = row["tribunal"], row["ratios"]
        line = [cells, ours["outcome"]]
        line += [f"{ours[f'{it}_nanoseconds'] / 1e9:.3f} s" for it in ["wall", "cpu"]]
        line.append(f"{ours['peak_bytes'] / 1e6:,.0f} MB")
        if ratios:
            line += [f"{ratios[it]:.2f}" for it in ["wall", "cpu", "memory"]]
        elif row["peer"]:
            line += [row["peer"]["outcome"], "", ""]
        lines.append(" | ".join(line))
    header += " | Verdict | Time | Processor | Memory"
    note = "Each figure is the median of five processes, and includes reading the file."
    if peer:
        header += " | Ratio of time | Ratio of processor | Ratio of memory"
        note += f"\nA ratio is {name}'s figure on the same file, divided by Tribunal's."
        note += f"\n{peer.setup}"
    return f"{note}\n\n{table(header, lines)}"


def porcupine(bench: Bench) -> str:
    if not bench.peers.porcupine:
        return ""
    files = bench.peers.porcupine_files
    words = shlex.join([bench.peers.porcupine.command, *map(str, files)])
    found = bench.call(f"bench check --format json --model kv --peer {words}", (0, 2)).json()
    rows = [(f"`{file.stem}`", row) for file, row in zip(files, found, strict=True)]
    return f"""## Porcupine's histories

```sh
tribunal bench check --model kv --peer COMMAND FILES
```

{timed_table("History", rows, "Porcupine", bench.peers.porcupine)}
"""


def transactions(bench: Bench) -> str:
    record = "run --system etcd --workload rw-register --nemesis partition,kill,pause"
    load = "--rate max --concurrency 20 --option key-dist=uniform --time-limit 60s"
    common = f"--store recorded --seed {bench.seed}"
    # A fault that is too mild to test anything leaves the run unknown.
    findings = bench.call(f"{record} {load} {common} --format json", (0, 2)).json()["findings"]
    count = next(it["cost"]["operations"] for it in findings if it["checker"] == "isolation")
    check = f"bench check --suite transactions --run latest {common}"
    peer = f"--peer {shlex.quote(bench.peers.awdit.command)}" if bench.peers.awdit else ""
    found = bench.call(f"{check} {peer} --format json", (0, 2)).json()
    rows = [(f"`{it['file'].removesuffix('.txt')}` | {it['level']}", it) for it in found]
    return f"""## Transactions

```sh
tribunal {record} \\
    {load} \\
    {common}
tribunal {check}{" --peer COMMAND" if peer else ""}
```

[Evidence](design/evidence.md#transactions) describes the histories and levels. `serial` is the
best case, because the order of its file fits. `run` is the history of etcd under faults, with
{count:,} transactions.

{timed_table("History | Level", rows, "AWDIT", bench.peers.awdit)}
"""
