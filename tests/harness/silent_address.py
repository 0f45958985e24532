# SPDX-License-Identifier: Apache-2.0
"""Stand-ins for a destroyed server, at the loopback address of a node that was killed. The port of a killed process
refuses connections at once, but a destroyed server sends nothing, so each caller waits for its own timeout."""
import contextlib
import ctypes
import itertools
import socket
import socketserver
import struct
import threading
from collections.abc import Iterator

from cluster import Node
from raw_grpc import ACK, HEADERS, PING, PREFACE, SETTINGS, _frame, _read_exactly

SO_ATTACH_FILTER = 26
BPF_RETURN = 0x06


@contextlib.contextmanager
def silent_address(node: Node) -> Iterator[None]:
    """A socket filter drops every packet to the node's port."""
    keep_no_bytes = ctypes.create_string_buffer(struct.pack("HBBI", BPF_RETURN, 0, 0, 0))
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        listener.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER, struct.pack("HP", 1, ctypes.addressof(keep_no_bytes)))
        listener.bind(("127.0.0.1", node.port))
        listener.listen()
        yield


@contextlib.contextmanager
def unanswered_status_calls(node: Node) -> Iterator[list[int]]:
    """Accepts gRPC calls without TLS, and answers none. Each call of Status adds its connection's number."""
    calls: list[int] = []
    numbers = itertools.count()

    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            connection = next(numbers)
            asks_status = False  # HTTP/2 spells a path only in the first call of a connection
            with contextlib.suppress(OSError):  # the caller has given up
                _read_exactly(self.request, len(PREFACE))
                self.request.sendall(_frame(SETTINGS, 0, 0, b""))
                while True:
                    size, kind, flags, _ = struct.unpack(">IBBI", b"\0" + _read_exactly(self.request, 9))
                    payload = _read_exactly(self.request, size)
                    asks_status = asks_status or b"Admin/Status" in payload
                    if kind == HEADERS and asks_status:
                        calls.append(connection)
                    elif kind in (SETTINGS, PING) and not flags & ACK:
                        self.request.sendall(_frame(kind, ACK, 0, payload if kind == PING else b""))

    class Server(socketserver.ThreadingTCPServer):
        allow_reuse_address = daemon_threads = True

    with Server(("127.0.0.1", node.port), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield calls
        finally:
            server.shutdown()
