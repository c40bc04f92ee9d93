"""Carries the traffic of a Galera node through the addresses that Tribunal can cut.

Usage: relay.py INDEX LISTEN NODES COPY_LISTEN COPY_ROUTES, with the number of this node, the
address at which the group communication of other nodes arrives, and the addresses of all nodes,
separated by commas. Copies of the database arrive at COPY_LISTEN. COPY_ROUTES has
BOUND_HOST=ADDRESS for each other node, separated by commas.

A Galera node cannot announce an address. A node that accepts a connection combines its source host
with the port on which the caller listens, and calls back there. Behind a proxy that host is wrong.
So each node sees the whole cluster on its own host, with one port for each node: its server listens
on its own port, and this program on the others.

A node that needs a copy of the database announces the address that its rsync has bound. So the
rsync of the donor uses this program as its HTTP proxy, on the port after COPY_LISTEN.
"""

import asyncio
import ctypes
import socket
import struct
import sys
from asyncio import StreamReader, StreamWriter
from contextlib import closing, suppress
from functools import partial

Address = tuple[str, int]

# From Linux's asm/socket.h and linux/filter.h.
SO_ATTACH_FILTER = 26
LOAD_WORD, JUMP_IF_EQUAL, RETURN = 0x20, 0x15, 0x06
SOURCE_OF_PACKET = 0xFFF00000 + 12


def address(text: str) -> Address:
    host, port = text.rsplit(":", 1)
    return host, int(port)


def local_address(listen: str, index: int) -> Address:
    """Address at which the node with the address `listen` sees node number `index`."""
    host, port = address(listen)
    return host, port + index


async def copy(reader: StreamReader, writer: StreamWriter) -> None:
    """Copies bytes until one side ends, and then closes the other."""
    try:
        while data := await reader.read(1 << 16):
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    finally:
        writer.close()


async def forward(
    host: str, target: Address, reader: StreamReader, writer: StreamWriter, first: bytes = b""
) -> None:
    """Joins a connection with a new one from `host` to `target`, which begins with `first`."""
    try:
        other = await asyncio.open_connection(*target, local_addr=(host, 0))
    except OSError:
        writer.close()
        return
    other[1].write(first)
    await asyncio.gather(copy(reader, other[1]), copy(other[0], writer))


async def call_out(host: str, target: Address, reader: StreamReader, writer: StreamWriter) -> None:
    """Connects the node's own server to another node.

    Nodes tell each other the addresses that they see. Other servers are refused, because they would
    get around a cut through this node.
    """
    caller = writer.get_extra_info("peername")
    if caller and caller[0] == host:
        await forward(host, target, reader, writer)
    else:
        writer.close()


def private_listener(host: str, port: int) -> socket.socket:
    """Socket that ignores all packets but those from its own host.

    Otherwise Tribunal sees the connections that `call_out` refuses, as a path between two nodes.
    """
    own = int.from_bytes(socket.inet_aton(socket.gethostbyname(host)), "big")
    program = [
        (LOAD_WORD, 0, 0, SOURCE_OF_PACKET),
        (JUMP_IF_EQUAL, 0, 1, own),
        (RETURN, 0, 0, 0xFFFFFFFF),
        (RETURN, 0, 0, 0),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *it) for it in program))
    listener = socket.socket()
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    packet_filter = struct.pack("HP", len(program), ctypes.addressof(code))
    # The virtual cluster has no filters, and needs none.
    with suppress(OSError):
        listener.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, packet_filter)
    listener.bind((host, port))
    return listener


async def read_connect(reader: StreamReader) -> tuple[bytes, Address]:
    """Reads rsync's request `CONNECT host:port`, and returns it with that address."""
    request = await reader.readuntil(b"\r\n\r\n")
    return request, address(request.split()[1].decode())


async def send_copy(
    host: str, routes: dict[str, str], reader: StreamReader, writer: StreamWriter
) -> None:
    """Passes a request of this node's rsync to the relay of the node that it names."""
    with closing(writer), suppress(OSError, EOFError):
        request, (receiver, _) = await read_connect(reader)
        await forward(host, address(routes[receiver]), reader, writer, request)


async def receive_copy(host: str, reader: StreamReader, writer: StreamWriter) -> None:
    """Connects a donor to this node's rsync."""
    with closing(writer), suppress(OSError, EOFError):
        _, (_, port) = await read_connect(reader)
        writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        await forward(host, (host, port), reader, writer)


async def main() -> None:
    own, listen, nodes = int(sys.argv[1]), sys.argv[2], sys.argv[3].split(",")
    copy_listen, routes = sys.argv[4], dict(it.split("=") for it in sys.argv[5].split(","))
    host, port = address(listen)
    call_in = partial(forward, host, local_address(listen, own))
    servers = [
        await asyncio.start_server(call_in, host, port),
        await asyncio.start_server(partial(receive_copy, host), *address(copy_listen)),
        await asyncio.start_server(
            partial(send_copy, host, routes), *local_address(copy_listen, 1)
        ),
    ]
    for index, node in enumerate(nodes, 1):
        if index != own:
            listener = private_listener(*local_address(listen, index))
            serve = partial(call_out, host, address(node))
            servers.append(await asyncio.start_server(serve, sock=listener))
    print("listening", flush=True)
    await asyncio.gather(*(server.serve_forever() for server in servers))


if __name__ == "__main__":
    asyncio.run(main())
