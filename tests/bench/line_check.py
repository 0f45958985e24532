# SPDX-License-Identifier: Apache-2.0
"""Measures a line itself, so that a reader of `kembar-bench line` can see that it is what it should be."""
import contextlib
import socket
import statistics
import struct
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

from line import PACKET_BYTES, Line

PROBE = struct.Struct("!Id")  # its number, and when it was sent
UDP_HEADER_BYTES = 42
SO_RCVBUFFORCE = 33
SO_TIMESTAMP = 29
TIMEVAL = struct.Struct("ll")


class Arrival(NamedTuple):
    number: int
    sent: float
    came: float


class Checked(NamedTuple):
    mbit: float
    round_trip_ms: float
    shortest_ms: float
    longest_ms: float
    queue_ms: float
    in_order_percent: float  # of the packets that were sent, those that arrived and had not been passed


@contextlib.contextmanager
def _sockets(line: Line) -> Iterator[tuple[socket.socket, socket.socket]]:
    """Two connected UDP sockets, at the near and at the far site. The kernel notes when a packet arrives."""
    with contextlib.ExitStack() as stack:
        ends = []
        for site in (line.near, line.far):
            with site.entered():
                end = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
            end.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 64 << 20)
            end.setsockopt(socket.SOL_SOCKET, SO_TIMESTAMP, 1)
            end.settimeout(0.2 + line.shape.round_trip_ms / 1000)
            end.bind((site.address, 0))
            ends.append(end)
        near, far = ends
        near.connect(far.getsockname())
        far.connect(near.getsockname())
        yield near, far


def _probe(sender: socket.socket, receiver: socket.socket, count: int, size: int, per_s: float) -> list[Arrival]:
    """Sends packets of `size` bytes at a steady rate. Returns those that arrived, in the order of their arrival."""
    def send() -> None:
        began = time.monotonic()
        for number in range(count):
            if (early := began + number / per_s - time.monotonic()) > 0:
                time.sleep(early)
            sender.send(PROBE.pack(number, time.time()).ljust(size - UDP_HEADER_BYTES))

    thread = threading.Thread(target=send)
    thread.start()
    thread.join()
    arrivals = []
    with contextlib.suppress(TimeoutError):
        while True:
            data, notes, _, _ = receiver.recvmsg(PROBE.size, socket.CMSG_SPACE(TIMEVAL.size))
            seconds, micros = TIMEVAL.unpack(notes[0][2])
            arrivals.append(Arrival(*PROBE.unpack(data), came=seconds + micros / 1e6))
    assert len(arrivals) > 1, "the line carries no packets"
    return arrivals


def check(line: Line) -> Checked:
    """Takes some five seconds. The line must be idle."""
    packets_per_s = line.shape.mbit * 125_000 / PACKET_BYTES
    with _sockets(line) as (near, far):
        # These are so far apart that they seldom wait for each other.
        there, back = (_probe(one, other, 40, 100, 50) for one, other in ((near, far), (far, near)))
        trips = [1000 * (a.came - a.sent + b.came - b.sent) for a, b in zip(there, back)]
        # Small packets at half of the rate are lost only by the line, and not by its queue.
        light = _probe(near, far, 1000, 60, min(5000, packets_per_s * PACKET_BYTES / 60 / 2))
        # Twice the rate fills the queue, and then keeps it full.
        seconds = 0.75 + line.shape.queue_ms / 1000
        flood = _probe(near, far, max(20, round(2 * packets_per_s * seconds)), PACKET_BYTES, 2 * packets_per_s)
    kept = len(light) / 1000
    return Checked(
        mbit=(len(flood) - 1) / kept * PACKET_BYTES / 125_000 / (flood[-1].came - flood[0].came),
        round_trip_ms=statistics.median(trips), shortest_ms=min(trips), longest_ms=max(trips),
        queue_ms=1000 * (max(a.came - a.sent for a in flood) - max(a.came - a.sent for a in there)),
        in_order_percent=(len(light) - sum(b.number < a.number for a, b in zip(light, light[1:]))) / 10)
