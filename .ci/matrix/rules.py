"""Exit codes that a cell may end with."""

from dataclasses import dataclass, replace
from enum import Enum
from itertools import dropwhile

from cells import Cell, Claim, Command, Defect, Disturbance, Timing
from record import Run

VALID, INVALID, UNKNOWN = 0, 1, 2
# A run and two repetitions.
RUNS_MAX = 3


class Rule(Enum):
    MISSED = "a forbidden defect never ends with 0"
    ACCUSED = "a server without a new or forbidden defect never ends with 1"
    HIDDEN = "an added allowed defect never turns a failure into a pass"
    SWAPPED = "shrinking ends with the defect that it began with"
    # Without the next two, a program that always says *unknown* would pass.
    EXCUSED = "a forbidden defect that no disturbance explains ends with 1"
    DOUBTED = "an undisturbed server without such a defect ends with 0"
    UNFINISHED = "a command ends in time, with 0, 1 or 2, after at most two repetitions"
    UNTESTED = "the servers confirm the defect and the disturbance"


@dataclass(frozen=True)
class Outcome:
    # `None` if the command did not end in time.
    code: int | None
    runs: list[Run]
    # Runs whose first pause or jump of the clocks reached the nodes long after its beginning.
    delayed: set[str]


@dataclass(frozen=True)
class Row:
    """A judged cell, as the report shows it."""

    name: str
    code: int | None
    runs: int
    broken: list[Rule]


def is_confirmed(cell: Cell, runs: list[Run]) -> bool:
    """Whether one run had all that the cell is about."""
    disturbances = {cell.disturbance} - {Disturbance.NONE}
    return any(run.has(*cell.defects, *disturbances) for run in runs)


def was_cut_short(cell: Cell, outcome: Outcome) -> bool:
    """Whether a command that ends the load at a violation did so before the rest could happen."""
    return (
        cell.command in (Command.HUNT, Command.REGRESSION)
        and outcome.code == INVALID
        and any(run.has(cell.defect) for run in outcome.runs)
        and not is_confirmed(cell, outcome.runs)
    )


def was_repeated_in_vain(cell: Cell, runs: list[Run]) -> bool:
    """Whether runs followed the only stall, but the defect showed in none of them."""
    later = list(dropwhile(lambda run: not run.is_disturbed, runs))[1:]
    has_defect = any(run.has(cell.defect) for run in later)
    return cell.timing is Timing.ONCE and bool(later) and not has_defect


def is_inexcusable(cell: Cell, runs: list[Run]) -> bool:
    if cell.disturbance is Disturbance.NONE or cell.timing is Timing.ONCE:
        return True
    # Stalls and wrong clocks create no values. Outside its claim, a system may do anything.
    invents = cell.defect in (Defect.INVENTION_SAME_KEY, Defect.INVENTION_OTHER_KEY)
    if invents and cell.disturbance is not Disturbance.UNCOVERED:
        return True
    # It violates the claim only by lasting to the end, which follows every disturbance.
    if cell.defect is Defect.NO_RECOVERY:
        return False
    # So does a loss where reads may be stale: until the end, the write may only be late.
    if cell.defect is Defect.DATA_LOSS and cell.claim is Claim.ALLOWS_STALE:
        return False
    return any(run.showed_early(cell.defect) for run in runs)


def broken_alone(cell: Cell, outcome: Outcome) -> Rule | None:
    """The first rule that a cell breaks, whatever the other cells do."""
    code, runs = outcome.code, outcome.runs
    if code not in (VALID, INVALID, UNKNOWN):
        return Rule.UNFINISHED
    if cell.command is Command.RUN and len(runs) > RUNS_MAX:
        return Rule.UNFINISHED
    has_violation = cell.is_forbidden and any(run.has(cell.defect) for run in runs)
    if has_violation and code == VALID:
        return Rule.MISSED
    if not cell.is_forbidden and code == INVALID:
        return Rule.ACCUSED
    if not is_confirmed(cell, runs) and not was_cut_short(cell, outcome):
        return Rule.UNTESTED
    if code == UNKNOWN and has_violation and was_repeated_in_vain(cell, runs):
        return Rule.UNTESTED
    if code == UNKNOWN and has_violation and is_inexcusable(cell, runs):
        # The servers' log cannot tell whether the defect came before a delayed fault began.
        timely = [run for run in runs if run.name not in outcome.delayed]
        return Rule.EXCUSED if is_inexcusable(cell, timely) else Rule.UNTESTED
    if code == UNKNOWN and cell.disturbance is Disturbance.NONE:
        return Rule.DOUBTED
    return None


def broken(cell: Cell, outcomes: dict[Cell, Outcome]) -> list[Rule]:
    rule = broken_alone(cell, outcomes[cell])
    if rule is Rule.MISSED and outcomes[replace(cell, adds_allowed=False)].code != VALID:
        return [rule, Rule.HIDDEN]
    return [rule] if rule else []
