"""Client whose store is a file. Each defect strikes once, by the count of operations."""

import fcntl
import json
import sys
from typing import Any

path, workload, *defects = sys.argv[1:]


def strikes(defect: str, chance: int) -> bool:
    state[defect] = state.get(defect, 0) + 1
    return defect in defects and state[defect] == chance


def perform(function: str, items: list[Any], value: Any) -> Any:
    if function == "read":
        shown = items[:-1] if items and strikes("stale", 1) else items
        total = sum(shown) + bool(items and strikes("high", 1))
        return total if workload == "counter" else shown
    if function == "contains":
        return value in items
    if function == "peek":
        return items[0] if items else None
    if function == "dequeue":
        place = int(len(items) > 1 and strikes("reorder", 1))
        return items.pop(place) if items else None
    if function == "drain":
        return [items.pop(0) for _ in range(len(items))]
    if function == "poll":
        start, count = value or (0, None)
        return list(enumerate(items))[start:][:count]
    offset = len(items)
    items += [value] * (1 - strikes("lose", 12) + strikes("twice", 16))
    return offset if function == "send" else value


for line in sys.stdin:
    message = json.loads(line)
    answer = {"id": message["id"], "type": "ok"}
    if message["type"] == "invoke":
        with open(path, "r+", encoding="utf-8") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            state = json.load(file)
            of_key = state.setdefault(str(message["key"]), [])
            answer["value"] = perform(message["f"], of_key, message["value"])
            file.seek(0)
            json.dump(state, file)
            file.truncate()
    print(json.dumps(answer), flush=True)
