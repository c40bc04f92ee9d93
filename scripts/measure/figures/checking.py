"""Sections on the checkers."""

import subprocess

from bench import ROOT, VERDICTS, Bench, cost, span, table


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
One thread judges each history once, in memory. [Benchmarks](design/benchmarks.md) describes the
suites, and how to time another checker on them.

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


def transactions(bench: Bench) -> str:
    rows = []
    generate = f"scripts/measure/figures/snapshots.py {bench.seed}"
    for sessions, lag in [(20, 0), (20, 1000), (1000, 1000)]:
        write_history(bench, f"{generate} {sessions} {lag}")
        for level in ["read-committed", "strong-session-read-atomic", "causal"]:
            calls = bench.thrice(f"check history.jsonl --consistency-model {level}", (0, 2))
            verdict = VERDICTS[max(call.code for call in calls)]
            rows.append(f"`{level}` | {sessions} | {lag} | {verdict} | {cost(calls)}")
    return f"""## Transactions

```sh
{generate} SESSIONS LAG > history.jsonl
tribunal check history.jsonl --consistency-model LEVEL
```

The history has 100,000 transactions of one to five steps, whose reads miss up to `LAG` earlier
transactions. With a lag of 0 the order of the file fits, which is the best case. Runs under faults
resemble the last rows, because each timeout begins a new session. Reads by predicate are far
slower: a few thousand such transactions can end *unknown*.

{table("Level | Sessions | Lag | Verdict | Time | Memory", rows)}
"""
