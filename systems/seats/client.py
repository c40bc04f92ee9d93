"""Client of the box office. A refusal is the result false, so that the model judges it too."""

from typing import Any

from tribunal_client import Client, Http, Node, serve


class BoxOffice(Client):
    def __init__(self, node: Node) -> None:
        self.http = Http(node)
        self.http.call("GET", "/")

    def invoke(self, f: str, key: Any, value: Any) -> Any:
        status, result = self.http.call("POST", f"/{f}", {"seat": key, **(value or {})})
        if status != 200:
            raise OSError(f"status {status}: {result}")
        return result

    def close(self) -> None:
        self.http.close()


serve(BoxOffice)
