"""The servers' own record of defects and disturbances. Nothing in it comes from Tribunal."""

from dataclasses import dataclass, field
from pathlib import Path

from cells import Defect, Disturbance
from server import uptime

# Seconds by which a defect must precede a disturbance. Tribunal knows the start of a stall only to
# a tick of 0.1 s, and a fault begins before the nodes notice it.
MARGIN = 0.3


@dataclass
class Run:
    name: str
    # Time of the first event of each name.
    first: dict[str, float] = field(default_factory=dict)
    # Time of the last event before the disturbance. Nodes notice a pause only at its end.
    calm_until: float = 0.0

    def has(self, *events: Defect | Disturbance) -> bool:
        return all(event.value in self.first for event in events)

    @property
    def is_disturbed(self) -> bool:
        return any(self.has(it) for it in Disturbance)

    def showed_early(self, defect: Defect) -> bool:
        """Whether the defect showed, and the run stayed undisturbed for `MARGIN` after it."""
        return self.has(defect) and self.first[defect.value] + MARGIN <= self.calm_until


class Record:
    def __init__(self, path: Path) -> None:
        self.path, self.offset = path, 0
        self.runs: list[Run] = []

    def update(self) -> None:
        """Reads the lines that were completed since the last call."""
        with self.path.open("rb") as file:
            file.seek(self.offset)
            lines = file.read().split(b"\n")[:-1]
        for line in lines:
            self.offset += len(line) + 1
            time, name, _, event, *_ = line.decode().split()
            if all(run.name != name for run in self.runs):
                self.runs.append(Run(name))
            run = next(run for run in self.runs if run.name == name)
            run.first.setdefault(event, float(time))
            if not run.is_disturbed:
                run.calm_until = float(time)

    def add_stall(self, run: Run) -> None:
        with self.path.open("a") as file:
            file.write(f"{uptime()} {run.name} driver {Disturbance.STALL.value}\n")
