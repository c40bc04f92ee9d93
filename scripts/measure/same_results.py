#!/usr/bin/env python3
"""Runs repeatable commands with two programs, and shows where their results differ.

Use it after a change that must not change any result. It ends with 1 if there is a difference.
"""

import argparse
import difflib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

FIXTURES = Path(__file__).resolve().parents[2] / "fixtures"
COMMAND_SECONDS_MAX = 600
DIFFERENT_LINES_MAX = 20
# Results must not depend on the number of threads.
JOBS = ["1", "8"]
HUNTED_BUGS = ["none", "read.local_leader", "session.none", "wal.ack_before_fsync"]

# The date is part of the names of runs and batches.
DATE = re.compile(r"\d{4}-\d\d-\d\dT\d\d[-:]\d\d[-:]\d\d(\.\d+)?Z")
# Paths in the JSON whose values depend on the clock.
UNSTEADY = re.compile(r"\.time|\.took|.*\.(duration|seconds|last_failed)")


@dataclass(frozen=True)
class Case:
    """Arguments of one command, and the folder whose copy it runs in."""

    arguments: list[str]
    folder: Path | None = None


def stored_cases() -> Iterator[Case]:
    """Commands that judge what releases have stored."""
    for run in sorted(FIXTURES.glob("*-release/store/runs/*")):
        for command in ["show", "check"]:
            yield Case([command, run.name], run.parents[2])
    for history in sorted((FIXTURES / "histories").rglob("*")):
        if history.is_file():
            yield Case(["check", str(history)])
    for test in sorted((FIXTURES / "regressions").glob("*.json")):
        yield Case(["run", "--plan", str(test), "--runs", "3"])


def seeded_cases(program: Path, seed: int) -> Iterator[Case]:
    """Simulated batches with each planted bug, and hunts."""
    listed = subprocess.check_output([program, "list", "bugs", "--format", "json"])
    for number, bug in enumerate(json.loads(listed)[0]["rows"]):
        words = shlex.split(bug["command"])[1:]
        # The bugs of TLS need live nodes.
        if "sim" not in words:
            continue
        words[words.index("--runs") + 1] = "10"
        yield Case([*words, "--seed", str(seed), "--jobs", JOBS[number % len(JOBS)]])
    for bug in HUNTED_BUGS:
        for jobs in JOBS:
            hunt = f"hunt --bug {bug} --runs 128 --shrink-budget 0 --jobs {jobs}"
            yield Case([*hunt.split(), "--seed", str(seed)])


def steady(value: object, path: str = "") -> object:
    """A JSON value without its unsteady parts."""
    if isinstance(value, dict):
        paths = {key: f"{path}.{key}" for key in value}
        kept = {key: it for key, it in paths.items() if not UNSTEADY.fullmatch(it)}
        return {key: steady(value[key], it) for key, it in kept.items()}
    if isinstance(value, list):
        return [steady(it, path) for it in value]
    return value


def result(program: Path, case: Case, scratch: Path) -> list[str]:
    """Exit code and JSON of a case, followed by the summaries of its runs."""
    # Results name both paths, so they are the same for both programs.
    folder = scratch / "work"
    link = scratch / "tribunal"
    shutil.rmtree(folder, ignore_errors=True)
    if case.folder:
        shutil.copytree(case.folder, folder, symlinks=True)
    else:
        folder.mkdir()
    link.unlink(missing_ok=True)
    link.symlink_to(program)
    # Hidden from CI, because these violations are no failures.
    variables = {name: it for name, it in os.environ.items() if not name.startswith("GITHUB_")}
    ended = subprocess.run(
        [link, *case.arguments, "--format", "json"],
        cwd=folder,
        env=variables,
        capture_output=True,
        text=True,
        timeout=COMMAND_SECONDS_MAX,
        check=False,
    )
    texts = [f"exit code {ended.returncode}"]
    if ended.stdout:
        texts.append(json.dumps(steady(json.loads(ended.stdout)), indent=1, ensure_ascii=False))
    summaries = [DATE.sub("DATE", it.read_text()) for it in folder.glob("store/runs/*/summary.md")]
    return DATE.sub("DATE", "\n".join(texts + sorted(summaries))).splitlines()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("before", type=Path, help="program without the change")
    parser.add_argument("after", type=Path, help="program with the change")
    parser.add_argument("--seed", type=int, default=1, help="seed of the batches and hunts")
    parser.add_argument("--only", default="", help="run only the commands that contain this text")
    options = parser.parse_args()
    programs = [options.before.resolve(), options.after.resolve()]
    for program in programs:
        if not program.is_file() or not os.access(program, os.X_OK):
            parser.error(f"{program} is no program; build it first")

    cases = [*stored_cases(), *seeded_cases(programs[0], options.seed)]
    cases = [case for case in cases if options.only in shlex.join(case.arguments)]
    if not cases:
        parser.error(f"no command contains {options.only!r}")
    different = 0
    endings: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as scratch:
        for case in cases:
            before, after = (result(program, case, Path(scratch)) for program in programs)
            endings[before[0]] += 1
            if before != after:
                different += 1
                print(f"differs: tribunal {shlex.join(case.arguments)}")
                lines = difflib.unified_diff(before, after, "before", "after", n=1, lineterm="")
                print(*list(lines)[:DIFFERENT_LINES_MAX], sep="\n", flush=True)
    for ending, count in sorted(endings.items()):
        print(f"{ending}: {count} commands")
    print(f"{different} of {len(cases)} commands have different results")
    return 1 if different else 0


if __name__ == "__main__":
    sys.exit(main())
