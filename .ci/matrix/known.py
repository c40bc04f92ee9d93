#!/usr/bin/env python3
"""Makes each defect of server.py a known finding in turn.

With another seed that defect alone must end with 0, and each defect of another kind beside it
with 1. A run counts only if the servers' own log has its defects.
"""

import argparse
import json
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cells import Defect
from inputs import ALL_RUNS, KILLED, LOG, RATE, SERVER, SYSTEM
from record import Record

DEFECTS = [it for it in Defect if it is not Defect.NONE]
# Pairs of a known defect and one that its entry covers by design.
SAME_KIND = {
    (Defect.INVENTION_SAME_KEY, Defect.INVENTION_OTHER_KEY),
    (Defect.INVENTION_OTHER_KEY, Defect.INVENTION_SAME_KEY),
    # Lasting staleness includes a passing one.
    (Defect.STALE_REPLICA, Defect.STALE_READ),
    # Both have the same message, and the first needs no fault.
    (Defect.CRASH_AT_START, Defect.CRASH_AT_RESTART),
}
# Nodes that refuse everything cannot show a loss.
EXCLUSIVE = {Defect.DATA_LOSS, Defect.NO_RECOVERY}
CLAIM = '[[claim]]\npromise = "linearizable"\nfaults = ["kill", "pause"]\n'
KILL = {"id": 1, "family": "kill", "kind": "kill", "targets": "all"}
KILL_TIMES = {"at": {"time": "1500ms"}, "lasts": "200ms"}
ATTEMPTS = 4
TIMEOUT_SECONDS = 300


class Project:
    """Folder with one file of known findings."""

    def __init__(self, program: Path, folder: Path, seed: int) -> None:
        self.program, self.folder, self.seed = program, folder, seed
        (folder / "system").mkdir(parents=True)

    def call(self, *words: str) -> int:
        with (self.folder / "output").open("a") as out:
            command = [str(self.program), *words]
            return subprocess.call(
                command, cwd=self.folder, stdout=out, stderr=out, timeout=TIMEOUT_SECONDS
            )

    def prepare(self, defects: tuple[Defect, ...]) -> None:
        args = ["-IS", str(SERVER), str(self.folder / LOG), "{run}", "{node}"]
        args += ["{listen.client.host}", "{listen.client.port}", "1", str(ALL_RUNS)]
        args += [it.value for it in defects]
        args += ["starts-later"] if Defect.CRASH_AT_START in defects else []
        args += ["stale-read-first"] if Defect.STALE_READ in defects else []
        text = SYSTEM.format(program=json.dumps(sys.executable), args=json.dumps(args))
        (self.folder / "system/system.toml").write_text(text + CLAIM)
        faults = [] if KILLED.isdisjoint(defects) else [KILL | KILL_TIMES]
        schedule = {"tribunal_schedule": 1, "faults": faults}
        (self.folder / "schedule.json").write_text(json.dumps(schedule))
        (self.folder / LOG).write_text("")

    def run(self, *defects: Defect) -> int | None:
        """Exit code of a run with a new seed; None if the defects never showed."""
        for _ in range(ATTEMPTS):
            self.prepare(defects)
            self.seed += 1
            flags = "--no-project --system=./system --schedule=schedule.json --option=keys=2 "
            flags += "--concurrency=2 --time-limit=3s --recovery-limit=2s --operation-timeout=2s"
            code = self.call("run", *flags.split(), f"--rate={RATE}", f"--seed={self.seed}")
            record = Record(self.folder / LOG)
            record.update()
            if all(any(run.has(it) for run in record.runs) for it in defects):
                return code
        return None


def examine(project: Project, known: Defect, others: list[Defect]) -> bool:
    def ends_with(wanted: int, case: str, code: int | None) -> bool:
        word = "right" if code == wanted else "WRONG"
        print(f"{word}  {known.value}, {case}: {code} (seed {project.seed})", flush=True)
        return code == wanted

    results = [ends_with(1, "not known", project.run(known))]
    results.append(ends_with(0, "known add", project.call("known", "add", "--note=planted")))
    # The first run shows a loss only as stale reads. Their entry changes the load, which proves it.
    if known is Defect.DATA_LOSS:
        results.append(ends_with(1, "known only as stale reads", project.run(known)))
        results.append(ends_with(0, "known add", project.call("known", "add", "--note=planted")))
    results.append(ends_with(0, "alone", project.run(known)))
    for other in others:
        if other is not known and (known, other) not in SAME_KIND and {known, other} != EXCLUSIVE:
            results.append(ends_with(1, f"beside {other.value}", project.run(known, other)))
    return all(results)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path)
    parser.add_argument("--known", type=Defect, nargs="+", default=DEFECTS)
    parser.add_argument("--beside", type=Defect, nargs="*", default=DEFECTS)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--jobs", type=int, default=3)
    args = parser.parse_args()
    root = Path(tempfile.mkdtemp(prefix="tribunal-known-"))

    def of_defect(known: Defect) -> bool:
        project = Project(args.program.resolve(), root / known.value, args.seed)
        return examine(project, known, args.beside)

    with ThreadPoolExecutor(args.jobs) as pool:
        results = list(pool.map(of_defect, args.known))
    if not all(results):
        sys.exit(f"the runs are in {root}")
    shutil.rmtree(root)


if __name__ == "__main__":
    main()
