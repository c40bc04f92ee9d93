"""One seat: free (None), or held by a customer, who may confirm and release it."""

from collections.abc import Iterable
from typing import Any

from tribunal_operations import Model, serve_model


class Seat(Model):
    initial = None
    reads = ("look",)

    def step(self, state: Any, f: str, value: Any) -> Iterable[tuple[Any, Any]]:
        if f == "look":
            yield state, state
        elif f == "hold" and state is None:
            yield {"by": value["by"], "sold": False}, True
        elif f == "confirm" and state == {"by": value["by"], "sold": False}:
            yield {"by": value["by"], "sold": True}, True
        elif f == "release" and state and state["by"] == value["by"]:
            yield None, True
        else:
            yield state, False


serve_model(Seat())
