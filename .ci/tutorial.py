#!/usr/bin/env python3
"""Follows the tutorial as a reader would: .ci/tutorial.py PROGRAM [FOLDER OF THE PAGES]

The pages say what to do:

- A code block after a paragraph that ends with "as `PATH`:" is the content of that file.
- Each line of an `sh` block is a command. It must end with 0, or as its "# exit code N" says.
- A `text` block directly after an `sh` block is its output. The commands must print the lines of
  that block that match `VERDICT`, in which "…" stands for any text and a number for any number.
"""

import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

BLOCK = re.compile(r"^```(\w+)\n(.*?)^```\n", re.MULTILINE | re.DOTALL)
VERDICT = re.compile(r"(VALID|INVALID|UNKNOWN|ERROR|[✓✗]|the regression test|reproduced|stopped) ")
# Seconds for a command, and for its cleanup after an interrupt.
COMMAND_TIMEOUT = 180
CLEANUP_TIMEOUT = 30
# A schedule under which a serializable read is certain to be stale.
LONG_PARTITION = """{"tribunal_schedule": 1, "faults": [{
    "id": 1, "family": "partition", "kind": {"partition": {"shape": "one", "at_heal": "deliver"}},
    "targets": "leader", "at": "0s", "lasts": "12s"}]}"""
LIVE_SHRINK = "tribunal shrink latest --time-limit 30s"
# The only changes to commands, for those that depend on luck or take minutes.
CHANGES = {
    "tribunal hunt": "tribunal hunt --nemesis isolate-leader --operation-timeout 500ms",
    # A hunt's finding may be rare, and so may the result of a long shrinking. A short one makes a
    # single run; if that misses the failure, the page says to shrink again.
    LIVE_SHRINK: "tribunal run --schedule long-partition.json --option reads=serializable"
    f" --stop-on-violation; for _ in 1 2 3; do {LIVE_SHRINK}; code=$?;"
    " [ $code = 2 ] || break; done; exit $code",
    "--time-limit 30s": "--time-limit 3s",
    "--time-limit 1m": "--time-limit 3s",
    "virtual --nemesis isolate-leader,kill": "virtual --schedule long-partition.json",
    "--profile nightly": "--profile nightly --nemesis kill --time-limit 10s",
}
# Runs mostly wait, so a second reader takes these chapters meanwhile, with the earlier ones' files.
SECOND_READER = ("5-", "6-")


class Mismatch(Exception):
    """The program does not do what a page says."""


@dataclass
class File:
    """File that the reader saves."""

    path: str
    text: str


@dataclass
class Commands:
    """Commands of one block, and the verdict lines that the page shows for them."""

    lines: list[str]
    verdicts: list[str]


def steps_of(page: Path) -> Iterator[File | Commands]:
    text = page.read_text(encoding="utf-8")
    for block in BLOCK.finditer(text):
        if name := re.search(r"\bas\s`([^`]+)`:\s*\Z", text[: block.start()]):
            yield File(name[1], block[2])
        elif block[1] == "sh":
            after = BLOCK.match(text[block.end() :].lstrip())
            shown = after[2].splitlines() if after and after[1] == "text" else []
            yield Commands(block[2].splitlines(), list(filter(VERDICT.match, shown)))


def is_printed(verdict: str, output: str) -> bool:
    pattern = re.sub(r"\d+", r"\\d+", re.escape(verdict)).replace("…", ".*")
    return any(re.fullmatch(pattern, line) for line in output.splitlines())


def run(command: str, folder: Path) -> str:
    """Returns the output of a command, after checking its exit code."""
    for old, new in CHANGES.items():
        command = command.replace(old, new)
    stated = re.search(r"# exit code (\d+)$", command)
    expected = int(stated[1]) if stated else 0
    start = time.monotonic()
    # A file, because a node that outlives the command would keep a pipe open.
    with tempfile.TemporaryFile("w+", encoding="utf-8", errors="replace") as log:
        process = subprocess.Popen(
            ["bash", "-o", "pipefail", "-c", command],
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            start_new_session=True,
        )
        try:
            code = process.wait(COMMAND_TIMEOUT)
            problem = None if code == expected else f"ended with {code} instead of {expected}"
        except subprocess.TimeoutExpired:
            problem = f"took more than {COMMAND_TIMEOUT} s"
            stop(process)
        log.seek(0)
        output = log.read()
    if problem:
        raise Mismatch(f"`{command}` {problem}:\n{output}")
    print(f"{time.monotonic() - start:4.0f} s  {command}", flush=True)
    return output


def stop(process: subprocess.Popen[bytes]) -> None:
    os.killpg(process.pid, signal.SIGINT)
    try:
        process.wait(CLEANUP_TIMEOUT)
    except subprocess.TimeoutExpired:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def follow(page: Path, folder: Path, only_files: bool) -> None:
    steps = list(steps_of(page))
    if not any(isinstance(step, Commands) and step.verdicts for step in steps):
        raise Mismatch("the chapter shows no command with a verdict")
    for step in steps:
        if isinstance(step, File):
            path = folder / step.path
            if only_files:
                path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(step.text, encoding="utf-8")
        elif not only_files:
            output = "".join(run(line, folder) for line in step.lines)
            for verdict in step.verdicts:
                if not is_printed(verdict, output):
                    raise Mismatch(f"`{step.lines[-1]}` did not print `{verdict}`:\n{output}")


def read(pages: list[Path], is_second: bool) -> bool:
    """Follows one reader's chapters in an empty folder, and returns whether all are right."""
    with tempfile.TemporaryDirectory(prefix="tutorial-") as folder:
        Path(folder, "long-partition.json").write_text(LONG_PARTITION, encoding="utf-8")
        for page in pages:
            try:
                follow(page, Path(folder), page.name.startswith(SECOND_READER) != is_second)
            except (Mismatch, OSError) as error:
                print(f"error: {page.name}: {error}", file=sys.stderr)
                return False
    return True


def has_worlds(program: Path) -> bool:
    if all(os.environ.get(f"TRIBUNAL_REQUIRE_{it}") for it in ("NAMESPACES", "TRACER")):
        return True
    tried = subprocess.run([program, "inside", "true"], capture_output=True, check=False)
    return tried.returncode == 0


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    program = Path(sys.argv[1]).resolve()
    if not program.is_file() or not os.access(program, os.X_OK):
        sys.exit(f"error: {program} is not a program; give the path of tribunal")
    default = Path(__file__).resolve().parents[1] / "docs/tutorial"
    folder = Path(sys.argv[2]) if len(sys.argv) == 3 else default
    pages = sorted(folder.glob("[0-9]-*.md"))
    if not pages:
        sys.exit(f"error: {folder} has no chapters")
    if not has_worlds(program):
        print("SKIPPED the tutorial's chapter on virtual time, which this machine does not allow")
        pages = [page for page in pages if "virtual" not in page.name]
    # The violations are intended, so they must not become annotations of this job.
    for name in ("GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY"):
        os.environ.pop(name, None)
    with tempfile.TemporaryDirectory(prefix="tutorial-") as programs, ThreadPoolExecutor() as pool:
        Path(programs, "tribunal").symlink_to(program)
        os.environ["PATH"] = programs + os.pathsep + os.environ["PATH"]
        results = list(pool.map(lambda is_second: read(pages, is_second), (False, True)))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
