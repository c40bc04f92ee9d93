"""A box office on SQLite. A seat without a row is free."""

import json
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

HOST, PORT, CONFIRM_ANY = sys.argv[1:]
CHANGES = {
    "hold": "INSERT OR IGNORE INTO seats VALUES (:seat, :by, 0)",
    "confirm": "UPDATE seats SET sold = 1 WHERE seat = :seat AND NOT sold AND (who = :by OR :any)",
    "release": "DELETE FROM seats WHERE seat = :seat AND who = :by",
}
LOCK = threading.Lock()
DB = sqlite3.connect("seats.db", isolation_level=None, check_same_thread=False)
DB.executescript("""PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;
    CREATE TABLE IF NOT EXISTS seats (seat PRIMARY KEY, who, sold)""")


def perform(f: str, request: dict[str, Any]) -> Any:
    with LOCK:
        if f in CHANGES:
            return DB.execute(CHANGES[f], {**request, "any": CONFIRM_ANY != "0"}).rowcount == 1
        row = DB.execute("SELECT who, sold FROM seats WHERE seat = :seat", request).fetchone()
    return row and {"by": row[0], "sold": bool(row[1])}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        self.reply("ready")

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.reply(perform(self.path[1:], request))

    def reply(self, result: Any) -> None:
        body = json.dumps(result).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((HOST, int(PORT)), Handler).serve_forever()
