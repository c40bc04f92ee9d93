"""Runs the commands of the cells of objects, and judges them by what the servers have logged."""

import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from driver import ATTEMPTS_MAX, COMMAND_TIMEOUT, started
from inputs import LOG
from object_cells import AFTER_SHRINKING, MANY_RUNS, Cluster, ObjectCell, Planted, Use
from object_inputs import SYSTEM_FLAGS, arguments, write_system
from rules import INVALID, UNKNOWN, VALID, Row, Rule

# One bug can show in several ways, and each needs its `known add`.
ADDITIONS_MAX = 4
# Enough to try the run without its kill. Each further attempt doubles it.
SHRINK_SECONDS = {Cluster.VIRTUAL: 5, Cluster.PROCESS: 15}
# Attempts use seeds this far apart, so that their batches have no run in common.
SEED_STEP = 100
# A batch or hunt may pass with a run that cannot be judged. This many keep coming.
RECURRING = 3


@dataclass(frozen=True)
class Ended:
    # `None` if the command did not end in time.
    code: int | None
    # For each run a name, which its exact repetitions share, and then its events.
    runs: list[list[str]]

    def count(self, *defects: Planted) -> int:
        """Number of different runs in which all these defects showed."""
        names = {it.value for it in defects if it is not Planted.NONE}
        return len({run[0] for run in self.runs if names.issubset(run)})


class Project:
    """Folder with a store and a file of known findings, for cells with the same preparation."""

    def __init__(self, program: Path, cell: ObjectCell, folder: Path, attempt: int) -> None:
        self.program, self.cell, self.folder, self.attempt = program, cell, folder, attempt
        self.calls = 0
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)

    def plant(self, *defects: Planted, switch: str = "") -> None:
        switches = [it.value for it in defects if it is not Planted.NONE] + switch.split()
        write_system(self.cell, self.folder, switches)

    def call(self, *words: str) -> Ended:
        self.calls += 1
        log, name = self.folder / LOG, f"{self.calls:02}-{words[0]}"
        log.write_text("")
        with started([str(self.program), *words], self.folder, f"{name}.txt") as child:
            try:
                code = child.wait(COMMAND_TIMEOUT)
            except subprocess.TimeoutExpired:
                code = None
        runs = [events.split() for events in log.read_text().split("begin ")[1:]]
        shutil.copy(log, self.folder / f"{name}.log")
        shutil.copy(self.folder / "system/system.toml", self.folder / f"{name}.toml")
        return Ended(code, runs)

    def arguments(self, use: Use) -> list[str]:
        return arguments(self.cell, use, self.folder, seed=1 + self.attempt * SEED_STEP)

    def make_known(self, words: list[str]) -> tuple[Ended, Ended]:
        """Adds what a command finds until it finds no more. Returns its first and last result."""
        first = last = self.call(*words)
        for _ in range(ADDITIONS_MAX):
            if last.code != INVALID or self.call("known", "add", "--note=planted").code != VALID:
                break
            last = self.call(*words)
        return first, last

    def first_defect(self) -> str | None:
        """The defect that showed first in the latest run, according to its nodes."""
        logs = (self.folder / "store/latest/nodes").glob("*/stdout.log")
        lines = [line.split() for log in logs for line in log.read_text().splitlines()]
        shown = [(int(it[2]), it[1]) for it in lines if it[:1] == ["planted"]]
        return min(shown)[1] if shown else None


def broken(cell: ObjectCell, code: int | None, is_confirmed: bool) -> Rule | None:
    if code not in (VALID, INVALID, UNKNOWN):
        return Rule.UNFINISHED
    if cell.must_pass and code == INVALID:
        return Rule.ACCUSED
    if cell.must_pass and code == UNKNOWN and not cell.may_lack_evidence:
        return Rule.DOUBTED
    if not is_confirmed:
        return Rule.UNTESTED
    if not cell.must_pass and code == VALID:
        return Rule.MISSED
    # Behind a known finding, and without final reads, Tribunal may be unable to prove the defect.
    is_plain = cell.use in (Use.RUN, Use.TEST_ALONE) or (
        cell.use in MANY_RUNS and cell.defect is Planted.DATA_LOSS
    )
    return Rule.EXCUSED if is_plain and code == UNKNOWN else None


def row(cell: ObjectCell, ended: Ended, rule: Rule | None) -> Row:
    return Row(str(cell), ended.code, len(ended.runs), [rule] if rule else [])


def judged(cell: ObjectCell, ended: Ended, is_confirmed: bool) -> Row:
    return row(cell, ended, broken(cell, ended.code, is_confirmed))


def alone(project: Project, cell: ObjectCell) -> Row:
    # A count of runs would keep a virtual run from repeating.
    choice = "by-seed" if cell.cluster is Cluster.VIRTUAL else "by-turns"
    project.plant(cell.defect, switch=choice if cell.use in MANY_RUNS else "")
    ended = project.call(*project.arguments(cell.use))
    may_tolerate_some = cell.use in (Use.BATCH, Use.HUNT) and cell.defect is not Planted.DATA_LOSS
    needed = RECURRING if may_tolerate_some and ended.code == VALID else 1
    return judged(cell, ended, ended.count(cell.defect) >= needed)


def behind_known(project: Project, cells: list[ObjectCell]) -> Iterator[Row]:
    known, words = project.cell.beside, project.arguments(Use.RUN)
    project.plant(known)
    first, last = project.make_known(words)
    for cell in cells:
        if first.code != INVALID:
            # There is nothing to make known, which is wrong if the defect did show.
            plain = ObjectCell(known, cell.workload, Use.RUN)
            yield row(cell, first, broken(plain, first.code, first.count(known) > 0))
        elif cell.must_pass:
            yield judged(cell, last, last.count(known) > 0)
        else:
            project.plant(known, cell.defect)
            ended = project.call(*words)
            yield judged(cell, ended, ended.count(known, cell.defect) > 0)


def shrunk(project: Project) -> Row:
    cell = project.cell
    project.plant(cell.defect, cell.beside, switch="late")
    original = project.call(*project.arguments(Use.RUN))
    is_confirmed = project.first_defect() == cell.defect.value
    if rule := broken(ObjectCell(cell.defect, cell.workload, Use.RUN), original.code, is_confirmed):
        return row(cell, original, rule)
    limit = f"--time-limit={SHRINK_SECONDS[cell.cluster] * 2**project.attempt}s"
    ended = project.call("shrink", "latest", *SYSTEM_FLAGS, limit, "--jobs=1")
    test = project.folder / "store/latest/regression.json"
    if ended.code not in (VALID, INVALID) or not test.exists():
        return row(cell, ended, Rule.UNFINISHED)
    shutil.copy(test, project.folder)
    if project.first_defect() != cell.defect.value:
        return row(cell, ended, Rule.SWAPPED)
    return row(cell, ended, None if ended.count(cell.beside) else Rule.UNTESTED)


def after_shrinking(project: Project, cells: list[ObjectCell]) -> Iterator[Row]:
    defect, known = project.cell.defect, project.cell.beside
    wanted = {cell.use: cell for cell in cells}
    shrinking = shrunk(project)
    if Use.SHRINK in wanted:
        del wanted[Use.SHRINK]
        yield shrinking
    if not (project.folder / "regression.json").exists():
        for cell in wanted.values():
            yield Row(str(cell), shrinking.code, shrinking.runs, shrinking.broken)
        return
    # The test must reach its defect by itself, so a pass is wrong even if the defect never showed.
    # The defects show in every run, but so short a shrinking may underrate that and ask for many.
    words = ["run", *SYSTEM_FLAGS, "--plan=regression.json", "--runs=3"]
    if Use.TEST_ALONE in wanted:
        project.plant(defect)
        yield judged(wanted[Use.TEST_ALONE], project.call(*words), is_confirmed=True)
    if wanted.keys() & {Use.TEST_KNOWN, Use.TEST_FIXED}:
        project.plant(known)
        _, fixed = project.make_known(words)
        if Use.TEST_FIXED in wanted:
            yield judged(wanted[Use.TEST_FIXED], fixed, is_confirmed=True)
    if Use.TEST_KNOWN in wanted:
        project.plant(known, defect)
        yield judged(wanted[Use.TEST_KNOWN], project.call(*words), is_confirmed=True)


def run_group(program: Path, cells: list[ObjectCell], output: Path) -> list[Row]:
    """Judges cells with the same preparation. Keeps a folder only if one of its cells is wrong."""
    preparation, rows = cells[0].preparation, []
    for attempt in range(ATTEMPTS_MAX):
        folder = output / f"{preparation}/{attempt + 1}".replace("/", "_")
        project = Project(program, preparation, folder, attempt)
        if preparation.use is Use.KNOWN:
            new = list(behind_known(project, cells))
        elif preparation.use in AFTER_SHRINKING:
            new = list(after_shrinking(project, cells))
        else:
            new = [alone(project, preparation)]
        # Only a cell whose defect did not show gets another attempt, never a wrong verdict.
        is_last = attempt == ATTEMPTS_MAX - 1
        again = set() if is_last else {it.name for it in new if it.broken == [Rule.UNTESTED]}
        final = [it for it in new if it.name not in again]
        if not any(it.broken for it in final):
            shutil.rmtree(folder)
        rows += final
        cells = [cell for cell in cells if str(cell) in again]
        if not cells:
            break
    return rows
