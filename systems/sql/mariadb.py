"""Client of MariaDB for the workloads of transactions, in the text protocol of MySQL 4.1."""

import struct

from transactions import Connection, ServerError, isolation_level
from tribunal_client import serve

# Errors that roll a transaction back: a row that changed after the snapshot, and a deadlock.
# Galera reports a failed certification as a deadlock.
ABORTS = (1020, 1213)

# CLIENT_CONNECT_WITH_DB, CLIENT_PROTOCOL_41, CLIENT_TRANSACTIONS and CLIENT_SECURE_CONNECTION.
CAPABILITIES = 0x8 | 0x200 | 0x2000 | 0x8000
PACKET_BYTES_MAX = 1 << 24
UTF8 = 45
COM_QUERY = b"\x03"

# First bytes of packets.
OK, EOF, ERROR = 0x00, 0xFE, 0xFF
# Size of the length before a value, by its first byte. Every other length is that one byte.
LENGTH_BYTES = {0xFC: 3, 0xFD: 4, 0xFE: 9}


class MariaDb(Connection):
    ON_CONFLICT = "on duplicate key update"

    def start_session(self, options: dict[str, str]) -> None:
        level = isolation_level(options)
        # The greeting is needed only for a password, and there is none.
        self.packet()
        settings = struct.pack("<IIB23x", CAPABILITIES, PACKET_BYTES_MAX, UTF8)
        self.send_packet(1, settings + b"root\0" + b"\0" + b"test\0")
        if self.packet()[0] != OK:
            raise ConnectionError("the server asks for a password")
        self.query(f"set session transaction isolation level {level}")

    def query(self, statement: str) -> str | None:
        self.send_packet(0, COM_QUERY + statement.encode())
        if self.packet()[0] == OK:
            return None
        # The description of the column comes before the rows.
        self.packets()
        rows = [row[LENGTH_BYTES.get(row[0], 1) :].decode() for row in self.packets()]
        return "\n".join(rows) if rows else None

    def send_packet(self, number: int, body: bytes) -> None:
        self.send(struct.pack("<I", number << 24 | len(body)) + body)

    def packet(self) -> bytes:
        body = self.receive(int.from_bytes(self.receive(4)[:3], "little"))
        if body[0] == ERROR:
            code = int.from_bytes(body[1:3], "little")
            # Errors before the login have no SQLSTATE.
            text = body[9:] if body[3:4] == b"#" else body[3:]
            raise ServerError(f"{code}: {text.decode(errors='replace')}", code in ABORTS)
        return body

    def packets(self) -> list[bytes]:
        """Reads packets up to the next EOF. A row that begins with the same byte is longer."""
        found = []
        while (body := self.packet())[0] != EOF or len(body) >= LENGTH_BYTES[EOF]:
            found.append(body)
        return found


if __name__ == "__main__":
    serve(MariaDb)
