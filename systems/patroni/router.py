"""Leads the clients of a node to the primary, wherever it is, as a load balancer would.

Usage: router.py NODE LISTEN PATRONI, with the address for clients and that of the node's own Patroni.
Without Patroni: router.py NODE LISTEN PRIMARY OWN, with the addresses of the only primary and of the
node's own server.

A session may begin with lines for the router. To each line `role`, it answers with the role of the node as
a line of JSON. The line `own` leads the session to the node's own server instead of the primary.
"""

import asyncio
import json
import os
import struct
import sys
from asyncio import StreamReader, StreamWriter
from ipaddress import ip_address, ip_network
from typing import Any

# Seconds between two questions to Patroni.
INTERVAL = 0.3
# Seconds until a silent server counts as unreachable.
TIMEOUT = 2.0
# Errors of such a server. Before Python 3.11, the timeout of asyncio is no OSError.
UNREACHABLE = (OSError, asyncio.TimeoutError)
# First message of a session with PostgreSQL.
HELLO = b"user\0postgres\0\0"
# Network of the clients. The servers see only the router's address, so they cannot check this.
TRUSTED = ip_network(os.environ.get("TRUSTED", "127.0.0.0/8"))

Address = tuple[str, int]


def address(text: str) -> Address:
    host, port = text.rsplit(":", 1)
    return host, int(port)


async def primary(patroni: Address) -> dict[str, Any] | None:
    """The primary, if Patroni knows one."""
    reader, writer = await asyncio.open_connection(*patroni)
    try:
        writer.write(b"GET /cluster HTTP/1.0\r\n\r\n")
        answer = await reader.read()
    finally:
        writer.close()
    members = json.loads(answer.split(b"\r\n\r\n", 1)[1])["members"]
    return next((member for member in members if member["role"] == "leader"), None)


async def is_ready(server: Address) -> bool:
    """Whether a server of PostgreSQL accepts sessions. A starting one answers with an error."""
    reader, writer = await asyncio.open_connection(*server)
    try:
        writer.write(struct.pack(">ii", len(HELLO) + 8, 3 << 16) + HELLO)
        return await reader.read(1) == b"R"
    finally:
        writer.close()


async def copy(reader: StreamReader, writer: StreamWriter) -> None:
    """Copies bytes until one side ends."""
    while data := await reader.read(1 << 16):
        writer.write(data)
        await writer.drain()


class Router:
    """Sessions of clients with the primary."""

    def __init__(self, node: str) -> None:
        self.node = node
        self.primary: Address | None = None
        self.own: Address | None = None
        self.role: dict[str, Any] = {}
        self.sessions: set[asyncio.Task[None]] = set()

    async def wait_for(self, only: Address, own: Address) -> None:
        """Waits until the node's own server is ready. There is only one primary."""
        while not self.primary:
            try:
                ready = await asyncio.wait_for(is_ready(own), TIMEOUT)
            except UNREACHABLE:
                ready = False
            if ready:
                self.role = {"role": "leader" if own == only else "follower", "term": 1}
                self.own = own
                self.follow(only)
            await asyncio.sleep(INTERVAL)

    async def watch(self, patroni: Address) -> None:
        """Follows the primary. Sessions with an earlier one end."""
        while True:
            try:
                found = await asyncio.wait_for(primary(patroni), TIMEOUT)
            except (*UNREACHABLE, LookupError, ValueError):
                found = None
            if found:
                leads = found["name"] == self.node
                term = found.get("timeline", 0)
                self.role = {"role": "leader" if leads else "follower", "term": term}
                self.follow((found["host"], found["port"]))
            await asyncio.sleep(INTERVAL)

    def follow(self, found: Address) -> None:
        if found != self.primary:
            print(f"the primary is {found[0]}:{found[1]}", flush=True)
            self.primary = found
            for session in self.sessions:
                session.cancel()

    async def serve(self, reader: StreamReader, writer: StreamWriter) -> None:
        """Connects a client."""
        client = writer.get_extra_info("peername")
        if not client or ip_address(client[0]) not in TRUSTED:
            print(f"refused {client}, which is not in the trusted network {TRUSTED}", flush=True)
            writer.close()
            return
        session = asyncio.ensure_future(self.connect(reader, writer))
        self.sessions.add(session)
        await asyncio.wait([session])
        self.sessions.discard(session)
        if not session.cancelled():
            # Ends of connections are no errors.
            session.exception()
        writer.close()

    async def connect(self, reader: StreamReader, writer: StreamWriter) -> None:
        first = await reader.readexactly(4)
        while first == b"role":
            await reader.readline()
            writer.write(json.dumps(self.role).encode() + b"\n")
            first = await reader.readexactly(4)
        target = self.primary
        if first == b"own\n":
            target = self.own
            first = b""
        if not target:
            return
        server = await asyncio.wait_for(asyncio.open_connection(*target), TIMEOUT)
        server[1].write(first)
        copies = [copy(reader, server[1]), copy(server[0], writer)]
        tasks = [asyncio.ensure_future(task) for task in copies]
        try:
            await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        finally:
            for task in tasks:
                task.cancel()
            server[1].close()


async def main() -> None:
    node, listen, *servers = sys.argv[1:]
    host, port = address(listen)
    router = Router(node)
    if len(servers) == 1:
        watching = asyncio.ensure_future(router.watch(address(servers[0])))
    else:
        first, own = map(address, servers)
        watching = asyncio.ensure_future(router.wait_for(first, own))
    while not router.primary:
        await asyncio.sleep(INTERVAL)
    async with await asyncio.start_server(router.serve, host, port) as server:
        await watching
        await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
