# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench attack`: how long honest appends take while somebody misuses a node that has certificates. The nodes are
started here, on loopback. Each attack is a function that is called again and again, with a list of what it keeps open."""
import contextlib
import multiprocessing
import os
import resource
import socket
import ssl
import statistics
import tempfile
import time

from chaos_rpc import Connection, Refused, data, number
from cluster import LOG
from compare import Kembar, start_pair
from measure import memory_of


def hold(kept, most, make):
    if len(kept) < most:
        kept.append(make())
    else:
        time.sleep(0.1)


def begin(port, text):
    connection = socket.create_connection(("127.0.0.1", port), 5, source_address=("127.0.0.2", 0))
    connection.sendall(text)
    return connection


def silent_connections(node, _tls, kept):
    hold(kept, 3_000, lambda: begin(node.port, b"\x16"))


def slow_http(node, _tls, kept):
    hold(kept, 200, lambda: begin(node.http_port, b"GET /healthz HTTP/1.1\r\nX: "))


def handshakes(node, tls, _kept):
    tls.wrap_socket(begin(node.port, b"")).close()


def refused_calls(node, tls, kept):
    if not kept:
        kept.append(Connection(node.address, 5, tls))
    kept[0].call("/kembar.v1.Admin/Fence", data(1, LOG), 5)


def unread_answers(node, tls, kept):
    def ask():
        connection = Connection(node.address, 5, tls)
        for _ in range(125):
            connection.send("/kembar.v1.Tender/ListItems", data(1, LOG) + number(6, 1), 60)
            connection.send("/kembar.v1.Log/Watch", data(1, LOG), 60)
        return connection

    hold(kept, 8, ask)


def keep_attacking(how, cluster, seconds):
    os.nice(19)  # a real attacker has processors of his own
    resource.setrlimit(resource.RLIMIT_NOFILE, 2 * resource.getrlimit(resource.RLIMIT_NOFILE)[1:])
    tls = ssl.create_default_context(cafile=os.path.join(cluster.folder, "authorities.pem"))
    tls.check_hostname = False
    tls.set_alpn_protocols(["h2"])
    tls.load_cert_chain(os.path.join(cluster.folder, "agent-other.pem"))
    kept, until = [], time.monotonic() + seconds
    while time.monotonic() < until:
        with contextlib.suppress(OSError, Refused):
            how(cluster["tebo"], tls, kept)


def attack(args):
    tempfile.tempdir = args.dir
    rows = []
    for how in (silent_connections, slow_http, handshakes, refused_calls, unread_answers):
        with contextlib.ExitStack() as stack:
            cluster, options = start_pair(stack, certificates=True)
            honest, rounds = Kembar("", cluster, *options), []
            for _ in range(args.rounds):
                quiet = honest.load(1, args.seconds, 1000)
                attacker = multiprocessing.Process(target=keep_attacking, args=(how, cluster, args.seconds + 0.5))
                attacker.start()
                rounds.append((quiet, honest.load(1, args.seconds, 1000)))
                attacker.join()
                assert attacker.exitcode == 0, f"the attack {how.__name__} has failed"
            rows.append({"attack": how.__name__.replace("_", " "), **{
                f"ratio_{part}": round(statistics.median(b[f"{part}_ms"] / a[f"{part}_ms"] for a, b in rounds), 2)
                for part in ("p50", "p99")}, "errors": sum(b["errors"] for _, b in rounds),
                "memory_mib": memory_of(cluster["tebo"])})
    return rows
