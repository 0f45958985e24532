# SPDX-License-Identifier: Apache-2.0
"""What an office would use on its line instead of Kembar: PostgreSQL's synchronous standby, and rsync."""
import contextlib
import os
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Iterator

from cluster import die_with_parent, free_port, run, wait_for
from line import Line
from pg_server import PgServer


@contextlib.contextmanager
def primary(line: Line) -> Iterator[PgServer]:
    """A server at the near site that writes as little WAL as a standby needs. Its standby must use TLS, as nodes do."""
    server = PgServer("bench", {"max_wal_size": "4GB", "shared_buffers": "256MB", "wal_level": "replica",
                                "wal_compression": "zstd", "listen_addresses": f"127.0.0.1,{line.near.address}",
                                "wal_receiver_status_interval": "10s", "ssl": "on"})
    try:
        key, certificate = (os.path.join(server.data, name) for name in ("server.key", "server.crt"))
        done = run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                   "-subj", "/CN=bench", "-keyout", key, "-out", certificate)
        assert done.code == 0, str(done)
        for path in (key, certificate):
            shutil.chown(path, os.stat(server.data).st_uid)
        with open(os.path.join(server.data, "pg_hba.conf"), "a", encoding="ascii") as rules:
            rules.write(f"hostssl replication postgres {line.far.address}/32 trust\n")
        yield server.start()
    finally:
        server.destroy()


@contextlib.contextmanager
def commits_wait_for(server: PgServer, name: str) -> Iterator[None]:
    server.set(synchronous_standby_names=name)
    server.reload()
    wait_for(f"{name} to be synchronous", lambda: server.sql(
        "postgres", "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync' AND state = 'streaming'")
        == "1", 120)
    yield
    server.set(synchronous_standby_names="")
    server.reload()


@contextlib.contextmanager
def standby(line: Line, server: PgServer) -> Iterator[None]:
    """Meanwhile each commit waits for a standby at the far site. Its first copy does not cross the line."""
    other = PgServer("standby")
    try:
        other.copy_from(server)
        with open(os.path.join(other.data, "postgresql.auto.conf"), "a", encoding="ascii") as settings:
            # It needs no certificate, and must not look for one in our home directory, which it may not read.
            dsn = server.dsn("postgres", host=line.near.address, application_name=other.name, sslmode="require",
                             sslcert=os.path.join(other.folder, "none"))
            settings.write(f"primary_conninfo = '{dsn}'\nlisten_addresses = '127.0.0.1'\n")
        with line.far.entered():
            other.start(wait=False)
        with commits_wait_for(server, other.name):
            server.sql("postgres", "SELECT pg_logical_emit_message(true, 'bench', 'waits until the standby is level')")
            yield
    finally:
        other.destroy()


@contextlib.contextmanager
def background(*command: str) -> Iterator[subprocess.Popen[bytes]]:
    """Runs a program meanwhile. At the end, it is killed with its children."""
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, process_group=0, preexec_fn=die_with_parent) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@contextlib.contextmanager
def rsync_to_far_site(line: Line, source: str) -> Iterator[list[str]]:
    """Starts rsync's own server, which does not encrypt. Gives the command that copies `source` to its disk."""
    with contextlib.ExitStack() as stack:
        folder, port = stack.enter_context(tempfile.TemporaryDirectory(prefix="kembar-bench-")), free_port()
        config = os.path.join(folder, "rsyncd.conf")
        with open(config, "w", encoding="utf-8") as out:
            out.write(f"address = {line.far.address}\nport = {port}\nreverse lookup = no\nlog file = {folder}/log\n"
                      f"[copy]\npath = {folder}\nread only = no\nuse chroot = no\nuid = {os.getuid()}\n")

        def listens() -> bool:
            with socket.socket() as probe:
                return probe.connect_ex((line.far.address, port)) == 0

        with line.far.entered():
            stack.enter_context(background("rsync", "--daemon", "--no-detach", f"--config={config}"))
            wait_for("rsync's server to listen", listens)
        yield ["rsync", "-rt", "--fsync", source, f"rsync://{line.far.address}:{port}/copy/"]
