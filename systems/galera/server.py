"""Starts a server of MariaDB. The first node creates the database and the cluster, and the others join.

Usage: server.py DATA INDEX LISTEN NODES OPTIONS, with the node's folder, the first three arguments
of relay.py, and options for Galera, separated by semicolons.
"""

import os
import re
import shutil
import signal
import socket
import subprocess
import sys
from pathlib import Path

from relay import local_address

SERVER = "/usr/sbin/mariadbd"

# The copy of a database with rsync fails as root. The server may still write to every folder, and
# ends with the process that started it.
CAPABILITY = "+dac_override"
UNPRIVILEGED = [
    *("setpriv", "--reuid", "mysql", "--regid", "mysql", "--clear-groups"),
    *("--inh-caps", CAPABILITY, "--ambient-caps", CAPABILITY, "--pdeathsig", "KILL"),
]


def create(settings: str, folder: Path) -> None:
    """Creates a database that `root` may use without a password."""
    # The folder gets its name when it is complete, because a kill can interrupt this.
    unfinished = folder.with_name("unfinished")
    shutil.rmtree(unfinished, ignore_errors=True)
    login = ["--auth-root-authentication-method=normal", "--skip-name-resolve"]
    login.append(f"--extra-file={Path(__file__).parent}/../sql/loopback.sql")
    quick = ["--wsrep-on=OFF", "--innodb-flush-log-at-trx-commit=0", "--skip-sync-frm"]
    command = ["mariadb-install-db", settings, f"--datadir={unfinished}", *login, *quick]
    subprocess.run(command, check=True)
    unfinished.rename(folder)


def recovered_position(arguments: list[str]) -> list[str]:
    """Option with the last transaction in the database, which Galera does not know after a kill.

    Debian's service finds it in the same way. Without it, the node copies the whole database.
    """
    command = [SERVER, *arguments, "--wsrep-recover"]
    log = subprocess.run(command, check=False, capture_output=True, text=True).stderr
    found = re.search(r"WSREP: Recovered position: (\S+)", log)
    if not found:
        # A kill can interrupt a copy, and then the node needs another one.
        print(f"{log}the server did not recover its position", file=sys.stderr)
        return []
    return [f"--wsrep-start-position={found[1]}"]


def free_port(host: str) -> int:
    with socket.create_server((host, 0)) as listener:
        return int(listener.getsockname()[1])


def run(data: str, index: str, listen: str, nodes: str, options: str) -> int:
    """Runs the server until it ends, and returns its exit code or the negative signal."""
    settings, folder = f"--defaults-file={data}/my.cnf", Path(data, "mysql")
    host, port = local_address(listen, int(index))
    others = [it for it in range(1, len(nodes.split(",")) + 1) if it != int(index)]
    peers = ",".join(f"{host}:{local_address(listen, it)[1]}" for it in others)
    arguments = [
        settings,
        f"--wsrep-cluster-address=gcomm://{peers}",
        f"--wsrep-provider-options=gmcast.listen_addr=tcp://{host}:{port};{options}",
        # The script that receives a copy refuses a port that is in use on any address.
        f"--wsrep-sst-receive-address={host}:{free_port(host)}",
    ]
    if folder.exists():
        arguments += recovered_position(arguments)
    elif index == "1":
        create(settings, folder)
        arguments.append("--wsrep-new-cluster")
    else:
        folder.mkdir()
    command = ["setpriv", "--pdeathsig", "KILL", SERVER, *arguments]
    return subprocess.run(command, check=False).returncode


def main() -> None:
    if not Path(SERVER).exists():
        sys.exit(f"{SERVER} is missing; install mariadb-server, galera-4 and rsync")
    if os.geteuid() == 0:
        os.execvp("setpriv", [*UNPRIVILEGED, sys.executable, "-B", *sys.argv])
    # Galera aborts on purpose if a fault interrupts a node that catches up, and relies on its service
    # to start it again. A crash also logs "got signal", which makes the run invalid.
    while (code := run(*sys.argv[1:])) == -signal.SIGABRT:
        print("the server aborted, and starts again", file=sys.stderr, flush=True)
    sys.exit(f"the server ended with {code}")


if __name__ == "__main__":
    main()
