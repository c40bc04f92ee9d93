"""Maintenance of Kafka: `maintenance.py lead|remove|restore|roll ENDPOINT BROKER`."""

import sys
import time
from collections.abc import Callable

from wire import Broker

BROKERS = [1, 2, 3]
# Exit status that tells Tribunal that the system was not ready for this.
NOT_NOW = 75


def lead(broker: Broker, target: int) -> bool:
    partitions = broker.partitions()
    moved = {at: it.replicas for at, it in partitions.items() if it.leader != target}
    if moved:
        broker.reassign({at: sorted(it, key=lambda n: n != target) for at, it in moved.items()})
        broker.elect_preferred(list(moved))
    return bool(partitions) and not moved


def keep_on(broker: Broker, brokers: list[int]) -> bool:
    partitions = broker.partitions()
    moved = [at for at, it in partitions.items() if sorted(it.replicas) != brokers]
    if moved:
        broker.reassign(dict.fromkeys(moved, brokers))
    return bool(partitions) and not moved


def roll(broker: Broker, _target: int) -> bool:
    """For a second, each new message closes the segment before it."""
    broker.configure("segment.ms", "1")
    time.sleep(1)
    broker.configure("segment.ms", None)
    return True


# Each action returns whether its goal is reached, and has a number of seconds for that.
ACTIONS: dict[str, tuple[Callable[[Broker, int], bool], int]] = {
    "lead": (lead, 2),
    "remove": (lambda broker, target: keep_on(broker, [it for it in BROKERS if it != target]), 2),
    "restore": (lambda broker, _target: keep_on(broker, BROKERS), 50),
    "roll": (roll, 2),
}


def main() -> int:
    name, endpoint, target = sys.argv[1:]
    action, seconds = ACTIONS[name]
    end, was_asked = time.monotonic() + seconds, False
    while time.monotonic() < end:
        try:
            if action(Broker(endpoint, 2), int(target)):
                return 0
            was_asked = True
        except OSError as error:
            print(error, file=sys.stderr)
        time.sleep(0.2)
    # A removal may still happen, so it needs its heal.
    return 0 if was_asked and name == "remove" else NOT_NOW


if __name__ == "__main__":
    sys.exit(main())
