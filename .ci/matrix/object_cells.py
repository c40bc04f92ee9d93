"""Cells on the objects of all workloads: a second defect, and a defect in only some runs."""

from dataclasses import dataclass
from enum import Enum

from objects import OBJECTS


class Planted(Enum):
    """Switch of object_server.py, which logs an event of the same name when the defect shows."""

    NONE = "correct"
    # An answer is stale, or many transactions are. Where that is allowed, an answer repeats events
    # or has a wrong sum.
    WRONG_READ = "wrong-read"
    # n2 crashes, without a fault.
    CRASH = "crash"
    # n2 refuses every operation after a restart.
    STUCK_NODE = "stuck-node"
    # The others begin at a restart. n3 crashes, and differs from `CRASH` in this one respect.
    CRASH_OTHER_MESSAGE = "crash-other-message"
    CRASH_OTHER_PLACE = "crash-other-place"
    # All nodes refuse every operation.
    NO_RECOVERY = "no-recovery"
    # All data is gone; in a bank, one balance.
    DATA_LOSS = "data-loss"
    # So it is here, but the nodes refuse each operation that would show it, such as a final read.
    UNREAD_LOSS = "unread-loss"
    # Changes are acknowledged and dropped, so the final polls never reach the end of a log.
    DROPPED_WRITES = "dropped-writes"
    # The nodes refuse every change, and answer all else.
    REFUSED_CHANGES = "refused-changes"
    # Only n2 does, or only partition 1.
    REFUSING_NODE = "refusing-node"
    REFUSING_PARTITION = "refusing-partition"
    # Or all nodes do, but only for the keys that they had at the restart.
    REFUSING_OLD_KEYS = "refusing-old-keys"
    # As `DATA_LOSS`, but only if the nodes were down for longer than `times.notice`.
    LOSS_AFTER_NOTICE = "loss-after-notice"
    # n2 answers reads with the data of the restart.
    FROZEN_COPY = "frozen-copy"
    # A broker forgets the commits so far, and keeps later ones.
    FORGOTTEN_COMMITS = "forgotten-commits"


class Cluster(Enum):
    VIRTUAL = "virtual"
    PROCESS = "process"


class Use(Enum):
    """What a cell does with its defect."""

    RUN = "run"
    # A run, after `known add` of the other defect.
    KNOWN = "known"
    # The other defect is easier to reach, but does not show in the original run.
    SHRINK = "shrink"
    # The test that this shrinking wrote: with the defect alone, with the other one known too, and
    # with only the known one left.
    TEST_ALONE = "test-alone"
    TEST_KNOWN = "test-known"
    TEST_FIXED = "test-fixed"
    # Commands of many runs, of which about half have the defect.
    BATCH = "batch"
    HUNT = "hunt"
    REGRESSION = "regression"


AFTER_SHRINKING = (Use.SHRINK, Use.TEST_ALONE, Use.TEST_KNOWN, Use.TEST_FIXED)
MANY_RUNS = (Use.BATCH, Use.HUNT, Use.REGRESSION)
OTHER_CRASHES = (Planted.CRASH_OTHER_MESSAGE, Planted.CRASH_OTHER_PLACE)

CONVERGENT = ("pn-counter", "g-counter", "g-set", "or-set", "broadcast", "lww-register")
# Convergence forbids no passing answer, and ids have no reads.
WITHOUT_WRONG_READS = (*CONVERGENT, "unique-ids")
POLLED = ("log", "broker", "watch")
REWRITING_TRANSACTIONS = ("list-append", "rw-register", "write-skew", "monotonic")
WITH_OLD_KEYS = ("register", "kv-append", "set", "counter", *REWRITING_TRANSACTIONS)
# One workload for each way of reading in the end. They get the cells that cost many runs.
TYPICAL = ("register", "queue", "broker", "rw-register")


@dataclass(frozen=True)
class ObjectCell:
    defect: Planted
    workload: str
    use: Use
    # The defect that is known, or easier to reach.
    beside: Planted = Planted.NONE
    cluster: Cluster = Cluster.VIRTUAL

    def __str__(self) -> str:
        defect = self.defect.value
        if self.beside is not Planted.NONE:
            defect += f"+{self.beside.value}"
        if self.use in MANY_RUNS and self.defect is not Planted.NONE:
            defect = f"sometimes-{defect}"
        return f"{defect}/{self.workload}/{self.cluster.value}/{self.use.value}"

    @property
    def must_pass(self) -> bool:
        return self.defect is Planted.NONE or self.use is Use.TEST_FIXED

    @property
    def may_lack_evidence(self) -> bool:
        """Whether the checker needs final reads that the known defect refuses."""
        needs_every_node = self.workload in (*CONVERGENT, "log", "broker")
        return self.beside is Planted.STUCK_NODE and needs_every_node

    @property
    def nodes(self) -> int:
        """Two crashes need a node each, beside the one with the data."""
        return 3 if self.beside is Planted.CRASH else 2

    @property
    def preparation(self) -> ObjectCell:
        """Equal for cells that share their known findings or their shrinking."""
        if self.use is Use.KNOWN:
            return ObjectCell(Planted.NONE, self.workload, Use.KNOWN, self.beside, self.cluster)
        if self.use in AFTER_SHRINKING:
            return ObjectCell(self.defect, self.workload, Use.SHRINK, self.beside, self.cluster)
        return self


def second_defects(workload: str) -> list[ObjectCell]:
    behind = {
        Planted.WRONG_READ: [Planted.DATA_LOSS],
        Planted.CRASH: [Planted.DATA_LOSS, Planted.CRASH_OTHER_MESSAGE],
        Planted.STUCK_NODE: [Planted.DATA_LOSS, Planted.NO_RECOVERY],
    }
    shrunk = [(Planted.DATA_LOSS, Planted.WRONG_READ)]
    if workload in TYPICAL:
        behind[Planted.WRONG_READ] += [Planted.NO_RECOVERY, Planted.UNREAD_LOSS]
        behind[Planted.CRASH] += [Planted.NO_RECOVERY, Planted.CRASH_OTHER_PLACE]
    if workload in WITHOUT_WRONG_READS:
        del behind[Planted.WRONG_READ]
        shrunk = [(Planted.DATA_LOSS, Planted.CRASH)]
    if workload == "register":
        shrunk += [(it, Planted.CRASH) for it in OTHER_CRASHES]
    cells = [ObjectCell(Planted.DATA_LOSS, workload, Use.RUN)]
    for known, defects in behind.items():
        cells += [ObjectCell(it, workload, Use.KNOWN, known) for it in (Planted.NONE, *defects)]
    for defect, easier in shrunk:
        cells += [ObjectCell(defect, workload, use, easier) for use in AFTER_SHRINKING]
    return cells


def occasional_defects(workload: str) -> list[ObjectCell]:
    defects = [Planted.NONE, Planted.NO_RECOVERY, Planted.UNREAD_LOSS]
    defects += [Planted.DROPPED_WRITES] if workload in POLLED else []
    defects += [Planted.DATA_LOSS] if workload in TYPICAL else []
    uses = MANY_RUNS if workload in TYPICAL else (Use.REGRESSION,)
    return [ObjectCell(defect, workload, use) for defect in defects for use in uses]


def partial_defects(workload: str) -> list[ObjectCell]:
    """Defects that the final reads alone do not show."""
    # A lock may refuse forever, a proposal that loses is answered without a change, and a run with
    # one key adds no write after its load.
    awaits_changes = workload not in ("lock", "consensus", *CONVERGENT)
    defects = [Planted.REFUSED_CHANGES] if awaits_changes else []
    defects += [Planted.REFUSING_NODE] if awaits_changes else []
    defects += [Planted.REFUSING_PARTITION] if workload in ("log", "broker") else []
    defects += [Planted.REFUSING_OLD_KEYS] if workload in WITH_OLD_KEYS else []
    defects += [Planted.FORGOTTEN_COMMITS] if workload == "broker" else []
    return [ObjectCell(defect, workload, Use.RUN) for defect in defects]


def late_defects(workload: str) -> list[ObjectCell]:
    """Defects that need a long fault, or that may show only at the end of a run."""
    defects = [Planted.LOSS_AFTER_NOTICE]
    # Old balances have the right sum, and ids have no reads.
    if workload not in ("bank", "rebalance", "unique-ids"):
        defects.append(Planted.DROPPED_WRITES)
        # Polls may be stale, and a lock has no reads.
        defects += [] if workload in ("log", "broker", "lock") else [Planted.FROZEN_COPY]
    return [ObjectCell(defect, workload, Use.RUN) for defect in defects]


def on_processes() -> list[ObjectCell]:
    """Live shrinking and live repetitions have rules of their own."""
    live = Cluster.PROCESS
    cells = [
        ObjectCell(defect, "register", Use.KNOWN, Planted.CRASH, live)
        for defect in (Planted.NONE, *OTHER_CRASHES)
    ]
    for defect, easier in (
        (Planted.DATA_LOSS, Planted.WRONG_READ),
        (Planted.CRASH_OTHER_MESSAGE, Planted.CRASH),
    ):
        cells.append(ObjectCell(defect, "register", Use.SHRINK, easier, live))
    for defect in (Planted.NONE, Planted.NO_RECOVERY, Planted.DROPPED_WRITES):
        cells += [ObjectCell(defect, "broker", use, cluster=live) for use in MANY_RUNS]
    return cells


def object_cells() -> list[ObjectCell]:
    kinds = (second_defects, occasional_defects, partial_defects, late_defects)
    virtual = [kind(workload) for workload in OBJECTS for kind in kinds]
    return [cell for cells in (*virtual, on_processes()) for cell in cells]


# The cells of every sample: each kind of wrong result that Tribunal has had, with its control.
SAMPLED = (
    "correct+wrong-read/rw-register/virtual/known",
    "data-loss+wrong-read/rw-register/virtual/known",
    "c*+crash/register/*/known",
    "*+stuck-node/register/virtual/known",
    "data-loss+wrong-read/bank/virtual/shrink",
    "data-loss+wrong-read/bank/virtual/test-*",
    "correct/broker/virtual/regression",
    "forgotten-commits/broker/virtual/run",
    "refused-changes/list-append/virtual/run",
    "loss-after-notice/queue/virtual/run",
    "refusing-node/write-skew/virtual/run",
    "refusing-old-keys/register/virtual/run",
    "refusing-partition/log/virtual/run",
    "sometimes-dropped-writes/broker/virtual/*",
)
