#!/usr/bin/env python3
"""Runs the test server with each of its defects in namespaces and in virtual time.

Usage: clusters.py TRIBUNAL SEED. Fails if the two clusters give different verdicts.
"""

import subprocess
import sys
import tempfile
from pathlib import Path

from cells import Cell, Claim, Command, Defect, Disturbance, Timing
from inputs import LOG, prepare

RUN_SECONDS_MAX = 120


def exit_code(tribunal: str, cell: Cell, seed: int, cluster: str) -> int:
    with tempfile.TemporaryDirectory() as folder:
        command = [tribunal, *prepare(cell, Path(folder), seed, 1), f"--cluster={cluster}"]
        # A world that repeats a run has its `{run}`, by which the servers tell runs apart.
        system = Path(folder, "system/system.toml")
        system.write_text(system.read_text().replace(str(Path(folder, LOG)), "{shared}/" + LOG))
        ended = subprocess.run(
            command, cwd=folder, capture_output=True, check=False, timeout=RUN_SECONDS_MAX
        )
    return ended.returncode


def main() -> int:
    tribunal, seed = sys.argv[1], int(sys.argv[2])
    differences = 0
    for defect in Defect:
        cell = Cell(defect, Claim.PLAIN, Disturbance.NONE, next(iter(Timing)), Command.RUN)
        live, virtual = (exit_code(tribunal, cell, seed, it) for it in ("namespace", "virtual"))
        print(f"row: test server {defect.value} ended with {live} and {virtual}", flush=True)
        differences += live != virtual or (live == 0) != (defect is Defect.NONE)
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
