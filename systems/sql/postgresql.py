"""Client of PostgreSQL for the workloads of transactions, in version 3 of its protocol."""

import struct

from transactions import Connection, ServerError, isolation_level
from tribunal_client import serve

# Errors that roll a transaction back: a serialization failure and a deadlock.
ABORTS = ("40001", "40P01")


def server_error(body: bytes) -> ServerError:
    fields = {field[:1]: field[1:].decode() for field in body.split(b"\0") if field}
    code = fields.get(b"C")
    return ServerError(f"{code}: {fields.get(b'M')}", code in ABORTS)


class PostgreSql(Connection):
    ON_CONFLICT = "on conflict (id) do update set"

    def start_session(self, options: dict[str, str]) -> None:
        level = isolation_level(options)
        names = b"user\0postgres\0database\0postgres\0\0"
        self.send(struct.pack(">ii", len(names) + 8, 3 << 16) + names)
        self.result()
        self.query(f"set session characteristics as transaction isolation level {level}")

    def query(self, statement: str) -> str | None:
        text = statement.encode() + b"\0"
        self.send(b"Q" + struct.pack(">i", len(text) + 4) + text)
        return self.result()

    def result(self) -> str | None:
        """Reads an answer up to its end."""
        rows, error = [], None
        while True:
            kind, length = struct.unpack(">ci", self.receive(5))
            body = self.receive(length - 4)
            if kind == b"D":
                # The number of columns and the length of the only one come first.
                rows.append(body[6:].decode())
            elif kind == b"E":
                error = server_error(body)
                if b"VFATAL\0" in body:
                    # The server closes the connection now.
                    raise ConnectionError(str(error))
            elif kind == b"Z":
                if error:
                    raise error
                return "\n".join(rows) if rows else None


if __name__ == "__main__":
    serve(PostgreSql)
