"""Dimensions of the matrix, and its cells."""

import itertools
import random
from dataclasses import dataclass, replace
from enum import Enum


class Defect(Enum):
    """Switch of server.py, which logs an event of the same name when the defect shows."""

    NONE = "correct"
    # One read of key 0 returns the previous value. Both nodes then show the right one.
    STALE_READ = "stale-read"
    # One read of key 0, or of key 1, returns a value that nobody wrote.
    INVENTION_SAME_KEY = "invention-same-key"
    INVENTION_OTHER_KEY = "invention-other-key"
    # One node returns the same old value of a key until the run ends.
    STALE_REPLICA = "stale-replica"
    # All keys are empty after a restart. Later writes overwrite them.
    DATA_LOSS = "data-loss"
    # The nodes refuse every operation after a restart.
    NO_RECOVERY = "no-recovery"
    # One node exits at its first restart, or at the start of one run.
    CRASH_AT_RESTART = "crash-at-restart"
    CRASH_AT_START = "crash-at-start"


class Claim(Enum):
    PLAIN = "plain"
    # Two levels. The wide one allows stale reads under partitions, which no run has.
    WIDE_FIRST = "wide-first"
    STRICT_FIRST = "strict-first"
    ALLOWS_STALE = "allows-stale"


class Disturbance(Enum):
    """Event that may excuse a later violation. It has the same name in the servers' log."""

    NONE = "calm"
    # The driver stops Tribunal's process, and the claim covers no pause.
    STALL = "stall"
    # A clock jumps on nodes that made a call which the tracer cannot translate.
    GAP = "gap"
    # The nemesis pauses the nodes, and the claim covers no pause.
    UNCOVERED = "uncovered"


class Timing(Enum):
    """Intended time of the disturbance. The rules use the order that the servers have logged."""

    LATE = "late"
    EARLY = "early"
    # Early, but not in a repetition of the run. Only for stalls.
    ONCE = "once"


class Command(Enum):
    RUN = "run"
    BATCH = "batch"
    CAMPAIGN = "campaign"
    HUNT = "hunt"
    REGRESSION = "regression"
    CHECK = "check"
    CHECK_IN_PARTS = "check-in-parts"


# Commands whose last stored run is checked. `check` reads a run in parts only if the run itself was
# judged in parts, as those of the batch are.
CHECKS = {Command.RUN: Command.CHECK, Command.BATCH: Command.CHECK_IN_PARTS}


@dataclass(frozen=True)
class Cell:
    defect: Defect
    claim: Claim
    disturbance: Disturbance
    timing: Timing
    command: Command
    # Whether an allowed stale read is added to the defect.
    adds_allowed: bool = False

    def __str__(self) -> str:
        defect = self.defect.value + ("+stale-read" if self.adds_allowed else "")
        timing = "" if self.disturbance is Disturbance.NONE else f"-{self.timing.value}"
        return f"{defect}/{self.claim.value}/{self.disturbance.value}{timing}/{self.command.value}"

    @property
    def defects(self) -> set[Defect]:
        return {self.defect, *([Defect.STALE_READ] if self.adds_allowed else [])} - {Defect.NONE}

    @property
    def is_forbidden(self) -> bool:
        # Only the promise `convergent` forbids staleness that lasts.
        is_stale = self.defect in (Defect.STALE_READ, Defect.STALE_REPLICA)
        is_allowed = is_stale and self.claim is Claim.ALLOWS_STALE
        return self.defect is not Defect.NONE and not is_allowed

    @property
    def covers_pauses(self) -> bool:
        """Whether the claim does. The machine's own stalls then cannot change the verdict."""
        return self.disturbance in (Disturbance.NONE, Disturbance.GAP)

    @property
    def is_live(self) -> bool:
        return self.command not in CHECKS.values()

    @property
    def check(self) -> Cell | None:
        """The cell that checks this cell's stored run."""
        # That crash leaves no history to check.
        if self.command not in CHECKS or self.defect is Defect.CRASH_AT_START:
            return None
        return replace(self, command=CHECKS[self.command])


def live_cells(seed: int) -> list[Cell]:
    """All cells that start servers.

    Timings take turns over the claims, so that every defect meets each of them with every command.
    Three consecutive seeds give every claim each timing too.
    """
    cells = []
    commands = [it for it in Command if it not in CHECKS.values()]
    for (row, defect), (column, claim), disturbance, command in itertools.product(
        enumerate(Defect), enumerate(Claim), Disturbance, commands
    ):
        has_load = defect is not Defect.CRASH_AT_START
        if not has_load and disturbance is not Disturbance.NONE:
            continue
        timings = {Disturbance.NONE: [Timing.LATE], Disturbance.STALL: list(Timing)}.get(
            disturbance, [Timing.LATE, Timing.EARLY]
        )
        timing = timings[(row + column + seed) % len(timings)]
        cell = Cell(defect, claim, disturbance, timing, command)
        cells.append(cell)
        if claim is Claim.ALLOWS_STALE and cell.is_forbidden and has_load:
            cells.append(replace(cell, adds_allowed=True))
    return cells


def sample(cells: list[Cell], count: int, seed: int) -> list[Cell]:
    """Draws `count` cells, each with the most pairs of values that no earlier one has."""

    def pairs(cell: Cell) -> set[tuple[object, object]]:
        values = (cell.defect, cell.adds_allowed), cell.claim, cell.disturbance, cell.command
        return set(itertools.combinations(values, 2))

    left = {cell: pairs(cell) for cell in random.Random(seed).sample(cells, len(cells))}
    covered: set[tuple[object, object]] = set()
    for _ in range(min(count, len(cells))):
        covered |= left.pop(max(left, key=lambda cell: len(left[cell] - covered)))
    return [cell for cell in cells if cell not in left]


def with_partners(cells: list[Cell]) -> list[Cell]:
    """Adds the cells without the allowed defect, with which the rules compare those with it."""
    pairs = ((replace(cell, adds_allowed=False), cell) for cell in cells)
    return list(dict.fromkeys(itertools.chain.from_iterable(pairs)))
