"""Keeps the elections of a ZooKeeper server on the addresses that Tribunal can cut.

Usage: relay.py HOST PORT SERVER_PORT, with the address at which connections of other servers
arrive, and the port on the same host at which this node's server listens for them.

A server begins a connection with the address that it has bound, and a server with a higher id calls
back there, past the proxies. ZooKeeper 3.8.0 has no setting to announce another address. So this
program puts the wildcard address in its place, for which the receiver consults its own list.
"""

import asyncio
import struct
import sys
from asyncio import StreamReader, StreamWriter
from contextlib import closing, suppress
from functools import partial

# Version of the protocol, id of the caller, and length of the address that follows.
HEADER = struct.Struct(">qqi")


async def greeting(reader: StreamReader, port: int) -> bytes:
    """Reads the first message of a connection, and returns it with the wildcard address."""
    version, caller, length = HEADER.unpack(await reader.readexactly(HEADER.size))
    await reader.readexactly(length)
    wildcard = f"0.0.0.0:{port}".encode()
    return HEADER.pack(version, caller, len(wildcard)) + wildcard


async def copy(reader: StreamReader, writer: StreamWriter) -> None:
    """Copies bytes until one side ends, and then closes the other."""
    with closing(writer), suppress(OSError):
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()


async def forward(host: str, port: int, reader: StreamReader, writer: StreamWriter) -> None:
    """Joins the connection of another server with a new one to this node's server."""
    with closing(writer), suppress(OSError, EOFError):
        first = await greeting(reader, port)
        answers, server = await asyncio.open_connection(host, port)
        server.write(first)
        await asyncio.gather(copy(reader, server), copy(answers, writer))


async def main() -> None:
    host, port, server_port = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    listener = await asyncio.start_server(partial(forward, host, server_port), host, port)
    print("listening", flush=True)
    await listener.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
