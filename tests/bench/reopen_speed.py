# SPDX-License-Identifier: Apache-2.0
"""`kembar-bench takeover --link-mbit`: a new server is filled over a slow link. The peers bring the dump and the files
over the same link. Each clock starts before the first byte."""
import contextlib
import os
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from cluster import free_port, program, run, wait_for
from line_peers import background
from pg_server import PgServer, bin_dir
from proxy import Proxy
from takeover_office import WholeOffice
from takeover_target import PEERS, PEERS_OF_ROWS, Row, Target
from years_office import LONGEST_S

DELAY_S = 0.02  # in each direction
BID_BYTES = 200_000


@contextlib.contextmanager
def slow_link(address: str, mbit: float) -> Iterator[Proxy]:
    link = Proxy(free_port(), address)
    for way in (link.forward, link.backward):
        way.bytes_per_s, way.delay_s = int(mbit * 1e6 / 8), DELAY_S
    try:
        yield link
    finally:
        link.stop()


def row_of(what: str, began: float, link: Proxy) -> Row:
    return {"what": what, "seconds": round(time.monotonic() - began, 1), "link_mb": round(link.backward.bytes / 1e6, 1)}


def by_peers(target: Target, mbit: float) -> Row:
    office, port = target.office, free_port()
    Path(office.path("rsyncd.conf")).write_text(
        f"address = 127.0.0.1\nport = {port}\nreverse lookup = no\nlog file = {office.path('rsyncd.log')}\n"
        f"[copy]\npath = {office.folder}\nuse chroot = no\nuid = 0\n", encoding="utf-8")

    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    os.mkdir(here := office.path("peers-dump"))
    with (background("rsync", "--daemon", "--no-detach", f"--config={office.path('rsyncd.conf')}"),
          slow_link(f"127.0.0.1:{port}", mbit) as link):
        wait_for("rsync's server to listen", listens)
        database, began = target.server.create_database("epns"), time.monotonic()
        subprocess.run(["sh", "-c", f'set -e; rsync -a "$2/dump" .; {PEERS_OF_ROWS}; rsync -a "$2/uploads/" "$3"; '
                        "sync -f .", bin_dir(), database, f"rsync://{link.address}/copy", target.dir],
                       check=True, cwd=here, env=PgServer.environment())
        row = row_of(PEERS, began, link)
    target.check()
    return {**row, "dump_mb": round(sum(one.stat().st_size for one in Path(here, "dump").iterdir()) / 1e6, 1)}


def time_bid(target: Target, name: str) -> float:
    """From the upload until the other site holds its contents."""
    cluster = target.office.cluster
    began = time.monotonic()
    Path(target.dir, name).write_bytes(os.urandom(BID_BYTES))
    copy = target.office.path(f"copy-of-{name}")
    wait_for("the bid to reach Jambi", lambda: cluster.try_ctl(
        "restore", "documents", "--path", name, "--to", copy, "--at", "jambi", node="jambi").code == 0
        and os.path.exists(f"{copy}/{name}"), LONGEST_S, 0.2)
    return round(time.monotonic() - began, 1)


def by_kembar(target: Target, mbit: float) -> list[Row]:
    """Only the new server dials, and the commands that are typed there use the link too."""
    office = target.office
    tebo, jambi = office.cluster
    tebo.wipe()
    office.cluster.failover("jambi", "tebo")
    office.stop_node("jambi")
    jambi.write_config([("tebo", "")], usual_times=True)
    jambi.start()
    with slow_link(jambi.address, mbit) as link:
        tebo.write_config([("jambi", link.address)], usual_times=True)
        ctl = [program("kembarctl"), "--node", f"{tebo.address},{link.address}", "--yes"]
        began = time.monotonic()
        tebo.start()
        done = run(*ctl, *target.takeover_words("--wait-for", "open", site="tebo"), seconds=LONGEST_S)
        assert done.code == 0, str(done)
        opened = row_of("--wait-for open, until SPSE may start", began, link)
        target.agent.start(wait=False)
        with subprocess.Popen([*ctl, "takeover", "--fill", "--config-dir", target.agent.folder],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as fill:
            time_bid(target, "first.bid")  # it waits for the agent's start
            opened["bid_s"] = time_bid(target, "meanwhile.bid") if fill.poll() is None else None
        assert fill.returncode == 0, "the fill has failed"
        filled = row_of("and until the last file", began, link)
        filled["bid_s"] = time_bid(target, "afterwards.bid")
        target.agent.terminate(LONGEST_S)
    target.check()
    return [opened, filled]


def over_link(stack: contextlib.ExitStack, office: WholeOffice, mbit: float) -> list[Row]:
    """`ratio` is the time beside the peers. `bid_s` is that of a new upload to the other site, from then on."""
    office.agent.terminate(LONGEST_S)
    office.server.stop("immediate")
    office.cluster.wait_level(LONGEST_S)
    office.cluster["tebo"].kill9()
    peers = by_peers(Target(stack, office, "peers"), mbit)
    rows = [peers, *by_kembar(Target(stack, office, "new"), mbit)]
    return [{**row, "ratio": round(row["seconds"] / peers["seconds"], 2)} for row in rows]
