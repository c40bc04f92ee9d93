"""Opens the root to everybody and to one new user: set_acl.py HOST PORT."""

import socket
import struct
import sys
import time

# Exit status for "not now, or unsure".
UNSURE = 75
TIMEOUT_SECONDS = 2
SET_ACL, CLOSE = 7, -11
ALL_PERMISSIONS, ANY_VERSION = 31, -1


def buffer(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def call(server: socket.socket, request: bytes) -> bytes:
    server.sendall(buffer(request))
    with server.makefile("rb") as answer:
        return answer.read(struct.unpack(">i", answer.read(4))[0])


def main(host: str, port: str) -> int:
    user = f"user-{time.time_ns()}"
    acl = struct.pack(">i", 2)
    for scheme, name in (b"world", b"anyone"), (b"digest", f"{user}:none".encode()):
        acl += struct.pack(">i", ALL_PERMISSIONS) + buffer(scheme) + buffer(name)
    request = struct.pack(">ii", 1, SET_ACL) + buffer(b"/") + acl + struct.pack(">i", ANY_VERSION)
    try:
        with socket.create_connection((host, int(port)), TIMEOUT_SECONDS) as server:
            call(server, struct.pack(">iqiq", 0, 0, 6000, 0) + buffer(bytes(16)) + b"\0")
            _, _, code = struct.unpack(">iqi", call(server, request)[:16])
            server.sendall(buffer(struct.pack(">ii", 2, CLOSE)))
    except (OSError, struct.error) as error:
        print(f"no answer: {error}")
        return UNSURE
    print(f"error {code}" if code else f"admitted {user}")
    return UNSURE if code else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
