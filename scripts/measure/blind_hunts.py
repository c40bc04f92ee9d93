#!/usr/bin/env python3
"""Prints the processor time in which one command finds each planted bug in the simulator."""

import argparse
import math
import os
import re
import resource
import signal
import statistics
import subprocess
import sys
import tempfile

SEARCHES = {
    "hunt": "hunt --budget 1day --shrink-budget 0",
    "swarm": "run --swarm --runs 1000000 --fail-on invalid,harness",
}
# A swarm takes consecutive seeds, so those of two attempts must be far apart.
SEED_STEPS = {"hunt": 1, "swarm": 1_000_000}


def planted_bugs(program: str) -> list[tuple[str, str]]:
    """Systems with their bugs, except those of TLS, which the simulator lacks."""
    bugs = []
    for line in subprocess.check_output([program, "list", "bugs"], text=True).splitlines():
        bug = re.search(r"^ *tribunal .*--bug (\S+)", line)
        system = re.search(r"--system (\S+)", line)
        if bug and "tls=on" not in line:
            bugs.append((system[1] if system else "raft", bug[1]))
    return bugs


def seconds_to_violation(command: list[str], limit: int) -> float:
    """Processor time until the command ends with a violation; infinite if it reaches the limit."""
    with tempfile.TemporaryDirectory() as store:
        # Hidden from CI, because these violations are no failures.
        variables = {name: it for name, it in os.environ.items() if not name.startswith("GITHUB_")}
        with subprocess.Popen(
            [*command, "--cluster", "sim", "--jobs", "1", "--store", store],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=variables,
            text=True,
        ) as child:
            resource.prlimit(child.pid, resource.RLIMIT_CPU, (limit, limit))
            before = os.times()
            output = child.communicate()[0]
        after = os.times()
        if child.returncode == -signal.SIGKILL:
            return math.inf
        if child.returncode != 1:
            sys.exit(f"{output[-2000:]}\nerror: exit code {child.returncode}: {' '.join(command)}")
        control = [command[0], "run", "--plan", "latest", "--bug", "none", "--store", store]
        ended = subprocess.run(control, capture_output=True, env=variables, check=False)
        if ended.returncode not in (0, 2):
            sys.exit(f"error: the run also fails without its bug: {' '.join(command)}")
    seconds = sum(after[2:4]) - sum(before[2:4])
    found = re.search(r"found in run .*|seed \d+ +✗.*", output)
    print(*command[-6:], f"{seconds:.1f} s:", found[0] if found else "", file=sys.stderr)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="a release build of tribunal")
    parser.add_argument("--search", choices=SEARCHES, default="hunt")
    parser.add_argument("--seeds", type=int, nargs="+", default=[1, 2, 3])
    parser.add_argument("--limit", type=int, default=60, help="seconds for each bug and seed")
    parser.add_argument("--only", default="", help="regular expression for 'SYSTEM BUG'")
    flags = parser.parse_args()
    bugs = [it for it in planted_bugs(flags.program) if re.search(flags.only, " ".join(it))]
    rows = []
    print("| System | Bug | Median | Worst | Found |\n|---|---|---:|---:|---:|")
    for system, bug in bugs:
        command = [flags.program, *SEARCHES[flags.search].split(), "--system", system, "--bug", bug]
        seeds = [str(seed * SEED_STEPS[flags.search]) for seed in flags.seeds]
        times = [seconds_to_violation([*command, "--seed", it], flags.limit) for it in seeds]
        rows.append(times)
        figures = statistics.median(times), max(times)
        cells = " | ".join("missed" if math.isinf(it) else f"{it:.1f} s" for it in figures)
        found = sum(map(math.isfinite, times))
        print(f"| `{system}` | `{bug}` | {cells} | {found} |", flush=True)
    for place, seed in enumerate(flags.seeds):
        print(f"seed {seed}: {sum(math.isfinite(row[place]) for row in rows)} of {len(rows)} found")


if __name__ == "__main__":
    main()
