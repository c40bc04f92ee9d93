#!/usr/bin/env python3
"""Hunts in versions with published bugs, and prints the processor time until each bug is found.

A find counts only if its shrunk plan has the faults of the report, and passes with the fixed
version, or if its counterexample has the error by which the row knows its bug. Each fixed version
also gets a hunt of its own, as a control. Rows with the same version share their hunt.

Fails if a bug is missed, or a control has a violation or no run that passed. Needs micromamba or
conda, user namespaces, and root or sudo for Debian's packages. Live hunts are charged with the
processor time of the whole machine, because it must include killed servers; run nothing beside
them.
"""

import argparse
import json
import math
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
SERVERS = Path(os.environ.get("TRIBUNAL_SERVERS", ROOT / "target/servers"))
# Seeds with which a shrunk plan must pass in the fixed version. The first is its own.
CONFIRMING_RUNS = 10


@dataclass(frozen=True)
class Version:
    """A system with its programs and settings."""

    system: str
    packages: tuple[str, ...]
    options: tuple[tuple[str, str], ...]
    flags: tuple[str, ...]

    @staticmethod
    def of(row: dict[str, Any], part: str) -> Version:
        keys = row | row[part]
        options = tuple(keys.get("options", {}).items())
        packages = tuple(keys.get("packages", []))
        return Version(keys["system"], packages, options, tuple(keys.get("flags", [])))

    def __str__(self) -> str:
        settings = [f"{name}={value}" for name, value in self.options if "{" not in value]
        return " ".join([Path(self.system).name, *self.packages[:1], *settings])


@dataclass(frozen=True)
class Row:
    """A published bug."""

    name: str
    anomaly: str
    faults: str
    error: str | None
    buggy: Version
    fixed: Version | None
    is_fix: bool

    @staticmethod
    def of(name: str, row: dict[str, Any]) -> Row:
        buggy = Version.of(row, "buggy")
        fixed = Version.of(row, "fixed") if "fixed" in row else None
        faults, is_fix = row.get("faults", ""), row.get("is_fix", True)
        return Row(name, row["anomaly"], faults, row.get("error"), buggy, fixed, is_fix)


@dataclass
class Violation:
    """A failed run that a hunt has kept, with the processor time until then."""

    run: Path
    seconds: float
    words: list[str]

    def matches(self, row: Row) -> bool:
        return any(re.search(row.anomaly, it) for it in self.words)


@dataclass
class Outcome:
    """What a hunt has shown."""

    store: Path
    wanted: int
    violations: list[Violation] = field(default_factory=list)
    finds: dict[str, tuple[float, str]] = field(default_factory=dict)
    seconds: float = 0
    code: int = 0


def folder_of(package: str) -> Path:
    return SERVERS / re.sub("[=/]", "-", package)


def install(version: Version) -> None:
    for package in version.packages:
        command: list[str | Path]
        if package.startswith("scripts/"):
            command = [ROOT / package, folder_of(package)]
        elif "=" in package:
            command = [ROOT / ".ci/conda", folder_of(package), package]
        elif "/" in package:
            command = [ROOT / ".ci/other-suite", folder_of(package), *package.split("/")]
        else:
            command = [ROOT / ".ci/packages", package]
        subprocess.run(list(map(str, command)), check=True, stdout=sys.stderr)


def processor_seconds(process: int | None) -> float:
    """Time of a process with its ended children, or of the whole machine."""
    if process is None:
        words = Path("/proc/stat").read_text().split()
        ticks = [words[at] for at in (1, 2, 3, 6, 7)]
    else:
        ticks = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[11:15]
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")


def violations_of(result: Path) -> list[dict[str, Any]]:
    return [it for it in json.loads(result.read_text())["findings"] if it["verdict"] == "invalid"]


def counterexample_errors(run: Path) -> Iterator[str]:
    """The errors with which the operations of a run's counterexamples ended."""
    witnesses = [it.get("witness") or {} for it in violations_of(run / "run.json")]
    operations = [it for witness in witnesses for it in witness.get("operations", [])]
    ends = {(it["process"], it.get("completed")) for it in operations}
    with (run / "history.jsonl").open() as history:
        for event in map(json.loads, history):
            if "error_text" in event and (event["process"], event["time"]) in ends:
                yield event["error_text"]


def log_of(store: Path) -> list[dict[str, Any]]:
    """The store's log of runs, without a last line that is not whole yet."""
    log = store / "runs.jsonl"
    return list(map(json.loads, log.read_text().split("\n")[:-1] if log.exists() else []))


def failed_runs(store: Path) -> dict[Path, list[str]]:
    """Anomalies of the runs that a store has kept, each with its description."""
    runs = {}
    for line in log_of(store):
        file = store / "runs" / line.get("run_id", "") / "run.json"
        if line.get("exit") == 1 and file.exists():
            invalid = violations_of(file)
            words = [f"{it['anomaly']}: {it['summary']}" for it in invalid]
            # The summary of a crash quotes only the last line of its log.
            words += [
                line for it in invalid if it["checker"] == "no-crash" for line in it["details"]
            ]
            runs[file.parent] = words
    return runs


@dataclass
class Benchmark:
    """Starts Tribunal with the settings of the command line."""

    given: argparse.Namespace

    def start(self, version: Version, store: Path, *words: str) -> subprocess.Popen[bytes]:
        folders = [folder_of(it) / place for it in version.packages for place in ("bin", "usr/bin")]
        path = [Path(self.given.program).parent, *folders, os.environ["PATH"]]
        # Hidden from CI, because a published violation is no failure of this night.
        variables = {name: it for name, it in os.environ.items() if not name.startswith("GITHUB_")}
        variables["PATH"] = os.pathsep.join(map(str, path))
        command = [self.given.program, *words, "--store", str(store), "--no-project"]
        if "/" in version.system or words[0] == "hunt":
            folder = self.given.checkout / version.system
            command += ["--system", str(folder) if "/" in version.system else version.system]
        for name, value in version.options if words[0] != "shrink" else ():
            command += ["--option", f"{name}={value.format(*map(folder_of, version.packages))}"]
        # Some servers run as another user.
        store.mkdir(exist_ok=True)
        store.chmod(0o755)
        with (store / f"{words[0]}.log").open("w") as log:
            return subprocess.Popen(command, env=variables, stdout=log, stderr=log)

    def confirm(self, row: Row, violation: Violation, hunted: Path) -> str | None:
        """The faults that remain after shrinking, if the violation is the bug of this row."""
        if row.error:
            has_error = any(re.search(row.error, it) for it in counterexample_errors(violation.run))
            return "not shrunk; it has the error of the report" if has_error else None
        fixed = row.fixed if row.is_fix else None
        if fixed is None and not row.faults:
            return "not shrunk"
        shrunk = hunted / f"{row.name}-{violation.run.name}"
        limit = f"{self.given.shrink_seconds}s"
        words = ["shrink", str(violation.run), "--time-limit", limit, "--jobs", "1"]
        if self.start(row.buggy, shrunk, *words).wait() not in (0, 1):
            return None
        plan = (shrunk / "latest").resolve()
        if not (plan / "regression.json").exists():
            return None
        settings = json.loads((plan / "plan.json").read_text())
        faults = json.loads((plan / "schedule.json").read_text())["faults"]
        left = [it.get("own") or it["family"] for it in faults]
        left += [
            f"{name}={it}" for name, it in settings["options"].items() if name == "crash-model"
        ]
        if not re.search(row.faults, ", ".join(left)):
            return None
        seed = settings["seed"]
        words = ["run", "--plan", str(plan), "--seed", str(seed), "--runs", str(CONFIRMING_RUNS)]
        words += ["--jobs", "1", "--keep-going", "--fail-on", "invalid,harness"]
        if fixed and self.start(fixed, shrunk / "fixed", *words).wait() != 0:
            return None
        # A violation that something excuses fails no run, but is no sign of a fix either.
        if any(map(violations_of, shrunk.glob("fixed/runs/*/run.json"))):
            return None
        self.start(row.buggy, shrunk / "buggy", *words).wait()
        failed = len(failed_runs(shrunk / "buggy"))
        return f"{', '.join(left)} ({failed} of {CONFIRMING_RUNS} seeds fail)"

    def hunt(self, version: Version, seed: int, rows: list[Row]) -> Outcome:
        """Hunts until the bugs of these rows are found, or the time is used up."""
        install(version)
        for row in rows:
            install(row.fixed or version)
        name = re.sub(r"\W+", "-", f"{version} {seed} ")
        store = Path(tempfile.mkdtemp(prefix=name, dir=self.given.store)).resolve()
        outcome = Outcome(store, len(rows))
        is_virtual = self.given.cluster == "virtual"
        words = ["hunt", "--seed", str(seed), "--cluster", self.given.cluster, "--keep-going"]
        # The wall time only bounds a hunt that hardly gets a processor.
        words += ["--budget", f"{10 * self.given.seconds}s", "--shrink-budget", "0"]
        words += ["--live-runs", "0", "--jobs", "1"] if is_virtual else []
        words += ["--known-findings", "none" if rows else self.given.known_findings]
        child = self.start(version, outcome.store, *words, *version.flags)
        try:
            # A violation may be another bug, so the hunt goes on until each row is confirmed.
            for new in self.violations(child, child.pid if is_virtual else None, outcome):
                for row in rows:
                    is_wanted = row.name not in outcome.finds and new.matches(row)
                    if is_wanted and (left := self.confirm(row, new, outcome.store)):
                        outcome.finds[row.name] = new.seconds, left
        finally:
            child.terminate()
            child.send_signal(signal.SIGCONT)
            outcome.code = child.wait()
        return outcome

    def violations(
        self, child: subprocess.Popen[bytes], charged: int | None, outcome: Outcome
    ) -> Iterator[Violation]:
        """Yields each new violation of a hunt, as long as that should go on.

        The hunt is stopped, and not charged, while the caller examines a violation.
        """
        before = processor_seconds(None) if charged is None else 0
        while child.poll() is None and outcome.seconds < self.given.seconds:
            if outcome.wanted and len(outcome.finds) == outcome.wanted:
                return
            outcome.seconds = processor_seconds(charged) - before
            known = [it.run for it in outcome.violations]
            for run, words in failed_runs(outcome.store).items():
                if run not in known and child.poll() is None:
                    outcome.violations.append(Violation(run, outcome.seconds, words))
                    child.send_signal(signal.SIGSTOP)
                    stopped = processor_seconds(charged)
                    yield outcome.violations[-1]
                    before += processor_seconds(charged) - stopped
                    child.send_signal(signal.SIGCONT)
            time.sleep(0.25)


def cells(*values: object) -> None:
    print("| " + " | ".join(map(str, values)) + " |", flush=True)


def duration(seconds: float) -> str:
    return "missed" if math.isinf(seconds) else f"{seconds:.0f} s"


def hunt_bugs(benchmark: Benchmark, rows: list[Row]) -> bool:
    """Prints the finds, and returns whether none is missing."""
    times: dict[str, list[float]] = {row.name: [] for row in rows}
    for version in dict.fromkeys(row.buggy for row in rows):
        shared = [row for row in rows if row.buggy == version]
        for seed in benchmark.given.seeds:
            outcome = benchmark.hunt(version, seed, shared)
            for row in shared:
                similar = sum(it.matches(row) for it in outcome.violations)
                miss = f"{similar} unconfirmed in {duration(outcome.seconds)}"
                seconds, left = outcome.finds.get(row.name, (math.inf, miss))
                times[row.name].append(seconds)
                cells(row.name, version, seed, duration(seconds), left, outcome.store)
    for name, all_times in times.items() if len(benchmark.given.seeds) > 1 else ():
        cells(name, "", "median", duration(statistics.median_high(all_times)), "", "")
    return all(math.isfinite(it) for all_times in times.values() for it in all_times)


def hunt_controls(benchmark: Benchmark, rows: list[Row]) -> bool:
    """Prints the violations of the fixed versions, and returns whether all are clean."""
    are_clean = True
    for version in dict.fromkeys(row.fixed for row in rows if row.fixed):
        for seed in benchmark.given.seeds:
            outcome = benchmark.hunt(version, seed, [])
            others = "; ".join(it.words[0].partition(":")[0] for it in outcome.violations)
            is_whole = outcome.seconds >= benchmark.given.seconds
            passed = sum(it["runs"] for it in log_of(outcome.store) if "tribunal_passed" in it)
            counted = others or f"{passed} runs passed"
            result = counted if is_whole else f"exit code {outcome.code}"
            are_clean &= is_whole and not others and passed > 0
            cells("control", version, seed, duration(outcome.seconds), result, outcome.store)
    return are_clean


def main() -> None:
    table = tomllib.loads(Path(__file__).with_name("published-bugs.toml").read_text())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"Rows: {', '.join(table)}")
    add = parser.add_argument
    add("rows", nargs="*", metavar="ROW", help="default: all but those with planted bugs")
    add("--seeds", nargs="+", type=int, default=[1], help="each gets a hunt; default: 1")
    add("--seconds", type=int, default=900, help="processor time of a hunt; default: 900")
    add("--shrink-seconds", type=int, default=120, help="time to shrink a find; default: 120")
    add("--only", choices=["bugs", "controls"])
    add("--cluster", choices=["virtual", "namespace"], default="virtual")
    add(
        "--known-findings", default="none", metavar="FILE", help="violations that controls may have"
    )
    add("--program", help="tribunal to measure; default: a new release build")
    add("--checkout", type=Path, default=ROOT, help="source of that program, for its systems")
    add("--store", type=Path, default=Path("store/published-bugs"), help="folder for the stores")
    given = parser.parse_args()
    if unknown := [name for name in given.rows if name not in table]:
        parser.error(f"no row is named {unknown[0]}")
    if given.program is None:
        subprocess.run(["cargo", "build", "--release", "--locked"], cwd=ROOT, check=True)
        given.program = ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "release/tribunal"
    given.program, given.checkout = os.path.abspath(given.program), given.checkout.resolve()
    names = given.rows or [name for name, row in table.items() if "is_planted" not in row]
    rows = [Row.of(name, table[name]) for name in names]
    given.store.mkdir(parents=True, exist_ok=True)
    # So that the hunt is ended too.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    cells("Row", "Version", "Seed", "Processor time", "Faults left, or result", "Store")
    cells(*["---"] * 6)
    benchmark = Benchmark(given)
    are_found = given.only == "controls" or hunt_bugs(benchmark, rows)
    are_clean = given.only == "bugs" or hunt_controls(benchmark, rows)
    sys.exit(0 if are_found and are_clean else 1)


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
