#!/usr/bin/env python3
"""Measures one release build on an idle machine, and writes docs/figures.md.

It takes about 20 minutes on two cores, and needs etcd, Redis, user namespaces and FUSE.
A COMMAND names its program by an absolute path; see --peer in docs/design/evidence.md.
Use the newest version of each peer, with every setting that makes it faster.
"""

import argparse
import os
import platform
import re
import shutil
import sys
import tempfile
import time
from pathlib import Path

import checking
import running
from bench import ROOT, Bench, Peer, Peers

SECTIONS = [
    running.first_runs,
    checking.linearizability,
    checking.porcupine,
    checking.files,
    checking.transactions,
    running.simulator,
    running.model_checking,
    running.planted_bugs,
    running.live_clusters,
    running.virtual_time,
]
# Share of the processors that other work may use between two sections.
BUSY_MAX = 0.1


def busy_share() -> float:
    """Share of all processors that is in use during the next second."""

    def ticks() -> tuple[int, int]:
        counts = [int(it) for it in Path("/proc/stat").read_text().split()[1:9]]
        return sum(counts), counts[3] + counts[4]

    before = ticks()
    time.sleep(1)
    total, idle = (now - then for now, then in zip(ticks(), before, strict=True))
    return 1 - idle / total


def require_idle() -> None:
    # The kernel may still be writing the files of the last section.
    if all(busy_share() > BUSY_MAX for _ in range(20)):
        sys.exit("error: the machine is busy; end other work, or try a section with --only")


def head(bench: Bench) -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    cores = f"{len(os.sched_getaffinity(0))} cores ({model[1] if model else platform.machine()})"
    return f"""# Figures

This page is generated from the program. One script measured all of it, with one release build of
{bench.call("--version").output.strip()}, on an idle machine with {cores} and
Linux {platform.release().split("-")[0]}. To measure on your machine, run this in a clone:

```sh
cargo build --profile dist --locked -p tribunal
scripts/measure/figures/main.py target/dist/tribunal --seed {bench.seed}
```

A range gives the lowest and the highest of three measurements. Where a command has `SEED`, these
used the seeds {bench.seed} to {bench.seeds[-1]}. [Findings](findings.md) lists bugs of real
systems, and [Evidence](design/evidence.md) says how the verdicts are tested.
"""


def main() -> None:
    names = {section.__name__: section for section in SECTIONS}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="a release build of tribunal")
    parser.add_argument("--seed", type=int, required=True, help="a seed that nothing was tuned on")
    parser.add_argument("--only", choices=names, help="print one section, also on a busy machine")
    for flag, use in [("--awdit", "AWDIT on the transactions"), ("--porcupine", "Porcupine")]:
        parser.add_argument(
            flag,
            nargs=2,
            metavar=("COMMAND", "SETUP"),
            help=f"also time {use}; SETUP is a sentence on its version and settings",
        )
    parser.add_argument(
        "--porcupine-files", metavar="FILE", type=Path, nargs="+", help="its histories of kv"
    )
    args = parser.parse_args()
    files = [file.absolute() for file in args.porcupine_files or []]
    if bool(args.porcupine) != bool(files) or not all(file.is_file() for file in files):
        parser.error("give --porcupine together with --porcupine-files that exist")
    awdit, porcupine = (Peer(*it) if it else None for it in (args.awdit, args.porcupine))
    peers = Peers(awdit, porcupine, files)
    for program in [str(args.program.absolute())] + ([] if args.only else ["etcd", "redis-server"]):
        if not shutil.which(program):
            parser.error(f"{program} is no program; build or install it")
    with tempfile.TemporaryDirectory() as folder:
        bench = Bench(args.program.absolute(), Path(folder), args.seed, peers)
        if args.only:
            return print(names[args.only](bench))
        parts = [head(bench)]
        for section in SECTIONS:
            require_idle()
            parts.append(section(bench))
            print(parts[-1], flush=True)
        require_idle()
    (ROOT / "docs/figures.md").write_text("\n".join(filter(None, parts)))


if __name__ == "__main__":
    main()
