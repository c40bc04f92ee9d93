"""Scenarios of `--cluster kubernetes`. The script `kubernetes` starts them in the rig."""

import json
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from kubernetes_lab import ETCD, ETCD_IMAGE, PODS, REPOSITORY, Call, Lab, run_scenarios, until

WORK, CHOICE, REPETITIONS = Path(sys.argv[1]), sys.argv[2], int(sys.argv[3])
NEW = f"--system {REPOSITORY}/systems/etcd --image {ETCD_IMAGE}"
EXISTING = "--system etcd --selector app=db --container etcd"
FAULTS = "--nemesis partition,kill,pause"
CUT: dict[str, Any] = {
    "family": "partition",
    "kind": {"partition": {"shape": "halves", "at_heal": "reset"}},
}
PAUSE: dict[str, Any] = {"family": "pause", "kind": "pause"}
KILL: dict[str, Any] = {"family": "kill", "kind": "kill"}
DELAY = {"family": "packet", "kind": {"packet": {"fault": {"delay": 20_000_000}}}}
DELETE = {"own": "delete-pod"}
NETWORK = "nft list ruleset; ip rule; ip -4 route show table all; ls /sys/class/net"
STOPPED = "cat /proc/[0-9]*/stat 2>/dev/null | grep -c '(etcd) [tT]' || true"
FOLDER = """name = "db"
cluster = "kubernetes"
workloads = ["register", "list-append"]
ports = { client = 2379 }
client = { port = "client", speaks = "etcd" }
"""


def fault(kind: dict[str, Any], node: str, at: int, lasts: int) -> dict[str, Any]:
    return {**kind, "targets": {"nodes": [node]}, "at": f"{at}s", "lasts": f"{lasts}s"}


def state(lab: Lab) -> object:
    """All that a run must leave as it was."""
    lab.await_etcd()
    objects = lab.items("statefulsets,pods,services,persistentvolumeclaims,jobs")
    for it in objects:
        it["spec"].pop("ephemeralContainers", None)
        for changing in "resourceVersion", "generation":
            it["metadata"].pop(changing, None)
        del it["status"]
    return objects, inside(lab)


def inside(lab: Lab) -> list[str]:
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda pod: lab.shell(pod, f"{NETWORK}; {STOPPED}"), PODS))


def await_agents_end(lab: Lab) -> None:
    def have_ended() -> bool:
        statuses = [it["status"].get("ephemeralContainerStatuses", []) for it in lab.items("pods")]
        return all("terminated" in it["state"] for of_pod in statuses for it in of_pod)

    until("the ephemeral containers end", have_ended, 20)


def short(lab: Lab) -> None:
    """Both kinds of pods at once. The new ones have no C library and no shell."""
    lab.create_etcd()
    # An election may outlast such short faults, so they spare the leader. The cut comes last:
    # without pre-vote, a follower of etcd that returns from it deposes the leader.
    # It is skipped unless the killed node is back, which can take seconds on a busy machine.
    cut, kill, pause = (
        {**kind, "targets": "follower", "at": at, "lasts": "3s"}
        for kind, at in [(CUT, "8s"), (KILL, "1s"), (PAUSE, "1s")]
    )
    new = lab.run("--nodes 3 --image localhost/no-library:1 --time-limit 12s", kill, cut)
    lab.await_etcd()
    before = inside(lab)
    old = lab.run(f"{EXISTING} --time-limit 12s", pause, cut)
    new.exits(0)
    old.exits(0)
    assert not lab.items("jobs,pods -l tribunal.run")
    assert inside(lab) == before


def new_pods(lab: Lab) -> None:
    # This run is longer than the first deadline of its Job.
    lab.run(f"{NEW} {FAULTS} --time-limit 70s").exits(0)
    lab.run(f"{NEW} {FAULTS} --option serializable=1").exits(1, "Stale read")
    assert not lab.items("jobs,pods")


def clocks_and_disks(lab: Lab) -> None:
    lab.run(f"{NEW} --nemesis power").exits(69, "disk-faults=on")
    lab.run(f"{NEW} --nemesis clock,packet").exits(0)
    lab.run(f"{NEW} --nemesis power --option disk-faults=on").exits(0)


def existing_pods(lab: Lab) -> None:
    lab.create_etcd()
    before = state(lab)
    lab.run(f"{EXISTING} {FAULTS} --option serializable=1").exits(1, "Stale read")
    # This run meets the values of the first.
    lab.run(f"{EXISTING} {FAULTS}").exits(0)
    await_agents_end(lab)
    assert state(lab) == before


def kills_last(lab: Lab) -> None:
    """The kubelet restarts a container at once, but its node must stay down until the heal."""
    lab.create_etcd()
    lab.await_etcd()
    run = lab.run(f"{EXISTING} --time-limit 22s", fault(KILL, "n1", 0, 20))
    run.await_faults(1)
    until(
        "the new process is stopped",
        lambda: lab.shell("db-0", STOPPED.replace("etcd", ".*")) != "0",
        18,
    )
    run.exits(0)
    # The log has this start, and not the one before the run.
    assert run.stored("nodes/n1/stderr.log").count("starting an etcd server") == 1
    assert "restarts in db-0" in run.stored("run.json")


def crash_and_interrupt(lab: Lab) -> None:
    lab.create_etcd()
    before = state(lab)
    run = lab.run(f"{EXISTING} --time-limit 20s", fault(DELAY, "n1", 0, 5))
    run.await_faults(1)
    lab.shell("db-0", "kill -ABRT $(cat /data/pid)", "etcd")
    run.exits(1, "pod db-0 ended with exit status 2")
    faults = fault(KILL, "n2", 0, 90), fault(CUT, "n2", 0, 90)
    run = lab.run(f"{EXISTING} --time-limit 100s", *faults)
    run.await_faults(2)
    run.process.terminate()
    run.exits(130)
    run = lab.run(NEW)
    until("its pods are there", lambda: lab.items("pods -l tribunal.run"))
    run.process.terminate()
    run.exits(130)
    assert state(lab) == before


def crash_without_status(lab: Lab) -> None:
    lab.create_etcd()
    lab.await_etcd()
    # As if the garbage collector had removed the dead containers.
    lab.filter_pods("sed s/lastState/hidden/")
    run = lab.run(f"{EXISTING} --time-limit 15s", fault(DELAY, "n1", 0, 5))
    run.await_faults(1)
    lab.shell("db-0", "kill -ABRT $(cat /data/pid)", "etcd")
    run.exits(2, "pod db-0 restarted after an exit that Kubernetes no longer shows")
    lab.run(f"{EXISTING} --time-limit 8s", fault(KILL, "n2", 0, 3)).exits(0)
    run = lab.run(f"{EXISTING} --time-limit 15s", fault(DELAY, "n1", 0, 5))
    run.await_faults(1)
    lab.filter_pods("false")
    lab.shell("db-2", "kill -ABRT $(cat /data/pid)", "etcd")
    run.exits(2, "may have restarted: the cluster does not show it")


def crash_without_restart(lab: Lab) -> None:
    """After two crashes, the kubelet delays the next restart for longer than the run lasts."""
    lab.create_etcd()

    def crash() -> None:
        lab.shell("db-0", "kill -ABRT $(cat /data/pid)", "etcd")

    count = "jsonpath={.status.containerStatuses[0].restartCount}"
    for restarts in 1, 2:
        lab.await_etcd()
        crash()
        lab.kubectl(f"wait pod/db-0 --for {count}={restarts} --timeout 60s")
        lab.kubectl("wait pod/db-0 --for condition=Ready --timeout 60s")
    run = lab.run(f"{EXISTING} --time-limit 6s --recovery-limit 5s", fault(DELAY, "n2", 0, 2))
    run.await_faults(1)
    crash()
    run.exits(1, "pod db-0 ended with exit status 2")


def restart_before_deletion(lab: Lab) -> None:
    lab.create_etcd()
    lab.await_etcd()
    faults = fault(DELAY, "n2", 0, 2), fault(DELETE, "n1", 4, 3)
    run = lab.run(f"{EXISTING} --time-limit 25s", *faults)
    run.await_faults(1)
    # Only the next answer has the restart, as if it came just before the deletion.
    restart = """sed 's/"restartCount": 0/"restartCount": 1/'"""
    lab.filter_pods(f"if mkdir {lab.folder}/asked 2>/dev/null; then {restart}; else cat; fi")
    run.exits(2, "pod db-0 restarted after an exit that Kubernetes no longer shows")


def crash_before_deletion(lab: Lab) -> None:
    """The crash comes so late that the kubelet often has not reported it at the deletion."""
    lab.create_etcd()
    for _ in range(min(REPETITIONS, 3)):
        lab.await_etcd()
        deletion = {**fault(DELETE, "n1", 0, 3), "at": "2500ms"}
        words = ["kubectl", "--context=rig", f"--namespace={lab.name}", "exec", "--stdin", "db-0"]
        words += ["--container=etcd", "--", "sh", "-c", "read _ && kill -ABRT $(cat /data/pid)"]
        with subprocess.Popen(words, stdin=subprocess.PIPE) as crash:
            run = lab.run(f"{EXISTING} --time-limit 12s", fault(DELAY, "n2", 2, 2), deletion)
            run.await_faults(1, interval=0.02)
            crash.communicate(b"\n")
        run.exits(1, "pod db-0 ended with exit status 2")


def crash_during_deletion(lab: Lab) -> None:
    crashes = "trap 'exit 139' TERM; " + ETCD.replace("exec ", "") + " & wait"
    lab.create_etcd(command=crashes)
    lab.await_etcd()
    flags, deletion = f"{EXISTING} --time-limit 12s", fault(DELETE, "n1", 2, 3)
    lab.run(flags, deletion).exits(1, "pod db-0 ended with exit status 139")
    # The Role of earlier releases.
    role = (REPOSITORY / "docs/kubernetes-role.yaml").read_text()
    lab.apply(role.replace("[delete, watch]", "[delete]"))
    lab.await_etcd()
    run = lab.run(flags, deletion)
    assert run.process.wait(600) in (0, 1)
    assert "unseen exits in deletions of db-0" in run.stored("run.json")


def restarts_with_a_probe(lab: Lab) -> None:
    lab.create_etcd()
    probe = {"httpGet": {"path": "/version", "port": 2379}, "periodSeconds": 1}
    probe |= {"initialDelaySeconds": 5, "failureThreshold": 4}
    spec = {"containers": [{"name": "etcd", "livenessProbe": probe}]}
    lab.kubectl("patch statefulset db -p", json.dumps({"spec": {"template": {"spec": spec}}}))
    lab.kubectl("rollout status statefulset/db --timeout 180s")
    run = lab.run(f"{EXISTING} --time-limit 20s", fault(PAUSE, "n1", 1, 14)).exits(0)
    assert "restarts in db-0" in run.stored("run.json")
    lab.await_etcd()
    run = lab.run(f"{EXISTING} --time-limit 12s", fault(DELAY, "n2", 0, 2))
    run.await_faults(1)
    lab.shell("db-1", "kill -ABRT $(cat /data/pid)", "etcd")
    run.exits(2, "pod db-1 ended with exit status 2, and no event shows")


def deletion_during_a_cut(lab: Lab) -> None:
    lab.create_etcd(shares_processes=False)
    lab.await_etcd()
    old = lab.items("pods")[0]["status"]["podIP"]
    run = lab.run(
        f"{EXISTING} --time-limit 45s", fault(CUT, "n1", 0, 40), fault(DELETE, "n1", 3, 3)
    )
    run.await_faults(2)
    until("the pod is back", lambda: any(it.get("healed") for it in run.faults()))
    new, second, third = (it["status"]["podIP"] for it in lab.items("pods"))

    def reaches(pod: str, address: str) -> bool:
        return lab.shell(pod, f"nc -w 2 {address} 2380 -e true 2>/dev/null; echo $?") == "0"

    assert new != old and reaches("db-1", third)
    assert not reaches("db-1", new) and not reaches("db-0", second)
    print(" ", run.exits(0).faults()[1]["healing"]["installed"])
    assert reaches("db-1", new)
    lab.run(f"{EXISTING} --nemesis kill").exits(69, "shareProcessNamespace")
    (lab.folder / "db").mkdir()
    (lab.folder / "db/system.toml").write_text(FOLDER)
    folder = EXISTING.replace("--system etcd", f"--system {lab.folder}/db")
    lab.run(f"{folder} --workload list-append --nemesis delete-pod,packet").exits(0)


def deletion_during_outages(lab: Lab) -> None:
    lab.create_etcd()
    lab.await_etcd()
    faults = [fault(PAUSE, "n1", 0, 20), fault(DELETE, "n1", 2, 2)]
    faults += [fault(KILL, "n1", 35, 4), fault(DELETE, "n1", 37, 10)]
    run = lab.run(f"{EXISTING} --time-limit 55s", *faults).exits(0)
    assert all(it.get("healed") for it in run.faults()[:2])
    assert "unseen exits" not in run.stored("run.json")
    lab.await_etcd()


def lose(lab: Lab, run: Call, what: str, pod: str, container: str) -> None:
    if what == "controller":
        run.process.kill()
    elif what == "link":
        lab.link.is_up.clear()
    else:
        # An agent names its table by its process id.
        (agent,) = re.findall(r"tribunal-(\d+)", lab.shell(pod, "nft list tables", container))
        lab.shell(pod, f"kill -KILL {agent}", container)


def await_end(lab: Lab, run: Call, what: str) -> None:
    lab.link.is_up.set()
    run.exits(-9) if what == "controller" else run.exits(3, "lost")


def losses_in_existing_pods(lab: Lab) -> None:
    lab.create_etcd()
    before, calm = state(lab), inside(lab)
    for what in ["controller", "link", "agent"] * REPETITIONS:
        faults = fault(CUT, "n1", 0, 90), fault(PAUSE, "n1", 0, 90), fault(DELAY, "n2", 0, 90)
        run = lab.run(f"{EXISTING} --time-limit 100s", *faults)
        run.await_faults(3)
        assert "drop" in lab.shell("db-0", NETWORK) and lab.shell("db-0", STOPPED) == "1"
        lose(lab, run, what, "db-0", "look")
        healed = until("no fault is in force", lambda: inside(lab) == calm, 20)
        print(f"  {what} lost: healed after {healed:.1f} s")
        assert healed < 20
        await_end(lab, run, what)
        await_agents_end(lab)
        assert state(lab) == before


def cut_new_pods(lab: Lab) -> tuple[Call, str]:
    run = lab.run(f"{NEW} --time-limit 100s", fault(CUT, "n1", 0, 90))
    run.await_faults(1)
    pod = lab.items("pods")[0]["metadata"]["name"]
    assert "drop" in lab.shell(pod, NETWORK, "node")
    return run, pod


def have_processes(containers: list[str]) -> bool:
    """Asks the kernel, because Kubernetes reports the end of a container seconds later."""
    search = 'grep -qsF "$0" /proc/[0-9]*/cgroup'
    return subprocess.call(["sh", "-c", search, "\n".join(containers)]) == 0


def losses_in_new_pods(lab: Lab) -> None:
    running = "pods --field-selector status.phase=Running"
    containers: list[str] = []
    for what in ["controller", "link", "agent"] * REPETITIONS:
        run, pod = cut_new_pods(lab)
        containers[:] = re.findall(r"//(\w+)", lab.kubectl("get pods -o jsonpath={..containerID}"))
        assert containers and have_processes(containers)
        lose(lab, run, what, pod, "node")
        ended = until("nodes and agents end", lambda: not have_processes(containers), 20)
        assert ended < 20
        known = ended + until("the pods end", lambda: not lab.items(running), 20 - ended)
        gone = known + until("no object is left", lambda: not lab.items("jobs,pods"), 70)
        print(f"  {what} lost: processes ended after {ended:.1f} s, all gone after {gone:.1f} s")
        await_end(lab, run, what)


def bad_input(lab: Lab) -> None:
    run, pod = cut_new_pods(lab)
    lab.call("clean").exits(0, "nothing to remove")
    lab.evict(pod)
    run.exits(3, pod, "evicted")
    run, _ = cut_new_pods(lab)
    run.process.kill()
    run.exits(-9)
    lab.call("clean").exits(0, "removed job")
    lab.run("--nodes 1 --image localhost/absent:1").exits(69, "cannot pull the image")
    lab.run("--nodes 1", agent=ETCD_IMAGE).exits(69, "tribunal in its PATH")
    limits = {"limits": [{"type": "Container", "defaultRequest": {"memory": "1Pi"}}]}
    lab.apply(
        json.dumps(
            {"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "a"}, "spec": limits}
        )
    )
    lab.run(NEW).exits(69, "cannot be scheduled", "Insufficient memory")
    assert not lab.items("jobs,pods")


def guards(lab: Lab) -> None:
    lab.create_etcd()
    before = state(lab)
    lab.call("doctor --cluster kubernetes").exits(0)
    lab.run(f"{EXISTING} --dry-run").exits(0, "n1 db-0 at", "n3 db-2 at")
    lab.run(f"{EXISTING} --nodes 5").exits(69, "matches 3 pods")
    lab.run("--system etcd --selector app=db").exits(69, "--container")
    lab.label("pod-security.kubernetes.io/enforce=baseline")
    for flags in NEW, EXISTING:
        lab.run(flags).exits(69, "enforce=privileged")
    lab.label("pod-security.kubernetes.io/enforce-")
    reading = {"apiGroups": [""], "resources": ["namespaces", "pods"], "verbs": ["get", "list"]}
    lab.kubectl("patch role tribunal -p", json.dumps({"rules": [reading]}))
    lab.call("doctor --cluster kubernetes").exits(69, "create jobs")
    for flags in NEW, EXISTING:
        lab.run(flags).exits(69, "ask for the Role")
    lab.label("tribunal.faults-")
    for flags in NEW, EXISTING:
        lab.run(flags).exits(69, "does not allow faults")
    assert state(lab) == before
    assert not any("ephemeralContainers" in it["spec"] for it in lab.items("pods"))


def bad_existing_pods(lab: Lab) -> None:
    lab.create_etcd()
    lab.await_etcd()
    lab.run(EXISTING, agent="localhost/absent:1").exits(69, "cannot pull the image")
    run = lab.run(f"{EXISTING} --time-limit 100s", fault(CUT, "n1", 0, 90))
    run.await_faults(1)
    lab.evict("db-0")
    run.exits(3, "db-0", "evicted")
    assert "drop" not in lab.shell("db-1", NETWORK)


SCENARIOS = [short, new_pods, clocks_and_disks, existing_pods, kills_last, deletion_during_a_cut]
SCENARIOS += [guards, bad_input, bad_existing_pods, crash_and_interrupt, crash_without_status]
SCENARIOS += [crash_without_restart, restart_before_deletion, crash_before_deletion]
SCENARIOS += [crash_during_deletion, restarts_with_a_probe]
SCENARIOS += [deletion_during_outages, losses_in_existing_pods, losses_in_new_pods]

run_scenarios(WORK, SCENARIOS, CHOICE)
