"""Starts a server of PostgreSQL. Before its first start, the primary creates the database, and a replica copies it.

Usage: server.py PROGRAMS DATA PRIMARY OWN SYNC, with the folder of PostgreSQL's programs, the node's folder, the
addresses of the primary and of this node, and the number of replicas for which a commit waits.
"""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

# Seconds between two attempts to copy the database of a primary that is not ready.
INTERVAL = 0.3


def create(programs: str, folder: Path) -> None:
    """Creates an empty database."""
    usual = ["--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C.UTF-8"]
    command = [f"{programs}/initdb", *usual, "--no-sync", f"--pgdata={folder}"]
    subprocess.run(command, check=True)


def copy(programs: str, folder: Path, primary: str) -> None:
    """Copies the database of the primary as soon as it is ready."""
    host, port = primary.rsplit(":", 1)
    source = [f"--host={host}", f"--port={port}", "--username=postgres", "--checkpoint=fast"]
    command = [f"{programs}/pg_basebackup", *source, "--no-sync", f"--pgdata={folder}"]
    while subprocess.run(command, check=False).returncode:
        shutil.rmtree(folder, ignore_errors=True)
        time.sleep(INTERVAL)
    # This file makes the server a replica.
    (folder / "standby.signal").touch()


def main() -> None:
    programs, data, primary, own, sync = sys.argv[1:]
    if not Path(programs, "postgres").exists():
        sys.exit(f"{programs} has no PostgreSQL; name its folder with --option programs=FOLDER")
    folder = Path(data, "postgres")
    if not folder.exists():
        # The folder gets its name when it is complete, because a kill can interrupt this.
        unfinished = Path(data, "unfinished")
        shutil.rmtree(unfinished, ignore_errors=True)
        if own == primary:
            create(programs, unfinished)
        else:
            copy(programs, unfinished, primary)
        unfinished.rename(folder)
    settings = [f"config_file={data}/postgresql.conf", f"hba_file={data}/pg_hba.conf"]
    if sync != "0":
        settings.append(f"synchronous_standby_names=ANY {sync} (*)")
    options = [part for setting in settings for part in ("-c", setting)]
    os.execv(f"{programs}/postgres", ["postgres", "-D", str(folder), *options])


if __name__ == "__main__":
    main()
