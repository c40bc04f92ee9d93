"""Repeats Hermitage's table of anomalies by isolation level, on PostgreSQL and MariaDB.

Usage: python3 scripts/measure/hermitage.py PROGRAM [SECONDS OF EACH RUN]

Prints the table in Markdown, and fails if a cell differs from that of github.com/ept/hermitage.
Needs the packages of systems/postgresql-transactions and systems/mariadb.
"""

import json
import subprocess
import sys
import tempfile
from pathlib import Path

SYSTEMS = Path(__file__).resolve().parents[2] / "systems"

# Name in Hermitage: the workload, the weakest level that forbids it, and the name in findings.
ANOMALIES = {
    "G0": ("list-append", "read-uncommitted", "G0"),
    "G1a": ("list-append", "read-committed", "G1a"),
    "G1b": ("list-append", "read-committed", "G1b"),
    "G1c": ("list-append", "read-committed", "G1c"),
    "OTV": ("rw-register", "monotonic-atomic-view", "G-single"),
    "PMP": ("predicate", "read-atomic", "PMP"),
    "P4": ("monotonic", "cursor-stability", "lost-update"),
    "G-single": ("list-append", "consistent-view", "G-single"),
    "G2-item": ("write-skew", "repeatable-read", "G2-item"),
    "G2": ("predicate", "serializable", "G2"),
}

# Folder, level, and the first anomaly that occurs. All later ones do too. MySQL's repeatable read
# prevents PMP and G-single only in transactions that do not write.
LEVELS = [
    ("postgresql-transactions", "read-committed", "PMP"),
    ("postgresql-transactions", "repeatable-read", "G2-item"),
    ("postgresql-transactions", "serializable", None),
    ("mariadb", "read-uncommitted", "G1a"),
    ("mariadb", "read-committed", "PMP"),
    ("mariadb", "repeatable-read", "PMP"),
    ("mariadb", "serializable", None),
]


def call(command: list[str], allowed: tuple[int, ...]) -> str:
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    if ended.returncode not in allowed:
        sys.exit(f"{' '.join(command)}: exit {ended.returncode}\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def occurring(program: str, seconds: str, folder: str, isolation: str) -> list[str]:
    """Anomalies that one run of each workload shows."""
    found = set()
    with tempfile.TemporaryDirectory() as store:
        # PostgreSQL runs as another user than root.
        Path(store).chmod(0o755)
        for workload in sorted({workload for workload, _, _ in ANOMALIES.values()}):
            run = [program, "run", "--store", store, "--system", str(SYSTEMS / folder)]
            run += ["--workload", workload, "--option", f"isolation={isolation}", "--seed", "1"]
            run += ["--nodes", "1", "--nemesis", "none", "--concurrency", "10", "--rate", "1000"]
            call([*run, "--time-limit", seconds], (0,))
            for name, (needed, level, anomaly) in ANOMALIES.items():
                check = [program, "check", "latest", "--store", store, "--format", "json"]
                if needed == workload:
                    result = json.loads(call([*check, "--consistency-model", level], (0, 1)))
                    found |= {name for it in result["findings"] if it["anomaly"] == anomaly}
    return [name for name in ANOMALIES if name in found]


def main(program: str, seconds: str = "10") -> None:
    names, differences = list(ANOMALIES), []
    print(f"| System | Level | {' | '.join(names)} |\n|{'---|' * (len(names) + 2)}")
    for folder, isolation, first in LEVELS:
        found = occurring(program, seconds, folder, isolation)
        cells = " | ".join("found" if name in found else "-" for name in names)
        print(f"| `{folder}` | {isolation} | {cells} |", flush=True)
        expected = names[names.index(first) :] if first else []
        differences += [f"{folder}, {isolation}: {it}" for it in sorted({*found} ^ {*expected})]
    if differences:
        sys.exit("These differ from Hermitage:\n" + "\n".join(differences))


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
