"""Runs Tribunal for one cell, and stalls it if the cell says so."""

import json
import os
import shlex
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from cells import Cell, Disturbance, Timing
from inputs import LOG, defective_runs, prepare
from record import MARGIN, Record
from rules import Outcome, Rule, broken_alone
from server import uptime

# All in seconds. Tribunal counts a delay of 0.25 s as a stall, and looks for one every 0.1 s.
STALL = 0.45
POLL_INTERVAL = 0.05
UPTIME_STEP = 0.01
COMMAND_TIMEOUT = 240
CLEAN_UP_TIMEOUT = 20
ATTEMPTS_MAX = 4


def is_stall_due(cell: Cell, record: Record) -> bool:
    number, defective = len(record.runs), defective_runs(cell)
    if number not in (defective[:1] if cell.timing is Timing.ONCE else defective):
        return False
    run = record.runs[-1]
    if run.is_disturbed or "write" not in run.first:
        return False
    if cell.timing is not Timing.LATE:
        return True
    if not run.has(*cell.defects):
        return False
    shown = max((run.first[it.value] for it in cell.defects), default=run.first["write"])
    return uptime() > shown + MARGIN + 2 * POLL_INTERVAL


def stall(child: subprocess.Popen[bytes], record: Record) -> None:
    child.send_signal(signal.SIGSTOP)
    try:
        time.sleep(STALL)
        if child.poll() is None:
            state = Path(f"/proc/{child.pid}/stat").read_text().rsplit(")", 1)[1].split()[0]
            if state == "T":
                record.add_stall(record.runs[-1])
    finally:
        child.send_signal(signal.SIGCONT)


def watch(child: subprocess.Popen[bytes], cell: Cell, record: Record) -> int | None:
    deadline = time.monotonic() + COMMAND_TIMEOUT
    while child.poll() is None and time.monotonic() < deadline:
        time.sleep(POLL_INTERVAL)
        if cell.disturbance is Disturbance.STALL and cell.is_live:
            record.update()
            if is_stall_due(cell, record):
                stall(child, record)
    return child.poll()


@contextmanager
def started(command: list[str], folder: Path, name: str) -> Iterator[subprocess.Popen[bytes]]:
    """Starts a command whose output goes to the file `name`, and ends it afterwards."""
    # The violations of these runs are no failures of the job that runs the matrix.
    env = {name: value for name, value in os.environ.items() if not name.startswith("GITHUB_")}
    with (folder / name).open("w") as output:
        print(shlex.join(command), file=output, flush=True)
        child = subprocess.Popen(
            command, cwd=folder, env=env, stdin=subprocess.DEVNULL, stdout=output, stderr=output
        )
    try:
        yield child
    finally:
        child.terminate()
        try:
            child.wait(CLEAN_UP_TIMEOUT)
        except subprocess.TimeoutExpired:
            child.kill()
            child.wait()


def is_delayed(faults_file: Path) -> bool:
    """Whether a run's first disturbing fault took `MARGIN` or more to install."""
    # A command that was killed may have left half a line.
    faults = map(json.loads, faults_file.read_text().split("\n")[:-1])
    disturbing = [it for it in faults if it["planned"]["family"] != "kill" and it.get("installed")]
    if not disturbing:
        return False
    first = min(disturbing, key=lambda it: it["begun"])
    return bool(first["installed"] - first["begun"] >= (MARGIN - UPTIME_STEP) * 1e9)


def execute(program: Path, cell: Cell, folder: Path, seed: int, stretch: int = 1) -> Outcome:
    command = [str(program), *prepare(cell, folder, seed, stretch)]
    record = Record(folder / LOG)
    with started(command, folder, f"{cell.command.value}.txt") as child:
        code = watch(child, cell, record)
    record.update()
    delayed = {it.parent.name for it in folder.rglob("faults.jsonl") if is_delayed(it)}
    return Outcome(code, record.runs, delayed)


def run_cell(program: Path, cell: Cell, output: Path, seed: int) -> dict[Cell, Outcome]:
    """Outcomes of a live cell and of its check. Keeps their folder only if one is wrong."""
    folder = output / str(cell).replace("/", "_")
    for attempt in range(ATTEMPTS_MAX):
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        outcomes = {cell: execute(program, cell, folder, seed + attempt, stretch=2**attempt)}
        # On a busy machine, a restart can take the rest of a short load. A wrong verdict never gets
        # another attempt.
        if broken_alone(cell, outcomes[cell]) is not Rule.UNTESTED:
            break
    if cell.check:
        outcomes[cell.check] = execute(program, cell.check, folder, seed)
    if not any(broken_alone(*it) for it in outcomes.items()):
        shutil.rmtree(folder)
    return outcomes
