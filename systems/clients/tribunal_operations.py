"""Loops for a workload, a model and a checker. `tribunal help own-operations` has the messages."""

import copy
import json
import sys
from collections.abc import Callable, Iterable, Sequence
from decimal import Decimal
from random import Random
from typing import Any

Json = dict[str, Any]


def operation(f: str, key: Any = None, value: Any = None) -> Json:
    return {"f": f, "key": key, "value": value}


class Workload:
    """Proposes operations. Pass an instance to `serve_workload`."""

    # An operation of each of these must end `ok`, or the run is unknown.
    functions: Sequence[str]
    # Harmless operation that shows whether a node serves.
    probe: Json

    def next(self, client: int, random: Random) -> Json | None:
        """Returns the client's next operation, or None to wait. `random` follows from the seed."""
        raise NotImplementedError("the workload has no method `next`")

    def completed(self, client: int, outcome: Json) -> None:
        """Gets an operation with its `type`, and with its `result` if that is "ok"."""

    def final(self) -> Iterable[Json]:
        """Returns the reads that follow the last heal."""
        return []


class Model:
    """Behaviour of one key. Pass an instance to `serve_model`. States are values for JSON."""

    initial: Any = None
    # Functions that change no state.
    reads: Sequence[str] = ()

    def step(self, state: Any, f: str, value: Any) -> Iterable[tuple[Any, Any]]:
        """Yields each pair of next state and result that a correct system may choose."""
        raise NotImplementedError("the model has no method `step`")

    def answer(self, question: Json) -> Json:
        """Answers the message `step`. Override it if there are too many results to list them."""
        steps = self.step(question["state"], question["f"], question["value"])
        # Copies, because `step` may change its state again after a `yield`.
        pairs = [copy.deepcopy(pair) for pair in steps]
        if "result" not in question:
            return {"states": [state for state, _ in pairs]}
        seen = _text(question["result"])
        states = [state for state, result in pairs if _text(result) == seen]
        if states or not pairs:
            return {"states": states}
        wanted = sorted({_text(result) for _, result in pairs})
        return {"states": [], "why": "must return " + " or ".join(wanted)}


def violation(anomaly: str, summary: str, *operations: Json) -> Json:
    """Finding of a checker, with the operations that the report draws."""
    indexes = [shown["index"] for shown in operations]
    return {"anomaly": anomaly, "summary": summary, "operations": indexes}


def serve_workload(workload: Workload) -> None:
    randoms: list[Random] = []

    def answer(message: Json) -> Json:
        if message["type"] == "start":
            randoms.extend(Random(f"{message['seed']} {n}") for n in range(message["clients"]))
            return {"functions": workload.functions, "probe": workload.probe}
        for outcome in message["outcomes"]:
            workload.completed(outcome["client"], outcome)
        if message["type"] == "final":
            return {"operations": list(workload.final())}
        return {"operation": workload.next(message["client"], randoms[message["client"]])}

    _serve(answer)


def serve_model(model: Model) -> None:
    start = {"state": model.initial, "reads": model.reads}
    _serve(lambda message: start if message["type"] == "start" else model.answer(message))


def serve_checker(check: Callable[[list[Json]], Iterable[Json]]) -> None:
    """`check` gets all operations in order of invocation, and yields its findings."""
    _serve(lambda it: {} if it["type"] == "start" else {"findings": list(check(it["operations"]))})


def _number(text: str) -> float:
    number = float(text)
    return int(Decimal(text)) if number.is_integer() else number


def _text(value: Any) -> str:
    """Text that is equal for equal JSON. Python's `==` takes True for 1, and no tuple for a list."""
    return json.dumps(json.loads(json.dumps(value), parse_float=_number), sort_keys=True)


def _serve(answer: Callable[[Json], Json]) -> None:
    # A `print` of the program must not look like an answer.
    answers, sys.stdout = sys.stdout, sys.stderr
    for line in sys.stdin.buffer:
        message = json.loads(line)
        answers.write(json.dumps({"id": message["id"], **answer(message)}) + "\n")
        answers.flush()
