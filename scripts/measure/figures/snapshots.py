#!/usr/bin/env python3
"""Prints a history of 100,000 transactions that read snapshots of 10,000 registers.

Usage: snapshots.py SEED SESSIONS LAG

A snapshot lacks up to LAG of the latest transactions, but none of its own session. So the history
is causally consistent, and with LAG 0 it is serial.
"""

import json
import random
import sys
from bisect import bisect_right


def main(seed: int, sessions: int, lag: int) -> None:
    draw = random.Random(seed)
    # A transaction writes its own number.
    writers: list[list[int]] = [[] for _ in range(10_000)]
    latest = [0] * sessions
    for number in range(1, 100_001):
        session = draw.randrange(sessions)
        snapshot = max(latest[session], number - 1 - draw.randint(0, lag))
        latest[session] = number
        steps: list[tuple[str, int, int | None]] = []
        for key in draw.sample(range(len(writers)), draw.randint(1, 5)):
            if draw.random() < 0.5:
                seen = bisect_right(writers[key], snapshot)
                steps.append(("r", key, writers[key][seen - 1] if seen else None))
            else:
                writers[key].append(number)
                steps.append(("w", key, number))
        asked = [(kind, key, value if kind == "w" else None) for kind, key, value in steps]
        for kind, value in [("invoke", asked), ("ok", steps)]:
            print(json.dumps({"process": session, "type": kind, "f": "txn", "value": value}))


if __name__ == "__main__":
    if len(sys.argv) != 4 or not all(it.isdigit() for it in sys.argv[1:]) or not int(sys.argv[2]):
        sys.exit(__doc__)
    main(*map(int, sys.argv[1:]))
