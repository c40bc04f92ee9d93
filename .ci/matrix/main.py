#!/usr/bin/env python3
"""Tests Tribunal's exit codes on a matrix: defect, claim, disturbance and command.

Ends with 1 if a cell breaks a rule. CONTRIBUTING.md describes the matrix.
"""

import argparse
import os
import random
import signal
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor, as_completed
from fnmatch import fnmatchcase
from pathlib import Path

from cells import Cell, Defect, Disturbance, live_cells, sample, with_partners
from driver import run_cell
from rules import Outcome, Rule, broken, was_cut_short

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
    add("--sample", type=positive, metavar="N", help="only N live cells, with partners and checks")
    add("--only", nargs="+", default=["*"], metavar="CELL", help="names, as 'data-loss/*/hunt'")
    add("--no-gaps", action="store_true", help="skip the cells that need clock faults")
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


def report(outcomes: dict[Cell, Outcome]) -> int:
    """Prints the wrong cells and a count for each rule. Returns the number of wrong cells."""
    wrong = {cell: rules for cell in sorted(outcomes, key=str) if (rules := broken(cell, outcomes))}
    if wrong:
        width = max(len(str(cell)) for cell in wrong)
        print(f"{'cell':{width}}  exit  runs  broken rules")
        for cell, rules in wrong.items():
            outcome, names = outcomes[cell], ", ".join(rule.name.lower() for rule in rules)
            print(f"{cell!s:{width}}  {outcome.code!s:>4}  {len(outcome.runs):4}  {names}")
        print()
    for rule in Rule:
        count = sum(rule in rules for rules in wrong.values())
        print(f"{count:4} {rule.name.lower():10}  {rule.value}")
    if short := sum(was_cut_short(*it) for it in outcomes.items()):
        print(f"\n{short} cells rightly ended with 1 before their disturbance or allowed defect")
    return len(wrong)


def main() -> int:
    flags, began = parser().parse_args(), time.monotonic()
    if not flags.program.is_file() or not os.access(flags.program, os.X_OK):
        parser().error(f"{flags.program} is no program; give the path of tribunal")
    cells: list[Cell] = []
    for pattern in flags.only:
        matching = [
            cell
            for cell in live_cells(flags.seed)
            if any(fnmatchcase(str(it), pattern) for it in (cell, cell.check) if it)
        ]
        if not matching:
            parser().error(f"no cell matches {pattern}; give the --seed that printed the name")
        cells += [cell for cell in matching if cell not in cells]
    if flags.no_gaps:
        print("SKIPPED: cells with a gap of the tracer")
        cells = [cell for cell in cells if cell.disturbance is not Disturbance.GAP]
    if flags.sample:
        cells = sample(cells, flags.sample, flags.seed)
    output = Path(flags.output or tempfile.mkdtemp(prefix="matrix-")).resolve()
    outcomes = run_all(with_partners(cells), flags, output)
    wrong = report(outcomes)
    times = f"{time.monotonic() - began:.0f} s, {sum(os.times()[:4]):.0f} s of CPU time"
    print(f"\n{wrong} of {len(outcomes)} cells are wrong ({times})")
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
