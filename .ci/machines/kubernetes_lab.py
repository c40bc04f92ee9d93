"""A namespace of the Kubernetes rig, in which Tribunal has only the rights of its Role."""

import json
import os
import select
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

REPOSITORY = Path(__file__).resolve().parents[2]
ETCD_IMAGE = "localhost/etcd-and-nft:1"
PODS = ["db-0", "db-1", "db-2"]
ETCD = (
    # Kubernetes halves the dollar signs.
    "echo $$$$ >/data/pid; exec etcd --name $HOSTNAME --data-dir /data/etcd --logger zap"
    " --listen-peer-urls http://0.0.0.0:2380 --listen-client-urls http://0.0.0.0:2379"
    " --initial-advertise-peer-urls http://$HOSTNAME:2380"
    " --advertise-client-urls http://$HOSTNAME:2379"
    " --initial-cluster " + ",".join(f"{pod}=http://{pod}:2380" for pod in PODS)
)
# As in some charts, the members reach each other through a Service for each pod.
MEMBER = """
apiVersion: v1
kind: Service
metadata: { name: POD }
spec:
  selector: { statefulset.kubernetes.io/pod-name: POD }
  publishNotReadyAddresses: true
  ports: [{ name: peer, port: 2380 }]
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: SPACE-POD, labels: { lab: SPACE } }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  claimRef: { namespace: SPACE, name: data-POD }
  hostPath: { path: /var/lib/volumes/SPACE-POD, type: DirectoryOrCreate }
---
"""
STATEFUL_SET = """
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: db } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: { app: db } }
    spec:
      shareProcessNamespace: SHARES
      terminationGracePeriodSeconds: 1
      containers:
        - name: etcd
          image: IMAGE
          command: [sh, -c, "ETCD"]
          volumeMounts: [{ name: data, mountPath: /data }]
          readinessProbe: { httpGet: { path: /health, port: 2379 }, periodSeconds: 1 }
        - name: look
          image: IMAGE
          command: [sleep, "86400"]
          # For the whole pod. With a request of its own, etcd would starve the agent.
          resources: { requests: { cpu: 100m } }
          securityContext: { capabilities: { add: [NET_ADMIN] } }
"""


def until(what: str, holds: Callable[[], object], limit: float = 120, interval: float = 0) -> float:
    """Waits for a condition, and returns the seconds that this took."""
    began = time.monotonic()
    while not holds():
        assert time.monotonic() - began < limit, f"not within {limit} s: {what}"
        # Each call of kubectl takes processor time from the pods.
        time.sleep(interval or (0.3 if limit <= 20 else 1.5))
    return time.monotonic() - began


class Link:
    """Relay to the API server. While it is cut, its connections stay open and carry nothing."""

    def __init__(self, server: str) -> None:
        host, port = server.removeprefix("https://").split(":")
        self.server = (host, int(port))
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.is_up = threading.Event()
        self.is_up.set()
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            near = self.listener.accept()[0]
            threading.Thread(target=self.relay, args=[near], daemon=True).start()

    def relay(self, near: socket.socket) -> None:
        with near, suppress(OSError), socket.create_connection(self.server) as far:
            for end in near, far:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select([near, far], [], [])[0]:
                    self.is_up.wait()
                    if not (data := end.recv(65536)):
                        return
                    (far if end is near else near).sendall(data)


class Call:
    """A running command of Tribunal, with a folder of its own."""

    def __init__(self, folder: Path, words: list[str]) -> None:
        folder.mkdir()
        self.folder, self.words, self.began = folder, words, time.monotonic()
        env = {**os.environ, "KUBECONFIG": str(folder.parent / "kubeconfig")}
        env["PATH"] = f"{folder.parent}:{env['PATH']}"
        with (folder / "output").open("w") as out:
            self.process = subprocess.Popen(words, cwd=folder, env=env, stdout=out, stderr=out)

    def exits(self, code: int, *texts: str) -> Call:
        status, output = self.process.wait(600), (self.folder / "output").read_text()
        words = " ".join(output.split())
        is_expected = status == code and all(text in words for text in texts)
        assert is_expected, f"{self.words}: expected {code} {texts}, got {status}:\n{output}"
        print(f"  exit {code} after {time.monotonic() - self.began:.1f} s", *texts, sep=" | ")
        return self

    def stored(self, name: str) -> str:
        return "".join(file.read_text() for file in self.folder.glob(f"store/runs/*/{name}"))

    def faults(self) -> list[Any]:
        """The latest record of each fault."""
        records = map(json.loads, self.stored("faults.jsonl").split("\n")[:-1])
        return list({it["planned"]["id"]: it for it in records if "planned" in it}.values())

    def await_faults(self, count: int, interval: float = 0) -> None:
        def are_installed() -> bool:
            assert self.process.poll() is None, (self.folder / "output").read_text()
            return sum(bool(it.get("installed")) for it in self.faults()) >= count

        until("the faults are installed", are_installed, interval=interval)


class Lab:
    """The namespace of one scenario."""

    def __init__(self, work: Path, name: str) -> None:
        self.name = f"{name.replace('_', '-')}-{os.getpid()}"
        self.program, self.folder = work / "tribunal", work / name
        self.calls: list[Call] = []
        self.folder.mkdir()
        self.kubectl(f"create namespace {self.name}")
        self.label("tribunal.faults=allowed")
        self.apply((REPOSITORY / "docs/kubernetes-role.yaml").read_text())
        config = json.loads(self.kubectl("config view --raw --flatten -o json"))
        cluster = config["clusters"][0]["cluster"]
        self.link = Link(cluster["server"])
        cluster["server"] = f"https://127.0.0.1:{self.link.listener.getsockname()[1]}"
        config["users"][0]["user"] = {"token": self.kubectl("create token tribunal --duration 6h")}
        config["current-context"] = ""
        (self.folder / "kubeconfig").write_text(json.dumps(config))

    def close(self) -> None:
        for call in self.calls:
            call.process.kill()
            call.process.wait()
        self.kubectl(f"delete namespace {self.name} --wait=false")
        self.kubectl(f"delete persistentvolumes -l lab={self.name} --wait=false")

    def kubectl(self, line: str, *more: str, text: str = "") -> str:
        """Calls kubectl as the administrator."""
        words = ["kubectl", "--context=rig", f"--namespace={self.name}", *line.split(), *more]
        return subprocess.check_output(words, input=text, text=True, timeout=200).strip()

    def apply(self, text: str) -> None:
        self.kubectl("apply --validate=false -f -", text=text)

    def label(self, label: str) -> None:
        self.kubectl(f"label namespace {self.name} {label}")

    def items(self, kinds: str) -> Any:
        return json.loads(self.kubectl(f"get {kinds} -o json"))["items"]

    def shell(self, pod: str, script: str, container: str = "look") -> str:
        return self.kubectl(f"exec {pod} -c {container} -- sh -c", script)

    def evict(self, pod: str) -> None:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        path = f"/api/v1/namespaces/{self.name}/pods/{pod}/eviction"
        self.kubectl(f"create --raw {path} -f -", text=json.dumps(eviction))

    def filter_pods(self, command: str) -> None:
        """Passes each pod that Tribunal asks for through a command of the shell."""
        real, wrapper = shutil.which("kubectl"), self.folder / "kubectl.new"
        cases = f'*" get pod "*) {real} "$@" | {command} ;; *) exec {real} "$@" ;;'
        wrapper.write_text(f'#!/bin/sh\ncase "$*" in {cases} esac\n')
        wrapper.chmod(0o755)
        wrapper.replace(self.folder / "kubectl")

    def create_etcd(self, shares_processes: bool = True, command: str = ETCD) -> None:
        members = "".join(MEMBER.replace("POD", pod) for pod in PODS).replace("SPACE", self.name)
        text = STATEFUL_SET.replace("SHARES", json.dumps(shares_processes))
        self.apply(members + text.replace("IMAGE", ETCD_IMAGE).replace("ETCD", command))

    def await_etcd(self) -> None:
        self.kubectl("wait statefulset/db --for jsonpath={.status.readyReplicas}=3 --timeout 180s")

    def call(self, line: str) -> Call:
        words = [str(self.program), *line.split(), "--context=rig", f"--namespace={self.name}"]
        self.calls.append(Call(self.folder / str(len(self.calls)), words))
        return self.calls[-1]

    def run(self, flags: str, *faults: dict[str, Any], agent: str = "localhost/agent:1") -> Call:
        if faults:
            file = self.folder / f"schedule-{len(self.calls)}.json"
            numbered = [{"id": at + 1, **fault} for at, fault in enumerate(faults)]
            file.write_text(json.dumps({"tribunal_schedule": 1, "faults": numbered}))
            flags += f" --schedule {file}"
        return self.call(f"run --cluster kubernetes --agent-image {agent} --rate 100 {flags}")


def run_scenarios(work: Path, scenarios: Sequence[Callable[[Lab], None]], choice: str) -> None:
    """Runs each chosen scenario in a new namespace. The choice is `full`, or NAME,NAME."""
    known = {scenario.__name__: scenario for scenario in scenarios}
    names = list(known) if choice == "full" else choice.split(",")
    if not set(names) <= set(known):
        sys.exit(f"give full, or some of: {','.join(known)}")
    for name in names:
        print(name, flush=True)
        began, lab = time.monotonic(), Lab(work, name)
        try:
            known[name](lab)
        finally:
            lab.close()
        print(f"  passed in {time.monotonic() - began:.0f} s", flush=True)
