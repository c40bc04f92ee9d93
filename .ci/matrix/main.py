#!/usr/bin/env python3
"""Tests Tribunal's exit codes on a matrix of defects, claims, disturbances, workloads and commands.

Ends with 1 if a cell breaks a rule. README.md in this folder describes the matrix.
"""

import argparse
import os
import random
import signal
import sys
import tempfile
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor, as_completed
from fnmatch import fnmatchcase
from pathlib import Path

from cells import Cell, Defect, Disturbance, live_cells, sample, with_partners
from driver import run_cell
from object_cells import SAMPLED, Cluster, ObjectCell, object_cells
from object_driver import run_group
from rules import Outcome, Row, Rule, broken, was_cut_short

PROGRESS_CELLS = 50


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def parser() -> argparse.ArgumentParser:
    result = argparse.ArgumentParser(description=__doc__)
    add = result.add_argument
    add("program", type=Path, help="path of tribunal")
    add("--jobs", type=positive, default=8, help="busy commands, and waiting ones [default: 8]")
    add("--seed", type=positive, default=1, help="seed of timings, sample and runs [default: 1]")
    add(
        "--sample",
        type=positive,
        metavar="N",
        help="only N cells of replicas, and a few of objects",
    )
    add("--only", nargs="+", default=["*"], metavar="CELL", help="names, as 'data-loss/*/hunt'")
    add("--no-gaps", action="store_true", help="skip cells with clock faults or virtual worlds")
    add("--list", action="store_true", help="print the names of the cells, and run none")
    add("--output", type=Path, help="folder for the files of wrong cells [default: a new one]")
    return result


def run_all(cells: list[Cell], flags: argparse.Namespace, output: Path) -> dict[Cell, Outcome]:
    outcomes: dict[Cell, Outcome] = {}
    # Tribunal waits half a minute for a server that does not recover. That must not hold up others.
    busy, waiting = ThreadPoolExecutor(flags.jobs), ThreadPoolExecutor(flags.jobs)
    # Similar cells would all start their servers at the same moments.
    mixed = random.Random(flags.seed).sample(cells, len(cells))
    try:
        jobs = []
        for cell in mixed:
            pool = waiting if cell.defect is Defect.NO_RECOVERY else busy
            jobs.append(pool.submit(run_cell, flags.program.resolve(), cell, output, flags.seed))
        for done, job in enumerate(as_completed(jobs), 1):
            outcomes |= job.result()
            if done % PROGRESS_CELLS == 0:
                print(f"{done} of {len(cells)} live cells", file=sys.stderr)
    finally:
        for pool in (busy, waiting):
            pool.shutdown(wait=False, cancel_futures=True)
    return outcomes


def run_objects(cells: list[ObjectCell], flags: argparse.Namespace, output: Path) -> list[Row]:
    groups: dict[ObjectCell, list[ObjectCell]] = {}
    for cell in cells:
        groups.setdefault(cell.preparation, []).append(cell)
    rows: list[Row] = []
    # A virtual world never waits, so more of them than processors would only slow down shrinking.
    pool = ThreadPoolExecutor(min(flags.jobs, len(os.sched_getaffinity(0))))
    try:
        program = flags.program.resolve()
        jobs = [pool.submit(run_group, program, group, output) for group in groups.values()]
        for job in as_completed(jobs):
            before = len(rows)
            rows += job.result()
            if len(rows) // PROGRESS_CELLS > before // PROGRESS_CELLS:
                print(f"{len(rows)} of {len(cells)} cells of objects", file=sys.stderr)
    finally:
        pool.shutdown(wait=False, cancel_futures=True)
    return rows


def report(rows: list[Row]) -> int:
    """Prints the wrong cells and a count for each rule. Returns the number of wrong cells."""
    wrong = sorted((row for row in rows if row.broken), key=lambda row: row.name)
    if wrong:
        width = max(len(row.name) for row in wrong)
        print(f"{'cell':{width}}  exit  runs  broken rules")
        for row in wrong:
            names = ", ".join(rule.name.lower() for rule in row.broken)
            print(f"{row.name:{width}}  {row.code!s:>4}  {row.runs:4}  {names}")
        print()
    for rule in Rule:
        count = sum(rule in row.broken for row in wrong)
        print(f"{count:4} {rule.name.lower():10}  {rule.value}")
    return len(wrong)


def matches(patterns: Iterable[str], *cells: Cell | ObjectCell | None) -> bool:
    return any(fnmatchcase(str(cell), pattern) for pattern in patterns for cell in cells if cell)


def chosen(flags: argparse.Namespace) -> tuple[list[Cell], list[ObjectCell]]:
    cells = [cell for cell in live_cells(flags.seed) if matches(flags.only, cell, cell.check)]
    objects = [cell for cell in object_cells() if matches(flags.only, cell)]
    for pattern in flags.only:
        if not matches([pattern], *cells, *(cell.check for cell in cells), *objects):
            parser().error(f"no cell matches {pattern}; give the --seed that printed the name")
    if flags.no_gaps:
        print("SKIPPED: cells with a gap of the tracer, and cells in virtual worlds")
        cells = [cell for cell in cells if cell.disturbance is not Disturbance.GAP]
        objects = [cell for cell in objects if cell.cluster is not Cluster.VIRTUAL]
    if flags.sample:
        cells = sample(cells, flags.sample, flags.seed)
        objects = [cell for cell in objects if matches(SAMPLED, cell)]
    return with_partners(cells), objects


def main() -> int:
    flags, began = parser().parse_args(), time.monotonic()
    if not flags.program.is_file() or not os.access(flags.program, os.X_OK):
        parser().error(f"{flags.program} is no program; give the path of tribunal")
    cells, objects = chosen(flags)
    if flags.list:
        print(*cells, *(cell.check for cell in cells if cell.check), *objects, sep="\n")
        return 0
    output = Path(flags.output or tempfile.mkdtemp(prefix="matrix-")).resolve()
    outcomes = run_all(cells, flags, output)
    rows = [
        Row(str(cell), outcome.code, len(outcome.runs), broken(cell, outcomes))
        for cell, outcome in outcomes.items()
    ]
    # These come last, because busy processors would disturb the timing of the others.
    rows += run_objects(objects, flags, output)
    wrong = report(rows)
    if short := sum(was_cut_short(*it) for it in outcomes.items()):
        print(f"\n{short} cells rightly ended with 1 before their disturbance or allowed defect")
    times = f"{time.monotonic() - began:.0f} s, {sum(os.times()[:4]):.0f} s of CPU time"
    print(f"\n{wrong} of {len(rows)} cells are wrong ({times})")
    if wrong:
        print(f"their files are in {output}; repeat one with --seed {flags.seed} --only CELL")
    elif not flags.output:
        output.rmdir()
    return 1 if wrong else 0


if __name__ == "__main__":
    # A sudden end could leave a stalled Tribunal stopped. This way the running cells finish.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda *_: sys.exit(130))
    sys.exit(main())
