#!/usr/bin/env python3
"""Tests --cluster ssh on hosts with real sshd. Needs root, etcd and `.ci/rigs/ssh install`.

TRIBUNAL=PROGRAM .ci/machines/ssh short
TRIBUNAL=PROGRAM .ci/machines/ssh full [REPETITIONS [SCENARIO...]]
"""

import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
WORK = Path(tempfile.mkdtemp(prefix="tribunal-ssh-"))
RIG = str(ROOT / ".ci/rigs/ssh")
PROGRAM = os.path.abspath(shutil.which(os.environ.get("TRIBUNAL", "tribunal")) or "tribunal")
ETCD = "--system ./systems/etcd --rate 50"
HOSTS = [f"n{number}" for number in range(1, 26)]
HEAL_SECONDS = 20
HARNESS, ENVIRONMENT = 3, 69
STARTED: list[Call] = []


def rig(action: str, *words: str) -> str:
    return subprocess.check_output([RIG, action, str(WORK), *words], text=True, timeout=300)


def on(host: str, line: str) -> str:
    return rig("on", host, "sh", "-ec", line)


def address(host: str) -> str:
    return f"10.77.0.{10 + int(host[1:])}"


def wait_for(what: str, condition: Callable[[], object], seconds: float) -> None:
    end = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < end, f"not within {seconds:.0f} s: {what}"
        time.sleep(0.3)


class Call:
    """A call of the program on the controller, with a store of its own."""

    def __init__(self, line: str, in_rig: bool = True) -> None:
        self.line, self.store = line, Path(tempfile.mkdtemp(dir=WORK))
        words = [RIG, "enter", str(WORK)] if in_rig else []
        words += [PROGRAM, *line.split(), "--store", str(self.store)]
        with (self.store / "output").open("w") as output:
            self.process = subprocess.Popen(words, cwd=ROOT, stdout=output, stderr=output)
        STARTED.append(self)

    def output(self) -> str:
        return (self.store / "output").read_text()

    def ends(self, code: int, *texts: str) -> Call:
        found, output = self.process.wait(600), self.output()
        is_expected = found == code and all(text in output for text in texts)
        assert is_expected, f"{self.line}: expected {code} and {texts}, got {found}:\n{output}"
        return self

    def folder(self) -> Path:
        return min((self.store / "runs").iterdir())

    def result(self) -> Any:
        return json.loads((self.folder() / "run.json").read_text())

    def has_processes(self) -> bool:
        """Each ssh of a run has the run's folder in its environment."""
        search = 'grep -qsF "$0" /proc/[0-9]*/environ'
        return subprocess.call(["sh", "-c", search, self.store]) == 0


def run(hosts: list[str], flags: str) -> Call:
    return Call(f"run --cluster ssh --hosts {','.join(hosts)} --seed 1 {flags}")


def remains(hosts: list[str]) -> str:
    """Processes and data of runs. Only the host can end an sshd whose link is dead."""
    line = """ps -e -o args= | grep -E 'tribuna[l]-[0-9]|etc[d] ' || true
        find /var/tmp -maxdepth 2 -name 'tribunal-run-*'"""
    return "".join(on(host, line) for host in hosts)


def odd_hosts() -> None:
    hosts = ["n1", "n2", "behind"]
    before = rig("state", *hosts)
    # Without a time limit, so that on a busy machine the faults can wait for elections.
    flags = "--nemesis partition,kill,pause --rate 50"
    run(["bare@n1", "csh@n2", "behind"], flags).ends(0)
    assert (rig("state", *hosts), remains(hosts)) == (before, "")
    Call("clean --hosts csh@n2").ends(0, "removed")
    on("n2", "test ! -e /var/tmp/tribunal-61004")


def bad_hosts() -> None:
    # Each name leads to a host of the rig, or to an unused address on its bridge.
    config = WORK / "config"
    config.write_text(
        "Host nobody\n HostName 10.77.0.200\n"
        "Host stranger\n HostName 10.77.0.11\n HostKeyAlias stranger\n"
        "Host far\n HostName 10.77.0.3\n ProxyJump stranger\n"
        + (WORK / "ssh-rig/config").read_text()
    )
    known = (WORK / "ssh-rig/known_hosts").read_text()
    script = r"#!/bin/sh\necho Linux riscv64\n"
    on("jump", f"printf '{script}' >/tmp/u; chmod 755 /tmp/u; mount --bind /tmp/u /bin/uname")
    errors = {
        "nobody": "No route to host",
        "guest@n1": "types no password",
        "stranger": "Host key verification failed",
        "far": "Host key verification failed",
        "jump": "is Linux riscv64",
        "plain@n2": "sudo -n env true` failed",
    }
    doctor = Call(f"doctor --cluster ssh --ssh-config {config} --hosts {','.join(errors)}")
    for host, text in errors.items():
        run([host], f"--ssh-config {config} --nemesis none").ends(ENVIRONMENT, text)
    doctor.ends(ENVIRONMENT, *errors.values())
    assert known == (WORK / "ssh-rig/known_hosts").read_text()


def missing_program() -> None:
    """The other member never becomes ready without it, which is no second error."""
    etcd = shutil.which("etcd")
    on("n1", f"mount --bind /dev/null {etcd}")
    output = run(HOSTS[:2], f"{ETCD} --nemesis none").ends(HARNESS, "host n1: etcd").output()
    on("n1", f"umount {etcd}")
    assert "not healed" not in output and not remains(HOSTS[:2]), output


def postgresql() -> None:
    """It asks for no password, so the user must name the network that it trusts."""
    flags = "--system ./systems/postgresql --nemesis partition:one --rate 20"
    flags += f" --option programs={max(Path('/usr/lib/postgresql').glob('*/bin'))}"
    run(HOSTS[:3], flags).ends(HARNESS, "--option trusted=")
    run(HOSTS[:3], f"{flags} --option trusted=10.77.0.0/28").ends(0)


def disaster(kind: str, hosts: list[str]) -> float:
    """Causes it during a cut. Returns the seconds until the hosts were seen as before."""
    before = rig("state", *hosts)
    call = run(hosts, f"{ETCD} --schedule {WORK}/cut.json --time-limit 300")

    def is_cut() -> bool:
        assert call.process.poll() is None, call.output()
        # The cut that is proved before the load does not count.
        has_load = any(it.stat().st_size > 1000 for it in call.store.glob("runs/*/history.jsonl"))
        return has_load and "tribunal" in on(hosts[0], "nft list tables")

    wait_for("a cut", is_cut, 240)
    assert remains(hosts[:1]) and call.has_processes()
    began = time.monotonic()
    lost = hosts if "link cut" in kind else []
    for host in lost:
        rig("enter", "ip", "route", "add", "blackhole", address(host))
    if "controller killed" in kind:
        call.process.kill()
    elif kind == "agent killed":
        (agent,) = re.findall(r"tribunal-(\d+)", on(hosts[0], "nft list tables"))
        on(hosts[0], f"kill -KILL {agent}")
    elif kind == "host vanished":
        rig("enter", "ip", "link", "set", f"to-{hosts[0]}", "nomaster")
    wait_for(f"{kind}: nothing left on {hosts}", lambda: not remains(hosts), HEAL_SECONDS)
    assert rig("state", *hosts) == before, f"{kind}: rules or routes of {hosts} differ"
    took = time.monotonic() - began
    assert took < HEAL_SECONDS, f"{kind}: {took:.1f} s"
    if "controller killed" not in kind:
        result = call.ends(HARNESS).result()
        assert any(f"host {it}" in result["harness_error"] for it in lost or hosts[:1]), result
        assert {it["verdict"] for it in result["findings"]} == {"valid"}, result["findings"]
    wait_for(f"{kind}: no ssh left", lambda: not call.has_processes(), 5)
    for host in lost:
        rig("enter", "ip", "route", "del", "blackhole", address(host))
    rig("enter", "ip", "link", "set", f"to-{hosts[0]}", "master", "br0")
    return took


def disasters(repetitions: int) -> None:
    kinds = ["controller killed", "link cut", "agent killed"] * repetitions
    kinds += ["host vanished", "link cut and controller killed"]
    free = [HOSTS[first : first + 3] for first in range(0, 12, 3)]

    def on_free_hosts(kind: str) -> float:
        hosts = free.pop()
        try:
            return disaster(kind, hosts)
        finally:
            free.append(hosts)

    with ThreadPoolExecutor(len(free)) as pool:
        times = list(pool.map(on_free_hosts, kinds))
    for kind in dict.fromkeys(kinds):
        own = [took for it, took in zip(kinds, times) if it == kind]
        print(f"  {kind}, {len(own)} times: hosts as before after at most {max(own):.1f} s")


def clusters() -> None:
    for cluster in ["process", "namespace", "docker", "ssh --hosts n1,n2,n3"]:
        line = f"run {ETCD} --nemesis partition,kill,pause --seed 1 --cluster {cluster}"
        Call(line, in_rig="ssh" in cluster).ends(0)
        line += " --option serializable=1"
        result = Call(line, in_rig="ssh" in cluster).ends(1).result()
        assert "stale read" in [it.get("anomaly") for it in result["findings"]], result["findings"]
        print(f"  {cluster}: valid, and a stale read with serializable=1")


def clocks_and_disks() -> None:
    """On the host without a C library, etcd brings one that only it can find."""
    etcd = shutil.which("etcd") or "etcd"
    libraries = re.findall(r"/\S+", subprocess.check_output(["ldd", etcd], text=True))
    script = r'#!/bin/sh\nexec /opt/ld-* --library-path /opt /opt/etcd "$@"\n'
    on("n1", f"mkdir /run/bare/opt; cp {etcd} {' '.join(libraries)} /run/bare/opt")
    on("n1", f"cd /run/bare; printf '{script}' >bin/etcd; chmod +x bin/etcd")
    run(["bare@n1", "n2", "n3"], f"{ETCD} --nemesis clock,power").ends(0)


def repeats() -> None:
    batch = run(HOSTS[:3], "--nemesis partition --time-limit 4 --runs 2 --keep-all").ends(0)
    Call(f"replay {batch.folder()} --times 1 --hosts n3,n2,n1").ends(0)


def running_already() -> None:
    hosts, folder = HOSTS[:3], WORK / "staging"
    peers = ",".join(f"{host}=http://{address(host)}:2380" for host in hosts)
    text = 'name = "staging"\nworkloads = ["register"]\noptions = { serializable = 0 }\n'
    text += '[client]\nspeaks = "etcd"\n'
    for host in hosts:
        url = f"http://{address(host)}"
        line = f"""etcd --name {host} --data-dir /tmp/data --initial-cluster {peers} \
            --listen-peer-urls {url}:2380 --initial-advertise-peer-urls {url}:2380 \
            --listen-client-urls {url}:2379 --advertise-client-urls {url}:2379"""
        on(host, f"{line} >/tmp/log 2>&1 & echo $! >/tmp/pid")
        text += f'[[node]]\naddress = "{address(host)}:2379"\n'
        for key, name in [("pause", "STOP"), ("resume", "CONT")]:
            text += f'{key} = ["ssh", "root@{host}", "kill -{name} $(cat /tmp/pid)"]\n'
    folder.mkdir()
    (folder / "system.toml").write_text(text)
    before, flags = rig("state", *hosts), f"--system {folder} --rate 50 --nemesis partition"
    run(hosts, f"{flags},packet,pause").ends(0)
    run(hosts, f"{flags} --option serializable=1").ends(1, "Stale read")
    run(hosts[::-1], flags).ends(ENVIRONMENT, "host n3")
    assert rig("state", *hosts) == before
    for host in hosts:
        on(host, "kill -KILL $(cat /tmp/pid)")


def sizes() -> None:
    """With slow timers, because 25 members of etcd share the processors of one machine."""
    folder = shutil.copytree(ROOT / "systems/etcd", WORK / "large")
    text = (folder / "system.toml").read_text().replace("max = 9", "max = 25")
    timers = '"--heartbeat-interval=1000", "--election-timeout=5000", "--pre-vote", "--name"'
    (folder / "system.toml").write_text(text.replace('"--name"', timers).replace("30s", "120s"))
    flags = f"--system {folder} --rate 10 --operation-timeout 5 --nemesis partition:halves"
    for count in [5, 25]:
        Call(f"clean --hosts {','.join(HOSTS[:count])}").ends(0)
        for cache in ["with the upload", "cached"]:
            call = run(HOSTS[:count], flags)
            result = call.ends(0).result()
            assert result["plan"]["nodes"] == count
            faults = map(json.loads, (call.folder() / "faults.jsonl").read_text().splitlines())
            cuts = [(it["installed"] - it["begun"]) / 1e6 for it in faults if it["installed"]]
            ours = sum(took for step, took in result["timings"] if step.startswith("set up"))
            print(
                f"  {count} nodes, {cache}: hosts set up {ours / 1e9:.1f} s,"
                f" etcd ready at {result['phases'][0]['ended'] / 1e9:.1f} s,"
                f" a cut {statistics.median(cuts):.0f} ms (median of {len(cuts)}),"
                f" tear-down {dict(result['timings'])['tear down'] / 1e9:.2f} s"
            )


def main(mode: str = "", repetitions: str = "10", *chosen: str) -> None:
    scenarios: dict[str, Callable[[], object]] = {"bad_hosts": bad_hosts, "odd_hosts": odd_hosts}
    if mode == "full":
        scenarios["disasters"] = lambda: disasters(int(repetitions))
        others = [clusters, clocks_and_disks, repeats, running_already, sizes]
        others += [missing_program, postgresql]
        scenarios |= {it.__name__: it for it in others}
    else:
        scenarios["controller_killed"] = lambda: disaster("controller killed", HOSTS[:3])
    if mode not in ["short", "full"] or not repetitions.isdigit() or set(chosen) - set(scenarios):
        sys.exit(f"{__doc__}\nScenarios: {' '.join(scenarios)}")
    cut = {"id": 1, "family": "partition", "targets": "leader", "at": {"time": 2 * 10**9}}
    cut |= {"kind": {"partition": {"shape": "one", "at_heal": "reset"}}, "lasts": 280 * 10**9}
    (WORK / "cut.json").write_text(json.dumps({"tribunal_schedule": 1, "faults": [cut]}))
    rig("up", "25" if mode == "full" else "3")
    for name in chosen or scenarios:
        began = time.monotonic()
        scenarios[name]()
        print(f"{name}: passed in {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main(*sys.argv[1:])
    finally:
        for started in STARTED:
            started.process.kill()
        rig("down")
        shutil.rmtree(WORK)
