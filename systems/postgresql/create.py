"""Makes the database of a node: the primary creates it, and a replica copies it.

Usage: create.py PROGRAMS DATA PRIMARY OWN SYNC, with the folder of PostgreSQL's programs, the node's folder, the
addresses of the primary and of this node, and the number of replicas for which a commit waits.
The variable TRUSTED names the network that needs no password, and WAL_SEGMENT_MB the size of a log file.
"""

import os
import shutil
import subprocess
import sys
import time
from ipaddress import ip_address, ip_network
from pathlib import Path

# Seconds between two attempts to copy the database of a primary that is not ready.
INTERVAL = 0.3


def create(programs: str, folder: Path, sync: str) -> None:
    """Creates an empty database, with the settings that depend on version and options."""
    usual = ["--username=postgres", "--auth=trust", "--encoding=UTF8", "--locale=C.UTF-8"]
    segment_mb = int(os.environ.get("WAL_SEGMENT_MB", "16"))
    usual.append(f"--wal-segsize={segment_mb}")
    command = [f"{programs}/initdb", *usual, "--no-sync", f"--pgdata={folder}"]
    subprocess.run(command, check=True)
    is_old = int((folder / "PG_VERSION").read_text()) < 13
    settings = f"wal_keep_segments = {512 // segment_mb}\n" if is_old else "wal_keep_size = 512MB\n"
    if sync != "0":
        settings += f"synchronous_standby_names = 'ANY {sync} (*)'\n"
    (folder / "postgresql.auto.conf").write_text(settings)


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


def require_trust(host: str, trusted: str) -> None:
    """Ends if the servers would not admit this node."""
    remedy = "name the network of the nodes and of Tribunal, as in --option trusted=10.0.0.0/28"
    if not trusted.partition("/")[2].isdigit():
        sys.exit(f"{trusted} has no prefix length; {remedy}")
    try:
        if ip_address(host) not in ip_network(trusted):
            sys.exit(f"{host} is not in {trusted}, which may log in without a password; {remedy}")
    except ValueError as error:
        sys.exit(f"{error}; {remedy}")


def main() -> None:
    programs, data, primary, own, sync = sys.argv[1:]
    require_trust(own.rsplit(":", 1)[0], os.environ.get("TRUSTED", "127.0.0.0/8"))
    if not Path(programs, "postgres").exists():
        sys.exit(f"{programs} has no PostgreSQL; name its folder with --option programs=FOLDER")
    folder = Path(data, "postgres")
    if own == primary:
        create(programs, folder, sync)
    else:
        copy(programs, folder, primary)


if __name__ == "__main__":
    main()
