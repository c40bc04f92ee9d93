"""Scenarios of `tribunal job`. The script `campaigns` starts them in the rigs."""

import json
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from kubernetes_lab import REPOSITORY, Call, Lab, run_scenarios, until

WORK, RIG, CHOICE = Path(sys.argv[1]), sys.argv[2], sys.argv[3]
IMAGE = "localhost/job:1"
SLURM = [str(REPOSITORY / ".ci/rigs/slurm"), "enter", str(WORK / "slurm")]
FILE = 'it\'s "$(JOB_UID)" `é` #1.toml'
DEFAULTS = """name = "nightly"
[defaults]
time-limit = "3s"
rate = 50
fail-on = ["invalid", "harness"]
"""
BUG = """[[matrix]]
systems = ["raft"]
bugs = ["session.none"]
"""
SEVEN = """[[matrix]]
clusters = ["sim"]
nemeses = ["none", "partition", "kill", "pause", "clock", "power", "packet"]
runs = 2
"""
FOLDER = """[[matrix]]
systems = ["./etcd"]
nemeses = ["none"]
"""
SLOW = """[[matrix]]
systems = ["memory"]
nemeses = ["none"]
runs = 5
"""
PASSING = DEFAULTS + SEVEN + FOLDER
# The first of eight shards finds the bug, and is then slow enough to be disturbed.
FAILING = DEFAULTS + BUG + SEVEN + SLOW
VOLUME = """
apiVersion: v1
kind: PersistentVolume
metadata: { name: SPACE, labels: { lab: SPACE } }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteMany]
  claimRef: { namespace: SPACE, name: stores }
  hostPath: { path: PATH }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: stores }
spec: { accessModes: [ReadWriteMany], resources: { requests: { storage: 1Gi } } }
"""
ETCD = f"--system {REPOSITORY}/systems/etcd --image {IMAGE}"


def written(lab: Lab, campaign: str, line: str, *more: str) -> str:
    """What `tribunal job` prints for this campaign."""
    (lab.folder / FILE).write_text(campaign)
    shutil.copytree(REPOSITORY / "systems/etcd", lab.folder / "etcd", dirs_exist_ok=True)
    flags = [*line.split(), *more, FILE, "--cpus=1", "--memory=256", "--keep-nights=2"]
    return subprocess.check_output([lab.program, "job", *flags], cwd=lab.folder, text=True)


def nights(lab: Lab) -> list[Path]:
    begun = lab.folder.glob("store/nights/nightly/*/begun")
    return [it.parent for it in sorted(begun, key=lambda it: it.stat().st_mtime)]


def merged(lab: Lab) -> Any:
    return json.loads((nights(lab)[-1] / "result/campaign.json").read_text())


def whole_night(lab: Lab, code: int, combinations: int) -> int:
    """Checks the last night, and returns its seed."""
    night, result = nights(lab)[-1], merged(lab)
    seeds = [json.loads(it.read_text())["seed"] for it in night.glob("campaigns/*/shards/*.json")]
    assert len(seeds) == 8 and len(set(seeds)) == 1, seeds
    assert result["exit"] == code and not result.get("missing"), result
    assert len(result["combinations"]) == combinations and not result["left_out"], result
    took = time.time() - (night / "begun").stat().st_mtime
    print(f"  8 shards, seed {seeds[0]}, merged with exit code {code} after {took:.0f} s")
    return int(seeds[0])


def await_slow_run(lab: Lab) -> None:
    pattern = "store/nights/*/*/campaigns/*/memory-*/runs.jsonl"
    until("the slow combination has a run", lambda: any(lab.folder.glob(pattern)), 600)


def submit(lab: Lab, campaign: str, flags: str = "", *night: str) -> Call:
    script = lab.folder / "nightly.sh"
    script.write_text(written(lab, campaign, f"slurm {flags}"))
    lab.calls.append(Call(lab.folder / str(len(lab.calls)), [*SLURM, "sh", str(script), *night]))
    return lab.calls[-1]


def first_task(call: Call) -> str:
    return (call.folder / "output").read_text().split(" is job ")[1].split(",")[0] + "_1"


def slurm_nights(lab: Lab) -> None:
    seeds = set()
    for _ in range(2):
        submit(lab, PASSING, "--parallel 2").exits(0)
        seeds.add(whole_night(lab, 0, 8))
    second, call = nights(lab)[1], submit(lab, FAILING, "--parallel 2")
    await_slow_run(lab)
    subprocess.check_call([*SLURM, "scontrol", "requeue", first_task(call)])
    call.exits(1, "session.none")
    seeds.add(whole_night(lab, 1, 9))
    assert "1 of 2 combinations are complete" in (nights(lab)[-1] / "shard-1.log").read_text()
    assert len(seeds) == 3 and nights(lab)[:-1] == [second]


def slurm_lost_shard(lab: Lab) -> None:
    campaign = DEFAULTS + SLOW + SEVEN
    call = submit(lab, campaign)
    await_slow_run(lab)
    subprocess.check_call([*SLURM, "scancel", "--batch", "--signal=USR1", first_task(call)])
    call.exits(2, "shard 1/8 is not complete")
    submit(lab, campaign, "", nights(lab)[0].name.removeprefix("night-")).exits(0)
    whole_night(lab, 0, 8)
    endless = DEFAULTS + SLOW.replace("runs = 5", "runs = 500")
    submit(lab, endless, "--shards 1 --deadline 2m").exits(130, "not complete")


def install(lab: Lab, campaign: str, flags: str = "", cron: str = "0 0 29 2 *") -> None:
    (lab.folder / "store/lost+found").mkdir(parents=True, exist_ok=True)
    lab.apply(VOLUME.replace("SPACE", lab.name).replace("PATH", str(lab.folder / "store")))
    text = written(lab, campaign, f"kubernetes --image {IMAGE} {flags}", "--cron", cron)
    lab.kubectl("apply --server-side -f -", text=text)


def start(lab: Lab) -> None:
    """Every such Job has the same name, and must still be a new night."""
    lab.kubectl("delete jobs --all --cascade=foreground")
    lab.kubectl("create job again --from cronjob/tribunal-nightly")


def ends(lab: Lab, condition: str, *texts: str) -> None:
    def conditions() -> set[str]:
        types = lab.kubectl("get jobs -o jsonpath={..conditions[*].type}").split()
        return set(types) & {"Complete", "Failed"}

    until("the Job ends", conditions, 900)
    message = lab.kubectl("get pods -o jsonpath={..terminated.message}")
    is_expected = conditions() == {condition} and all(text in message for text in texts)
    assert is_expected, message + lab.kubectl("logs -l job-name --tail 20")


def first_shard(lab: Lab) -> str:
    selector = "-l batch.kubernetes.io/job-completion-index=0 --field-selector status.phase=Running"
    return lab.kubectl(f"get pods {selector} -o name").removeprefix("pod/")


def kubernetes_nights(lab: Lab) -> None:
    install(lab, PASSING, cron="* * * * *")
    until("the CronJob starts a night", lambda: lab.items("jobs"))
    install(lab, PASSING)
    ends(lab, "Complete", "exit code 0")
    seeds = {whole_night(lab, 0, 8)}
    start(lab)
    ends(lab, "Complete", "exit code 0")
    seeds.add(whole_night(lab, 0, 8))
    second = nights(lab)[1]
    install(lab, FAILING)
    start(lab)
    await_slow_run(lab)
    lab.evict(first_shard(lab))
    ends(lab, "Failed", "exit code 1", "session.none")
    seeds.add(whole_night(lab, 1, 9))
    assert "1 of 2 combinations are complete" in lab.kubectl("logs -l job-name --tail -1")
    assert len(seeds) == 3 and nights(lab)[:-1] == [second]


def kubernetes_lost_shard(lab: Lab) -> None:
    endless = DEFAULTS + SLOW.replace("runs = 5", "runs = 500")
    install(lab, endless, "--shards 1")
    start(lab)
    await_slow_run(lab)
    for _ in range(3):
        until("the shard runs", lambda: first_shard(lab))
        pod = first_shard(lab)
        container = lab.kubectl(f"get pod {pod} -o jsonpath={{..containerID}}").split("//")[1]
        subprocess.check_call([REPOSITORY / ".ci/rigs/kubernetes", "kill", RIG, container])
        lab.kubectl(f"wait pod/{pod} --for jsonpath={{.status.phase}}=Failed")
    ends(lab, "Failed", "exit code 2", "shard 1/1 is not complete")
    install(lab, endless + SEVEN, "--shards 2 --parallel 1 --deadline 20s")
    start(lab)
    ends(lab, "Failed")
    assert "shard 2/2 is missing" in merged(lab)["missing"]


def job(lab: Lab, flags: str) -> Call:
    return lab.call(f"job run --agent-image {IMAGE} --rate 50 {flags}")


def await_nothing(lab: Lab, limit: float = 20) -> None:
    took = until("no object is left", lambda: not lab.items("jobs,pods"), limit)
    print(f"  no object left after {took:.0f} s")


def runs_in_a_job(lab: Lab) -> None:
    faults = f"{ETCD} --nemesis partition,kill,pause --seed 1"
    for code, flags in enumerate([faults, f"{faults} --option serializable=1"]):
        call = job(lab, flags)
        call.exits(code, f"file://{call.folder}/store/runs/", *["stale"][:code])
        check = [str(lab.program), "check", "latest"]
        assert subprocess.call(check, cwd=call.folder, stdout=subprocess.DEVNULL) == code
        assert call.stored("nodes/n1/stderr.log") and not call.stored("ledger.jsonl")
    call = job(lab, "--nodes 1 --nemesis none --time-limit 2s --runs 2 --format json")
    call.exits(0, '"exit": 0')
    assert len((call.folder / "store/runs.jsonl").read_text().splitlines()) == 2
    assert any(call.folder.glob("store/batches/*/index.html"))
    await_nothing(lab)


def long_job(lab: Lab, flags: str = "") -> tuple[Call, str]:
    """A Job during its load, and its pod."""
    call = job(lab, f"--nodes 1 --nemesis pause --time-limit 600s {flags}")
    until("the nodes have pods", lambda: lab.items("pods -l tribunal.run"))
    names = [it["metadata"]["name"] for it in lab.items("pods")]
    pod = next(name for name in names if name.startswith("tribunal-job-"))
    lab.shell(pod, "until [ -s store/latest/faults.jsonl ]; do sleep 1; done", "tribunal")
    return call, pod


def was_judged(lab: Lab, call: Call) -> None:
    assert json.loads(call.stored("run.json"))["findings"]
    await_nothing(lab)


def jobs_that_end_early(lab: Lab) -> None:
    call, _ = long_job(lab)
    call.process.terminate()
    was_judged(lab, call.exits(130))
    call, pod = long_job(lab)
    lab.evict(pod)
    was_judged(lab, call.exits(3, "evicted"))
    # The deadline is moved, so that it comes during the load also on a slow machine.
    call, pod = long_job(lab, "--deadline 1h")
    name = pod.rsplit("-", 1)[0]
    assert lab.kubectl(f"get job {name} -o jsonpath={{.spec.activeDeadlineSeconds}}") == "3600"
    lab.kubectl(f"patch job {name} -p", json.dumps({"spec": {"activeDeadlineSeconds": 1}}))
    was_judged(lab, call.exits(3, "--deadline"))


def abandoned_jobs(lab: Lab) -> None:
    call, _ = long_job(lab)
    lab.link.is_up.clear()
    until("the run ends", lambda: not lab.items("pods -l tribunal.run"), 60)
    lab.link.is_up.set()
    was_judged(lab, call.exits(3, "lost the connection"))
    long_job(lab)[0].process.kill()
    await_nothing(lab, 200)


def refused_jobs(lab: Lab) -> None:
    job(lab, "--nemesis bogus").exits(64, "unknown nemesis")
    job(lab, "--job-image localhost/absent:1").exits(69, "did not start", "localhost/absent:1")
    job(lab, "--job-image localhost/pause:1").exits(69, "did not start", "not found")
    job(lab, "--secret absent").exits(69, 'secret "absent" not found')
    job(lab, "--service-account absent").exits(69, "ServiceAccount")
    lab.label("tribunal.faults-")
    job(lab, "").exits(69, "does not allow faults")
    await_nothing(lab)


SCENARIOS = [slurm_nights, slurm_lost_shard, kubernetes_nights, kubernetes_lost_shard]
SCENARIOS += [runs_in_a_job, jobs_that_end_early, abandoned_jobs, refused_jobs]

run_scenarios(WORK, SCENARIOS, CHOICE)
