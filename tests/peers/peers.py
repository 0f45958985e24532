# SPDX-License-Identifier: Apache-2.0
"""The systems that Kembar is compared with: PostgreSQL, etcd and Redis. Each has two members on this machine, and says
"written" only when both have the record. Where the system can, each member also waits for its disk.

Each class has `missing()`, which names the Debian package that is not installed, `start()` and `stop()`, and
`load(clients, seconds, size)`, which returns the figures of kembar-peer-load."""
import http.client
import json
import os
import shutil
import subprocess
import urllib.request

from cluster import die_with_parent, free_port, program, run, wait_for
from pg_server import PgServer, absent


class Peer:
    NAME = KIND = PACKAGE = PROGRAM = ""

    def __init__(self, folder):
        self.folder, self.processes, self.address = os.path.join(folder, self.KIND), [], ""

    @classmethod
    def missing(cls):
        return "" if shutil.which(cls.PROGRAM) else cls.PACKAGE

    def load(self, clients, seconds, size):
        done = run(program("kembar-peer-load"), self.KIND, self.address, clients, seconds, size,
                   seconds=seconds + 60)
        assert done.code == 0, str(done)
        return json.loads(done.out)

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def _run(self, name, *args):
        folder = os.path.join(self.folder, name)
        os.makedirs(folder)
        with open(os.path.join(folder, "log"), "wb") as log:
            self.processes.append(subprocess.Popen([self.PROGRAM, *args], cwd=folder, stdout=log, stderr=log,
                                                   preexec_fn=die_with_parent))


class Postgres(Peer):
    """The standby writes and syncs each commit (synchronous_commit = on)."""
    NAME, KIND, PACKAGE = "PostgreSQL, synchronous standby", "postgres", "postgresql-15"

    @classmethod
    def missing(cls):
        return cls.PACKAGE if absent() else ""

    def start(self):
        settings = {"max_connections": "300", "max_wal_size": "4GB", "wal_level": "replica"}
        self.server, self.standby = PgServer("primary", settings).start(), PgServer("standby")
        self.server.sql("postgres", "CREATE TABLE records (key text, value text)")
        self.standby.copy_from(self.server)
        self.standby.start(wait=False)
        self.server.set(synchronous_standby_names="standby")
        self.server.reload()
        wait_for("the standby to be synchronous", lambda: self.server.sql(
            "postgres", "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'sync'") == "1", 60)
        self.address = self.server.dsn("postgres")

    def stop(self):
        self.standby.destroy()
        self.server.destroy()


class Redis(Peer):
    """Redis 7.0 cannot wait for the replica's disk, only until the replica has the record (WAIT 1)."""
    NAME, KIND, PACKAGE, PROGRAM = "Redis, appendfsync always, WAIT 1", "redis", "redis-server", "redis-server"

    def start(self):
        ports = [str(free_port()), str(free_port())]
        for name, port, more in (("primary", ports[0], ()), ("replica", ports[1],
                                                             ("--replicaof", "127.0.0.1", ports[0]))):
            self._run(name, "--port", port, "--appendonly", "yes", "--appendfsync", "always", "--save", "",
                      "--repl-diskless-sync-delay", "0", *more)
        self.address = f"127.0.0.1:{ports[0]}"
        wait_for("the replica", lambda: "state=online" in run(
            "redis-cli", "-p", ports[0], "info", "replication").out, 60)


class Etcd(Peer):
    """Both of two members are the majority, so each record is synced at both."""
    NAME, KIND, PACKAGE, PROGRAM = "etcd, two members", "etcd", "etcd-server", "etcd"

    def start(self):
        peers = [f"http://127.0.0.1:{free_port()}" for _ in range(2)]
        clients = [f"http://127.0.0.1:{free_port()}" for _ in range(2)]
        members = ",".join(f"m{i}={url}" for i, url in enumerate(peers))
        for i, (peer, client) in enumerate(zip(peers, clients)):
            self._run(f"m{i}", "--name", f"m{i}", "--data-dir", "data", "--listen-peer-urls", peer,
                      "--initial-advertise-peer-urls", peer, "--listen-client-urls", client,
                      "--advertise-client-urls", client, "--initial-cluster", members)
        leader = wait_for("etcd's leader", lambda: next(filter(self._leads, clients), None), 60)
        # A leader is elected a moment before it takes writes.
        wait_for("etcd to take a write", lambda: self._ask(leader, "kv/put", {"key": "dWpp"}), 60)
        self.address = leader.removeprefix("http://")

    def _leads(self, client):
        status = self._ask(client, "maintenance/status", {})
        return "leader" in status and status["leader"] == status["header"]["member_id"]

    @staticmethod
    def _ask(client, path, request):
        """Returns the answer, which is empty while the member is not up."""
        try:
            with urllib.request.urlopen(f"{client}/v3/{path}", json.dumps(request).encode(), timeout=5) as answer:
                return json.load(answer)
        except (OSError, http.client.HTTPException):
            return {}


PEERS = (Postgres, Etcd, Redis)
