"""Calls of the program with their time and memory, and the Markdown that shows them."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
CALL_LIMIT = ["timeout", "--foreground", "--kill-after=30", "30m"]
VERDICTS = {0: "valid", 1: "invalid", 2: "unknown"}


@dataclass
class Call:
    code: int
    output: str
    seconds: float
    megabytes: float

    def json(self) -> Any:
        return json.loads(self.output)


@dataclass
class Peer:
    """Another checker: its command for `bench check --peer`, and its version and settings."""

    command: str
    setup: str


@dataclass
class Peers:
    awdit: Peer | None
    porcupine: Peer | None
    porcupine_files: list[Path]


class Bench:
    """The program, and a folder for its files."""

    def __init__(self, program: Path, folder: Path, seed: int, peers: Peers) -> None:
        self.program, self.folder, self.seed, self.peers = program, folder, seed, peers
        self.seeds = range(seed, seed + 3)
        (folder / "systems").symlink_to(ROOT / "systems")

    def call(self, arguments: str, codes: Iterable[int] = (0,)) -> Call:
        """Ends the script at another exit code, because a wrong result is no measurement."""
        shutil.rmtree(self.folder / "store", ignore_errors=True)
        command = [*CALL_LIMIT, str(self.program), *shlex.split(arguments)]
        with tempfile.TemporaryFile("w+") as output, tempfile.TemporaryFile("w+") as errors:
            began = time.monotonic()
            child = subprocess.Popen(command, cwd=self.folder, stdout=output, stderr=errors)
            _, status, usage = os.wait4(child.pid, 0)
            seconds = time.monotonic() - began
            code = child.returncode = os.waitstatus_to_exitcode(status)
            output.seek(0)
            errors.seek(0)
            if code not in codes:
                last = errors.read()[-1000:] + output.read()[-1000:]
                sys.exit(f"error: tribunal {arguments} ended with {code}:\n{last}")
            return Call(code, output.read(), seconds, usage.ru_maxrss * 1024 / 1e6)

    def thrice(self, arguments: str, codes: Iterable[int] = (0,)) -> list[Call]:
        return [self.call(arguments.replace("SEED", str(seed)), codes) for seed in self.seeds]


def span(values: Iterable[float], digits: int = 0) -> str:
    ordered = sorted(values)
    low, high = (f"{ordered[at]:,.{digits}f}" for at in (0, -1))
    return low if low == high else f"{low} to {high}"


def cost(calls: list[Call]) -> str:
    """Two cells: the time, and the largest memory."""
    memory = max(call.megabytes for call in calls)
    return f"{span((call.seconds for call in calls), 2)} s | {memory:,.0f} MB"


def table(header: str, rows: Iterable[str]) -> str:
    rule = " | ".join(["---"] + ["---:"] * header.count("|"))
    return "\n".join(f"| {row} |" for row in [header, rule, *rows])
